// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool status: asks every node of a cluster how it is, and prints one table.
#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <iostream>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "base/json.h"
#include "server/config/cluster_nodes.h"
#include "server/config/problems.h"
#include "server/tool/commands.h"
#include "server/tool/remote.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kNodeTimeout{3};

using ReplyFields = std::map<std::string, std::string>;

struct NodeStatus {
  uint64_t id = 0;
  std::string address;  // empty: not known
  std::string role = "unknown";
  std::string version;  // empty: the node did not answer
  uint64_t commit = 0;
  uint64_t applied = 0;
  std::optional<uint64_t> lag;  // entries behind the leader's commit index
  bool knows_leader = false;
  std::string problem;
};

struct ShardStatus {
  std::string slots;
  std::vector<NodeStatus> nodes;
  std::string problem;
};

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
  explicit Survey(const ToolArguments& arguments) : arguments_(arguments) {}

  Result<std::vector<ShardStatus>> Run() {
    const auto client = Reach(Credentials::From(arguments_), arguments_.words[0], kNodeTimeout);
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
    std::vector<ShardStatus> shards;
    for (ReplyFields& group : groups.value()) shards.push_back(AskShard(group));
    return shards;
  }

 private:
  [[nodiscard]] Result<std::unique_ptr<BlockingClient>> Connect(bool first,
                                                                const std::string& address) const {
    if (first) return Reach(Credentials::From(arguments_), arguments_.words[0], kNodeTimeout);
    if (address.empty() || address == ":0")
      return Status(StatusCode::kNotFound, "its address is not known");
    // Such an address would lead to another server, which would get the password.
    if (!on_this_machine_ && IsLoopback(address.substr(0, address.rfind(':')))) {
      return Status(StatusCode::kInvalid, "it has a loopback address on another machine");
    }
    return Reach(Credentials::From(arguments_), address, kNodeTimeout);
  }

  // A member knows them best. Releases before 0.4.0 do not list the addresses of other shards.
  std::vector<NodeStatus> MembersOf(ReplyFields& group) const {
    std::vector<NodeStatus> nodes;
    if (const auto client = Connect(group["own"] == "1", group["address"]); client.ok()) {
      if (auto members = AskForMaps(*client.value(), {"RAFT", "NODES"}); members.ok()) {
        for (ReplyFields& member : members.value()) {
          nodes.push_back({.id = NumberIn(member["id"]), .address = member["address"]});
        }
        return nodes;
      }
    }
    std::istringstream ids(group["nodes"]);
    std::istringstream addresses(group["addresses"]);
    for (uint64_t id = 0; ids >> id;) addresses >> nodes.emplace_back(NodeStatus{.id = id}).address;
    return nodes;
  }

  Status AskNode(NodeStatus& node) const {
    const auto client = Connect(node.id == first_id_, node.address);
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
    node.commit = NumberIn(raft["commit_index"]);
    node.applied = NumberIn(raft["applied_index"]);
    node.knows_leader = raft["leader"] != "0";
    node.problem = ProblemIn(raft, info.value()[0]);
    if (raft.contains("lag_cause") && raft["lag_cause"] != "none")
      node.problem += " (slow " + raft["lag_cause"] + ")";
    return Status::Ok();
  }

  ShardStatus AskShard(ReplyFields& group) const {
    ShardStatus shard{.slots = group["slots"], .nodes = MembersOf(group)};
    // The leader goes first, so that writes during the survey do not look like lag.
    std::ranges::stable_partition(shard.nodes, [&group](const NodeStatus& node) {
      return node.id == NumberIn(group["leader"]);
    });
    for (NodeStatus& node : shard.nodes) {
      if (const Status status = AskNode(node); !status.ok()) {
        const std::string& address = node.id == first_id_ ? arguments_.words[0] : node.address;
        node.problem = "no answer: " + FailureAt(address, status).message();
      }
    }
    std::ranges::sort(shard.nodes, {}, &NodeStatus::id);
    const auto leader = std::ranges::find(shard.nodes, "leader", &NodeStatus::role);
    if (leader == shard.nodes.end()) {
      const bool known = std::ranges::any_of(shard.nodes, &NodeStatus::knows_leader);
      shard.problem = known ? "the leader did not answer" : "no leader";
      return shard;
    }
    if (group["differs_in"] != "nothing") shard.problem = "differs in " + group["differs_in"];
    for (NodeStatus& node : shard.nodes) {
      if (node.version.empty()) continue;
      node.lag = leader->commit - std::min(leader->commit, node.applied);
      if (*node.lag > kMostLagEntries && node.problem.empty()) node.problem = "lagging";
    }
    return shard;
  }

  const ToolArguments& arguments_;
  uint64_t first_id_ = 0;  // of the node that the user named
  std::string cluster_id_;
  bool on_this_machine_ = false;
};

bool IsHealthy(const ShardStatus& shard) {
  return shard.problem.empty() && std::ranges::all_of(shard.nodes, [](const NodeStatus& node) {
           return node.problem.empty();
         });
}

void PrintTable(const std::vector<ShardStatus>& shards) {
  constexpr size_t kColumns = 7;
  std::vector<std::array<std::string, kColumns>> rows{
      {"SHARD", "NODE", "ADDRESS", "ROLE", "LAG", "VERSION", "STATUS"}};
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : text; };
  for (const ShardStatus& shard : shards) {
    for (const NodeStatus& node : shard.nodes) {
      rows.push_back({shard.slots, std::to_string(node.id), or_dash(node.address), node.role,
                      node.lag ? std::to_string(*node.lag) : "-", or_dash(node.version),
                      node.problem.empty() ? "ok" : node.problem});
    }
  }
  std::array<size_t, kColumns> widths{};
  for (const auto& row : rows) {
    for (size_t i = 0; i < kColumns; ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  for (const auto& row : rows) {
    for (size_t i = 0; i + 1 < kColumns; ++i) {
      std::cout << row[i] << std::string(widths[i] + 2 - row[i].size(), ' ');
    }
    std::cout << row.back() << '\n';
  }
  for (const ShardStatus& shard : shards) {
    if (!shard.problem.empty())
      std::cout << "shard " << shard.slots << ": " << shard.problem << '\n';
  }
}

JsonObject& AddOrNull(JsonObject& object, std::string_view name, const std::string& text) {
  return text.empty() ? object.Json(name, "null") : object.Text(name, text);
}

std::string NodeJson(const NodeStatus& node) {
  JsonObject object;
  object.Number("id", node.id);
  AddOrNull(object, "address", node.address).Text("role", node.role);
  object.Json("lag_entries", node.lag ? std::to_string(*node.lag) : "null");
  AddOrNull(object, "version", node.version);
  return AddOrNull(object, "problem", node.problem).Finish();
}

std::string ShardJson(const ShardStatus& shard) {
  JsonObject object;
  object.Text("slots", shard.slots).Json("nodes", JsonList(shard.nodes, NodeJson));
  return AddOrNull(object, "problem", shard.problem).Finish();
}

// `error` says why the node that the user named could not be queried.
void PrintJson(bool healthy, const std::vector<ShardStatus>& shards, const std::string& error) {
  JsonObject cluster;
  cluster.Flag("healthy", healthy).Json("shards", JsonList(shards, ShardJson));
  std::cout << AddOrNull(cluster, "error", error).Finish() << '\n';
}

}  // namespace

Status ShowStatus(const ToolArguments& arguments) {
  const bool json = arguments.options.contains("--json");
  const Result<std::vector<ShardStatus>> shards = Survey(arguments).Run();
  if (!shards.ok()) {
    Status failure = FailureAt(arguments.words[0], shards.status());
    if (json) PrintJson(/*healthy=*/false, {}, failure.message());
    return failure;
  }
  const bool healthy = std::ranges::all_of(shards.value(), IsHealthy);
  if (json) {
    PrintJson(healthy, shards.value(), /*error=*/"");
  } else {
    PrintTable(shards.value());
  }
  return healthy ? Status::Ok() : Status(StatusCode::kInvalid, "the cluster is not healthy");
}

}  // namespace kvorum::server
