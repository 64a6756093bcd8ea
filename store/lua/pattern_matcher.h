// SPDX-License-Identifier: Apache-2.0
//
// Matches Lua patterns (section 5.4.1 of the Lua 5.1 manual) by backtracking, and pays for each
// step. The alternatives that are left lie on a stack of its own, so no pattern uses up the
// thread's stack.
//
// Charges, limits and errors are replicated behaviour. A malformed part of a pattern is an error
// only when the match gets there.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "store/lua/lua_libraries.h"

namespace kvorum::store {

class ByteSet {
 public:
  constexpr void Add(uint8_t byte) { words_[byte / 64] |= uint64_t{1} << (byte % 64); }
  constexpr void Add(const ByteSet& other) {
    for (size_t i = 0; i < words_.size(); ++i) words_[i] |= other.words_[i];
  }
  constexpr void AddRange(uint8_t first, uint8_t last) {
    for (size_t i = first / 64; first <= last && i <= last / 64U; ++i) {
      const size_t low = i == first / 64U ? first % 64 : 0;
      const size_t high = i == last / 64U ? last % 64 : 63;
      words_[i] |= (UINT64_MAX << low) & (UINT64_MAX >> (63 - high));
    }
  }
  constexpr void Invert() {
    for (uint64_t& word : words_) word = ~word;
  }
  [[nodiscard]] constexpr bool Has(char c) const {
    const auto byte = static_cast<uint8_t>(c);
    return (words_[byte / 64] >> (byte % 64) & 1) != 0;
  }

 private:
  std::array<uint64_t, 4> words_{};
};

// Errors are raised in `lua`.
class PatternMatcher {
 public:
  // Bytes of the subject, from `begin` up to `end`.
  struct Span {
    size_t begin;
    size_t end;
  };
  struct Capture {
    enum class State : uint8_t { kOpen, kClosed, kPosition };
    State state;
    Span span;
  };

  PatternMatcher(lua_State* lua, std::string_view subject, std::string_view pattern, bool anchored)
      : lua_(lua), subject_(subject), pattern_(pattern), anchored_(anchored) {}

  // The first match that begins at `from` or, unless the pattern is anchored, later.
  std::optional<Span> Search(size_t from);

  [[nodiscard]] bool anchored() const { return anchored_; }
  [[nodiscard]] std::string_view TextOf(Span span) const {
    return subject_.substr(span.begin, span.end - span.begin);
  }
  // Of the last match.
  [[nodiscard]] const absl::InlinedVector<Capture, 4>& captures() const { return captures_; }

 private:
  // What to do when the rest of the pattern fails.
  struct Retry {
    enum class Action : uint8_t { kSkip, kShorten, kLengthen, kDropCapture, kReopenCapture };
    Action action;
    size_t rest = 0;   // in the pattern
    size_t at = 0;     // in the subject
    size_t limit = 0;  // kShorten: the lowest `at`; kReopenCapture: the capture's number
    ByteSet bytes{};   // kLengthen
  };

  // Each of these consumes an item of the pattern. False: it does not match here.
  bool Step();
  bool StepOverBytes();
  bool StepOverBalanced();
  bool StepOverFrontier();
  bool StepOverBackReference();
  void BeginCapture();
  void EndCapture();

  ByteSet ReadByteSet();
  ByteSet ReadBrackets();
  void Remember(const Retry& retry);
  // Resumes at the newest alternative. False: none is left.
  bool Backtrack();

  [[nodiscard]] std::string_view rest() const { return pattern_.substr(item_); }
  [[nodiscard]] bool IsIn(const ByteSet& bytes, size_t at) const {
    return at < subject_.size() && bytes.Has(subject_[at]);
  }

  lua_State* lua_;
  std::string_view subject_;
  std::string_view pattern_;
  bool anchored_;
  size_t item_ = 0;  // in the pattern
  size_t at_ = 0;    // in the subject
  absl::InlinedVector<Capture, 4> captures_;
  absl::InlinedVector<Retry, 8> retries_;
};

}  // namespace kvorum::store
