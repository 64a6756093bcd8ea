// SPDX-License-Identifier: Apache-2.0
#include "store/geo/earth.h"

#include <algorithm>
#include <cmath>

namespace kvorum::store {

// Taylor series, from the last term that matters to the first: 1 - x^2/(2*3) (1 - x^2/(4*5) (...)).
// At pi/2 the next term would be below 1e-19.
double Sine(double x) {
  double angle = std::abs(x);
  if (angle > kPi / 2) angle = kPi - angle;
  const double square = angle * angle;
  double sum = 1;
  for (int n = 22; n >= 2; n -= 2) sum = 1 - square / (n * (n + 1)) * sum;
  return std::copysign(angle * sum, x);
}

double Cosine(double x) {
  // std::remainder is exact, and changes no small angle.
  double angle = std::abs(std::abs(x) <= kPi ? x : std::remainder(x, 2 * kPi));
  const bool negative = angle > kPi / 2;
  if (negative) angle = kPi - angle;
  const double square = angle * angle;
  double sum = 1;
  for (int n = 23; n >= 1; n -= 2) sum = 1 - square / (n * (n + 1)) * sum;
  return negative ? -sum : sum;
}

double Arcsine(double y) {
  // Halve the angle three times: then the series needs few terms.
  for (int i = 0; i < 3; ++i) y /= std::sqrt(2 + 2 * std::sqrt((1 - y) * (1 + y)));
  const double square = y * y;
  double sum = 1;
  for (int n = 21; n >= 1; n -= 2) sum = 1 + square * (n * n) / ((n + 1) * (n + 2)) * sum;
  return 8 * (y * sum);
}

double Distance(double latitude, double other) {
  return kEarthRadius * std::abs(ToRadians(other) - ToRadians(latitude));
}

// The haversine formula. Its sixty divisions make it slower than with a C library. Products with
// reciprocals would change the last bits of stored distances.
double Distance(const Position& a, const Position& b) {
  const double v = Sine((ToRadians(b.longitude) - ToRadians(a.longitude)) / 2);
  if (v == 0) return Distance(a.latitude, b.latitude);
  const double first = ToRadians(a.latitude);
  const double second = ToRadians(b.latitude);
  const double u = Sine((second - first) / 2);
  const double square = u * u + Cosine(first) * Cosine(second) * v * v;
  return 2 * kEarthRadius * Arcsine(std::sqrt(std::min(square, 1.0)));
}

}  // namespace kvorum::store
