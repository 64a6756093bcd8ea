// SPDX-License-Identifier: Apache-2.0
//
// The rules for shards with `node-id auto` (docs/decisions/0026-automatic-node-ids.md). They have
// the numbers 1 to N. The last one admits the seeds of shard N+1 as learners, and splits them off.
// Only the last one retires. Each refusal is an error reply, or "".
#pragma once

#include <cstdint>
#include <string>

#include "raft/configuration.h"
#include "server/config/config.h"
#include "server/node/node.h"

namespace kvorum::server {

// For RAFT JOIN from a node with this shard-number. Any node can decide it, and the leader does
// again.
[[nodiscard]] std::string ShardRefusal(const Node& node, uint64_t shard, const NodeAddress& caller);
[[nodiscard]] std::string SplitRefusal(const Node& node, int64_t shard,
                                       const raft::Configuration::Ids& founders);
[[nodiscard]] std::string RetirementRefusal(const Node& node);

// False: the shard map may lack a shard that this one has just split off, with its ids.
[[nodiscard]] bool KnowsAllIds(const Node& node);
// Higher than `above`. No other shard can draw this id, even if it has not heard of it.
[[nodiscard]] NodeId NextNodeId(const Node& node, NodeId above);

}  // namespace kvorum::server
