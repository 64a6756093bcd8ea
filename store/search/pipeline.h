// SPDX-License-Identifier: Apache-2.0
//
// The steps of FT.AGGREGATE: what is loaded from each match, and the stages that follow. Once the
// tuples are loaded, it needs neither the index nor the keys.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/deduct.h"
#include "store/search/arguments.h"
#include "store/search/property.h"
#include "store/search/stages.h"

namespace kvorum::store::search {

// A step with its arguments. Steps are compiled after the query, whose options may follow them.
struct PipelineStep {
  enum class Kind : uint8_t { kLoad, kLoadAll, kApply, kFilter, kGroup, kReduce, kArrange };

  Kind kind;
  Argv words{};                            // for kArrange, those of SORTBY
  std::string_view text{};                 // an expression, or the name of a reducer
  std::optional<std::string_view> name{};  // after AS
  size_t offset = 0;
  std::optional<size_t> count{};
};
// False: the next argument begins no step. As in Redis, a SORTBY and the LIMITs around it become
// one step, which sorts first. But that reaches across neither GROUPBY nor FILTER.
bool TakePipelineStep(Arguments& in, std::vector<PipelineStep>& steps);

// The columns that have a value, as a map.
void ReplyColumns(const Tuple& tuple, const std::vector<std::string>& columns, resp::Reply& reply);

class Pipeline {
 public:
  struct Input {
    const Schema& schema;
    const Query& query;
    const QueryOptions& options;
    std::vector<Property> loaded{};  // before any step
    bool has_score = false;          // steps may name __score
    bool normalizes_score = false;
  };
  // An error has no code.
  [[nodiscard]] Parsed<> Compile(std::span<const PipelineStep> steps, const Input& input);

  // The result has only what store/search/parts.h keeps of a tuple.
  [[nodiscard]] Tuple Load(Loader& loader, Slice& slice) const;
  // Replaces the loaded scores, by their numbers.
  void SetScores(std::span<const Value> scores, Tuple& tuple) const;
  [[nodiscard]] size_t loaded_columns() const { return loaded_columns_; }
  [[nodiscard]] bool loads_elements() const { return loads_elements_; }
  // For a merge in which a shard of the previous release has sent none.
  void IgnoreElements() { loads_elements_ = false; }
  // The output, once Advance was true.
  [[nodiscard]] Tuples& tuples() { return tuples_; }
  // Takes tuples from `input`, until that has none left. True: all stages have run.
  bool Advance(absl::FunctionRef<std::optional<Tuple>()> input, Slice& slice);

  [[nodiscard]] const std::vector<std::string>& columns() const { return columns_; }
  // The number of tuples before the last LIMIT or MAX, or else that of the output.
  [[nodiscard]] size_t total() const;
  [[nodiscard]] size_t bytes() const;

 private:
  class Compiler;

  struct Planned {
    std::unique_ptr<Stage> stage;
    size_t columns;  // of its input, and of what it sets
    size_t taken = 0;
    bool pages = false;  // its input is what LIMIT or MAX cut
  };
  struct Loaded {
    Property property;
    bool ignores_case = false;
    bool is_array = false;        // of JSON matches
    bool needs_elements = false;  // it is a JSON field by which the first GROUPBY groups
  };

  // Completes a tuple of Load.
  void Interpret(Tuple& tuple, Slice& slice) const;

  // Calls a function of this stage, and counts the change in what the stage holds.
  template <class Function>
  auto Counted(size_t number, Function function) {
    Stage& stage = *stages_[number].stage;
    Deduct(held_bytes_, stage.bytes());
    auto result = std::invoke(function, stage);
    held_bytes_ += stage.bytes();
    return result;
  }

  std::vector<std::pair<Loaded, size_t>> loads_;  // with the column
  bool loads_elements_ = false;
  bool loads_all_ = false;
  size_t loaded_columns_ = 0;
  std::vector<Planned> stages_;
  std::vector<std::string> columns_;
  size_t source_ = 0;  // of new tuples. 0: the input; otherwise the stage before this one
  std::optional<Tuple> passing_;
  size_t stage_ = 0;       // that it has reached
  size_t held_bytes_ = 0;  // by all stages
  Tuples tuples_;
};

}  // namespace kvorum::store::search
