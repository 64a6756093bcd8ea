// SPDX-License-Identifier: Apache-2.0
#include "store/geo/geo_finder.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

namespace kvorum::store {

namespace {

// No two positions are so far apart, in metres.
constexpr double kEverywhere = 4 * kEarthRadius;

// No position in the shape is further from its center. The metre more covers rounding.
double ReachOf(const GeoShape& shape) {
  return std::min(kEverywhere,
                  1 + (shape.is_box ? (shape.width + shape.height) / 2 : shape.radius));
}

// The latitudes and longitudes that a circle spans. It only saves work, so it errs on the wide
// side.
class Window {
 public:
  Window(const Position& center, double radius) : center_(center) {
    const double angle = (radius + 1) / kEarthRadius * 1.001;
    latitudes_ = ToDegrees(angle);
    // A circle around a pole spans all longitudes.
    if (std::abs(center.latitude) + latitudes_ > kPoleLatitude - 1) return;
    // An angle lies between its sine and its tangent. These bounds save two series.
    const double sine = angle / Cosine(ToRadians(center.latitude));
    longitudes_ = sine < 0.8 ? ToDegrees(sine / std::sqrt(1 - sine * sine)) : kMostLongitude / 2;
  }

  [[nodiscard]] bool Has(const Position& position) const { return IsNear(position, 0, 0); }
  [[nodiscard]] bool Touches(const GeoCell& cell) const { return IsNear(cell, 0.5); }
  [[nodiscard]] bool Covers(const GeoCell& cell) const { return IsNear(cell, -0.5); }

 private:
  // Whether the position would be in a window that is so many degrees wider on each side.
  [[nodiscard]] bool IsNear(const Position& position, double east, double north) const {
    const double apart = std::abs(position.longitude - center_.longitude);
    return std::abs(position.latitude - center_.latitude) <= latitudes_ + north &&
           std::min(apart, 2 * kMostLongitude - apart) <= longitudes_ + east;
  }
  [[nodiscard]] bool IsNear(const GeoCell& cell, double sides) const {
    const auto [min, max] = cell.bounds();
    return IsNear(cell.Center(), sides * (max.longitude - min.longitude),
                  sides * (max.latitude - min.latitude));
  }

  Position center_;
  double latitudes_;
  double longitudes_ = 2 * kMostLongitude;
};

// A cell, and the ranks of its members.
struct CellRange {
  GeoCell cell;
  size_t first;
  size_t end;
};
using CellRanges = absl::InlinedVector<CellRange, 9>;

CellRanges RangesOf(const ZsetValue& zset, const GeoShape& shape) {
  CellRanges ranges;
  // Neighbours often share a border.
  absl::InlinedVector<std::pair<double, size_t>, 18> borders;
  const auto rank_of = [&](double score) {
    for (const auto& [known, rank] : borders) {
      if (known == score) return rank;
    }
    return borders.emplace_back(score, zset.CountBelow(score, false)).second;
  };
  for (const GeoCell& cell : CellsOf(shape))
    ranges.push_back({cell, rank_of(cell.FirstScore()), rank_of(cell.EndScore())});
  return ranges;
}

// One search, for the first `most` members that are in the shape and within `reach` of its center.
class Finder {
 public:
  Finder(const ZsetValue& zset, const GeoShape& shape, double reach, size_t most)
      : zset_(zset), shape_(shape), reach_(reach), most_(most), window_(shape.center, reach) {}

  std::vector<GeoMatch> Search(const CellRanges& ranges) && {
    for (const CellRange& range : ranges) Visit(range);
    MeasureWaiting();
    return std::move(found_);
  }

 private:
  // Reading so many members costs less than finding the borders of four quarters.
  static constexpr size_t kFewMembers = 64;
  // Beyond the map's border, a double cannot hold the first score of each smallest cell.
  static constexpr unsigned kMostSteps = GeoCell::kMostSteps - 2;

  void Visit(const CellRange& range) {
    const GeoCell& cell = range.cell;
    if (range.first == range.end || found_.size() == most_ || !window_.Touches(cell)) return;
    if (range.end - range.first <= kFewMembers || cell.steps() >= kMostSteps ||
        window_.Covers(cell))
      return Measure(range);
    size_t first = range.first;
    for (uint32_t number = 0; number < 4; ++number) {
      const GeoCell quarter = cell.Quarter(number);
      const size_t end = number == 3 ? range.end : zset_.CountBelow(quarter.EndScore(), false);
      Visit({quarter, first, end});
      first = end;
    }
  }
  void Measure(const CellRange& range) {
    auto at = zset_.At(range.first);
    for (size_t rank = range.first; rank < range.end && found_.size() < most_; ++rank, at.Next()) {
      GeoMatch one{*at, GeoCell::FromScore(ScoreOf(*at)).Center()};
      if (!window_.Has(one.position)) continue;
      if (shape_.is_box || !shape_.polygon.empty()) {
        if (shape_.Contains(one.position, one.distance)) Keep(one);
        continue;
      }
      elements_[waiting_] = one.element;
      positions_[waiting_] = one.position;
      if (++waiting_ == kDistancesAtOnce) MeasureWaiting();
    }
  }
  void MeasureWaiting() {
    std::array<double, kDistancesAtOnce> distances{};
    if (waiting_ == 1) distances[0] = Distance(shape_.center, positions_[0]);
    if (waiting_ > 1) distances = Distances(shape_.center, positions_);
    for (size_t i = 0; i < waiting_; ++i) {
      if (distances[i] <= shape_.radius) Keep({elements_[i], positions_[i], distances[i]});
    }
    waiting_ = 0;
  }
  void Keep(const GeoMatch& match) {
    if (match.distance <= reach_ && found_.size() < most_) found_.push_back(match);
  }

  const ZsetValue& zset_;
  const GeoShape& shape_;
  double reach_;
  size_t most_;
  Window window_;
  std::vector<GeoMatch> found_;
  // Members near a circle wait here, because several distances are computed at once.
  std::array<std::string_view, kDistancesAtOnce> elements_;
  std::array<Position, kDistancesAtOnce> positions_;
  size_t waiting_ = 0;
};

}  // namespace

std::vector<GeoMatch> FindInShape(const ZsetValue& zset, const GeoShape& shape, size_t most) {
  return Finder(zset, shape, ReachOf(shape), most).Search(RangesOf(zset, shape));
}

size_t CountAround(const ZsetValue& zset, const GeoShape& shape) {
  size_t members = 0;
  for (const CellRange& range : RangesOf(zset, shape)) members += range.end - range.first;
  return members;
}

// Begins with a circle that would hold enough members if they were spread evenly, and doubles it.
std::vector<GeoMatch> FindNearest(const ZsetValue& zset, const GeoShape& shape, size_t count,
                                  size_t most) {
  constexpr double kCellsPerShape = 4;  // in area, roughly
  const CellRanges ranges = RangesOf(zset, shape);
  size_t members = 1;
  for (const CellRange& range : ranges) members += range.end - range.first;
  double share =
      std::sqrt(kCellsPerShape * static_cast<double>(count) / static_cast<double>(members));
  for (; share < 0.5; share *= 2) {
    auto found = Finder(zset, shape, share * ReachOf(shape), most).Search(ranges);
    if (found.size() >= std::min(count, most)) return found;
  }
  return Finder(zset, shape, ReachOf(shape), most).Search(ranges);
}

}  // namespace kvorum::store
