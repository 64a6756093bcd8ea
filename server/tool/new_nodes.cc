// SPDX-License-Identifier: Apache-2.0
#include "server/tool/new_nodes.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "disk/posix_files.h"
#include "raft/limits.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/address_files.h"
#include "server/tool/node_settings.h"

namespace kvorum::server {
namespace {

// Whether a running member listens at the new node's client or peer port.
Status CheckFreePorts(ClusterJob& job, const NodeAddress& wanted) {
  for (const auto& [shard, node] : job.Members()) {
    if (!node.Answers() || HostOf(WithBrackets(node.address)) != wanted.host) continue;
    const Result<ReplyFields> settings = ReadSettings(job.cluster(), node);
    for (const auto& [name, value] : settings.ok() ? settings.value() : ReplyFields()) {
      if (name.ends_with("port") &&
          (value == std::to_string(wanted.port) || value == std::to_string(wanted.peer_port)))
        return Refusal(std::string(value).append(" is the ").append(name).append(" of ") +
                       node.Name());
    }
  }
  return Status::Ok();
}

}  // namespace

Status NewNodes::Check(const ShardStatus& shard) {
  const NodeStatus* const leader = shard.Leader();
  if (leader == nullptr)
    return Refusal(shard.Name() + " has no leader: see docs/troubleshooting.md, Quorum loss");
  if (leader->raft.contains("first_seed") && leader->raft.at("first_seed") != "none")
    return Refusal(
        "nodes with node-id auto join and replace themselves, and cannot form a new shard");
  if (leader->peer_address.empty())
    return Refusal(leader->Name() + " has no peer port: restart it with one in cluster-nodes");
  std::vector<NodeAddress> seen;
  for (const std::string& host : hosts_) {
    const auto member = job_.Find(host);
    if (member && member->shard.id != shard.id)
      return Refusal(host + " is " + member->node.Name() + " of " + member->shard.Name());
    const Result<NodeAddress> address = ParseHost(host);
    if (!address.ok() && !member) return address.status();
    if (!address.ok()) continue;
    if (std::ranges::any_of(
            seen, [&](const NodeAddress& other) { return ShareAPort(other, address.value()); }))
      return Refusal(host + " has a port of another new node");
    if (Status status = member ? Status::Ok() : CheckFreePorts(job_, address.value()); !status.ok())
      return status;
    seen.push_back(address.value());
  }
  const auto joining =
      std::ranges::count_if(hosts_, [this](const std::string& host) { return !job_.Find(host); });
  const auto staying = std::ranges::count_if(shard.nodes, [this](const NodeStatus& node) {
    return node.id != leaving_ || node.Answers();
  });
  if (std::cmp_greater(joining + staying, raft::kMaxMembers))
    return Refusal("a shard has at most " + std::to_string(raft::kMaxMembers) + " members");
  if (!job_.arguments().Has("--files")) return Status::Ok();
  return template_.emplace(job_).Load(shard);
}

std::string NewNodes::MembershipLines(const NodeAddress& node, const NodeStatus& member) const {
  return "node-id " + std::to_string(node.id.value()) + "\ncluster-nodes " + MemberEntry(node) +
         "\njoin " + WithBrackets(member.peer_address) + "\nlearner " +
         (as_learners_ ? "yes" : "no") + "\n";
}

// An earlier run may have given this folder's id to another node, which has not joined yet.
bool NewNodes::IsReserved(const std::filesystem::path& folder, const ShardStatus& shard,
                          const NodeAddress& node) const {
  if (!template_) return false;
  disk::PosixFiles files("");
  if (const auto text = disk::ReadWhole(files, folder / "kvorum.conf"); text.ok())
    return std::ranges::none_of(shard.nodes, [&](const NodeStatus& member) {
      return text.value().starts_with(MembershipLines(node, member));
    });
  std::error_code ignored;
  return std::ranges::any_of(
      std::filesystem::directory_iterator(folder.parent_path(), ignored),
      [&folder](const auto& entry) { return entry.path().extension() == folder.extension(); });
}

Status NewNodes::Offer(const ShardStatus& shard, const std::string& host) {
  Result<NodeAddress> parsed = ParseHost(host);
  if (!parsed.ok()) return parsed.status();
  NodeAddress& node = parsed.value();
  std::filesystem::path folder;
  do {
    node.id = NodeId(++highest_id_);
    folder = std::filesystem::path(job_.arguments().Option("--files")) /
             (FolderNameOf(node) + ".node" + std::to_string(highest_id_));
  } while (IsReserved(folder, shard, node));
  // The join line names the same member in a repeated run, even after a failover.
  const auto rank = [this](const NodeStatus& one) {
    return std::pair(!one.Answers(), one.id == leaving_);
  };
  const std::string lines = MembershipLines(node, *std::ranges::min_element(shard.nodes, {}, rank));
  instructions_ += "# " + host + " joins " + shard.Name() + " with these lines:\n" + lines;
  if (!template_) {
    instructions_ +=
        "# Append them to a member's configuration, and start it with an empty directory.\n";
    return Status::Ok();
  }
  const Result<std::string> steps = template_->Write(node, lines, folder);
  if (steps.ok()) instructions_ += steps.value();
  return steps.status();
}

Status NewNodes::Progress(const std::string& shard_id, const std::string& host) const {
  const auto member = job_.Find(host);
  if (!member) return NotYet(host + " to start");
  const NodeStatus& node = member->node;
  if (member->shard.id != shard_id)
    return Refusal(host + " has joined " + member->shard.Name() + " instead");
  // A node cannot show that it belongs to the cluster before it has met a member.
  if (node.problem.ends_with("another node answers at its address"))
    return NotYet(node.Name() + " to meet the members");
  if (!node.Answers()) return NotYet(node.Name() + ": " + node.problem);
  if (Status status = AwaitSnapshot(node); !status.ok()) return status;
  if (node.Number("ready") == 0)
    return NotYet(node.Name() + " to catch up: " + std::to_string(node.lag.value_or(0)) +
                  " entries behind");
  if (as_learners_)
    return node.Votes() ? Refusal(node.Name() + " is a voter: RAFT DEMOTE makes it a learner")
                        : Status::Ok();
  if (node.membership == "voter") return Status::Ok();
  const auto learner = job_.cluster().Ask(node, {"CONFIG", "GET", "learner"});
  const bool stays = learner.ok() && std::ranges::count(learner.value(), "yes") > 0;
  return NotYet(node.Name() + " to vote" +
                (stays ? ". With 'learner yes', it needs RAFT PROMOTE" : ""));
}

Status NewNodes::Prepare(const std::string& shard_id) {
  return job_.Await([&] {
    const Result<ShardStatus> shard = job_.FindShard(shard_id);
    if (!shard.ok() || shard.value().Leader() == nullptr ||
        shard.value().Leader()->peer_address.empty())
      return NotYet("a leader");
    for (const auto& member : job_.Members())
      highest_id_ =
          std::max({highest_id_, member.node.id, member.node.Number("highest_removed_id")});
    for (const std::string& host : hosts_) {
      if (const auto member = job_.Find(host); member && member->node.id != leaving_) continue;
      if (Status offered = Offer(shard.value(), host); !offered.ok()) return offered;
    }
    return Status::Ok();
  });
}

Status NewNodes::AddTo(const std::string& shard_id) {
  std::cout << instructions_ << std::flush;
  Status status;
  for (const std::string& host : hosts_) {
    if (status.ok()) status = job_.Await([&] { return Progress(shard_id, host); });
  }
  if (!status.ok()) return status;
  std::cerr << SettingDifferences::Find(job_.cluster(), job_.shards()).Text();
  UpdateAddressFiles(job_);
  return status;
}

}  // namespace kvorum::server
