// SPDX-License-Identifier: Apache-2.0
//
// How a standalone client's command for several slots or shards is cut into parts, and how their
// replies are put together (server/node/cross_shard/lanes.h).
#pragma once

#include <cstdint>

#include "server/node/cross_shard/lanes.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

// MGET, MSET, DEL and the like. Commands whose keys depend on each other are not among them.
[[nodiscard]] bool SplitsBySlot(const store::CommandRow& row);
// For EXEC: it watches nothing, and each of its commands has one slot or splits by slot.
[[nodiscard]] bool IsSplittableTransaction(store::Argv argv);
// One part for each slot, also for such a transaction. The request's arguments must have been
// checked.
[[nodiscard]] LanePlan PlanBySlot(const ShardMapCache& groups, const store::CommandRow& row,
                                  store::Argv argv);
// The request as it is, in the lane of its slot.
[[nodiscard]] LanePlan PlanInSlot(const ShardMapCache& groups, uint16_t slot, store::Argv argv);

[[nodiscard]] bool AsksAllShards(const store::CommandRow& row);
// For AsksAllShards, and for rows with store::kFlagWholeDatabase. Each slot must have an owner.
[[nodiscard]] LanePlan PlanByShard(const ShardMapCache& groups, const store::CommandRow& row,
                                   store::Argv argv, uint64_t seed);

}  // namespace kvorum::server
