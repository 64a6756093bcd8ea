// SPDX-License-Identifier: Apache-2.0
#include "server/commands/numbered_shards.h"

#include <algorithm>

#include "server/config/cluster_nodes.h"
#include "server/config/shard_ids.h"
#include "server/node/cluster/auto_members.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {
namespace {

static_assert(store::kMaxGroups < kIdsPerRound);

std::string NameOfShard(uint64_t number) { return "shard " + std::to_string(number); }

// A shard has the record of the next one in its own log, so it cannot overlook that one.
bool IsHighestShard(const Node& node) {
  return node.config().shard_number == std::max<size_t>(node.groups().records().size(), 1);
}

}  // namespace

std::string ShardRefusal(const Node& node, uint64_t shard, const NodeAddress& caller) {
  const Config& config = node.config();
  const std::string own = NameOfShard(config.shard_number);
  if (!config.auto_id && (shard != 1 || node.ownership().HasShardRecord()))
    return "ERR with several shards, all nodes or none must have node-id auto";
  if (node.auto_members().IsUnsplit()) return "ERR " + own + " has not been split off yet";
  if (node.groups().IsRetired()) return "ERR this node's shard is retired: delete its data";
  if (shard == config.shard_number) return {};
  if (shard != config.shard_number + 1) return "ERR this node belongs to " + own;
  // Otherwise a shard that has lost its data directories would come back empty.
  if (!IsHighestShard(node))
    return "ERR " + NameOfShard(shard) + " exists already, and only its own leader adds members";
  for (const auto& [id, far] : node.groups().far_nodes()) {
    if (far.place && ShareAPort(*far.place, caller))
      return "ERR node " + std::to_string(id.value()) + " of another shard has this address";
  }
  return {};
}

std::string SplitRefusal(const Node& node, int64_t shard,
                         const raft::Configuration::Ids& founders) {
  const Config& config = node.config();
  if (!IsHighestShard(node) || shard != config.shard_number + 1)
    return std::string(kErrNotLastShard);
  const auto is_own_seed = [&](NodeId id) {
    const std::optional<NodeAddress> place = node.neighbours().PlaceOf(id);
    return place && HasPeer(config.cluster_nodes, *place);
  };
  if (founders.size() != kSeedsOfLaterShard || std::ranges::any_of(founders, is_own_seed))
    return "ERR the new shard consists of its three seeds";
  return {};
}

std::string RetirementRefusal(const Node& node) {
  const Config& config = node.config();
  if (!config.auto_id) return "";
  if (config.shard_number < node.groups().records().size())
    return "ERR with node-id auto, only the shard with the highest number can retire";
  return KnowsAllIds(node) ? "" : "TRYAGAIN a split or slot migration of this shard is under way";
}

bool KnowsAllIds(const Node& node) {
  return !node.ownership().IsChanging() &&
         node.groups().epoch() == node.machine().group().own.epoch;
}

NodeId NextNodeId(const Node& node, NodeId above) {
  const raft::Configuration& members = node.member().core().configuration();
  const NodeId own_highest = std::max(members.removed_up_to, members.Members().back());
  NodeId highest = std::max({own_highest, above, node.config().cluster_nodes.back().id});
  if (!node.ownership().HasShardRecord()) return highest + 1;
  // Other shards refuse an unknown id that is below one of their removed ones. But an id that an
  // operator chose for a restore may be further ahead than a new member's can be.
  const NodeId furthest = own_highest + (raft::kMostIdsAhead - kIdsPerRound);
  for (const auto& [branch, record] : node.groups().all_records()) {
    const NodeId theirs = std::max(record.removed_up_to, record.members.rbegin()->first);
    highest = std::max(highest, std::min(theirs, furthest));
  }
  const uint64_t id = highest.value() - highest.value() % kIdsPerRound + node.config().shard_number;
  return NodeId(id > highest.value() ? id : id + kIdsPerRound);
}

}  // namespace kvorum::server
