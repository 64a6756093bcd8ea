// SPDX-License-Identifier: Apache-2.0
//
// Chooses the slot ranges that kvorum-tool rebalance moves. It prefers moves that join ranges,
// because a shard can have only kMaxSlotRanges.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/slots.h"

namespace kvorum::server {

using SlotWeights = std::vector<uint64_t>;  // by slot

[[nodiscard]] uint64_t WeightOf(const SlotWeights& weights, const SlotSet& slots);

struct SlotMove {
  size_t from = 0;  // places in `shards`
  size_t to = 0;
  SlotRange range;
  bool upwards = true;  // its parts go in this order, so that they leave no holes
};

// Moves until all shards are within 5 % of the mean, or no move helps. With `drained`, it moves
// that shard's slots only. `shards` becomes the result.
[[nodiscard]] std::vector<SlotMove> PlanMoves(std::vector<SlotSet>& shards,
                                              const SlotWeights& weights,
                                              std::optional<size_t> drained);

// Each part has at most `most_bytes`, or one slot with keys.
[[nodiscard]] std::vector<SlotRange> PartsOf(const SlotMove& move, const SlotWeights& bytes,
                                             uint64_t most_bytes);

}  // namespace kvorum::server
