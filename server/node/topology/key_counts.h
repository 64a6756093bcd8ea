// SPDX-License-Identifier: Apache-2.0
//
// The numbers of INFO keyspace. Leaders send theirs to the other shards four times a second
// (server/node/topology/shard_gossip.h), so INFO on a proxy port adds them up without waiting.
#pragma once

#include <expected>

#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

[[nodiscard]] KeyCounts OwnKeyCounts(const store::Machine& machine);

// The error has the slots of the shards that have never reported to this process.
[[nodiscard]] std::expected<KeyCounts, SlotSet> KeyCountsOfCluster(const store::Machine& machine,
                                                                   const ShardMapCache& map);

}  // namespace kvorum::server
