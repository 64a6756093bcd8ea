// SPDX-License-Identifier: Apache-2.0
#include "server/health_metrics.h"

#include <algorithm>

#include "disk/files.h"
#include "server/commands/fields.h"
#include "server/commands/subcommands.h"
#include "server/net/clocks.h"
#include "server/node/capacity/room.h"

namespace kvorum::server {
namespace {

constexpr const char* kShardLabel = "shard";

int64_t ZeroIfNoLimit(uint64_t limit) { return limit == store::kNoLimit ? 0 : Signed(limit); }

template <typename AnyShard>
std::string LabelOfShard(const AnyShard& shard) {
  return ShardLabel(shard.slots.Text(), disk::Hex16(shard.branch.value()));
}

}  // namespace

HealthMetrics::HealthMetrics(const Node& node, metrics::Catalog& catalog)
    : node_(node), catalog_(catalog) {
  catalog.AddGauge(
      "kvorum_gauges_age_seconds",
      "Time since the main thread last updated the gauges. It is below 1 unless that thread hangs "
      "or runs a long command.",
      [this] { return static_cast<double>(BootMicros() - published_at_.Get()) / 1e6; });
  catalog.Add("kvorum_ready", "1 if the node can serve its own shard, as in /readyz.", ready_);
  for (size_t i = 0; i < problems_.size(); ++i) {
    catalog.Add("kvorum_problem", "1 while the node reports the problem that the label names.",
                problems_[i], {{"problem", std::string(kProblems[i].name)}});
  }
  for (size_t i = 0; i < lag_us_.size(); ++i) {
    catalog.Add("kvorum_lag_seconds",
                "For how long this node has lacked an entry that the leader has applied. Only the "
                "series of the main cause is above 0.",
                lag_us_[i], {{"cause", std::string(replica::kLagCauses[i])}}, 1e-6);
  }
  catalog.Add("kvorum_blocked_clients",
              "Clients that wait in a blocking command or for the end of a pause, as in INFO.",
              blocked_clients_);
  AddLimits();
}

void HealthMetrics::AddLimits() {
  catalog_.Add("kvorum_maxmemory_bytes",
               "The maxmemory limit for kvorum_store_bytes. 0 if there is none.", maxmemory_);
  catalog_.Add("kvorum_maxmemory_hard_bytes",
               "The maxmemory-hard limit for kvorum_store_allocated_bytes. 0 if there is no limit.",
               maxmemory_hard_);
  catalog_.Add("kvorum_store_allocated_bytes",
               "Like kvorum_store_bytes, but with the sizes that the allocator rounds up to.",
               allocated_);
  catalog_.Add("kvorum_maxmemory_effective_bytes",
               "Like kvorum_maxmemory_bytes, but lower if a cache of that size would not fit into "
               "the memory of this process.",
               maxmemory_effective_);
  catalog_.Add(
      "kvorum_memory_limit_bytes",
      "The most memory that this process may use: that of the machine, or a lower limit of "
      "its cgroup or of ulimit. 0 if it is not known.",
      memory_limit_);
  catalog_.Add("kvorum_reclaimable_bytes",
               "Memory of deleted data that the node has not reused or given back yet.",
               reclaimable_);
  catalog_.Add("kvorum_defragmented_bytes_total", "Data that defragmentation has moved in memory.",
               node_.machine().stats().compacted_bytes);
  catalog_.Add("kvorum_eviction_enabled",
               "1 if the node evicts keys at maxmemory. 0 if it refuses writes there, because "
               "maxmemory-policy has no keys to evict.",
               evicts_);
  catalog_.Add("kvorum_disk_free_bytes", "Free space on the disk of the data directory.",
               disk_free_);
  catalog_.Add(
      "kvorum_disk_reserved_bytes",
      "A leader refuses writes when it has less free disk space than this. It is min-free-disk "
      "plus the space for the next snapshot.",
      disk_reserved_);
  catalog_.Add("kvorum_maxclients", "The maxclients limit for kvorum_connected_clients.",
               maxclients_);
  catalog_.Add("kvorum_client_buffer_bytes", "Memory used by the buffers of all clients.",
               client_bytes_);
  catalog_.Add("kvorum_maxmemory_clients_bytes",
               "The maxmemory-clients limit for kvorum_client_buffer_bytes. 0 if there is none.",
               maxmemory_clients_);
  catalog_.Add("kvorum_script_work_limit_seconds",
               "The script-work-limit for kvorum_script_work_peak_seconds. 0 if there is none.",
               script_work_limit_, {}, 1e-9);
}

void HealthMetrics::Publish(const Diagnosis& diagnosis) {
  ready_.Set(diagnosis.ready() ? 1 : 0);
  for (size_t i = 0; i < problems_.size(); ++i) {
    problems_[i].Set(diagnosis.Has(static_cast<Problem>(i)) ? 1 : 0);
  }
  const replica::Lag& lag = node_.member().lag();
  for (size_t i = 0; i < lag_us_.size(); ++i)
    lag_us_[i].Set(i == static_cast<size_t>(lag.cause()) ? lag.us() : 0);
  blocked_clients_.Set(std::ranges::count_if(
      node_.sessions().all(), [](const auto& one) { return one.second->CountsAsBlocked(); }));
  PublishShards();
  PublishLimits();
  published_at_.Set(BootMicros());
}

void HealthMetrics::PublishLimits() {
  const Room& room = node_.room();
  maxmemory_.Set(Signed(room.Limit()));
  maxmemory_effective_.Set(Signed(room.LimitInForce()));
  memory_limit_.Set(Signed(node_.config().machine_memory));
  reclaimable_.Set(Signed(node_.machine().ReclaimableBytes()));
  allocated_.Set(Signed(room.AllocatedBytes()));
  maxmemory_hard_.Set(ZeroIfNoLimit(room.Ceiling()));
  evicts_.Set(room.CanEvict() ? 1 : 0);
  const replica::DiskRoom& disk = node_.member().disk_room();
  const std::optional<uint64_t> free = disk.free();
  disk_free_.Set(free ? Signed(*free) : metrics::kUnknown);
  disk_reserved_.Set(free ? Signed(disk.reserved()) : metrics::kUnknown);
  maxclients_.Set(node_.config().maxclients);
  client_bytes_.Set(Signed(ClientMemory::BytesOf(node_.sessions().all())));
  maxmemory_clients_.Set(Signed(room.clients_limit()));
  script_work_limit_.Set(ZeroIfNoLimit(room.WorkLimit()));
}

// A split or a promotion changes the labels, so the series are then made anew.
void HealthMetrics::PublishShards() {
  const raft::Core& core = node_.member().core();
  const std::vector<Shard> shards = ShardsOf(node_, /*tls=*/false);
  const auto own = std::ranges::find(shards, true, &Shard::own);
  const metrics::Labels labels{
      {kShardLabel,
       own != shards.end() ? LabelOfShard(*own) : LabelOfShard(node_.machine().group().own)},
      {"node_id", std::to_string(core.id().value())},
      {"membership",
       node_.neighbours().Removed() ? "removed" : std::string(MembershipOf(core, core.id()))}};
  const bool same =
      shards.size() == shards_up_.size() && std::ranges::all_of(shards, [this](const Shard& shard) {
        return shards_up_.contains(LabelOfShard(shard));
      });
  if (!same || labels != node_labels_) AddShards(shards, labels);
  // A node that is not a member may have an outdated view.
  const bool knows = core.configuration().Contains(core.id()) && !node_.neighbours().Removed();
  for (const Shard& shard : shards) {
    shards_up_.at(LabelOfShard(shard)).Set(knows ? Signed(shard.up) : metrics::kUnknown);
  }
  const raft::Configuration::Ids& voters = core.configuration().voters;
  const auto up = std::ranges::count_if(voters, [this](NodeId id) { return IsUp(node_, id); });
  voters_.Set(knows ? std::ssize(voters) : metrics::kUnknown);
  voters_up_.Set(knows ? up : metrics::kUnknown);
}

void HealthMetrics::AddShards(const std::vector<Shard>& shards,
                              const metrics::Labels& node_labels) {
  for (const auto& [slots, up] : shards_up_) catalog_.Remove(kShardLabel, slots);
  if (!node_labels_.empty()) catalog_.Remove(kShardLabel, node_labels_.front().second);
  shards_up_.clear();
  node_labels_ = node_labels;
  catalog_.AddInfo("kvorum_node_info",
                   "Always 1. The labels give the node's id, its membership and its shard's slots.",
                   node_labels);
  const metrics::Labels own{node_labels.front()};
  catalog_.Add("kvorum_shard_voters", "Voters of this node's shard.", voters_, own);
  catalog_.Add("kvorum_shard_voters_up",
               "Voters of this node's shard that it hears from, including itself.", voters_up_,
               own);
  for (const Shard& shard : shards) {
    Gauge& up = shards_up_[LabelOfShard(shard)];
    up.Set(metrics::kUnknown);
    catalog_.Add("kvorum_shard_up", "1 if this node reaches the shard, and the shard has a leader.",
                 up, {{kShardLabel, LabelOfShard(shard)}});
  }
}

}  // namespace kvorum::server
