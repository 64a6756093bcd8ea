// SPDX-License-Identifier: Apache-2.0
#include "server/commands/shards.h"

#include <algorithm>

#include "disk/files.h"
#include "server/commands/fields.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_id.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/topology/shard_gossip.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {
namespace {

Shard::Member& AddMember(const Node& node, bool tls, Shard& shard, NodeId id, NodeId master) {
  return *shard.members.insert(
      id == master ? shard.members.begin() : shard.members.end(),
      {id, ClusterNodeName(ClusterIdOf(node.config()), id), node.neighbours().AddressOf(id, tls),
       id == master, id == node.config().node_id || node.wire().IsConnected(id),
       node.liveness().HasFailed(id)});
}

// Before the first leader is known, any member will do, if all nodes name the same one.
NodeId MasterAmong(const Node& node, const raft::Configuration::Ids& ids) {
  const LeaderWatch& watch = node.leader_watch();
  const NodeId self = node.config().node_id;
  const NodeId master =
      std::ranges::count(ids, watch.last_leader()) > 0 ? watch.last_leader() : ids.front();
  if (master != self || !watch.cut_off()) return master;
  if (std::ranges::count(ids, watch.GuessServingNode()) > 0) return watch.GuessServingNode();
  const auto other = std::ranges::find_if(ids, [self](NodeId id) { return id != self; });
  return other == ids.end() ? self : *other;
}

// A follower does not know the logs of the others, so it names the index that a majority certainly
// has.
Shard OwnShard(const Node& node, bool tls) {
  const raft::Core& core = node.member().core();
  const ShardMapCache& groups = node.groups();
  Shard shard{groups.branch(), {}, core.term(), true, core.leader() != NodeId()};
  raft::Configuration::Ids ids = core.configuration().Members();
  // Founders stay in the list until the map has them, because clients refuse nodes that they do not
  // know.
  if (const std::optional<store::GroupRecord>& child = node.machine().group().child;
      child && child->branch != shard.branch) {
    for (const auto& [id, address] : child->members) {
      if (!core.configuration().Contains(id)) ids.push_back(id);
    }
  }
  std::erase_if(ids, [&](NodeId id) { return groups.far_nodes().contains(id); });
  if (ids.empty()) ids = {core.id()};  // this node joins, and has not heard from the leader yet
  const NodeId master = MasterAmong(node, ids);
  for (const NodeId id : ids) {
    const raft::Progress* progress = core.ProgressOf(id);
    AddMember(node, tls, shard, id, master).offset = id == core.id()       ? core.log().last_index()
                                                     : progress != nullptr ? progress->match()
                                                                           : core.commit();
  }
  return shard;
}

Shard FarShard(const Node& node, bool tls, const store::GroupRecord& group) {
  const ShardMapCache& groups = node.groups();
  Shard shard{group.branch, {}, groups.LeadershipOf(group.branch).term, false, groups.IsUp(group)};
  const NodeId master = groups.MasterOf(group);
  for (const auto& [id, address] : group.members)
    AddMember(node, tls, shard, id, master).offset = group.index();
  return shard;
}

// An older record may still claim slots of a newer one.
SlotSet SlotsOf(const ShardMapCache& groups, const store::GroupRecord& group) {
  std::vector<SlotRange> ranges;
  for (const SlotRange claimed : group.slots.ranges) {
    for (uint16_t slot = claimed.first; slot <= claimed.last; ++slot) {
      if (groups.OwnerOf(slot) != &group) continue;
      if (ranges.empty() || ranges.back().last + 1 != slot) ranges.push_back({slot, slot});
      ranges.back().last = slot;
    }
  }
  return {ranges};
}

}  // namespace

std::vector<Shard> ShardsOf(const Node& node, bool tls) {
  const ShardMapCache& groups = node.groups();
  if (groups.records().empty()) return {OwnShard(node, tls)};
  std::vector<Shard> shards;
  for (const auto& [branch, group] : groups.records()) {
    Shard shard = branch == groups.branch() ? OwnShard(node, tls) : FarShard(node, tls, group);
    shard.slots = SlotsOf(groups, group);
    if (!shard.slots.empty() || group.slots.empty() || shard.own)
      shards.push_back(std::move(shard));
  }
  std::ranges::stable_sort(shards, {}, [](const Shard& shard) {
    return shard.slots.empty() ? store::kSlots : shard.slots.ranges.front().first;
  });
  return shards;
}

Address AddressFor(const LocalCall& call, NodeId id) {
  Address address = call.node.neighbours().AddressOf(id, call.session.tls);
  if (const std::optional<std::string>& host = call.session.reached_host;
      host && !host->empty() && id == call.node.config().node_id)
    address.host = *host;
  return address;
}

std::vector<Shard> ShardsOf(const LocalCall& call) {
  std::vector<Shard> shards = ShardsOf(call.node, call.session.tls);
  if (!call.session.reached_host) return shards;
  for (Shard& shard : shards) {
    for (Shard::Member& member : shard.members) member.address = AddressFor(call, member.id);
  }
  return shards;
}

void RaftGroups(LocalCall& call) {
  const std::vector<Shard> shards = ShardsOf(call);
  call.reply.Array(shards.size());
  for (const Shard& shard : shards) {
    std::string nodes;
    std::string addresses;
    for (const Shard::Member& member : shard.members) {
      const std::string space = nodes.empty() ? "" : " ";
      nodes += space + std::to_string(member.id.value());
      addresses += space + member.address.host + ":" + std::to_string(member.address.port);
    }
    const Shard::Member& master = shard.members.front();
    const std::string differences = call.node.gossip().DifferencesOf(shard.branch);
    Fields fields(call.reply.protocol());
    fields.Add("group", disk::Hex16(shard.branch.value()));
    fields.Add("slots", shard.slots.Text());
    fields.AddBool("own", shard.own);
    fields.Add("nodes", nodes);
    fields.Add("leader", shard.up ? master.id : NodeId());
    fields.Add("address", master.address.host + ":" + std::to_string(master.address.port));
    fields.Add("differs_in", differences.empty() ? "nothing" : differences);
    fields.Add("addresses", addresses);
    fields.WriteTo(call.reply);
  }
}

}  // namespace kvorum::server
