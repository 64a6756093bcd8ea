// SPDX-License-Identifier: Apache-2.0
//
// What a write will do to the elements that clients may wait for. The leader asks this before the
// write joins the log (docs/decisions/0040-waiters.md). The answers decide no result.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "store/command/command.h"

namespace kvorum::store {

// A short form of an element's name, or of its score or id. Marks sort like what they stand for, so
// a range of marks covers the elements that a removal can reach, and rarely others.
using Mark = std::array<uint64_t, 4>;
[[nodiscard]] Mark NameMark(std::string_view name);
[[nodiscard]] constexpr Mark OrderMark(uint64_t high, uint64_t low = 0) { return {1, high, low}; }
inline constexpr Mark kUnknownOrder = {2};
// A push of more elements leaves them without marks.
inline constexpr size_t kMostMarked = 1024;

struct KeyEffect {
  enum class Kind : uint8_t {
    kAdds,     // `count` elements
    kFills,    // the same, except for those that are there already, which `ranges` find
    kMayAdd,   // up to `count` elements
    kTrims,    // it leaves at least `count` elements, or all
    kRemoves,  // at most the elements in `ranges`
    kTakes,    // `count` elements, or all
    kMayTake,  // any number
    kUnknown,  // it may add and take
  };
  Kind kind = Kind::kUnknown;
  size_t count = 0;
  Type type = Type::kString;                // of added elements
  std::optional<std::string_view> group{};  // it concerns only this group of a stream
  absl::InlinedVector<Mark, 2> marks{};     // of added elements; empty: they are not known
  absl::InlinedVector<std::pair<Mark, Mark>, 1> ranges{};
  size_t spared = SIZE_MAX;  // so many of the newest present elements are outside `ranges`

  [[nodiscard]] bool IsPush() const { return kind <= Kind::kMayAdd; }
  void AddRange(const Mark& one) { ranges.emplace_back(one, one); }
};
struct KeyEffects : absl::InlinedVector<KeyEffect, 2> {};

// For CommandRow::key_effects.
inline void KeepsElements(const Call& /*call*/, KeyEffects& /*effects*/) {}
inline void MayAddAndTake(const Call& /*call*/, KeyEffects& effects) { effects.emplace_back(); }

// The effects of a write on one of its keys, in their order.
[[nodiscard]] KeyEffects EffectsOf(const Call& call, std::string_view key);

}  // namespace kvorum::store
