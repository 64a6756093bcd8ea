// SPDX-License-Identifier: Apache-2.0
//
// Finds the members of a sorted set that lie in a shape. At most nine cells cover the shape, and
// each is a range of scores. They are several times as large as the shape, and a distance costs
// much. So a cell with many members is quartered, and quarters that are too far away are left out.
//
// Members are found in the order of the nine cells, and by score within each. Replies show that
// order.
#pragma once

#include <string_view>
#include <vector>

#include "store/geo/geohash.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

struct GeoMatch {
  std::string_view element;
  Position position;
  double distance = 0;  // metres
};

// The first `most` members in the shape.
std::vector<GeoMatch> FindInShape(const ZsetValue& zset, const GeoShape& shape, size_t most);
// The members in the shape up to some distance. The `count` nearest are among them, unless it
// has stopped at `most`.
std::vector<GeoMatch> FindNearest(const ZsetValue& zset, const GeoShape& shape, size_t count,
                                  size_t most);
// How many members the cells around the shape have.
size_t CountAround(const ZsetValue& zset, const GeoShape& shape);

}  // namespace kvorum::store
