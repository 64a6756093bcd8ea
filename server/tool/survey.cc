// SPDX-License-Identifier: Apache-2.0
#include "server/tool/survey.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <sstream>

#include "server/config/cluster_nodes.h"
#include "server/config/problems.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kNodeTimeout{3};

uint64_t NumberIn(std::string_view text) {
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// The reply is a map, or an array of maps that all begin with the same field.
Result<std::vector<ReplyFields>> AskForMaps(BlockingClient& client,
                                            const std::vector<std::string>& argv) {
  const Result<std::vector<std::string>> reply = Demand(client, argv);
  if (!reply.ok()) return reply.status();
  const std::vector<std::string>& values = reply.value();
  std::vector<ReplyFields> maps;
  for (size_t i = 0; i + 1 < values.size(); i += 2) {
    if (values[i] == values[0]) maps.emplace_back();
    maps.back()[values[i]] = values[i + 1];
  }
  if (maps.empty()) return Status(StatusCode::kInvalid, "the reply is empty");
  return maps;
}

std::string InfoField(const std::string& info, const std::string& name) {
  const size_t at = info.find("\n" + name + ":");
  if (at == std::string::npos) return {};
  const size_t value = at + name.size() + 2;
  return info.substr(value, info.find('\r', value) - value);
}

// Releases before 0.4.0 do not name their problems.
std::string ProblemNamesIn(ReplyFields& raft, const std::string& info) {
  if (raft.contains("problems")) return raft["problems"];
  const auto name = [](Problem problem) { return std::string(RowOf(problem).name); };
  if (raft["leader"] == "0") return name(Problem::kNoLeader);
  if (raft["restoring"] == "1") return name(Problem::kCatchingUp);
  if (raft["state_divergences"] != "0") return name(Problem::kDiverged);
  const uint64_t maxmemory = NumberIn(InfoField(info, "maxmemory"));
  if (maxmemory != 0 && NumberIn(InfoField(info, "used_memory")) > maxmemory &&
      InfoField(info, "maxmemory_policy") == "noeviction") {
    return name(Problem::kOutOfMemory);
  }
  if (InfoField(info, "aof_last_write_status") == "err") return name(Problem::kDiskFull);
  return "none";
}

// Problems of other members are left to their own rows. A single client can cause refused writes.
std::string ProblemIn(ReplyFields& raft, const std::string& info) {
  std::istringstream names(ProblemNamesIn(raft, info));
  std::string text;
  for (std::string name; names >> name && name != "none";) {
    const auto* const row = std::ranges::find(kProblems, name, &ProblemRow::name);
    const bool known = row != std::end(kProblems);
    if (known && (row->elsewhere || row == &RowOf(Problem::kRefusingWrites))) continue;
    text += (text.empty() ? "" : ", ") + (known ? std::string(row->text) : name);
    const uint64_t short_node = NumberIn(InfoField(info, "short_of_memory_node"));
    if (row == &RowOf(Problem::kOutOfMemory) && short_node != 0)
      text += " (node " + std::to_string(short_node) + " is short of memory)";
  }
  return text;
}

// Names the node, and the timeout if that was the reason.
Status FailureAt(const std::string& address, const Status& status) {
  std::string message = WithAddress(address, status).message();
  if (status.code() == StatusCode::kBusy) {
    message += " within " + std::to_string(kNodeTimeout.count()) + " seconds";
  }
  return {status.code(), message};
}

class Survey {
 public:
  Survey(const Credentials& credentials, std::string given)
      : credentials_(credentials), given_(std::move(given)) {}

  Result<std::vector<ShardStatus>> Run() {
    const auto client = Reach(credentials_, given_, kNodeTimeout);
    if (!client.ok()) return client.status();
    auto self = AskForMaps(*client.value(), {"RAFT", "INFO"});
    if (!self.ok()) return self.status();
    auto groups = AskForMaps(*client.value(), {"RAFT", "GROUPS"});
    if (!groups.ok()) return groups.status();
    const std::string& problems = self.value()[0]["problems"];
    if (problems.starts_with(RowOf(Problem::kRetired).name)) {
      if (problems.find(RowOf(Problem::kTwoClusters).name) != std::string::npos) {
        return Status(
            StatusCode::kInvalid,
            "this node yields to another cluster: see docs/troubleshooting.md, Two clusters");
      }
      return Status(StatusCode::kInvalid,
                    "this node no longer serves its cluster; ask another one");
    }
    first_id_ = NumberIn(self.value()[0]["node_id"]);
    cluster_id_ = self.value()[0]["cluster_id"];
    on_this_machine_ = IsLoopback(client.value()->there());
    own_members_ = AskForMaps(*client.value(), {"RAFT", "NODES"});
    std::vector<ShardStatus> shards;
    for (ReplyFields& group : groups.value()) shards.push_back(AskShard(group));
    return shards;
  }

 private:
  [[nodiscard]] Result<std::unique_ptr<BlockingClient>> Connect(bool first,
                                                                const std::string& address) const {
    if (first) return Reach(credentials_, given_, kNodeTimeout);
    if (address.empty() || address == ":0")
      return Status(StatusCode::kNotFound, "its address is not known");
    // Such an address would lead to another server, which would get the password.
    if (!on_this_machine_ && IsLoopback(address.substr(0, address.rfind(':')))) {
      return Status(StatusCode::kInvalid, "it has a loopback address on another machine");
    }
    return Reach(credentials_, address, kNodeTimeout);
  }

  Result<std::vector<ReplyFields>> AskMembers(const std::string& address) const {
    const auto client = Connect(/*first=*/false, address);
    return client.ok() ? AskForMaps(*client.value(), {"RAFT", "NODES"}) : client.status();
  }

  // A member knows them best. Releases before 0.4.0 do not list the addresses of other shards.
  std::vector<NodeStatus> MembersOf(ReplyFields& group) const {
    std::vector<NodeStatus> nodes;
    if (auto members = group["own"] == "1" ? own_members_ : AskMembers(group["address"]);
        members.ok()) {
      for (ReplyFields& member : members.value())
        nodes.push_back({NumberIn(member["id"]), member["address"], member["peer_address"],
                         member["membership"]});
      return nodes;
    }
    std::istringstream ids(group["nodes"]);
    std::istringstream addresses(group["addresses"]);
    for (uint64_t id = 0; ids >> id;) addresses >> nodes.emplace_back(NodeStatus{.id = id}).address;
    return nodes;
  }

  // The given address may be a load balancer's, which leads to another node each time.
  Status AskNode(NodeStatus& node) const {
    Status status = AskAt(node, node.id == first_id_);
    const bool tries_own = node.id == first_id_ && status.code() == StatusCode::kInvalid;
    return tries_own && AskAt(node, /*at_given=*/false).ok() ? Status::Ok() : status;
  }

  Status AskAt(NodeStatus& node, bool at_given) const {
    const auto client = Connect(at_given, node.address);
    if (!client.ok()) return client.status();
    auto maps = AskForMaps(*client.value(), {"RAFT", "INFO"});
    if (!maps.ok()) return maps.status();
    const Result<std::vector<std::string>> info = Demand(*client.value(), {"INFO"});
    if (!info.ok()) return info.status();
    ReplyFields& raft = maps.value()[0];
    if (NumberIn(raft["node_id"]) != node.id || raft["cluster_id"] != cluster_id_ ||
        info.value().empty()) {
      return {StatusCode::kInvalid, "another node answers at its address"};
    }
    node.role = raft["membership"] == "learner" ? "learner" : raft["role"];
    node.version = InfoField(info.value()[0], "kvorum_version");
    node.raft = raft;
    node.problem = ProblemIn(raft, info.value()[0]);
    if (raft.contains("lag_cause") && raft["lag_cause"] != "none")
      node.problem += " (slow " + raft["lag_cause"] + ")";
    return Status::Ok();
  }

  ShardStatus AskShard(ReplyFields& group) const {
    ShardStatus shard{.id = group["group"], .slots = group["slots"], .nodes = MembersOf(group)};
    // The leader goes first, so that writes during the survey do not look like lag.
    std::ranges::stable_partition(shard.nodes, [&group](const NodeStatus& node) {
      return node.id == NumberIn(group["leader"]);
    });
    for (NodeStatus& node : shard.nodes) {
      if (const Status status = AskNode(node); !status.ok()) {
        const std::string& address = node.id == first_id_ ? given_ : node.address;
        node.problem = "no answer: " + FailureAt(address, status).message();
      }
    }
    std::ranges::sort(shard.nodes, {}, &NodeStatus::id);
    const auto leader = std::ranges::find(shard.nodes, "leader", &NodeStatus::role);
    if (leader == shard.nodes.end()) {
      const bool known = std::ranges::any_of(
          shard.nodes, [](const NodeStatus& node) { return node.Number("leader") != 0; });
      shard.problem = known ? "the leader did not answer" : "no leader";
      return shard;
    }
    if (group["differs_in"] != "nothing") shard.problem = "differs in " + group["differs_in"];
    for (NodeStatus& node : shard.nodes) {
      if (node.version.empty()) continue;
      const uint64_t commit = leader->Number("commit_index");
      node.lag = commit - std::min(commit, node.Number("applied_index"));
      if (*node.lag > kMostLagEntries && node.problem.empty()) node.problem = "lagging";
    }
    return shard;
  }

  const Credentials& credentials_;
  std::string given_;
  uint64_t first_id_ = 0;  // of the node that the user named
  std::string cluster_id_;
  Result<std::vector<ReplyFields>> own_members_{std::vector<ReplyFields>()};
  bool on_this_machine_ = false;
};

}  // namespace

uint64_t NodeStatus::Number(const std::string& field) const {
  const auto found = raft.find(field);
  return found == raft.end() ? 0 : NumberIn(found->second);
}

const NodeStatus* ShardStatus::Leader() const {
  const auto leader = std::ranges::find(nodes, "leader", &NodeStatus::role);
  return leader == nodes.end() ? nullptr : &*leader;
}

int ShardStatus::Voters() const {
  return static_cast<int>(std::ranges::count_if(nodes, &NodeStatus::Votes));
}

int ShardStatus::FailuresTolerated() const {
  const auto up = std::ranges::count_if(nodes, [](const NodeStatus& node) {
    return node.Votes() && node.Number("may_vote") != 0 && node.Number("leader") != 0;
  });
  return std::max(static_cast<int>(up) - (Voters() / 2 + 1), 0);
}

uint64_t ShardStatus::Highest(const std::string& field) const {
  uint64_t highest = 0;
  for (const NodeStatus& node : nodes) highest = std::max(highest, node.Number(field));
  return highest;
}

Result<ClusterStatus> SurveyCluster(const Credentials& credentials, const std::string& addresses) {
  const size_t comma = addresses.find(',');
  const std::string first = addresses.substr(0, comma);
  Result<ClusterStatus> shards = Survey(credentials, first).Run();
  if (shards.ok()) return shards;
  if (comma != std::string::npos) {
    if (auto later = SurveyCluster(credentials, addresses.substr(comma + 1)); later.ok())
      return later;
  }
  return FailureAt(first, shards.status());
}

}  // namespace kvorum::server
