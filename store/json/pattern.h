// SPDX-License-Identifier: Apache-2.0
//
// The regular expressions of filters: I-Regexp (RFC 9485), with ^, $, \d, \w, \s and a leading
// (?i), which folds only ASCII. All ways through a pattern are followed at once (Thompson, 1968),
// so a match takes at most the pattern's size for each character. Replicas must agree on what is
// accepted and on the work, whatever their libraries (docs/decisions/0053-json.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::store::json {

class Pattern {
 public:
  enum class State : uint8_t {
    kValid,
    kMalformed,    // RFC 9535 lets such a pattern match nothing
    kUnsupported,  // too large, or it has \p
  };

  explicit Pattern(std::string_view source);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] size_t size() const { return code_.size() + ranges_.size(); }
  [[nodiscard]] uint64_t steps_to_compile() const { return steps_to_compile_ + size(); }
  // Whether the pattern matches all of `text`, which is UTF-8, or some part of it. It adds to
  // `steps`, and gives up above kMaxSteps.
  [[nodiscard]] bool Matches(std::string_view text, bool whole, uint64_t& steps) const;

 private:
  class Compiler;
  class Threads;

  struct Instruction {
    enum class Op : uint8_t { kCharacter, kFork, kJump, kBegin, kEnd };
    Op op;
    // kCharacter: its ranges. kFork and kJump: `first` is the distance to the target.
    int32_t first = 0;
    int32_t count = 0;
  };
  using Range = std::pair<char32_t, char32_t>;

  [[nodiscard]] bool Accepts(const Instruction& instruction, char32_t point) const;

  State state_ = State::kValid;
  uint64_t steps_to_compile_ = 0;
  std::vector<Instruction> code_;
  std::vector<Range> ranges_;
};

}  // namespace kvorum::store::json
