// SPDX-License-Identifier: Apache-2.0
//
// SENTINEL, for clients that find their server through Redis Sentinel. Such a client takes Kvorum's
// nodes for its sentinels, and every node answers.
//
// With sentinel-port, only that port answers, and says that it is a Sentinel. Some clients ask for
// that, and some tools take every port that answers SENTINEL for one.
//
// All addresses are those of proxy ports, because these clients do not understand MOVED. A client
// that connects to the address of an old leader is served all the same.
//
// The cluster has one name (sentinel-master-name). For other names the answers are Redis's for an
// unknown one. Accepting any name would not help everybody: redis-py asks for all masters and looks
// for its name among them.
#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/commands/shards.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/neighbours.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kErrName = "ERR No such master with that name";

// The description of a node: one array or map of names and values.
class SentinelFields {
 public:
  void Add(std::string_view name, std::string value) {
    fields_.emplace_back(name, std::move(value));
  }
  void Add(std::string_view name, int64_t value) { Add(name, std::to_string(value)); }
  void Set(std::string_view name, int64_t value) {
    for (auto& [known, text] : fields_) {
      if (known == name) text = std::to_string(value);
    }
  }
  void Write(resp::Reply& reply) const {
    reply.Map(fields_.size());
    for (const auto& [name, value] : fields_) {
      reply.Bulk(name);
      reply.Bulk(value);
    }
  }

 private:
  std::vector<std::pair<std::string_view, std::string>> fields_;
};

bool IsOurs(const LocalCall& call, std::string_view name) {
  return name == call.node.config().sentinel_master_name;
}

// The shard to which this node sends its Sentinel clients.
struct NamedShard {
  NodeId master;  // 0: none is known
  bool is_led = false;
  std::vector<NodeId> members{};

  [[nodiscard]] std::vector<NodeId> MembersBut(NodeId one) const {
    std::vector<NodeId> others = members;
    std::erase(others, one);
    return others;
  }
};

NamedShard NamedShardOf(const Node& node) {
  if (!node.neighbours().IsShardClosed()) {
    const raft::Core& core = node.member().core();
    return {node.leader_watch().NamedLeader(), core.leader() != NodeId(),
            std::ranges::to<std::vector>(core.configuration().Members())};
  }
  const ShardMapCache& groups = node.groups();
  for (const auto& [branch, record] : groups.records()) {
    if (branch != groups.branch() && !record.slots.empty() && groups.IsUp(record))
      return {groups.MasterOf(record), true,
              std::ranges::to<std::vector>(std::views::keys(record.members))};
  }
  return {};
}

// The fields that all kinds of instances have.
SentinelFields FieldsOf(const LocalCall& call, NodeId id, std::string name, std::string flags) {
  const Node& node = call.node;
  const Address address = AddressFor(call, id);
  const uint16_t port = address.PortFor(PortKind::kProxy);
  if (name.empty()) name = address.host + ":" + std::to_string(port);
  SentinelFields fields;
  fields.Add("name", std::move(name));
  fields.Add("ip", address.host);
  fields.Add("port", port);
  fields.Add("runid", ClusterNodeName(ClusterIdOf(node.config()), id));
  fields.Add("flags", std::move(flags));
  fields.Add("link-pending-commands", 0);
  fields.Add("link-refcount", 1);
  fields.Add("last-ping-sent", 0);
  fields.Add("last-ok-ping-reply", 0);
  fields.Add("last-ping-reply", 0);
  fields.Add("down-after-milliseconds", ElectionTimeoutMostMs(node.config()));
  return fields;
}

void WriteMaster(LocalCall& call, const NamedShard& shard) {
  const Node& node = call.node;
  const raft::Core& core = node.member().core();
  SentinelFields fields = FieldsOf(call, shard.master, node.config().sentinel_master_name,
                                   shard.is_led ? "master" : "s_down,o_down,master");
  const auto members = std::ssize(shard.members);
  fields.Add("info-refresh", 0);
  fields.Add("role-reported", "master");
  fields.Add("role-reported-time", 0);
  fields.Add("config-epoch", static_cast<int64_t>(core.term().value()));
  fields.Add("num-slaves", members - 1);
  fields.Add("num-other-sentinels", members - 1);
  fields.Add("quorum", static_cast<int64_t>(core.configuration().voters.size() / 2 + 1));
  fields.Add("failover-timeout", ElectionTimeoutMostMs(node.config()));
  fields.Add("parallel-syncs", members - 1);
  fields.Write(call.reply);
}

void Masters(LocalCall& call) {
  const NamedShard shard = NamedShardOf(call.node);
  const bool known = shard.master != NodeId();
  call.reply.Array(known ? 1 : 0);
  if (known) WriteMaster(call, shard);
}

void Master(LocalCall& call) {
  const NamedShard shard = NamedShardOf(call.node);
  if (!IsOurs(call, call.argv[2]) || shard.master == NodeId()) return call.reply.Error(kErrName);
  WriteMaster(call, shard);
}

void GetMasterAddress(LocalCall& call) {
  // A node that knows of no recent leader says nothing, so that its clients ask another one.
  const LeaderWatch& watch = call.node.leader_watch();
  // Lettuce never asks another one. But any proxy port on the majority's side can serve it.
  const bool guesses = watch.cut_off() && call.node.config().proxy_role != ProxyRole::kLeader &&
                       call.node.neighbours().Retired().empty();
  const NodeId leader = guesses ? watch.GuessServingNode() : NamedShardOf(call.node).master;
  if (!IsOurs(call, call.argv[2]) || leader == NodeId()) return call.reply.NullArray();
  const Address address = AddressFor(call, leader);
  call.reply.Array(2);
  call.reply.Bulk(address.host);
  call.reply.BulkInteger(address.PortFor(PortKind::kProxy));
}

void Replicas(LocalCall& call) {
  const Node& node = call.node;
  if (!IsOurs(call, call.argv[2])) return call.reply.Error(kErrName);
  const raft::Core& core = node.member().core();
  const NamedShard shard = NamedShardOf(node);
  const Address master = AddressFor(call, shard.master);
  const std::vector<NodeId> replicas = shard.MembersBut(shard.master);
  call.reply.Array(replicas.size());
  for (const NodeId id : replicas) {
    const bool linked = node.liveness().IsLinked(id);
    const raft::Progress* const progress = core.ProgressOf(id);
    const Index offset = id == core.id()       ? core.log().last_index()
                         : progress != nullptr ? progress->match()
                                               : core.commit();
    SentinelFields fields = FieldsOf(call, id, "", linked ? "slave" : "s_down,slave,disconnected");
    fields.Add("info-refresh", 0);
    fields.Add("role-reported", "slave");
    fields.Add("role-reported-time", 0);
    fields.Add("master-link-down-time", 0);
    fields.Add("master-link-status", linked ? "ok" : "err");
    fields.Add("master-host", master.host);
    fields.Add("master-port", master.PortFor(PortKind::kProxy));
    fields.Add("slave-priority", 100);
    fields.Add("slave-repl-offset", static_cast<int64_t>(offset.value()));
    fields.Add("replica-announced", 1);
    fields.Write(call.reply);
  }
}

void Sentinels(LocalCall& call) {
  const Node& node = call.node;
  if (!IsOurs(call, call.argv[2])) return call.reply.Error(kErrName);
  const std::vector<NodeId> others = NamedShardOf(node).MembersBut(node.config().node_id);
  call.reply.Array(others.size());
  for (const NodeId id : others) {
    const char* const flags =
        node.liveness().IsLinked(id) ? "sentinel" : "s_down,sentinel,disconnected";
    SentinelFields fields =
        FieldsOf(call, id, ClusterNodeName(ClusterIdOf(node.config()), id), flags);
    // Nodes do not tell each other this port, so it is the same on all of them.
    if (node.config().sentinel_port != 0) fields.Set("port", node.config().sentinel_port);
    fields.Add("last-hello-message", 0);
    fields.Add("voted-leader", "?");
    fields.Add("voted-leader-epoch", 0);
    fields.Write(call.reply);
  }
}

void CheckQuorum(LocalCall& call) {
  if (!IsOurs(call, call.argv[2])) return call.reply.Error(kErrName);
  const Node& node = call.node;
  const auto& voters = node.member().core().configuration().voters;
  const auto usable = static_cast<size_t>(std::count_if(
      voters.begin(), voters.end(), [&](NodeId voter) { return node.liveness().IsLinked(voter); }));
  const std::string count = std::to_string(usable) + " usable Sentinels. ";
  if (usable > voters.size() / 2) {
    return call.reply.Simple("OK " + count + "Quorum and failover authorization can be reached");
  }
  call.reply.Error("NOQUORUM " + count +
                   "Not enough available Sentinels to reach the specified quorum for this master");
}

void SentinelFailover(LocalCall& call) {
  if (!IsOurs(call, call.argv[2])) return call.reply.Error(kErrName);
  // A failover would move another leadership than the one that this node names.
  if (call.node.neighbours().IsShardClosed())
    return call.reply.Error(call.node.neighbours().Retired());
  FailOverToAnyNode(call);
}

void MyId(LocalCall& call) {
  const Config& config = call.node.config();
  call.reply.Bulk(ClusterNodeName(ClusterIdOf(config), config.node_id));
}

constexpr uint32_t kFlags = store::kFlagAdmin | store::kFlagLoading | store::kFlagStale;
constexpr uint64_t kFlagsQuery = kFlags | store::kFlagPolled;

constexpr CommandRow kSubcommands[] = {
    {.name = "sentinel|ckquorum",
     .arity = 3,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Checks whether a majority of the shard's voters is reachable.", "2.8.4", "sentinel",
              "O(N), for N nodes."},
     .syntax = "master-name",
     .local = CheckQuorum},
    {.name = "sentinel|failover",
     .arity = 3,
     .flags = kFlags | store::kFlagBlocking | store::kFlagNoMulti,
     .scope = Scope::kShard,
     .docs = {"Transfers the shard's leadership to a follower, and waits for it.", "2.8.4",
              "sentinel", "O(1)"},
     .syntax = "master-name",
     .local = SentinelFailover},
    {.name = "sentinel|get-primary-addr-by-name",
     .arity = 3,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Valkey's name of SENTINEL GET-MASTER-ADDR-BY-NAME.", "8.0.0", "sentinel", "O(1)"},
     .syntax = "primary-name",
     .local = GetMasterAddress},
    {.name = "sentinel|get-master-addr-by-name",
     .arity = 3,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Shows the host and proxy port of the leader.", "2.8.4", "sentinel", "O(1)"},
     .syntax = "master-name",
     .local = GetMasterAddress},
    {.name = "sentinel|master",
     .arity = 3,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Describes the leader as a Sentinel describes a master.", "2.8.4", "sentinel",
              "O(1)"},
     .syntax = "master-name",
     .local = Master},
    {.name = "sentinel|masters",
     .arity = 2,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Like SENTINEL MASTER, as a list of one.", "2.8.4", "sentinel", "O(1)"},
     .local = Masters},
    {.name = "sentinel|myid",
     .arity = 2,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Shows this node's id as a sentinel.", "6.2.0", "sentinel", "O(1)"},
     .local = MyId},
    {.name = "sentinel|replicas",
     .arity = 3,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Describes the followers as a Sentinel describes replicas.", "5.0.0", "sentinel",
              "O(N), for N nodes."},
     .syntax = "master-name",
     .local = Replicas},
    {.name = "sentinel|sentinels",
     .arity = 3,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"Describes the shard's other nodes as sentinels.", "2.8.4", "sentinel",
              "O(N), for N nodes."},
     .syntax = "master-name",
     .local = Sentinels},
    {.name = "sentinel|slaves",
     .arity = 3,
     .flags = kFlagsQuery,
     .scope = Scope::kShard,
     .docs = {"An older name of SENTINEL REPLICAS.", "2.8.0", "sentinel", "O(N), for N nodes."},
     .syntax = "master-name",
     .local = Replicas},
    {.name = "sentinel|help",
     .arity = 2,
     .flags = kFlagsQuery,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "6.2.0", "sentinel", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr CommandRow kRows[] = {
    {.name = "sentinel",
     .arity = -2,
     .flags = store::kFlagAdmin,
     .docs = {"Lets Sentinel clients find the leader.", "2.8.4", "sentinel",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SentinelCommands() { return kRows; }

}  // namespace kvorum::server
