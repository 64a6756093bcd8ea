// SPDX-License-Identifier: Apache-2.0
#include "server/tool/new_nodes.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "disk/posix_files.h"
#include "raft/limits.h"
#include "server/config/cluster_nodes.h"
#include "server/tls/issuer.h"
#include "server/tool/address_files.h"
#include "server/tool/node_settings.h"

namespace kvorum::server {
namespace {

// The weakest mode of the members that answer.
std::string PeerTlsModeOf(const ShardStatus& shard) {
  std::string mode;
  for (const NodeStatus& node : shard.nodes) {
    if (!node.Answers()) continue;
    if (!node.raft.contains("peer_tls") || node.raft.at("peer_tls") == "prefer") return "prefer";
    mode = mode != "require" && node.raft.at("peer_tls") == "verify" ? "verify" : "require";
  }
  return mode.empty() ? "prefer" : mode;
}

}  // namespace

Status NewNodes::Check(const ShardStatus& shard) {
  const NodeStatus* const leader = shard.Leader();
  if (leader == nullptr)
    return Refusal(shard.Name() + " has no leader: see docs/troubleshooting.md, Quorum loss");
  if (std::ranges::none_of(shard.nodes, [](const NodeStatus& node) {
        return node.raft.contains("highest_removed_id");
      }))
    return Refusal(shard.Name() + " needs a node of release 0.5.0 or newer for this command");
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
  const Result<FileSet> files = ReadClusterFiles(job_.arguments().Option("--files"));
  if (!files.ok()) return files.status();
  cluster_files_ = files.value();
  AdoptSettingsOf(shard);
  return ChooseCa(*leader);
}

void NewNodes::AdoptSettingsOf(const ShardStatus& shard) {
  const Result<ReplyFields> usual = UsualSettingsOf(job_.cluster(), shard);
  settings_ = usual.ok() ? usual.value() : SettingsInFiles(cluster_files_);
  settings_["peer-tls"] = PeerTlsModeOf(shard);
  if (usual.ok()) return;
  if (settings_["peer-tls"] == "prefer") settings_["tls-cluster"] = "yes";
  std::cerr << "warning: new nodes do not get the members' settings, because CONFIG GET fails: "
            << usual.status().message() << '\n';
}

// The directory's CA signs only if it has signed the leader's certificate. Otherwise the node gets
// the CAs by which this tool has verified the leader.
Status NewNodes::ChooseCa(const NodeStatus& leader) {
  if (!cluster_files_.contains("ca.crt")) cluster_files_.erase("ca.key");
  const Result<Connection> client = job_.cluster().Connect(leader);
  if (!client.ok() || client.value()->tls() == nullptr) return client.status();
  if (cluster_files_.contains("ca.key") &&
      HasSigned({cluster_files_["ca.crt"], cluster_files_["ca.key"]},
                client.value()->tls()->PeerCertificate()))
    return Status::Ok();
  cluster_files_.erase("ca.key");
  cluster_files_.erase("ca.crt");
  disk::PosixFiles files("");
  if (const auto trusted = disk::ReadWhole(files, job_.arguments().Option("--cacert"));
      trusted.ok())
    cluster_files_["ca.crt"] = trusted.value();
  return Status::Ok();
}

// Empty: the folder is complete.
std::string NewNodes::AskForCertificate(const NodeAddress& node,
                                        const std::filesystem::path& folder) const {
  if (!settings_.contains("tls-cert-file") || settings_.at("tls-cert-file").empty()) return {};
  std::string missing;
  for (const char* const name : {"ca.crt", "node.crt", "node.key"}) {
    if (std::error_code ignored; !std::filesystem::exists(folder / name, ignored))
      missing += "#   " + (folder / name).string() + "\n";
  }
  if (missing.empty()) return {};
  return "# The tool lacks the key of the members' CA. Get a certificate for server and client "
         "use,\n# for " +
         node.host + " and any load balancer, and add these files:\n" + missing;
}

// It names the same member in a repeated run, even after a failover.
std::string NewNodes::MembershipLines(const ShardStatus& shard, const NodeAddress& node) const {
  const auto rank = [this](const NodeStatus& one) {
    return std::pair(!one.Answers(), one.id == leaving_);
  };
  std::string join = std::ranges::min_element(shard.nodes, {}, rank)->peer_address;
  if (std::ranges::count(join, ':') > 1) join = "[" + join.insert(join.rfind(':'), "]");
  return "node-id " + std::to_string(node.id.value()) + "\ncluster-nodes " + MemberEntry(node) +
         "\njoin " + join + "\nlearner " + (as_learners_ ? "yes" : "no") + "\n";
}

// An earlier run may have given this folder's id to another node, which has not joined yet.
bool NewNodes::IsReserved(const std::filesystem::path& folder, const std::string& lines) const {
  if (cluster_files_.empty()) return false;
  disk::PosixFiles files("");
  if (const auto text = disk::ReadWhole(files, folder / "kvorum.conf"); text.ok())
    return !text.value().starts_with(lines);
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
  std::string lines;
  do {
    node.id = NodeId(++highest_id_);
    lines = MembershipLines(shard, node);
    folder = std::filesystem::path(job_.arguments().Option("--files")) /
             (FolderNameOf(node) + ".node" + std::to_string(highest_id_));
  } while (IsReserved(folder, lines));
  instructions_ += "# " + host + " joins " + shard.Name() + " with these lines:\n" + lines;
  if (cluster_files_.empty()) {
    instructions_ +=
        "# Append them to a member's configuration, and start it with an empty directory.\n";
    return Status::Ok();
  }
  if (std::error_code ignored; !std::filesystem::exists(folder, ignored)) {
    const Result<FileSet> files = MakeNodeFiles(cluster_files_, settings_, node, lines, folder);
    if (Status status = files.ok() ? CreateFolder(folder, files.value()) : files.status();
        !status.ok())
      return status;
  }
  const std::string request = AskForCertificate(node, folder);
  instructions_ +=
      request.empty() ? "# Its files are ready. Start it:\n" : request + "# Then start it:\n";
  instructions_ += HowToStart(node, folder);
  return Status::Ok();
}

Status NewNodes::Progress(const std::string& shard_id, const std::string& host) const {
  const auto member = job_.Find(host);
  if (!member) return NotYet(host + " to start");
  const NodeStatus& node = member->node;
  if (member->shard.id != shard_id)
    return Refusal(host + " has joined " + member->shard.Name() + " instead");
  if (!node.Answers()) return NotYet(node.Name() + ": " + node.problem);
  if (node.raft.contains("ready") && node.Number("ready") == 0)
    return NotYet(node.Name() + " to catch up: " + std::to_string(node.lag.value_or(0)) +
                  " entries behind");
  if (as_learners_)
    return node.Votes() ? Refusal(node.Name() + " is a voter: RAFT DEMOTE makes it a learner")
                        : Status::Ok();
  if (node.membership == "voter") return Status::Ok();
  return NotYet(node.Name() + " to vote. With 'learner yes', it needs RAFT PROMOTE");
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
