// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool upgrade hold and finalize (server/node/cluster/feature_teller.h).
#include <algorithm>
#include <iostream>

#include "server/tool/cluster_job.h"
#include "server/tool/commands.h"
#include "store/keyspace/feature.h"

namespace kvorum::server {
namespace {

bool CanHold(const NodeStatus& node) { return node.raft.contains("upgrade_hold"); }

std::string NextSerial(const ClusterJob& job) {
  uint64_t serial = 0;
  for (const ShardStatus& shard : job.shards())
    serial = std::max(serial, shard.Highest("upgrade_serial"));
  return std::to_string(serial + 1);
}

Status TellUpgradedNodes(ClusterJob& job, const ShardStatus& shard, const Command& command) {
  for (const NodeStatus& node : shard.nodes) {
    const Status status = CanHold(node) ? job.cluster().Ask(node, command).status() : Status::Ok();
    if (!status.ok()) return Refusal(node.Name() + ": " + status.message());
  }
  return Status::Ok();
}

// A node that replays its log shows an earlier level.
Status DemandKnownLevels(const ClusterJob& job) {
  for (const ShardStatus& shard : job.shards()) {
    if (shard.Leader() == nullptr) return Refusal(shard.Name() + " has no leader");
    if (shard.Leader()->Number("serves") == 0) return NotYet("the leader of " + shard.Name());
  }
  return Status::Ok();
}

Status BeginUpgradeJob(ClusterJob& job) {
  const Status status = job.Begin();
  return status.ok() ? job.Await([&job] { return DemandKnownLevels(job); }) : status;
}

Status CheckFinalize(const ClusterJob& job) {
  if (Status status = job.DemandAllNodes(); !status.ok()) return status;
  const NodeStatus& first = job.shards().front().nodes.front();
  for (const auto& [shard, node] : job.Members()) {
    if (!CanHold(node))
      return Refusal(node.Name() + " still runs " + node.version + ": upgrade it first");
    if (node.Number("feature_level_supported") != first.Number("feature_level_supported"))
      return Refusal(first.Name() + " and " + node.Name() +
                     " run different releases: upgrade all nodes first");
  }
  return Status::Ok();
}

}  // namespace

Status HoldUpgrade(const ToolArguments& arguments) {
  ClusterJob job(arguments);
  if (Status status = BeginUpgradeJob(job); !status.ok()) return status;
  for (const ShardStatus& shard : job.shards()) {
    if (std::ranges::any_of(shard.nodes, CanHold)) continue;
    return Refusal("nothing is held: no running node of " + shard.Name() +
                   " has release 0.5.0 or newer. " +
                   (shard.nodes.size() > 1 ? "Upgrade one node of each shard first"
                                           : "Start its new release with feature-level-max " +
                                                 std::to_string(shard.Highest("feature_level"))));
  }
  for (const ShardStatus& shard : job.shards()) {
    const std::string level = std::to_string(shard.Highest("feature_level"));
    if (Status status =
            TellUpgradedNodes(job, shard, {"RAFT", "UPGRADE", NextSerial(job), "HOLD", level});
        !status.ok())
      return status;
  }
  for (const ShardStatus& shard : job.shards()) {
    const auto level = static_cast<store::FeatureLevel>(shard.Highest("feature_level"));
    std::cout << shard.Name() << " is held at feature level " << level
              << ": its nodes can run release " << store::ReleaseOf(level) << " or newer\n";
  }
  return Status::Ok();
}

Status FinalizeUpgrade(const ToolArguments& arguments) {
  ClusterJob job(arguments);
  Status status = BeginUpgradeJob(job);
  if (status.ok()) status = CheckFinalize(job);
  if (!status.ok()) return status;
  const uint64_t goal = job.shards().front().Highest("feature_level_supported");
  std::cout << "Plan: let all shards use feature level " << goal << ". Releases before "
            << store::ReleaseOf(static_cast<store::FeatureLevel>(goal))
            << " can then no longer run their data.\n";
  for (const auto& [shard, node] : job.Members()) {
    if (node.Number("feature_level_max") != 0)
      std::cout << "Also remove feature-level-max from the configuration of " << node.Name()
                << ".\n";
  }
  status = arguments.Confirm();
  for (const ShardStatus& shard : job.shards()) {
    if (status.ok())
      status = TellUpgradedNodes(job, shard, {"RAFT", "UPGRADE", NextSerial(job), "FINALIZE"});
  }
  if (!status.ok()) return status;
  return job.Await([&] {
    for (const ShardStatus& shard : job.shards()) {
      if (shard.Highest("feature_level") < goal)
        return NotYet("the feature level of " + shard.Name());
    }
    std::cout << "All shards use feature level " << goal << ".\n";
    return Status::Ok();
  });
}

}  // namespace kvorum::server
