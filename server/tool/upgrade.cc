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

bool AwaitsConversion(const ShardStatus& shard) {
  return shard.Leader() != nullptr && shard.Leader()->Has(Problem::kUpgradeNeeded);
}

std::string NextSerial(const ClusterJob& job) {
  uint64_t serial = 0;
  for (const ShardStatus& shard : job.shards())
    serial = std::max(serial, shard.Highest("upgrade_serial"));
  return std::to_string(serial + 1);
}

Status TellNodes(ClusterJob& job, const ShardStatus& shard, const Command& command) {
  for (const NodeStatus& node : shard.nodes) {
    const Status status = node.Answers() ? job.cluster().Ask(node, command).status() : Status::Ok();
    if (!status.ok()) return Refusal(node.Name() + ": " + status.message());
  }
  return Status::Ok();
}

// A node that replays its log shows an earlier level.
Status DemandKnownLevels(const ClusterJob& job) {
  for (const ShardStatus& shard : job.shards()) {
    if (shard.Leader() == nullptr) return Refusal(shard.Name() + " has no leader");
    if (shard.Leader()->Number("serves") == 0 && !AwaitsConversion(shard))
      return NotYet("the leader of " + shard.Name());
  }
  return Status::Ok();
}

Status BeginUpgradeJob(ClusterJob& job) {
  const Status status = job.Begin();
  return status.ok() ? job.Await([&job] { return DemandKnownLevels(job); }) : status;
}

// The upgraded nodes of such a shard would serve no data until the hold ends.
Status DemandMinimum(ClusterJob& job, const ShardStatus& shard) {
  const std::string release(store::ReleaseOf(store::kMinimumLevel));
  if (const uint64_t level = shard.Leader()->Number("feature_level");
      level < store::kMinimumLevel) {
    return Refusal(
        "nothing is held: " + shard.Name() + " has feature level " + std::to_string(level) +
        ". A rolling upgrade starts from " + release +
        ": upgrade all nodes to that "
        "release, and finalize that upgrade with its kvorum-tool. Or stop all nodes: see "
        "docs/upgrading.md, Upgrade from an older release");
  }
  const auto modules = job.TellLeader(shard, {"INFO", "modules"});
  if (!modules.ok()) return modules.status();
  if (!AwaitsConversion(shard) && !modules.value().empty() &&
      modules.value()[0].contains("module:"))
    return Status::Ok();
  return Refusal("nothing is held: JSON and search are off in " + shard.Name() +
                 ", and this release always has them. Remove builtin-modules no from all "
                 "configuration files, and run: kvorum-tool call CONFIG SET builtin-modules yes");
}

// A shard that serves no data must not wait for its dead nodes.
Status CheckFinalize(const ClusterJob& job, bool converts) {
  if (Status status = converts ? Status::Ok() : job.DemandAllNodes(); !status.ok()) return status;
  const NodeStatus& first = *job.shards().front().Leader();
  for (const auto& [shard, node] : job.Members()) {
    if (node.Answers() &&
        node.Number("feature_level_supported") != first.Number("feature_level_supported"))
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
    if (Status status = DemandMinimum(job, shard); !status.ok()) return status;
  }
  for (const ShardStatus& shard : job.shards()) {
    const std::string level = std::to_string(shard.Highest("feature_level"));
    if (Status status = TellNodes(job, shard, {"RAFT", "UPGRADE", NextSerial(job), "HOLD", level});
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
  const bool converts = std::ranges::any_of(job.shards(), AwaitsConversion);
  if (status.ok()) status = CheckFinalize(job, converts);
  if (!status.ok()) return status;
  const bool all_run = job.DemandAllNodes().ok();
  const uint64_t goal =
      all_run ? job.shards().front().Highest("feature_level_supported") : store::kMinimumLevel;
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
      status = TellNodes(job, shard, {"RAFT", "UPGRADE", NextSerial(job), "FINALIZE"});
  }
  if (!status.ok()) return status;
  return job.Await([&] {
    for (const ShardStatus& shard : job.shards()) {
      if (shard.Highest("feature_level") < goal || shard.Highest("serves") == 0)
        return NotYet("the feature level of " + shard.Name());
    }
    std::cout << "All shards use feature level " << goal
              << (all_run ? ".\n" : " or higher. Finalize again when all nodes run.\n");
    return Status::Ok();
  });
}

}  // namespace kvorum::server
