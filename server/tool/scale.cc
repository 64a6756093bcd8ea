// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool scale: brings a cluster with node-id auto to a number of shards. The Helm chart runs
// it as a Job. The nodes decide what is safe (server/commands/numbered_shards.h).
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <iostream>

#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/config/error_prefixes.h"
#include "server/config/shard_ids.h"
#include "server/tool/commands.h"
#include "server/tool/rebalance.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/group_state.h"

namespace kvorum::server {
namespace {

// For so long, nodes remember the requests that a split would break. A restart erases that.
constexpr uint64_t kRiskRecordS = 600;
// A StatefulSet replaces its highest pod first, and that one is not ready before the split.
constexpr std::string_view kStaleSeeds =
    "On Kubernetes, delete the new shard's pods after a change of the image or the configuration";

// The end of a sentence that counts the seeds. A learner tells its shard number only if it answers.
std::string WhySeedsAreMissing(const ShardStatus& parent) {
  const std::string& retired = parent.Leader()->raft.at("retired_nodes");
  if (retired != "none") return " have joined. Delete the data of these retired nodes: " + retired;
  std::string silent;
  for (const NodeStatus& node : parent.nodes) {
    if (!node.Votes() && !node.Answers()) silent += " " + node.address;
  }
  return silent.empty() ? " have joined. Their logs say why. " + std::string(kStaleSeeds)
                        : " have answered. These learners do not answer:" + silent;
}

class Scaling {
 public:
  Scaling(const ToolArguments& arguments, uint64_t wanted)
      : job_(arguments), wanted_(wanted), is_forced_(arguments.Has("--force")) {}

  Status Run() {
    Status status = job_.Begin(/*awaits_start=*/true);
    for (bool is_even = false; status.ok();) {
      const uint64_t before = highest_;
      if (status = job_.Await([this] { return Settle(); }); !status.ok()) break;
      // This run may have been frozen meanwhile, and must not undo the work of a later one.
      if (before != 0 &&
          (highest_ < std::min(before, wanted_) || highest_ > std::max(before, wanted_))) {
        return Refusal("another run has changed the number of shards from " +
                       std::to_string(before) + " to " + std::to_string(highest_));
      }
      if (highest_ == wanted_ && (is_even || wanted_ == 1)) break;
      is_even = highest_ == wanted_;
      if (highest_ > wanted_) {
        status = Shrink();
      } else {
        status = is_even ? RebalanceUnattended(job_) : Grow();
      }
    }
    if (!status.ok()) return status;
    std::cout << "Done. The cluster has " << wanted_ << (wanted_ == 1 ? " shard.\n" : " shards.\n");
    return Status::Ok();
  }

 private:
  // Finds the highest shard, once nothing else is under way.
  Status Settle() {
    highest_ = 0;
    for (const ShardStatus& shard : job_.shards()) {
      const NodeStatus* const leader = shard.Leader();
      if (leader == nullptr) return NoLeaderYet(shard);
      if (leader->Number("shard_number") == 0)
        return Refusal("scale needs node-id auto: with fixed ids, use split and rebalance");
      if (leader->Number("slot_migration_jobs") > 0)
        return NotYet("the migration of " + leader->raft.at("slot_migration"));
      // These keys count as used memory, so a migration to this shard would be refused.
      if (leader->Number("removes_moved_keys") != 0)
        return NotYet(shard.Name() + " to delete the keys of other shards");
      if (leader->Number("shard_number") <= highest_) continue;
      highest_ = leader->Number("shard_number");
      highest_id_ = shard.id;
    }
    if (Status status = ConfirmShards(job_.shards()); !status.ok()) return status;
    if (highest_ <= wanted_ && highest_ != job_.shards().size()) {
      return Refusal("a shard below shard-number " + std::to_string(highest_) +
                     " was retired by force. Scale down until the numbers have no gap, delete the "
                     "retired nodes' data, and scale up again");
    }
    return Status::Ok();
  }

  Status Shrink() {
    std::cout << "Draining shard-number " << highest_ << ".\n";
    Status status = RebalanceUnattended(job_, highest_id_);
    if (status.ok()) {
      std::cout << "Delete their data before the cluster grows again. On Kubernetes, see "
                   "docs/operate/kubernetes.md, Clean up after a shrink.\n";
    }
    return status;
  }

  Status Grow() {
    const std::string number = std::to_string(highest_ + 1);
    std::cout << "Adding shard-number " << number << ".\n";
    return job_.Await([&] {
      const Result<ShardStatus> parent = job_.FindShard(highest_id_);
      // Another run has changed the shards, or this one has split without getting the reply.
      if (!parent.ok() || job_.shards().size() != highest_) return Status::Ok();
      if (Status status = ConfirmShards(job_.shards()); !status.ok()) return status;
      Status status = Split(parent.value(), number);
      // Another run was faster.
      if (status.message().find(kErrNotLastShard) != std::string::npos)
        return NotYet("the new shard");
      return status;
    });
  }

  Status Split(const ShardStatus& parent, const std::string& number) {
    Command split{"RAFT", "SPLIT"};
    for (const NodeStatus& node : parent.nodes) {
      if (node.Votes() || node.Number("shard_number") != highest_ + 1) continue;
      if (Status status = AwaitSnapshot(node); !status.ok()) return status;
      if (node.Number("ready") == 0) return NotYet(node.Name() + " to be ready: " + node.problem);
      split.push_back(std::to_string(node.id));
    }
    if (const size_t joined = split.size() - 2; joined != kSeedsOfLaterShard) {
      return NotYet("the three seeds of shard-number " + number + ", of which " +
                    std::to_string(joined) + WhySeedsAreMissing(parent));
    }
    split.insert(split.end(), {"EMPTY", "SHARD", number});
    if (Status status = CheckPlan(parent, split); !status.ok()) return status;
    if (is_forced_) split.emplace_back("FORCE");
    const auto reply = job_.TellLeader(parent, split);
    return reply.ok() ? NotYet("the new shard") : reply.status();
  }

  // FORCE would also accept a seed that lags, and each such attempt makes clients wait.
  Status CheckPlan(const ShardStatus& parent, Command split) {
    split.emplace_back("DRYRUN");
    const auto reply = job_.TellLeader(parent, split);
    if (!reply.ok()) return reply.status();
    ReplyFields plan = FieldsOf(reply.value());
    if (plan["verdict"].contains(kDoesNotKeepUp))
      return NotYet("the seeds, because " + plan["verdict"].substr(0, plan["verdict"].find(':')));
    return is_forced_ || highest_ > 1 ? Status::Ok() : CheckRequests(parent, plan["would_break"]);
  }

  // An application that is not prepared for shards would get errors as soon as slots move.
  static Status CheckRequests(const ShardStatus& parent, const std::string& risks) {
    if (risks != "nothing") {
      return Refusal("these recent requests would break with several shards: " + risks +
                     ". See docs/develop/several-shards.md, or add --force. " +
                     std::string(kStaleSeeds));
    }
    if (parent.Leader()->info.find(":keys=") == std::string::npos) return Status::Ok();
    for (const NodeStatus& node : parent.nodes) {
      if (!node.Votes()) continue;
      if (!node.Answers()) return NotYet(node.Name() + ", which knows its clients' requests");
      const uint64_t uptime_s = resp::ParseUnsigned(node.Info("uptime_in_seconds")).value_or(0);
      if (uptime_s >= kRiskRecordS) continue;
      return NotYet(node.Name() + " to watch its clients' requests for " +
                    std::to_string((kRiskRecordS - uptime_s + 59) / 60) + " more min");
    }
    return Status::Ok();
  }

  ClusterJob job_;
  uint64_t wanted_;
  bool is_forced_;
  uint64_t highest_ = 0;  // shard number
  std::string highest_id_;
};

}  // namespace

Status ScaleShards(const ToolArguments& arguments) {
  const uint64_t wanted = resp::ParseUnsigned(arguments.words[1]).value_or(0);
  if (wanted < 1 || wanted > store::kMaxGroups)
    return Refusal("the number of shards must be from 1 to " + std::to_string(store::kMaxGroups));
  // The first process of a container has no default action for this signal.
  (void)std::signal(SIGTERM, [](int signal) { ::_exit(128 + signal); });
  std::cout << std::unitbuf;
  Status status = Scaling(arguments, wanted).Run();
  if (status.ok()) return status;
  return {status.code(), status.message() +
                             "\nWhen the cause is gone, run this again. "
                             "With Helm, delete the Job, and repeat the upgrade"};
}

}  // namespace kvorum::server
