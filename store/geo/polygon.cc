// SPDX-License-Identifier: Apache-2.0
#include "store/geo/polygon.h"

#include <algorithm>
#include <cmath>

namespace kvorum::store {
namespace {

// Like atan2, with the same bits on every CPU. An arcsine is exact only far from 1.
double AngleOf(double y, double x) {
  const double length = std::sqrt(x * x + y * y);
  if (length == 0) return 0;
  const double acute = std::abs(y) <= std::abs(x) ? Arcsine(std::abs(y) / length)
                                                  : kPi / 2 - Arcsine(std::abs(x) / length);
  return std::copysign(x < 0 ? kPi - acute : acute, y);
}

Position CentroidOf(std::span<const Position> vertices) {
  double x = 0;
  double y = 0;
  double z = 0;
  for (const Position& vertex : vertices) {
    const double from_axis = Cosine(ToRadians(vertex.latitude));
    x += from_axis * Cosine(ToRadians(vertex.longitude));
    y += from_axis * Sine(ToRadians(vertex.longitude));
    z += Sine(ToRadians(vertex.latitude));
  }
  const double latitude = ToDegrees(AngleOf(z, std::sqrt(x * x + y * y)));
  return {std::clamp(ToDegrees(AngleOf(y, x)), -kMostLongitude, kMostLongitude),
          std::clamp(latitude, -kMostLatitude, kMostLatitude)};
}

}  // namespace

// The circle reaches the corners of the bounding box. Within a quarter of the earth's longitudes,
// no other point of the box is farther away.
GeoShape ShapeOfPolygon(std::span<const Position> vertices) {
  GeoShape shape{.center = CentroidOf(vertices), .polygon = vertices};
  const auto [west, east] = std::ranges::minmax(vertices, {}, &Position::longitude);
  const auto [south, north] = std::ranges::minmax(vertices, {}, &Position::latitude);
  for (const double longitude : {west.longitude, east.longitude}) {
    const bool far = std::abs(longitude - shape.center.longitude) > kMostLongitude / 2;
    for (const double latitude : {south.latitude, north.latitude}) {
      const double metres =
          far ? kPi * kEarthRadius : Distance(shape.center, {longitude, latitude});
      shape.radius = std::max(shape.radius, metres + 1);
    }
  }
  return shape;
}

// A ray to the east crosses the border an odd number of times.
bool IsInPolygon(std::span<const Position> vertices, const Position& position) {
  bool inside = false;
  Position from = vertices.back();
  for (const Position& to : vertices) {
    if ((from.latitude > position.latitude) != (to.latitude > position.latitude)) {
      const double share = (position.latitude - to.latitude) / (from.latitude - to.latitude);
      if (position.longitude < to.longitude + share * (from.longitude - to.longitude))
        inside = !inside;
    }
    from = to;
  }
  return inside;
}

}  // namespace kvorum::store
