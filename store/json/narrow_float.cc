// SPDX-License-Identifier: Apache-2.0
#include "store/json/narrow_float.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>

namespace kvorum::store::json {
namespace {

int BiasOf(FloatType type) { return (1 << (type.exponent_bits - 1)) - 1; }

// To the nearest, and to the even one of two. The exponent has no upper limit.
double RoundTo(FloatType type, double value) {
  int exponent = 0;
  std::frexp(value, &exponent);
  const int unit = std::max(exponent, 2 - BiasOf(type)) - type.precision;
  return std::ldexp(std::nearbyint(std::ldexp(value, -unit)), unit);
}

}  // namespace

std::optional<double> DecodeFloat(uint64_t bits, FloatType type) {
  const int fraction_bits = type.precision - 1;
  const uint64_t hidden = uint64_t{1} << fraction_bits;
  const auto exponent = static_cast<int>((bits >> fraction_bits) % (1U << type.exponent_bits));
  if (exponent == 2 * BiasOf(type) + 1) return std::nullopt;
  const double size = std::ldexp(static_cast<double>(bits % hidden + (exponent == 0 ? 0 : hidden)),
                                 std::max(exponent, 1) - BiasOf(type) - fraction_bits);
  return (bits >> (fraction_bits + type.exponent_bits)) % 2 == 0 ? size : -size;
}

std::optional<double> ShortestIn(FloatType type, double value) {
  if (type.precision == kFloat64.precision) return value;
  const double rounded = RoundTo(type, value);
  if (std::fabs(rounded) >= std::ldexp(1.0, BiasOf(type) + 1)) return std::nullopt;
  char chars[32];
  double decimal = 0;
  if (type.precision == kFloat32.precision) {
    const auto end = std::to_chars(chars, std::end(chars), static_cast<float>(rounded),
                                   std::chars_format::scientific);
    std::from_chars(chars, end.ptr, decimal);
    return decimal;
  }
  for (int digits = 0;; ++digits) {
    const auto end =
        std::to_chars(chars, std::end(chars), rounded, std::chars_format::scientific, digits);
    std::from_chars(chars, end.ptr, decimal);
    if (RoundTo(type, decimal) == rounded) return decimal;
  }
}

}  // namespace kvorum::store::json
