// SPDX-License-Identifier: Apache-2.0
//
// Arguments and events that commands about lists share.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>

#include "store/command/bounds.h"
#include "store/command/options.h"
#include "store/keyspace/key_events.h"
#include "store/lists/list_value.h"

namespace kvorum::store {

inline constexpr std::string_view kErrMustBePositive =
    "ERR value is out of range, must be positive";

inline const KeyEvent& PushEvent(ListEnd end) {
  return end == ListEnd::kLeft ? events::kLpush : events::kRpush;
}
inline const KeyEvent& PopEvent(ListEnd end) {
  return end == ListEnd::kLeft ? events::kLpop : events::kRpop;
}

// LEFT or RIGHT.
inline ListEnd TakeListEnd(Options& options) {
  const std::string_view word = options.Argument();
  if (resp::EqualsIgnoreCase(word, "right")) return ListEnd::kRight;
  if (!resp::EqualsIgnoreCase(word, "left")) options.Syntax();
  return ListEnd::kLeft;
}

// Takes an integer that is at least `least`. All else fails with `error`.
inline int64_t TakeAtLeast(Options& options, int64_t least, std::string_view error) {
  const int64_t value = options.Integer(error);
  if (value < least) options.Fail(error);
  return value;
}

// Takes an integer whose sign has a meaning. So the smallest one, which has no opposite, is
// refused.
inline int64_t TakeSigned(Options& options) {
  const int64_t value = options.Integer();
  if (value == std::numeric_limits<int64_t>::min()) {
    options.Fail(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
  }
  return value;
}

// The part of a list from `start` to `stop` inclusive; negative numbers count from the end.
struct ListRange {
  ListRange(int64_t start, int64_t stop, size_t size) {
    const auto length = static_cast<int64_t>(size);
    // The sums cannot overflow, because their signs differ.
    if (start < 0) start = std::max<int64_t>(start + length, 0);
    if (stop < 0) stop += length;
    stop = std::min(stop, length - 1);
    if (start > stop) return;
    first = static_cast<size_t>(start);
    count = static_cast<size_t>(stop - start + 1);
  }
  size_t first = 0;
  size_t count = 0;
};

// For Call::Charge: the price of comparing so many elements of the list with `sought`.
inline uint64_t SearchPrice(const ListValue& list, size_t elements, std::string_view sought) {
  return price::Walks(elements) +
         price::Bytes(std::min(elements * sought.size(), list.DataBytes())) / 2;
}

}  // namespace kvorum::store
