// SPDX-License-Identifier: Apache-2.0
#include "server/tool/rebalance_plan.h"

#include <gtest/gtest.h>

#include "base/rng.h"

namespace kvorum::server {
namespace {

constexpr size_t kAllSlots = kLastHashSlot + 1;

// Goes through the moves part by part, as the tool does. Returns the weight that has moved.
uint64_t PlanAndFollow(std::vector<SlotSet>& shards, const SlotWeights& weights,
                       std::optional<size_t> drained = std::nullopt) {
  std::vector<SlotSet> now = shards;
  uint64_t moved = 0;
  for (const SlotMove& move : PlanMoves(shards, weights, drained)) {
    for (const SlotRange part : PartsOf(move, weights, WeightOf(weights, {}) / 50)) {
      EXPECT_TRUE(now[move.from].Contains(part));
      now[move.from] = now[move.from].Without(part);
      now[move.to] = now[move.to].With(part);
      EXPECT_TRUE(now[move.from].IsValidOrEmpty() && now[move.to].IsValid());
      moved += WeightOf(weights, SlotSet::Of(part));
    }
  }
  EXPECT_TRUE(now == shards);
  return moved;
}

TEST(RebalancePlan, AClusterGrowsToAllShardsAndShrinksToOne) {
  Rng rng(1);
  SlotWeights weights(kAllSlots);
  for (uint64_t& weight : weights) weight = rng.Below(1000);
  const uint64_t total = WeightOf(weights, {});
  std::vector<SlotSet> shards(1);
  while (shards.size() < 32) {
    shards.push_back(SlotSet::Of(kNoSlots));
    const uint64_t mean = total / shards.size();
    EXPECT_LT(PlanAndFollow(shards, weights), 2 * mean) << shards.size();
    for (const SlotSet& slots : shards) {
      EXPECT_GE(WeightOf(weights, slots), mean / 100 * 95) << shards.size();
      EXPECT_LE(WeightOf(weights, slots), mean / 100 * 105) << shards.size();
    }
    EXPECT_EQ(PlanAndFollow(shards, weights), 0U);
  }
  while (shards.size() > 1) {
    const size_t drained = rng.Below(shards.size());
    const uint64_t weight = WeightOf(weights, shards[drained]);
    EXPECT_EQ(PlanAndFollow(shards, weights, drained), weight);
    ASSERT_EQ(std::erase(shards, SlotSet::Of(kNoSlots)), 1U);
  }
  EXPECT_EQ(shards[0].Text(), "0-16383");
}

TEST(RebalancePlan, AHugeSlotGetsAShardOfItsOwn) {
  SlotWeights weights(kAllSlots, 1);
  weights[5000] = 2 * kAllSlots;
  std::vector<SlotSet> shards{SlotSet(), SlotSet::Of(kNoSlots), SlotSet::Of(kNoSlots)};
  PlanAndFollow(shards, weights);
  for (const SlotSet& slots : shards)
    EXPECT_TRUE(slots.Has(5000) ? slots.size() < 500 : slots.size() > 7000) << slots.Text();
}

TEST(RebalancePlan, WithoutKeysTheSlotsAreEven) {
  std::vector<SlotSet> shards{SlotSet(), SlotSet::Of(kNoSlots)};
  PlanAndFollow(shards, SlotWeights(kAllSlots));
  EXPECT_EQ(shards[0].size(), shards[1].size());
}

}  // namespace
}  // namespace kvorum::server
