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
#include <span>
#include <string_view>

#include "store/lua/lua_libraries.h"

namespace kvorum::store {

// Only `ByteSet{}` is empty: a default-initialized set has no value.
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
  std::array<uint64_t, 4> words_;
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
  [[nodiscard]] std::span<const Capture> captures() const {
    return {captures_.data(), capture_count_};
  }

 private:
  class Searcher;

  // A set in brackets that was already parsed.
  struct Brackets {
    const char* begin;  // in the pattern
    const char* end;
    ByteSet bytes;
  };

  static constexpr size_t kMostCaptures = 32;
  static constexpr size_t kMostParsedBrackets = 8;

  // The result is valid until the next call.
  const Brackets& BracketsAt(const char* item);
  const Brackets& ParseBrackets(const char* item);

  lua_State* lua_;
  std::string_view subject_;
  std::string_view pattern_;
  bool anchored_;
  size_t capture_count_ = 0;
  size_t parsed_count_ = 0;
  // Clearing these would take longer than a short match.
  std::array<Capture, kMostCaptures> captures_;
  std::array<Brackets, kMostParsedBrackets> parsed_;
};

}  // namespace kvorum::store
