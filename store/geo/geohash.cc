// SPDX-License-Identifier: Apache-2.0
#include "store/geo/geohash.h"

#include "store/geo/polygon.h"

#include <algorithm>
#include <cmath>

#include "base/truncate.h"

namespace kvorum::store {

namespace {

constexpr unsigned kScoreBits = 2 * GeoCell::kMostSteps;
// Half a side of the projection, in metres.
constexpr double kMostRange = 20037726.37;
constexpr double kSmallestStep = 1e-6;  // in degrees; less than a smallest cell

// Moves bit i to place 2i.
uint64_t Spread(uint64_t x) {
  x = (x | (x << 16)) & 0x0000FFFF0000FFFFULL;
  x = (x | (x << 8)) & 0x00FF00FF00FF00FFULL;
  x = (x | (x << 4)) & 0x0F0F0F0F0F0F0F0FULL;
  x = (x | (x << 2)) & 0x3333333333333333ULL;
  return (x | (x << 1)) & 0x5555555555555555ULL;
}

// Moves bit 2i to place i, and drops the others.
uint32_t Gather(uint64_t x) {
  x &= 0x5555555555555555ULL;
  x = (x | (x >> 1)) & 0x3333333333333333ULL;
  x = (x | (x >> 2)) & 0x0F0F0F0F0F0F0F0FULL;
  x = (x | (x >> 4)) & 0x00FF00FF00FF00FFULL;
  x = (x | (x >> 8)) & 0x0000FFFF0000FFFFULL;
  return static_cast<uint32_t>(x | (x >> 16));
}

// The number of the cell with `value`, which lies between -most and most.
uint32_t Halve(double value, double most, unsigned steps) {
  const double cells = static_cast<double>(uint64_t{1} << steps);
  return static_cast<uint32_t>(TruncateTo<int64_t>((value + most) / (2 * most) * cells));
}

double Border(double cell, double most, unsigned steps) {
  // The divisor is a constant power of two, so the compiler multiplies, and nothing is rounded.
  const double share =
      static_cast<double>(1U << (GeoCell::kMostSteps - steps)) / (1U << GeoCell::kMostSteps);
  return -most + cell * share * (2 * most);
}

// The finest grid whose cells are wider than twice the range. The choice decides the order of
// unsorted results, so it is replicated behaviour.
unsigned StepsFor(double range, double latitude) {
  if (range == 0) return GeoCell::kMostSteps;
  // A cell's width shrinks with the cosine of its latitude: by about half at each of these.
  constexpr double kNarrowerBeyond[] = {66, 80};
  const auto narrower = std::ranges::count_if(
      kNarrowerBeyond, [latitude](double border) { return std::abs(latitude) > border; });
  const double wanted = std::ldexp(range, 1 + static_cast<int>(narrower));
  int steps = GeoCell::kMostSteps;
  while (steps > 1 && !(std::ldexp(kMostRange, 1 - steps) > wanted)) --steps;
  return static_cast<unsigned>(steps);
}

GeoCell::Bounds BoundsOf(const GeoShape& shape) {
  const Position& center = shape.center;
  const double north = shape.is_box ? shape.height / 2 : shape.radius;
  const double east = shape.is_box ? shape.width / 2 : shape.radius;
  const double latitude = ToDegrees(north / kEarthRadius);
  // The shape spans most longitudes where it is nearest to its pole.
  const double widest =
      center.latitude < 0 ? center.latitude - latitude : center.latitude + latitude;
  const double longitude = ToDegrees(east / kEarthRadius / Cosine(ToRadians(widest)));
  return {{center.longitude - longitude, center.latitude - latitude},
          {center.longitude + longitude, center.latitude + latitude}};
}

}  // namespace

GeoCell GeoCell::Of(const Position& position, unsigned steps, double most_latitude) {
  GeoCell cell;
  cell.east_ = Halve(position.longitude, kMostLongitude, steps);
  cell.north_ = Halve(position.latitude, most_latitude, steps);
  cell.steps_ = steps;
  return cell;
}

GeoCell GeoCell::FromScore(double score) {
  // A client may ask any sorted set for positions. A score that is not a position gives some
  // position, the same on every processor.
  constexpr double kMostInteger = 9.2e18;
  const double integer = std::abs(score) < kMostInteger ? score : 0;
  const auto bits = static_cast<uint64_t>(static_cast<int64_t>(integer));
  GeoCell cell;
  cell.east_ = Gather(bits >> 1);
  cell.north_ = Gather(bits);
  cell.steps_ = kMostSteps;
  return cell;
}

uint64_t GeoCell::bits() const { return (Spread(east_) << 1) | Spread(north_); }

double GeoCell::FirstScore() const {
  return static_cast<double>(bits() << (kScoreBits - 2 * steps_));
}

double GeoCell::EndScore() const {
  return static_cast<double>((bits() + 1) << (kScoreBits - 2 * steps_));
}

GeoCell GeoCell::Moved(int east, int north) const {
  const uint32_t mask = (uint32_t{1} << steps_) - 1;
  GeoCell moved = *this;
  moved.east_ = (east_ + static_cast<uint32_t>(east)) & mask;
  moved.north_ = (north_ + static_cast<uint32_t>(north)) & mask;
  return moved;
}

GeoCell::Bounds GeoCell::bounds() const {
  const double east = east_;
  const double north = north_;
  return {{Border(east, kMostLongitude, steps_), Border(north, kMostLatitude, steps_)},
          {Border(east + 1, kMostLongitude, steps_), Border(north + 1, kMostLatitude, steps_)}};
}

Position GeoCell::Center() const {
  const Bounds at = bounds();
  return {std::clamp((at.min.longitude + at.max.longitude) / 2, -kMostLongitude, kMostLongitude),
          std::clamp((at.min.latitude + at.max.latitude) / 2, -kMostLatitude, kMostLatitude)};
}

bool GeoShape::Contains(const Position& position, double& distance) const {
  if (!polygon.empty() && !IsInPolygon(polygon, position)) return false;
  if (is_box) {
    if (Distance(position.latitude, center.latitude) > height / 2) return false;
    const Position beside{center.longitude, position.latitude};
    if (Distance(position, beside) > width / 2) return false;
  }
  distance = Distance(center, position);
  return is_box || distance <= radius;
}

void GeoCell::AddTo(GeoCells& cells) const {
  // A position exactly at the border in the east or north is beyond the last cell.
  const uint32_t beyond = uint32_t{1} << steps_;
  const auto add = [&](uint32_t east, uint32_t north) {
    GeoCell cell = *this;
    cell.east_ = east;
    cell.north_ = north;
    // Large cells meet again on the other side of the earth.
    if (std::ranges::find(cells, cell) == cells.end()) cells.push_back(cell);
  };
  const bool at_pole = north_ + 1 == beyond;
  add(east_, north_);
  if (at_pole) add(east_, beyond);
  if (east_ == 0) add(beyond, north_);
  if (east_ == 0 && at_pole) add(beyond, beyond);
}

GeoCells CellsOf(const GeoShape& asked) {
  // A center at the border moves into a cell.
  GeoShape shape = asked;
  if (shape.center.longitude == kMostLongitude) shape.center.longitude = -kMostLongitude;
  shape.center.latitude = std::min(shape.center.latitude, kMostLatitude - kSmallestStep);
  const double range =
      shape.is_box
          ? std::sqrt(shape.width / 2 * (shape.width / 2) + shape.height / 2 * (shape.height / 2))
          : shape.radius;
  const GeoCell::Bounds wanted = BoundsOf(shape);
  unsigned steps = StepsFor(range, shape.center.latitude);
  GeoCell center = GeoCell::Of(shape.center, steps);
  // Near the border of its cell, the shape may reach beyond the next cell.
  if (steps > 1 && (center.Moved(0, 1).bounds().max.latitude < wanted.max.latitude ||
                    center.Moved(0, -1).bounds().min.latitude > wanted.min.latitude ||
                    center.Moved(1, 0).bounds().max.longitude < wanted.max.longitude ||
                    center.Moved(-1, 0).bounds().min.longitude > wanted.min.longitude)) {
    center = GeoCell::Of(shape.center, --steps);
  }
  // Leave out cells that the shape does not reach, if the cells are small enough to tell.
  const GeoCell::Bounds own = center.bounds();
  const bool all = steps < 2;
  const bool south = all || own.min.latitude >= wanted.min.latitude;
  const bool north = all || own.max.latitude <= wanted.max.latitude;
  const bool west = all || own.min.longitude >= wanted.min.longitude;
  const bool east = all || own.max.longitude <= wanted.max.longitude;
  GeoCells cells;
  const auto add = [&](bool reached, int to_east, int to_north) {
    if (reached) center.Moved(to_east, to_north).AddTo(cells);
  };
  add(true, 0, 0);
  add(north, 0, 1);
  add(south, 0, -1);
  add(east, 1, 0);
  add(west, -1, 0);
  add(north && east, 1, 1);
  add(north && west, -1, 1);
  add(south && east, 1, -1);
  add(south && west, -1, -1);
  return cells;
}

}  // namespace kvorum::store
