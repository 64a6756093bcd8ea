// SPDX-License-Identifier: Apache-2.0
//
// The trigonometry that all replicas share, compared with the C library; and cells of the earth.
#include "store/geo/earth.h"

#include <gtest/gtest.h>
#include <xxhash.h>

#include <algorithm>
#include <cmath>
#include <iterator>

#include "base/rng.h"
#include "store/geo/geohash.h"

namespace kvorum::store {
namespace {

constexpr double kAngleStep = 1e-4;

TEST(Earth, FunctionsAreTheCLibrarysButForTheLastDigits) {
  for (double x = -kPi; x <= kPi; x += kAngleStep) {
    ASSERT_NEAR(Sine(x), std::sin(x), 4e-16) << x;
    ASSERT_NEAR(Cosine(x), std::cos(x), 4e-16) << x;
    ASSERT_NEAR(Cosine(10 * x), std::cos(10 * x), 4e-15) << x;
  }
  for (double y = 0; y <= 1; y += kAngleStep) {
    // Relative, because short distances are asked more often than long ones.
    ASSERT_NEAR(Arcsine(y) / std::asin(y + 1e-300), y == 0 ? 0 : 1, 2e-15) << y;
  }
  for (const double tiny : {1e-3, 1e-8, 1e-15}) {
    EXPECT_NEAR(Sine(tiny) / std::sin(tiny), 1, 1e-15);
    EXPECT_NEAR(Arcsine(tiny) / std::asin(tiny), 1, 2e-15);
  }
  EXPECT_NEAR(Arcsine(1), kPi / 2, 1e-15);
}

// Distances can be stored. No compiler, processor or library may change a bit of them.
TEST(Earth, DistancesHaveTheSameBitsEverywhere) {
  Rng rng(1);
  uint64_t hash = 0;
  for (int i = 0; i < 100'000; ++i) {
    const auto degrees = [&](int64_t most) {
      return static_cast<double>(rng.Between(-most * 1000, most * 1000)) / 1000;
    };
    const Position a{degrees(180), degrees(85)};
    const Position b{degrees(180), degrees(85)};
    const double distance = Distance(a, b);
    const Position north{a.longitude, b.latitude};
    ASSERT_EQ(Distances(a, {b, a, north, b}),
              (std::array{distance, 0.0, Distance(a, north), distance}));
    hash = XXH3_64bits_withSeed(&distance, sizeof(distance), hash);
  }
  EXPECT_EQ(hash, 9446121282123905706U);
}

// Whether a search for the shape looks at the cell of `place`. True if the shape does not contain
// it.
bool Looks(const GeoShape& shape, const Position& place, int& inside) {
  const GeoCell cell = GeoCell::Of(place, GeoCell::kMostSteps);
  double distance = 0;
  if (!shape.Contains(cell.Center(), distance)) return true;
  ++inside;
  const double score = cell.FirstScore();
  return std::ranges::any_of(CellsOf(shape), [&](const GeoCell& one) {
    return score >= one.FirstScore() && score < one.EndScore();
  });
}

TEST(GeoCell, ASearchMissesNothingInItsShape) {
  Rng rng(2);
  int inside = 0;
  for (int i = 0; i < 200'000; ++i) {
    const auto degrees = [&](int64_t most) {
      return static_cast<double>(rng.Between(-most * 1000, most * 1000)) / 1000;
    };
    GeoShape shape;
    shape.center = {degrees(150), degrees(60)};
    shape.is_box = rng.OneIn(1, 2);
    shape.radius = std::pow(10, static_cast<double>(rng.Below(60)) / 10);
    shape.width = shape.radius;
    shape.height = shape.radius * static_cast<double>(rng.Below(30) + 1) / 10;
    const double reach = ToDegrees(shape.radius / kEarthRadius) * 1.5;
    const double share = static_cast<double>(rng.Between(-1000, 1000)) / 1000;
    const double other = static_cast<double>(rng.Between(-1000, 1000)) / 1000;
    const Position place{shape.center.longitude + reach * share,
                         shape.center.latitude + reach * other};
    if (std::abs(place.longitude) > kMostLongitude || std::abs(place.latitude) > kMostLatitude) {
      continue;
    }
    ASSERT_TRUE(Looks(shape, place, inside))
        << shape.center.longitude << " " << shape.center.latitude << " " << shape.radius << " box "
        << shape.is_box;
  }
  EXPECT_GT(inside, 10'000);
}

// 180 degrees east are 180 degrees west. Positions exactly at a border count, too.
TEST(GeoCell, ASearchMissesNothingAtTheBorders) {
  constexpr double kBeside[] = {0, 0.000001, 0.001, 0.01, 0.1, 1};
  Rng rng(3);
  int inside = 0;
  const auto near_border = [&](double most) {
    const double value = most - kBeside[rng.Below(std::size(kBeside))];
    return rng.OneIn(1, 2) ? value : -value;
  };
  for (int i = 0; i < 200'000; ++i) {
    const bool at_pole = rng.OneIn(1, 2);
    const auto somewhere = [&]() -> Position {
      if (at_pole) return {static_cast<double>(rng.Below(20)) / 10, near_border(kMostLatitude)};
      return {near_border(kMostLongitude), static_cast<double>(rng.Below(20)) / 10};
    };
    GeoShape shape;
    shape.center = somewhere();
    shape.radius = std::pow(10, static_cast<double>(rng.Below(60)) / 10);
    const Position place = somewhere();
    ASSERT_TRUE(Looks(shape, place, inside))
        << shape.center.longitude << " " << shape.center.latitude << " " << shape.radius << ": "
        << place.longitude << " " << place.latitude;
  }
  EXPECT_GT(inside, 10'000);
}

}  // namespace
}  // namespace kvorum::store
