// SPDX-License-Identifier: Apache-2.0
#include "store/command/same_math.h"

#include <cmath>
#include <cstdint>
#include <limits>

namespace kvorum::store {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr double kNan = std::numeric_limits<double>::quiet_NaN();
// ln 2 in two parts. The first ends with zeroes.
constexpr double kLn2High = 0x1.62e42fee00000p-1;
constexpr double kLn2Low = 0x1.a39ef35793c76p-33;

double Times(double base, uint64_t exponent) {
  double power = 1;
  for (; exponent != 0; exponent >>= 1, base *= base) {
    if ((exponent & 1) != 0) power *= base;
  }
  return power;
}

}  // namespace

double SameExp(double x) {
  if (std::isnan(x)) return x;
  if (x > 710) return kInfinity;
  if (x < -746) return 0;
  const double n = std::floor(x / (kLn2High + kLn2Low) + 0.5);
  const double rest = (x - n * kLn2High) - n * kLn2Low;
  double sum = 1;
  for (int i = 18; i > 0; --i) sum = 1 + sum * rest / i;
  return std::ldexp(sum, static_cast<int>(n));
}

double SameLog(double x) {
  if (std::isnan(x) || x == kInfinity) return x;
  if (x < 0) return kNan;
  if (x == 0) return -kInfinity;
  int exponent = 0;
  double m = std::frexp(x, &exponent);  // 0.5 <= m < 1
  if (m < 0.70710678118654752) {
    m *= 2;
    --exponent;
  }
  const double s = (m - 1) / (m + 1);
  const double square = s * s;
  double sum = 0;
  for (int i = 27; i > 0; i -= 2) sum = sum * square + 1.0 / i;
  return exponent * kLn2High + (exponent * kLn2Low + 2 * s * sum);
}

double SamePow(double x, double y) {
  if (y == 0 || x == 1) return 1;
  if (std::isnan(x) || std::isnan(y)) return kNan;
  const bool whole = std::floor(y) == y;
  constexpr double kMostExact = 1 << 20;
  if (whole && std::fabs(y) <= kMostExact) {
    const double power = Times(x, static_cast<uint64_t>(std::fabs(y)));
    return y > 0 ? power : 1 / power;
  }
  if (y == 0.5 && x >= 0) return std::sqrt(x);
  const double size = std::fabs(x);
  if (x < 0 && !whole && x != -kInfinity) return kNan;
  double power = 0;
  if (size == 0 || size == kInfinity || std::fabs(y) == kInfinity) {
    const bool grows = (size > 1) == (y > 0);
    power = size == 1 ? 1 : grows ? kInfinity : 0;
  } else {
    power = SameExp(y * SameLog(size));
  }
  const bool odd = whole && std::fabs(y) < 0x1p53 && std::fmod(y, 2) != 0;
  return x < 0 && odd ? -power : power;
}

}  // namespace kvorum::store
