// SPDX-License-Identifier: Apache-2.0
#include "server/tool/survey.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <sstream>

#include "server/config/problems.h"

namespace kvorum::server {
namespace {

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

// Problems of other members are left to their own rows. A single client can cause refused writes.
std::string ProblemIn(ReplyFields& raft, const std::string& info) {
  std::istringstream names(raft["problems"]);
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

// Names the timeout if that was the reason.
Status WithTimeout(const Status& status) {
  if (!status.message().ends_with("no reply")) return status;
  return {status.code(),
          status.message() + " within " + std::to_string(kSurveyTimeout.count()) + " seconds"};
}

Status DemandService(BlockingClient& client) {
  auto self = AskForMaps(client, {"RAFT", "INFO"});
  if (!self.ok()) return self.status();
  const std::string& problems = self.value()[0]["problems"];
  if (!problems.starts_with(RowOf(Problem::kRetired).name)) return Status::Ok();
  return {StatusCode::kInvalid,
          problems.find(RowOf(Problem::kTwoClusters).name) != std::string::npos
              ? "this node yields to another cluster: see docs/troubleshooting.md, Two clusters"
              : "this node no longer serves its cluster; ask another one"};
}

class Survey {
 public:
  explicit Survey(ClusterClient& cluster) : cluster_(cluster) {}

  Result<ClusterStatus> Run(std::span<const NamedNode> preferred) {
    Result<std::vector<ShardRow>> rows = std::vector<ShardRow>();
    const auto ask = [&](const Connection& client) {
      if (Status status = DemandService(*client); !status.ok()) return status;
      rows = AskForShards(*client);
      own_members_ = AskForMaps(*client, {"RAFT", "NODES"});
      return rows.status();
    };
    if (const Status status = cluster_.WithAnyNode(kSurveyTimeout, ask, preferred); !status.ok())
      return WithTimeout(status);
    ClusterStatus shards;
    for (const ShardRow& row : rows.value()) shards.push_back(AskShard(row));
    return shards;
  }

 private:
  Result<std::vector<ReplyFields>> AskMembers(const NamedNode& node) const {
    const auto client = cluster_.Connect(node, kSurveyTimeout);
    return client.ok() ? AskForMaps(*client.value(), {"RAFT", "NODES"}) : client.status();
  }

  // A member knows them best.
  std::vector<NodeStatus> MembersOf(const ShardRow& row) const {
    std::vector<NodeStatus> nodes;
    if (auto members = row.is_own ? own_members_ : AskMembers(row.master); members.ok()) {
      for (ReplyFields& member : members.value())
        nodes.push_back({{NumberIn(member["id"]), member["address"], member["peer_address"]},
                         member["membership"]});
      return nodes;
    }
    for (const NamedNode& node : row.nodes) nodes.push_back({node});
    return nodes;
  }

  Status AskNode(NodeStatus& node) const {
    const auto client = cluster_.Connect(node, kSurveyTimeout);
    if (!client.ok()) return client.status();
    auto maps = AskForMaps(*client.value(), {"RAFT", "INFO"});
    const auto info =
        maps.ok() ? Demand(*client.value(), {"INFO", "default", "tls"}) : maps.status();
    if (!info.ok()) return WithAddress(cluster_.AddressFor(node), info.status());
    if (info.value().empty()) return {StatusCode::kInvalid, "the reply is empty"};
    ReplyFields& raft = maps.value()[0];
    node.role = raft["membership"] == "learner" ? "learner" : raft["role"];
    node.version = InfoField(info.value()[0], "kvorum_version");
    node.raft = raft;
    node.info = info.value()[0];
    node.problem = ProblemIn(raft, info.value()[0]);
    if (node.Has(Problem::kUpgradeNeeded)) node.problem += " (" + raft["upgrade_needed"] + ")";
    if (raft.contains("lag_cause") && raft["lag_cause"] != "none" && !node.Has(Problem::kDiskFull))
      node.problem += " (slow " + raft["lag_cause"] + ")";
    return Status::Ok();
  }

  ShardStatus AskShard(const ShardRow& row) const {
    ShardStatus shard{.id = row.id, .slots = row.slots, .nodes = MembersOf(row)};
    // The leader goes first, so that writes during the survey do not look like lag.
    std::ranges::stable_partition(shard.nodes,
                                  [&row](const NodeStatus& node) { return node.id == row.leader; });
    for (NodeStatus& node : shard.nodes) {
      if (const Status status = AskNode(node); !status.ok())
        node.problem = "no answer: " + WithTimeout(status).message();
    }
    std::ranges::sort(shard.nodes, {}, &NodeStatus::id);
    const auto leader = std::ranges::find(shard.nodes, "leader", &NodeStatus::role);
    if (leader == shard.nodes.end()) {
      const bool known = std::ranges::any_of(
          shard.nodes, [](const NodeStatus& node) { return node.Number("leader") != 0; });
      shard.problem = known ? "the leader did not answer" : "no leader";
      return shard;
    }
    if (row.differs_in != "nothing") shard.problem = "differs in " + row.differs_in;
    if (leader->Has(Problem::kShardFull) || leader->Has(Problem::kDiskFull))
      shard.problem = "writes get MISCONF, because disks are full";
    for (NodeStatus& node : shard.nodes) {
      if (node.version.empty()) continue;
      const uint64_t commit = leader->Number("commit_index");
      node.lag = commit - std::min(commit, node.Number("applied_index"));
      if (*node.lag > kMostLagEntries && node.problem.empty()) node.problem = "lagging";
    }
    return shard;
  }

  ClusterClient& cluster_;
  Result<std::vector<ReplyFields>> own_members_{std::vector<ReplyFields>()};
};

}  // namespace

ReplyFields FieldsOf(const std::vector<std::string>& reply) {
  ReplyFields fields;
  for (size_t i = 0; i + 1 < reply.size(); i += 2) fields.emplace(reply[i], reply[i + 1]);
  return fields;
}

uint64_t NodeStatus::Number(const std::string& field) const {
  const auto found = raft.find(field);
  return found == raft.end() ? 0 : NumberIn(found->second);
}

bool NodeStatus::Has(Problem kind) const {
  const auto names = raft.find("problems");
  return names != raft.end() &&
         (" " + names->second + " ").find(" " + std::string(RowOf(kind).name) + " ") !=
             std::string::npos;
}

std::string NodeStatus::Info(const std::string& field) const { return InfoField(info, field); }

const NodeStatus* ShardStatus::Leader() const {
  const auto leader = std::ranges::find(nodes, "leader", &NodeStatus::role);
  return leader == nodes.end() ? nullptr : &*leader;
}

int ShardStatus::Voters() const {
  return static_cast<int>(std::ranges::count_if(nodes, &NodeStatus::Votes));
}

int ShardStatus::FailuresTolerated() const {
  const auto up = std::ranges::count_if(nodes, [](const NodeStatus& node) {
    return node.Votes() && node.Number("may_vote") != 0 && node.Number("leader") != 0 &&
           !node.Has(Problem::kDiskFull);
  });
  return std::max(static_cast<int>(up) - (Voters() / 2 + 1), 0);
}

uint64_t ShardStatus::Highest(const std::string& field) const {
  uint64_t highest = 0;
  for (const NodeStatus& node : nodes) highest = std::max(highest, node.Number(field));
  return highest;
}

Result<ClusterStatus> SurveyCluster(ClusterClient& cluster, std::span<const NamedNode> preferred) {
  return Survey(cluster).Run(preferred);
}

}  // namespace kvorum::server
