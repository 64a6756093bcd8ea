// SPDX-License-Identifier: Apache-2.0
//
// CLUSTER: each group is a shard (server/commands/shards.h).
#include <vector>

#include <map>
#include "server/commands/diagnosis.h"
#include "server/commands/families.h"
#include "server/commands/local_call.h"
#include "server/commands/shards.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_id.h"
#include "server/node/cluster/commit_notices.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {
namespace {

constexpr int64_t kLastSlot = store::kSlots - 1;

// Only the client knows whether it has come through a port mapping. These libraries replace an
// empty host by the one that they have connected to, and go-redis does that with a loopback
// address. Others, such as ioredis, fail with an empty host.
std::string HostFor(const LocalCall& call, const Shard::Member& member) {
  const Session& client = call.session;
  if (!client.reached_host || client.from_loopback) return member.address.host;
  const std::string_view library = client.library_name;
  if (library.starts_with("go-redis")) return "127.0.0.1";
  for (const std::string_view name : {"Glide", "Lettuce", "redis-py", "rueidis", "SE.Redis"}) {
    if (library.starts_with(name)) return "";
  }
  return library == "valkey" ? "" : member.address.host;  // valkey-go
}

void Slots(LocalCall& call) {
  std::vector<Shard> shards = ShardsOf(call);
  std::map<uint16_t, std::pair<uint16_t, const Shard*>> ranges;
  for (Shard& shard : shards) {
    std::erase_if(shard.members, [](const Shard::Member& one) { return one.failed && !one.leads; });
    for (const SlotRange range : shard.slots.ranges) ranges[range.first] = {range.last, &shard};
  }
  call.reply.Array(ranges.size());
  for (const auto& [first, rest] : ranges) {
    const auto& [last, shard] = rest;
    call.reply.Array(2 + shard->members.size());
    call.reply.Integer(first);
    call.reply.Integer(last);
    for (const Shard::Member& member : shard->members) {
      call.reply.Array(4);
      call.reply.Bulk(HostFor(call, member));
      call.reply.Integer(member.address.port);
      call.reply.Bulk(member.name);
      call.reply.Map(0);  // other names of the host
    }
  }
}

void ReplyShard(LocalCall& call, const Shard& shard) {
  call.reply.Map(2);
  call.reply.Bulk("slots");
  call.reply.Array(2 * shard.slots.ranges.size());
  for (const SlotRange range : shard.slots.ranges) {
    call.reply.Integer(range.first);
    call.reply.Integer(range.last);
  }
  call.reply.Bulk("nodes");
  call.reply.Array(shard.members.size());
  for (const Shard::Member& member : shard.members) {
    call.reply.Map(call.session.tls ? 8 : 7);
    call.reply.Bulk("id");
    call.reply.Bulk(member.name);
    call.reply.Bulk("port");
    call.reply.Integer(member.address.port);
    if (call.session.tls) {  // libraries differ in which of the two they read
      call.reply.Bulk("tls-port");
      call.reply.Integer(member.address.port);
    }
    call.reply.Bulk("ip");
    call.reply.Bulk(HostFor(call, member));
    call.reply.Bulk("endpoint");
    call.reply.Bulk(HostFor(call, member));
    call.reply.Bulk("role");
    call.reply.Bulk(member.leads ? "master" : "replica");
    call.reply.Bulk("replication-offset");
    call.reply.Integer(static_cast<int64_t>(member.offset.value()));
    call.reply.Bulk("health");
    call.reply.Bulk(member.connected && !member.failed ? "online" : "fail");
  }
}

void Shards(LocalCall& call) {
  const std::vector<Shard> shards = ShardsOf(call);
  call.reply.Array(shards.size());
  for (const Shard& shard : shards) ReplyShard(call, shard);
}

// One line of CLUSTER NODES, without its end.
std::string LineOf(const LocalCall& call, const Shard::Member& member, const Shard& shard) {
  const Node& node = call.node;
  const raft::Core& core = node.member().core();
  const std::optional<NodeAddress> place = node.neighbours().PlaceOf(member.id);
  const uint16_t peer_port = place ? place->peer_port : 0;
  std::string text = member.name + " " + HostFor(call, member) + ":" +
                     std::to_string(member.address.port) + "@" + std::to_string(peer_port) + " ";
  if (member.id == core.id()) text += "myself,";
  text += member.leads ? "master" : "slave";
  if (member.failed) text += ",fail";
  text += member.leads ? " -" : " " + shard.members.front().name;
  text += " 0 0 " + std::to_string(shard.term.value()) +
          (member.connected ? " connected" : " disconnected");
  if (member.leads && !shard.slots.empty()) text += " " + shard.slots.Text();
  return text;
}

void Nodes(LocalCall& call) {
  std::string text;
  for (const Shard& shard : ShardsOf(call)) {
    for (const Shard::Member& member : shard.members) text += LineOf(call, member, shard) + "\n";
  }
  call.reply.Verbatim("txt", text);
}

void Replicas(LocalCall& call) {
  for (const Shard& shard : ShardsOf(call)) {
    const auto asked = std::ranges::find(shard.members, call.argv[2], &Shard::Member::name);
    if (asked == shard.members.end()) continue;
    if (!asked->leads) return call.reply.Error("ERR The specified node is not a master");
    call.reply.Array(shard.members.size() - 1);
    for (const Shard::Member& member : shard.members) {
      if (!member.leads) call.reply.Bulk(LineOf(call, member, shard));
    }
    return;
  }
  call.reply.Error("ERR Unknown node " + std::string(call.argv[2]));
}

// The links that this node has dialled. Messages from other nodes arrive on links that they have
// dialled.
void Links(LocalCall& call) {
  std::vector<Shard::Member> others;
  for (const Shard& shard : ShardsOf(call))
    others.insert(others.end(), shard.members.begin(), shard.members.end());
  const NodeId self = call.node.member().core().id();
  std::erase_if(others, [self](const Shard::Member& member) {
    return member.id == self || !member.connected;
  });
  call.reply.Array(others.size());
  for (const Shard::Member& member : others) {
    call.reply.Map(4);
    call.reply.Bulk("direction");
    call.reply.Bulk("to");
    call.reply.Bulk("node");
    call.reply.Bulk(member.name);
    call.reply.Bulk("events");
    call.reply.Bulk("rw");
    call.reply.Bulk("send-buffer-used");
    call.reply.Integer(static_cast<int64_t>(call.node.wire().QueuedBytes(member.id)));
  }
}

void Info(LocalCall& call) {
  const raft::Core& core = call.node.member().core();
  // An ordinary election is no failure, because commands only wait.
  const bool ok = call.node.leader_watch().NamedLeader() != NodeId() &&
                  call.node.neighbours().Retired().empty();
  const std::vector<Shard> shards = ShardsOf(call);
  size_t slots = 0;
  size_t failing = 0;
  size_t failed = 0;
  size_t nodes = 0;
  Term newest;
  for (const Shard& shard : shards) {
    slots += shard.slots.size();
    if (!shard.own && !shard.up) failing += shard.slots.size();
    if (shard.own && !ok) failed += shard.slots.size();
    nodes += shard.members.size();
    newest = std::max(newest, shard.term);
  }
  std::string text = std::string("cluster_state:") + (ok ? "ok" : "fail") + "\r\n";
  const auto add = [&text](const std::string& name, uint64_t value) {
    text += "cluster_" + name + ":" + std::to_string(value) + "\r\n";
  };
  add("slots_assigned", slots);
  add("slots_ok", slots - failing - failed);
  add("slots_pfail", failing);
  add("slots_fail", failed);
  add("known_nodes", nodes);
  add("size", std::ranges::count_if(shards, [](const Shard& one) { return !one.slots.empty(); }));
  add("current_epoch", newest.value());
  add("my_epoch", core.term().value());
  text += "cluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\n";
  text += "total_cluster_links_buffer_limit_exceeded:0\r\n";
  call.reply.Verbatim("txt", text);
}

void MyId(LocalCall& call) {
  const Config& config = call.node.config();
  call.reply.Bulk(ClusterNodeName(ClusterIdOf(config), config.node_id));
}

// A shard's name belongs to no node.
void MyShardId(LocalCall& call) {
  call.reply.Bulk(ClusterNodeName(
      ClusterIdOf(call.node.config()) ^ call.node.groups().branch().value(), NodeId()));
}

void KeySlot(LocalCall& call) { call.reply.Integer(store::SlotOf(call.argv[2])); }

void CountKeysInSlot(LocalCall& call) {
  const std::optional<int64_t> slot = IntegerArgument(call, 2);
  if (!slot) return;
  if (*slot < 0 || *slot > kLastSlot) return call.reply.Error("ERR Invalid slot");
  if (!HasItsKeys(call)) return;
  const size_t count = call.node.machine().CountKeysInSlot(static_cast<uint16_t>(*slot));
  call.reply.Integer(static_cast<int64_t>(count));
}

void GetKeysInSlot(LocalCall& call) {
  const std::optional<int64_t> slot = IntegerArgument(call, 2);
  if (!slot) return;
  const std::optional<int64_t> most = IntegerArgument(call, 3);
  if (!most) return;
  if (*slot < 0 || *slot > kLastSlot || *most < 0) {
    return call.reply.Error("ERR Invalid slot or number of keys");
  }
  if (!HasItsKeys(call)) return;
  call.node.machine().KeysInSlot(static_cast<uint16_t>(*slot), static_cast<size_t>(*most),
                                 call.reply);
}

void Readonly(LocalCall& call) {
  call.session.readonly = true;
  call.node.commit_notices().NoteStaleReader();
  call.reply.Ok();
}

void Readwrite(LocalCall& call) {
  call.session.readonly = false;
  call.reply.Ok();
}

// A slot moves in one step, so no client is sent here by ASK. The command does no harm.
void Asking(LocalCall& call) { call.reply.Ok(); }

constexpr CommandRow kSubcommands[] = {
    {.name = "cluster|replicas",
     .arity = 3,
     .flags = store::kFlagAdmin | store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Shows the CLUSTER NODES lines of a leader's followers.", "5.0.0", "cluster",
              "O(N), for N nodes."},
     .syntax = "node-id",
     .tips = "nondeterministic_output",
     .local = Replicas},
    {.name = "cluster|slaves",
     .arity = 3,
     .flags = store::kFlagAdmin | store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"An older name of CLUSTER REPLICAS.", "3.0.0", "cluster", "O(N), for N nodes."},
     .syntax = "node-id",
     .tips = "nondeterministic_output",
     .local = Replicas},
    {.name = "cluster|links",
     .arity = 2,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Describes this node's connections to its peers.", "7.0.0", "cluster",
              "O(N), for N nodes."},
     .tips = "nondeterministic_output",
     .local = Links},
    {.name = "cluster|slots",
     .arity = 2,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Maps each slot range to its leader and followers.", "3.0.0", "cluster",
              "O(N), for N nodes."},
     .tips = "nondeterministic_output",
     .local = Slots},
    {.name = "cluster|shards",
     .arity = 2,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Describes each shard: its slot ranges, its nodes and their health.", "7.0.0",
              "cluster", "O(N), for N nodes."},
     .tips = "nondeterministic_output",
     .local = Shards},
    {.name = "cluster|nodes",
     .arity = 2,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Describes all nodes in Redis Cluster's text format. Leaders appear as masters.",
              "3.0.0", "cluster", "O(N), for N nodes."},
     .tips = "nondeterministic_output",
     .local = Nodes},
    {.name = "cluster|info",
     .arity = 2,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Shows the cluster's state and its numbers of slots and nodes.", "3.0.0", "cluster",
              "O(N), for N nodes."},
     .tips = "nondeterministic_output",
     .local = Info},
    {.name = "cluster|myid",
     .arity = 2,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Shows the 40-character id that CLUSTER NODES uses for this node.", "3.0.0",
              "cluster", "O(1)"},
     .local = MyId},
    {.name = "cluster|myshardid",
     .arity = 2,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Shows the 40-character id of this node's shard.", "7.2.0", "cluster", "O(1)"},
     .tips = "nondeterministic_output",
     .local = MyShardId},
    {.name = "cluster|keyslot",
     .arity = 3,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Computes the slot of a key, respecting its hash tag.", "3.0.0", "cluster",
              "O(N), for a key of N bytes."},
     .syntax = "key:string",
     .local = KeySlot},
    {.name = "cluster|countkeysinslot",
     .arity = 3,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Counts this node's keys in one slot.", "3.0.0", "cluster", "O(1)"},
     .syntax = "slot",
     .local = CountKeysInSlot},
    {.name = "cluster|getkeysinslot",
     .arity = 4,
     .flags = store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Lists up to count of this node's keys in one slot.", "3.0.0", "cluster",
              "O(N), for N keys in the slot."},
     .syntax = "slot count",
     .tips = "nondeterministic_output",
     .local = GetKeysInSlot},
    {.name = "cluster|slot-stats",
     .arity = -4,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Shows this node's key count and load for a range of slots, or for the top slots.",
              "8.0.0", "cluster", "O(N log N), for N slots."},
     .syntax = "<SLOTSRANGE start-slot:integer end-slot:integer | ORDERBY metric [LIMIT limit] "
               "[ASC | DESC]>",
     .tips = "nondeterministic_output request_policy:all_shards",
     .local = ClusterSlotStats},
    {.name = "cluster|failover",
     .arity = -2,
     .flags = store::kFlagAdmin | store::kFlagNoScript | store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Transfers the shard's leadership to this follower.", "3.0.0", "cluster", "O(1)"},
     .syntax = "[FORCE | TAKEOVER]",
     .local = ClusterFailover},
    {.name = "cluster|migrateslots",
     .arity = -4,
     .flags = store::kFlagAdmin | store::kFlagNoScript | store::kFlagStale | store::kFlagNoMulti,
     .scope = Scope::kClusterPort,
     .docs = {"Starts to move slots of this shard to the shards of the named nodes.", "9.0.0",
              "cluster", "O(N), for N ranges."},
     .syntax = "SLOTSRANGE first:integer last:integer [first last ...] NODE node-id",
     .local = ClusterMigrateSlots},
    {.name = "cluster|getslotmigrations",
     .arity = 2,
     .flags = store::kFlagAdmin | store::kFlagNoScript | store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Lists this shard's open and recent slot migrations, the newest first.", "9.0.0",
              "cluster", "O(N), for N jobs."},
     .tips = "nondeterministic_output",
     .local = ClusterGetSlotMigrations},
    {.name = "cluster|cancelslotmigrations",
     .arity = 2,
     .flags = store::kFlagAdmin | store::kFlagNoScript | store::kFlagStale | store::kFlagNoMulti,
     .scope = Scope::kClusterPort,
     .docs = {"Cancels this shard's outgoing slot migrations. Moved ranges stay moved.", "9.0.0",
              "cluster", "O(N), for N jobs."},
     .local = ClusterCancelSlotMigrations},
    {.name = "cluster|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kClusterPort,
     .docs = {"Lists the subcommands.", "5.0.0", "cluster", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kSubcommands));

constexpr uint32_t kFlagsReadonly = store::kFlagLoading | store::kFlagStale | store::kFlagFast;

constexpr CommandRow kRows[] = {
    {.name = "cluster",
     .arity = -2,
     .docs = {"Shows shards and nodes as Redis Cluster clients expect them.", "3.0.0", "cluster",
              "That of the subcommand."},
     .subcommand_rows = kSubcommands,
     .subcommand_count = std::size(kSubcommands)},
    {.name = "readonly",
     .arity = 1,
     .flags = kFlagsReadonly | store::kAclConnection,
     .scope = Scope::kClusterPort,
     .docs = {"Lets a follower answer this connection's reads itself, possibly with stale data.",
              "3.0.0", "cluster", "O(1)"},
     .local = Readonly},
    {.name = "readwrite",
     .arity = 1,
     .flags = kFlagsReadonly | store::kAclConnection,
     .scope = Scope::kClusterPort,
     .docs = {"Ends READONLY, so that reads are linearizable again.", "3.0.0", "cluster", "O(1)"},
     .local = Readwrite},
    {.name = "asking",
     .arity = 1,
     .flags = store::kFlagFast | store::kAclConnection | store::kFlagImmediate,
     .scope = Scope::kClusterPort,
     .docs = {"Accepted for cluster clients, and has no effect.", "3.0.0", "cluster", "O(1)"},
     .local = Asking},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ClusterCommands() { return kRows; }

}  // namespace kvorum::server
