// SPDX-License-Identifier: Apache-2.0
#include "server/group_metrics.h"

#include <algorithm>

#include "server/commands/slot_migration.h"
#include "server/node/migration/slot_sender.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/shard_gossip.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

GroupMetrics::GroupMetrics(const Node& node, metrics::Catalog& catalog) : node_(node) {
  catalog.Add("kvorum_shard_map_version",
              "Grows with each split, slot migration and retired shard that this node knows of.",
              map_version_);
  catalog.Add("kvorum_group_first_slot",
              "Lowest slot of this node's shard, which identifies the shard. A shard without slots "
              "has a negative number of its own.",
              first_slot_);
  catalog.Add("kvorum_group_slots", "Slots of this node's shard.", slots_);
  catalog.Add("kvorum_group_closed_slots",
              "Slots whose commands wait until a split or migration ends.", closed_);
  catalog.Add("kvorum_groups", "Shards in the cluster.", groups_);
  catalog.Add("kvorum_groups_down",
              "Other shards that are unreachable from this node or have no leader.", down_);
  catalog.Add("kvorum_groups_differing",
              "Other shards whose users, functions or settings differ from this one's.",
              differing_);
  catalog.Add("kvorum_slot_migration_jobs", "Open jobs that move slots away from this shard.",
              jobs_);
  catalog.Add("kvorum_slot_migration_waiting",
              "1 while a slot migration waits for the other shard.", waits_);
  catalog.Add("kvorum_slot_migration_failed",
              "1 for an hour after a slot migration has failed, or until the next one starts.",
              failed_);
  catalog.Add("kvorum_slot_migration_sent_bytes_total",
              "Keys and writes that this node has sent to migration targets.",
              node.slot_sender().sent_bytes());
  catalog.Add("kvorum_slot_migration_backlog_bytes",
              "Queued keys and writes that the target has not applied yet.", backlog_);
  catalog.Add("kvorum_slot_migration_staged_bytes",
              "Memory of arriving keys that this shard does not serve yet.", staged_);
  const NodeCounters& count = node.stats().count();
  catalog.Add("kvorum_relayed_total", "Commands forwarded to another shard.", count.relayed);
  catalog.Add("kvorum_cross_slot_commands_total",
              "Requests with keys in several hash slots. They are counted whether or not they are "
              "refused with CROSSSLOT.",
              count.several_slots);
  catalog.Add("kvorum_whole_keyspace_commands_total",
              "Requests on the proxy port that fail with several shards: "
              "BCAST tracking, flushes, and whole-database commands in scripts and transactions.",
              count.whole_keyspace);
  catalog.Add("kvorum_cross_slot_scripts_total",
              "Scripts and SORT commands that used a key in a different hash slot than the keys "
              "that they declared.",
              node.machine().stats().undeclared_slots);
}

void GroupMetrics::Publish() {
  const store::GroupState& state = node_.machine().group();
  const ShardMapCache& map = node_.groups();
  map_version_.Set(static_cast<int64_t>(node_.ownership().Version()));
  constexpr uint64_t kNames = 49'999;  // KvorumTwoLeadersInATerm has five digits for it
  first_slot_.Set(state.own.slots.empty()
                      ? -1 - static_cast<int64_t>(state.own.branch.value() % kNames)
                      : state.own.slots.ranges.front().first);
  const MigrationStatus migration = MigrationStatusOf(node_);
  jobs_.Set(static_cast<int64_t>(migration.open_jobs));
  waits_.Set(migration.waits ? 1 : 0);
  failed_.Set(migration.has_failed ? 1 : 0);
  backlog_.Set(static_cast<int64_t>(node_.slot_sender().progress().backlog_bytes));
  staged_.Set(static_cast<int64_t>(node_.machine().StagedBytes()));
  slots_.Set(static_cast<int64_t>(state.own.slots.size()));
  closed_.Set(state.child ? static_cast<int64_t>(state.child->slots.size()) : 0);
  groups_.Set(std::max<int64_t>(std::ssize(map.records()), 1));
  down_.Set(std::ranges::count_if(map.records(), [&](const auto& one) {
    return one.first != map.branch() && !map.IsUp(one.second);
  }));
  differing_.Set(std::ranges::count_if(map.records(), [&](const auto& one) {
    return !node_.gossip().DifferencesOf(one.first).empty();
  }));
}

}  // namespace kvorum::server
