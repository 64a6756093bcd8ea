// SPDX-License-Identifier: Apache-2.0
//
// What the commands that change a running cluster have in common. A job keeps no state of its own:
// it looks at the cluster, and does what is still missing. So it can be interrupted and run again
// (docs/decisions/0036-cluster-jobs.md).
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "server/tool/routed_client.h"
#include "server/tool/survey.h"

namespace kvorum::server {

// The error for a step that may succeed later.
inline Status NotYet(std::string awaited) { return {StatusCode::kBusy, std::move(awaited)}; }
inline Status NoLeaderYet(const ShardStatus& shard) {
  std::string awaited = "a leader of " + shard.Name();
  if (shard.slots.empty())
    awaited += "; if it is lost, send RAFT RETIRE " + shard.id + " FORCE to another shard";
  return NotYet(std::move(awaited));
}
inline Status Refusal(std::string why) { return {StatusCode::kInvalid, std::move(why)}; }

// A survey lists the shards that one node knows. NotYet: that list may be outdated.
Status ConfirmShards(const ClusterStatus& shards);
// NotYet, with the progress, while the node receives a snapshot.
Status AwaitSnapshot(const NodeStatus& node);

class ClusterJob {
 public:
  // The first word of `arguments` has the cluster's addresses.
  explicit ClusterJob(const ToolArguments& arguments)
      : arguments_(arguments), cluster_(Credentials::From(arguments), arguments.words[0]) {}

  // Takes the first look at the cluster. Waits for an election that is under way, and with
  // `awaits_start` for any node to answer.
  Status Begin(bool awaits_start = false);
  // Looks at the cluster and runs `step`, until that no longer returns NotYet, or until --timeout.
  // It invalidates all references into shards().
  Status Await(const std::function<Status()>& step);
  // One attempt. Errors that may pass are NotYet.
  Result<std::vector<std::string>> TellLeader(const ShardStatus& shard, const Command& command);

  struct Member {
    const ShardStatus& shard;
    const NodeStatus& node;
  };
  [[nodiscard]] std::vector<Member> Members() const;
  // By its id, or by its address as init takes it.
  [[nodiscard]] std::optional<Member> Find(const std::string& name) const;
  // By its id, its slots, or one of its members.
  Result<ShardStatus> FindShard(const std::string& name) const;
  // The error that lists the values for that option.
  Status AskForShard(const std::string& option = "--shard") const;
  Status DemandAllNodes() const;
  // For a subcommand of RAFT that the job sends after its first change.
  Status DemandPermission(const ShardStatus& shard, const std::string& subcommand) {
    return PermissionFrom(TellLeader(shard, PermissionProbe({"RAFT", subcommand})).status());
  }

  [[nodiscard]] const ClusterStatus& shards() const { return shards_; }
  [[nodiscard]] const ToolArguments& arguments() const { return arguments_; }
  [[nodiscard]] ClusterClient& cluster() { return cluster_; }

 private:
  Status Look();

  const ToolArguments& arguments_;
  ClusterClient cluster_;
  ClusterStatus shards_;
  std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::time_point::max();
};

}  // namespace kvorum::server
