// SPDX-License-Identifier: Apache-2.0
//
// The polygons of GEOSEARCH. An edge is a straight line on a map of longitudes and latitudes, so it
// never crosses the 180th meridian.
#pragma once

#include <span>

#include "store/geo/geohash.h"

namespace kvorum::store {

// The shape keeps a view of the vertices. Distances count from their centroid on the sphere.
[[nodiscard]] GeoShape ShapeOfPolygon(std::span<const Position> vertices);
[[nodiscard]] bool IsInPolygon(std::span<const Position> vertices, const Position& position);

}  // namespace kvorum::store
