// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool member add, replace and remove.
#include <algorithm>
#include <iostream>

#include "resp/format.h"
#include "server/tool/address_files.h"
#include "server/tool/commands.h"
#include "server/tool/new_nodes.h"

namespace kvorum::server {
namespace {

// Without --shard: the host's own, or else the only one with the fewest voters.
Result<ShardStatus> ShardForNewNode(const ClusterJob& job, const std::string& host) {
  if (job.arguments().Has("--shard")) return job.FindShard(job.arguments().Option("--shard"));
  if (const auto member = job.Find(host)) return member->shard;
  const auto smallest = std::ranges::min_element(job.shards(), {}, &ShardStatus::Voters);
  if (std::ranges::count(job.shards(), smallest->Voters(), &ShardStatus::Voters) > 1)
    return job.AskForShard();
  return *smallest;
}

// For a name that is no member's: Ok if an earlier run may have removed it.
Status DemandRemoved(const ClusterJob& job, const std::string& name) {
  const uint64_t id = resp::ParseUnsigned(name).value_or(0);
  const auto knows = [id](const ShardStatus& shard) {
    return id <= shard.Highest("highest_removed_id");
  };
  if (id == 0 || std::ranges::none_of(job.shards(), knows))
    return Refusal("no member has the id or address '" + name + "': kvorum-tool status lists them");
  std::cout << "Node " << id << " is no longer a member.\n";
  return Status::Ok();
}

Status PrintRemoval(const ClusterJob::Member& member) {
  const auto& [shard, node] = member;
  if (shard.Leader() == nullptr)
    return Refusal(shard.Name() + " has no leader: see docs/troubleshooting.md, Quorum loss");
  ShardStatus after = shard;
  std::erase_if(after.nodes, [&member](const NodeStatus& one) { return one.id == member.node.id; });
  const auto up = std::ranges::count_if(
      after.nodes, [](const NodeStatus& one) { return one.Votes() && one.Answers(); });
  if (up <= after.Voters() / 2)
    return Refusal("without " + node.Name() + ", " + shard.Name() + " would have no quorum");
  std::cout << "Plan: remove " << node.Name() << " at " << node.address << ", which is "
            << (node.Answers() ? "running" : "down") << ", from " << shard.Name()
            << ".\nVoters left: " << after.Voters()
            << ". Failures tolerated: " << after.FailuresTolerated() << ".\n";
  return Status::Ok();
}

Status DemandMayRemove(ClusterJob& job, const ClusterJob::Member& member) {
  const Status status = job.DemandPermission(member.shard, "REMOVE");
  const bool leads = &member.node == member.shard.Leader();
  return status.ok() && leads ? job.DemandPermission(member.shard, "TRANSFER") : status;
}

// A leader hands over first, or its writes in flight would get INDOUBT.
Status RemoveNode(ClusterJob& job, const std::string& id) {
  Status status = job.Await([&] {
    const auto member = job.Find(id);
    if (!member) return Status::Ok();
    if (&member->node == member->shard.Leader()) {
      const auto moved = job.TellLeader(member->shard, {"RAFT", "TRANSFER"});
      return moved.status().message().starts_with("NOPERM") ? moved.status()
                                                            : NotYet("another leader");
    }
    const auto removed = job.TellLeader(member->shard, {"RAFT", "REMOVE", id});
    const bool is_gone = removed.ok() || removed.status().message().starts_with("ERR no member");
    return is_gone ? NotYet("the removal of node " + id) : removed.status();
  });
  if (!status.ok()) return status;
  UpdateAddressFiles(job);
  std::cout << "Node " << id << " is removed. Stop it if it still runs.\n";
  return status;
}

Status AddAndReport(ClusterJob& job, NewNodes& nodes, const ShardStatus& shard,
                    const std::string& host) {
  if (Status status = nodes.AddTo(shard.id); !status.ok()) return status;
  const NodeStatus& node = job.Find(host)->node;
  std::cout << "Node " << node.id << " is a " << node.membership << " of " << shard.Name()
            << ". Update the load balancer and Prometheus.\n";
  return Status::Ok();
}

Status AddHost(ClusterJob& job, const std::string& host) {
  if (const auto member = job.Find(host); member && member->node.Votes() && !member->node.Answers())
    return Refusal(host + " is " + member->node.Name() +
                   ", which is down: start it, or use member replace");
  const Result<ShardStatus> shard = ShardForNewNode(job, host);
  if (!shard.ok()) return shard.status();
  NewNodes nodes(job, {host}, job.arguments().Has("--learner"));
  if (Status status = nodes.Check(shard.value()); !status.ok()) return status;
  if (Status status = nodes.Prepare(shard.value().id); !status.ok()) return status;
  return AddAndReport(job, nodes, shard.value(), host);
}

}  // namespace

Status AddMember(const ToolArguments& arguments) {
  ClusterJob job(arguments);
  Status status = ParseHost(arguments.words[1]).status();
  if (status.ok()) status = job.Begin();
  return status.ok() ? AddHost(job, arguments.words[1]) : status;
}

Status RemoveMember(const ToolArguments& arguments) {
  ClusterJob job(arguments);
  if (Status status = job.Begin(); !status.ok()) return status;
  const auto member = job.Find(arguments.words[1]);
  if (!member) {
    Status removed = DemandRemoved(job, arguments.words[1]);
    if (removed.ok()) UpdateAddressFiles(job);
    return removed;
  }
  Status status = DemandMayRemove(job, *member);
  if (status.ok()) status = PrintRemoval(*member);
  if (status.ok()) status = arguments.Confirm();
  return status.ok() ? RemoveNode(job, std::to_string(member->node.id)) : status;
}

// Only an id names the old node. In a repeated run, its address may be the new node's.
Status ReplaceMember(const ToolArguments& arguments) {
  const std::string& id = arguments.words[1];
  const std::string& host = arguments.words[2];
  if (!resp::ParseUnsigned(id))
    return Refusal("name the old node by its id, which kvorum-tool status shows");
  ClusterJob job(arguments);
  Status status = ParseHost(host).status();
  if (status.ok()) status = job.Begin();
  if (!status.ok()) return status;
  const auto old = job.Find(id);
  if (!old) {
    status = DemandRemoved(job, id);
    return status.ok() ? AddHost(job, host) : status;
  }
  const ShardStatus shard = old->shard;
  const auto present = job.Find(host);
  const bool is_same_host = present && present->node.id == old->node.id;
  // An earlier run has added the shard's newest node, and so made the number of voters even.
  const bool was_added = present && present->node.id == shard.nodes.back().id &&
                         (!present->node.Votes() || shard.Voters() % 2 == 0);
  if (present && !is_same_host && !was_added)
    return Refusal(host + " is already " + present->node.Name());
  NewNodes nodes(job, {host}, arguments.Has("--learner") || !old->node.Votes());
  nodes.SetLeaving(old->node.id);
  if (status = nodes.Check(shard); !status.ok()) return status;
  // A running voter keeps the shard safe meanwhile. A dead one only raises its quorum.
  const bool adds_first = old->node.Answers() && !is_same_host;
  status = DemandMayRemove(job, *old);
  if (status.ok() && !adds_first) status = PrintRemoval(*old);
  if (!status.ok()) return status;
  std::cout << (adds_first
                    ? "Plan: add " + host + " to " + shard.Name() + ". Then remove node " + id
                    : "Then add " + host)
            << ".\n";
  if (!old->node.Votes() && !adds_first && !arguments.Has("--learner"))
    std::cerr << "The new node is a learner. If you repeat this command, add --learner.\n";
  status = arguments.Confirm();
  if (status.ok()) status = nodes.Prepare(shard.id);
  if (status.ok() && !adds_first) status = RemoveNode(job, id);
  if (status.ok()) status = AddAndReport(job, nodes, shard, host);
  return status.ok() && adds_first ? RemoveNode(job, id) : status;
}

}  // namespace kvorum::server
