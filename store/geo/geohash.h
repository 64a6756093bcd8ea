// SPDX-License-Identifier: Apache-2.0
//
// A position as the score of a sorted set's member. The earth is halved 26 times from west to east
// and 26 times from south to north. The 52 answers are the bits of an integer, which a double holds
// exactly. So all positions in a cell, however large, are one range of scores.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "absl/container/inlined_vector.h"
#include "store/geo/earth.h"

namespace kvorum::store {

// The map projection of the web ends here, and so does Redis.
inline constexpr double kMostLongitude = 180;
inline constexpr double kMostLatitude = 85.05112878;

// The geohashes of other programs (GEOHASH) reach to the poles.
inline constexpr double kPoleLatitude = 90;

class GeoCell;
using GeoCells = absl::InlinedVector<GeoCell, 9>;

class GeoCell {
 public:
  static constexpr unsigned kMostSteps = 26;

  // The cell of a position after so many halvings each way.
  static GeoCell Of(const Position& position, unsigned steps, double most_latitude = kMostLatitude);
  // The smallest cell.
  static GeoCell FromScore(double score);

  // The scores in this cell: from the first to before the end.
  [[nodiscard]] double FirstScore() const;
  [[nodiscard]] double EndScore() const;
  [[nodiscard]] uint64_t bits() const;

  [[nodiscard]] unsigned steps() const { return steps_; }
  // One of the four cells within this one, 0 to 3 in the order of their scores.
  [[nodiscard]] GeoCell Quarter(uint32_t number) const {
    GeoCell quarter;
    quarter.east_ = 2 * east_ + number / 2;
    quarter.north_ = 2 * north_ + number % 2;
    quarter.steps_ = steps_ + 1;
    return quarter;
  }
  // The neighbour of this cell. East of the last cell comes the first one.
  [[nodiscard]] GeoCell Moved(int east, int north) const;
  // Adds this cell, and the positions exactly at a border beside it, unless they are there.
  void AddTo(GeoCells& cells) const;

  struct Bounds {
    Position min;
    Position max;
  };
  [[nodiscard]] Bounds bounds() const;
  [[nodiscard]] Position Center() const;

  friend bool operator==(const GeoCell&, const GeoCell&) = default;

 private:
  uint32_t east_ = 0;
  uint32_t north_ = 0;
  unsigned steps_ = 0;
};

// The shape of a GEOSEARCH: a circle, a box with sides `width` and `height`, or a polygon within
// the circle.
struct GeoShape {
  Position center;
  bool is_box = false;
  double radius = 0;  // all in metres
  double width = 0;
  double height = 0;
  std::span<const Position> polygon = {};

  // Whether the position is in the shape, and how far from the center.
  bool Contains(const Position& position, double& distance) const;
};

// The cells that cover the shape, in the order in which Redis searches them.
GeoCells CellsOf(const GeoShape& asked);

}  // namespace kvorum::store
