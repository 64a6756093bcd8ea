// SPDX-License-Identifier: Apache-2.0
#include "server/tool/cluster_job.h"

#include <algorithm>
#include <array>
#include <iostream>
#include <thread>

#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/node_files.h"

namespace kvorum::server {
namespace {

using JobClock = std::chrono::steady_clock;

// Nodes write an IPv6 address without brackets.
bool IsAt(const NodeStatus& node, const NodeAddress& wanted) {
  const auto is = [&wanted](const std::string& address, uint16_t port) {
    const auto plain = [](const std::string& text) {
      return text.starts_with("localhost:") ? "127.0.0.1" + text.substr(text.find(':')) : text;
    };
    return resp::EqualsIgnoreCase(plain(address), plain(wanted.host + ":" + std::to_string(port)));
  };
  return is(node.address, wanted.port) || is(node.peer_address, wanted.peer_port);
}

bool IsLoginError(const Status& status) {
  return std::ranges::any_of(std::array{"WRONGPASS", "NOAUTH", "NOPERM"}, [&](const char* code) {
    return status.message().find(code) != std::string::npos;
  });
}

}  // namespace

// A leader that was frozen does not know that it has been replaced, but a majority has a later
// term. A shard has its own splits and its retirement in its log, so its present leader knows them.
Status ConfirmShards(const ClusterStatus& shards) {
  for (const ShardStatus& shard : shards) {
    const NodeStatus* const leader = shard.Leader();
    if (leader == nullptr) return NoLeaderYet(shard);
    const auto in_term = std::ranges::count_if(shard.nodes, [leader](const NodeStatus& node) {
      return node.Votes() && node.Number("term") == leader->Number("term");
    });
    if (leader->Number("serves") == 0 || in_term <= shard.Voters() / 2)
      return NotYet("a majority of " + shard.Name() + " to confirm its leader");
    if (leader->Number("groups") != shards.size())
      return NotYet("the shards to agree on their number; check the links between them");
  }
  return Status::Ok();
}

Status AwaitSnapshot(const NodeStatus& node) {
  const uint64_t total = resp::ParseUnsigned(node.Info("master_sync_total_bytes")).value_or(0);
  if (total == 0) return Status::Ok();
  const uint64_t read = resp::ParseUnsigned(node.Info("master_sync_read_bytes")).value_or(0);
  return NotYet(node.Name() + " to receive a snapshot of " +
                std::to_string(((total - 1) >> 20) + 1) +
                " MiB, limited by snapshot-rate: " + std::to_string(100 * read / total) + " %");
}

// Leaders first: they know their members best, and the given node may be the one that is removed.
Status ClusterJob::Look() {
  std::vector<NamedNode> nodes;
  for (const auto& [shard, node] : Members()) {
    if (node.Answers()) nodes.insert(&node == shard.Leader() ? nodes.begin() : nodes.end(), node);
  }
  Result<ClusterStatus> found = SurveyCluster(cluster_, nodes);
  if (!found.ok()) return found.status();
  shards_ = std::move(found).value();
  return Status::Ok();
}

Status ClusterJob::Begin(bool awaits_start) {
  constexpr std::chrono::seconds kElectionTime{10};
  if (arguments_.Has("--timeout")) {
    const uint64_t seconds = resp::ParseUnsigned(arguments_.Option("--timeout")).value_or(0);
    if (seconds == 0 || seconds > UINT32_MAX)
      return Refusal("--timeout takes a positive number of seconds");
    deadline_ = JobClock::now() + std::chrono::seconds(seconds);
  }
  if (Status status = Look(); !status.ok() && (!awaits_start || IsLoginError(status)))
    return status;
  return Await([this, until = JobClock::now() + kElectionTime] {
    const auto leaderless = std::ranges::find(shards_, nullptr, &ShardStatus::Leader);
    return leaderless == shards_.end() || JobClock::now() > until
               ? Status::Ok()
               : NotYet("a leader of " + leaderless->Name());
  });
}

Status ClusterJob::Await(const std::function<Status()>& step) {
  constexpr std::chrono::milliseconds kLongestPause{1'000};
  std::string shown;
  for (std::chrono::milliseconds pause{50};; pause = std::min(2 * pause, kLongestPause)) {
    const Status looked = Look();
    Status status = looked.ok() ? step() : NotYet("any node: " + looked.message());
    if (status.code() != StatusCode::kBusy) return status;
    if (JobClock::now() >= deadline_)
      return Refusal("timed out while waiting for " + status.message() +
                     ". Run the command again to go on");
    if (std::exchange(shown, status.message()) != status.message())
      std::cerr << "waiting for " << shown << '\n';
    std::this_thread::sleep_for(pause);
  }
}

Result<std::vector<std::string>> ClusterJob::TellLeader(const ShardStatus& shard,
                                                        const Command& command) {
  if (shard.Leader() == nullptr) return NotYet("a leader of " + shard.Name());
  auto reply = cluster_.Ask(*shard.Leader(), command);
  if (!MayPass(reply.status())) return reply;
  return NotYet(shard.Leader()->Name() + ": " + reply.status().message());
}

std::vector<ClusterJob::Member> ClusterJob::Members() const {
  std::vector<Member> members;
  for (const ShardStatus& shard : shards_) {
    for (const NodeStatus& node : shard.nodes) members.push_back({shard, node});
  }
  return members;
}

std::optional<ClusterJob::Member> ClusterJob::Find(const std::string& name) const {
  const Result<NodeAddress> address = ParseHost(name);
  for (const Member& member : Members()) {
    if (name == std::to_string(member.node.id) ||
        (address.ok() && IsAt(member.node, address.value())))
      return member;
  }
  return std::nullopt;
}

Result<ShardStatus> ClusterJob::FindShard(const std::string& name) const {
  for (const ShardStatus& shard : shards_) {
    if (name == shard.id || name == shard.slots) return shard;
  }
  if (const std::optional<Member> member = Find(name)) return member->shard;
  return AskForShard();
}

Status ClusterJob::AskForShard(const std::string& option) const {
  std::string text = "choose one of these shards:";
  for (const ShardStatus& shard : shards_)
    text += "\n  " + option + " " + shard.id + "    slots " + shard.Label() + ", " +
            std::to_string(shard.Voters()) + " voters";
  return Refusal(text);
}

Status ClusterJob::DemandAllNodes() const {
  for (const auto& [shard, node] : Members()) {
    if (!node.Answers())
      return Refusal("this needs every node. Start or remove " + node.Name() + ": " + node.problem);
  }
  return Status::Ok();
}

}  // namespace kvorum::server
