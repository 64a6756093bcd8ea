// SPDX-License-Identifier: Apache-2.0
//
// Doubles as integers, for any double. C++ leaves the cast of one that does not fit undefined, and
// CPUs differ. These functions give what x86-64 gives, because existing logs were written there.
#pragma once

#include <cstdint>
#include <limits>

namespace kvorum {

// The least integer for NaN and for a number that does not fit.
template <class Signed>
constexpr Signed TruncateTo(double number) {
  constexpr Signed kLeast = std::numeric_limits<Signed>::min();
  constexpr auto kBound = -static_cast<double>(kLeast);
  return number >= -kBound && number < kBound ? static_cast<Signed>(number) : kLeast;
}

// The two's complement of a negative number, and 0 for one that is too large.
constexpr uint64_t TruncateToUnsigned(double number) {
  if (number >= 0x1p64) return 0;
  if (number >= 0x1p63) return static_cast<uint64_t>(number);
  return static_cast<uint64_t>(TruncateTo<int64_t>(number));
}

}  // namespace kvorum
