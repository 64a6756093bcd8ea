// SPDX-License-Identifier: Apache-2.0
//
// Distances on the earth. They are stored (GEOSEARCHSTORE), and they decide what is stored. So all
// replicas must compute the same bits. A C library's sin, cos and asin differ between releases and
// processors. These functions are sums and products in a fixed order, and square roots, which IEEE
// 754 defines to the last bit.
#pragma once

#include <array>
#include <cstddef>

namespace kvorum::store {

inline constexpr double kPi = 3.14159265358979323846;
// Redis's value, in metres.
inline constexpr double kEarthRadius = 6372797.560856;

constexpr double ToRadians(double degrees) { return degrees * (kPi / 180); }
constexpr double ToDegrees(double radians) { return radians / (kPi / 180); }

double Sine(double x);     // |x| <= pi
double Cosine(double x);   // any finite x
double Arcsine(double y);  // 0 <= y <= 1

// In degrees.
struct Position {
  double longitude = 0;
  double latitude = 0;
};

// Along a great circle, in metres.
double Distance(const Position& a, const Position& b);
// Distance(from, to[i]) for each i, with the same bits. The processor computes them side by side.
inline constexpr size_t kDistancesAtOnce = 4;
std::array<double, kDistancesAtOnce> Distances(const Position& from,
                                               const std::array<Position, kDistancesAtOnce>& to);
// Along a meridian.
double Distance(double latitude, double other);

}  // namespace kvorum::store
