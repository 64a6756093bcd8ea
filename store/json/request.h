// SPDX-License-Identifier: Apache-2.0
//
// The handling of arguments that all JSON commands share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/command/call.h"
#include "store/json/evaluator.h"
#include "store/json/scratch.h"

namespace kvorum::store::json {

inline constexpr std::string_view kErrNoDocument =
    "ERR could not perform this operation on a key that doesn't exist";

// "ERR Path '$.a' does not exist", and `more`.
void ReplyNoMatch(Call& call, std::string_view path, std::string_view more = {});

// Each method that returns false has written the error. The work is charged at the end.
class Request {
 public:
  explicit Request(Call& call)
      : call_(call),
        evaluator_(call.most_items(), call.row().route == Route::kWrite, call.imports()) {}
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;
  ~Request();

  [[nodiscard]] Call& call() const { return call_; }
  [[nodiscard]] Evaluator& evaluator() { return evaluator_; }

  [[nodiscard]] bool TakePath(std::string_view text, Path& path);
  // Appends the packed value.
  [[nodiscard]] bool TakeValue(std::string_view text, std::string& values,
                               Extent* extent = nullptr);
  [[nodiscard]] bool TakeInteger(std::string_view text, int64_t& number);
  [[nodiscard]] bool Find(const Path& path, const Document& document, Matches& matches);
  // Counts work, and fails after any fault of the evaluator.
  [[nodiscard]] bool Step(uint64_t steps);
  // Counts the work for a walk through the value.
  [[nodiscard]] bool Measure(Node value, Extent& extent);

 private:
  Call& call_;
  Evaluator evaluator_;
  uint64_t parsed_bytes_ = 0;
  Scratch scratch_;  // for the values in one string
};
// For a command from an import's source, whose result there is not known. It writes the error.
void RefuseImport(Call& call, std::string_view why);

}  // namespace kvorum::store::json
