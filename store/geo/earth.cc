// SPDX-License-Identifier: Apache-2.0
#include "store/geo/earth.h"

#include <algorithm>
#include <cmath>

namespace kvorum::store {

namespace {

// Each step of a series waits for the step before. So the functions here take several numbers, and
// two of them share each division.
template <size_t kCount>
using Lanes = std::array<double, kCount>;
using TwoLanes = double __attribute__((vector_size(16)));

// For each x: the sum begins as 1, and becomes step(x^2, n, sum) for n = last, last - 2, ...
template <size_t kCount, class Step>
Lanes<kCount> Series(const Lanes<kCount>& x, int last, const Step& step) {
  constexpr size_t kPairs = (kCount + 1) / 2;
  TwoLanes squares[kPairs];
  TwoLanes sums[kPairs];
  for (size_t i = 0; i < kPairs; ++i) {
    const TwoLanes pair = {x[2 * i], x[std::min(2 * i + 1, kCount - 1)]};
    squares[i] = pair * pair;
    sums[i] = TwoLanes{1, 1};
  }
  for (int n = last; n >= 1; n -= 2) {
    for (size_t i = 0; i < kPairs; ++i) sums[i] = step(squares[i], n, sums[i]);
  }
  Lanes<kCount> result;
  for (size_t i = 0; i < kCount; ++i) result[i] = sums[i / 2][i % 2];
  return result;
}

// Taylor series, from the last term that matters to the first: 1 - x^2/(2*3) (1 - x^2/(4*5) (...)).
// At pi/2 the next term would be below 1e-19. An angle above pi/2 is mirrored first.
template <size_t kCount>
Lanes<kCount> MirrorAndSum(Lanes<kCount>& angles, int last) {
  for (double& angle : angles) {
    angle = std::abs(angle);
    if (angle > kPi / 2) angle = kPi - angle;
  }
  return Series(angles, last, [](TwoLanes square, double n, TwoLanes sum) {
    return 1 - square / (n * (n + 1)) * sum;
  });
}

template <size_t kCount>
Lanes<kCount> Sines(Lanes<kCount> x) {
  Lanes<kCount> angles = x;
  const Lanes<kCount> sums = MirrorAndSum(angles, 22);
  for (size_t i = 0; i < kCount; ++i) x[i] = std::copysign(angles[i] * sums[i], x[i]);
  return x;
}

template <size_t kCount>
Lanes<kCount> Cosines(Lanes<kCount> x) {
  // std::remainder is exact, and changes no small angle.
  for (double& one : x) one = std::abs(one) <= kPi ? one : std::remainder(one, 2 * kPi);
  Lanes<kCount> angles = x;
  const Lanes<kCount> sums = MirrorAndSum(angles, 23);
  for (size_t i = 0; i < kCount; ++i) x[i] = std::abs(x[i]) > kPi / 2 ? -sums[i] : sums[i];
  return x;
}

template <size_t kCount>
Lanes<kCount> Arcsines(Lanes<kCount> sines) {
  // Halve the angle three times: then the series needs few terms.
  for (int i = 0; i < 3; ++i) {
    for (double& y : sines) y /= std::sqrt(2 + 2 * std::sqrt((1 - y) * (1 + y)));
  }
  Lanes<kCount> sums = Series(sines, 21, [](TwoLanes square, double n, TwoLanes sum) {
    return 1 + square * (n * n) / ((n + 1) * (n + 2)) * sum;
  });
  for (size_t i = 0; i < kCount; ++i) sums[i] = 8 * (sines[i] * sums[i]);
  return sums;
}

// The haversine formula. Its sixty divisions make it slower than with a C library. Products with
// reciprocals would change the last bits of stored distances.
template <size_t kCount>
Lanes<kCount> Haversines(const Position& from, const std::array<Position, kCount>& to) {
  Lanes<kCount + 1> latitudes;
  latitudes.back() = ToRadians(from.latitude);
  Lanes<2 * kCount> halves;
  for (size_t i = 0; i < kCount; ++i) {
    latitudes[i] = ToRadians(to[i].latitude);
    halves[2 * i] = (latitudes[i] - latitudes.back()) / 2;
    halves[2 * i + 1] = (ToRadians(to[i].longitude) - ToRadians(from.longitude)) / 2;
  }
  const auto sines = Sines(halves);
  const auto cosines = Cosines(latitudes);
  Lanes<kCount> roots;
  for (size_t i = 0; i < kCount; ++i) {
    const double u = sines[2 * i];
    const double v = sines[2 * i + 1];
    roots[i] = std::sqrt(std::min(u * u + cosines.back() * cosines[i] * v * v, 1.0));
  }
  Lanes<kCount> result = Arcsines(roots);
  for (size_t i = 0; i < kCount; ++i) {
    result[i] = sines[2 * i + 1] == 0 ? Distance(from.latitude, to[i].latitude)
                                      : 2 * kEarthRadius * result[i];
  }
  return result;
}

}  // namespace

double Sine(double x) { return Sines<1>({x})[0]; }
double Cosine(double x) { return Cosines<1>({x})[0]; }
double Arcsine(double y) { return Arcsines<1>({y})[0]; }

double Distance(double latitude, double other) {
  return kEarthRadius * std::abs(ToRadians(other) - ToRadians(latitude));
}

double Distance(const Position& a, const Position& b) {
  if (a.longitude == b.longitude) return Distance(a.latitude, b.latitude);
  return Haversines<1>(a, {b})[0];
}

std::array<double, kDistancesAtOnce> Distances(const Position& from,
                                               const std::array<Position, kDistancesAtOnce>& to) {
  return Haversines(from, to);
}

}  // namespace kvorum::store
