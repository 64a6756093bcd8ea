// SPDX-License-Identifier: Apache-2.0
//
// The server itself: INFO, ROLE, TIME, SHUTDOWN.
#include <algorithm>
#include <vector>

#include "server/commands/families.h"
#include "server/commands/info.h"
#include "server/commands/local_call.h"
#include "server/commands/modules.h"
#include "server/commands/snapshots.h"
#include "server/config/version.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/liveness.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/session/sessions.h"
#include "store/command/options.h"

namespace kvorum::server {
namespace {

void Info(LocalCall& call) {
  call.reply.Verbatim("txt", InfoText(call.node, call.session, call.argv.subspan(1)));
}

// ---- ROLE, TIME, SHUTDOWN -----------------------------------------------------------------------

void WriteReplicas(LocalCall& call, const raft::Core& core) {
  if (call.node.neighbours().HidesMembersFrom(call.session.kind)) return call.reply.Array(0);
  std::vector<NodeId> replicas;
  for (const NodeId id : core.configuration().Members()) {
    if (core.ProgressOf(id) != nullptr && call.node.wire().IsConnected(id)) replicas.push_back(id);
  }
  call.reply.Array(replicas.size());
  for (const NodeId id : replicas) {
    const Address address = call.node.neighbours().AddressOf(id, call.session.tls);
    call.reply.Array(3);
    call.reply.Bulk(address.host);
    call.reply.BulkInteger(address.PortFor(call.session.kind));
    call.reply.BulkInteger(static_cast<int64_t>(core.ProgressOf(id)->match().value()));
  }
}

void Role(LocalCall& call) {
  if (call.session.kind == PortKind::kSentinel) {
    call.reply.Array(2);
    call.reply.Bulk("sentinel");
    call.reply.Array(1);
    return call.reply.Bulk(call.node.config().sentinel_master_name);
  }
  if (const store::ImportState& import = call.node.machine().import(); import.from_server()) {
    call.reply.Array(5);
    call.reply.Bulk("slave");
    call.reply.Bulk(import.source);
    call.reply.Integer(import.port);
    call.reply.Bulk(import.linked() ? "connected" : import.trouble.empty() ? "sync" : "connect");
    return call.reply.Integer(import.hides_data() ? -1 : static_cast<int64_t>(import.offset));
  }
  const raft::Core& core = call.node.member().core();
  const auto offset = static_cast<int64_t>(core.log().last_index().value());
  if (call.node.neighbours().IsMasterFor(call.session.kind)) {
    call.reply.Array(3);
    call.reply.Bulk("master");
    call.reply.Integer(offset);
    return WriteReplicas(call, core);
  }
  const Address address =
      call.node.neighbours().AddressOf(call.node.leader_watch().Followed(), call.session.tls);
  const bool known = core.leader() != NodeId();
  call.reply.Array(5);
  call.reply.Bulk("slave");
  call.reply.Bulk(address.host);
  call.reply.Integer(address.PortFor(call.session.kind));
  call.reply.Bulk(!known ? "connect" : call.node.member().takes_snapshot() ? "sync" : "connected");
  call.reply.Integer(offset);
}

void Time(LocalCall& call) {
  const int64_t now = call.node.WallMicros();
  call.reply.Array(2);
  call.reply.BulkInteger(now / 1'000'000);
  call.reply.BulkInteger(now % 1'000'000);
}

// Whether the other voters that this node hears are a majority.
bool ShardServesWithoutThisNode(const Node& node) {
  const raft::Core& core = node.member().core();
  const auto& voters = core.configuration().voters;
  const auto stays = [&](NodeId id) { return id != core.id() && node.liveness().IsLinked(id); };
  return !core.configuration().IsVoter(core.id()) ||
         std::ranges::count_if(voters, stays) > std::ssize(voters) / 2;
}

// With any options, acknowledged writes are on disk, open requests are answered first, and
// leadership is handed on if a follower can take it.
void Shutdown(LocalCall& call) {
  bool save = false;
  bool nosave = false;
  bool abort = false;
  bool safe = false;
  bool force = false;
  store::Options options(call.argv, 1);
  while (options.Next()) {
    if (options.Is("save")) {
      save = true;
    } else if (options.Is("nosave")) {
      nosave = true;
    } else if (options.Is("abort")) {
      abort = true;
    } else if (options.Is("safe")) {
      safe = true;
    } else if (options.Is("force")) {
      force = true;
    } else if (!options.Is("now") && !options.Is("failover")) {
      options.Syntax();
    }
  }
  if ((save && nosave) || (abort && call.argv.size() > 2)) options.Syntax();
  if (!options.Finish(call.reply)) return;
  if (abort) {
    return call.reply.Error(call.node.draining() ? "ERR The shutdown cannot be stopped any more"
                                                 : "ERR No shutdown in progress.");
  }
  if (safe && !force && !ShardServesWithoutThisNode(call.node))
    return call.reply.Error("ERR Errors trying to SHUTDOWN: the shard would lose its quorum");
  if (save && !LeavesNoStaleRdb(call.node) && !force) return call.reply.Error(kErrStaleRdb);
  call.node.sessions().Close(call.session, Closing::kAfterReplies);
  call.node.host().RequestShutdown();
}

void Lolwut(LocalCall& call) {
  if (call.argv.size() > 2 && resp::EqualsIgnoreCase(call.argv[1], "version") &&
      !IntegerArgument(call, 2))
    return;
  call.reply.Verbatim("txt", "Kvorum ver. " + std::string(kVersion) +
                                 ", for clients of Redis ver. " + std::string(kRedisVersion) +
                                 "\n");
}

// Some clients ask whether there are modules.
void ModuleList(LocalCall& call) { ReplyModules(call.reply); }

constexpr uint32_t kFlagsAdmin = kFlagsLocal | store::kFlagAdmin;

constexpr CommandRow kModuleRows[] = {
    {.name = "module|list",
     .arity = 2,
     .flags = store::kFlagAdmin | store::kFlagNoScript,
     .scope = Scope::kConnection,
     .docs = {"Lists the built-in JSON, Bloom filter and search commands under the names of "
              "Redis's modules.",
              "4.0.0", "server", "O(1)"},
     .tips = "nondeterministic_output_order",
     .local = ModuleList},
    {.name = "module|help",
     .arity = 2,
     .flags = store::kFlagLoading | store::kFlagStale,
     .scope = Scope::kConnection,
     .docs = {"Lists the subcommands.", "5.0.0", "server", "O(1)"},
     .local = LocalHelp},
};
static_assert(store::ValidRows(kModuleRows));

constexpr CommandRow kRows[] = {
    {.name = "module",
     .arity = -2,
     .docs = {"Exists for tools that ask for modules.", "4.0.0", "server",
              "That of the subcommand."},
     .subcommand_rows = kModuleRows,
     .subcommand_count = std::size(kModuleRows)},
    {.name = "info",
     .arity = -1,
     .flags =
         store::kFlagLoading | store::kFlagStale | store::kAclDangerous | store::kFlagWhileJoining,
     .scope = Scope::kNode,
     .docs = {"Shows this node's state and counters, in sections.", "1.0.0", "server",
              "O(C), for C connections."},
     .syntax = "[section [section ...]]",
     .tips = "nondeterministic_output request_policy:all_shards response_policy:special",
     .local = Info},
    {.name = "role",
     .arity = 1,
     .flags = kFlagsLocal | store::kFlagFast | store::kAclDangerous | store::kAclAdmin |
              store::kFlagWhileJoining,
     .scope = Scope::kNode,
     .docs = {"Shows whether this node is the leader (master) or a follower (slave).", "2.8.12",
              "server", "O(N), for N nodes."},
     .local = Role},
    {.name = "time",
     .arity = 1,
     .flags = store::kFlagLoading | store::kFlagStale | store::kFlagFast | store::kFlagDeferred,
     .scope = Scope::kNode,
     .docs = {"Shows this node's clock as Unix seconds and microseconds.", "2.6.0", "server",
              "O(1)"},
     .tips = "nondeterministic_output",
     .local = Time},
    {.name = "lolwut",
     .arity = -1,
     .flags = store::kFlagReadonly | store::kFlagFast,
     .scope = Scope::kConnection,
     .docs = {"Shows the server's version.", "5.0.0", "server", "O(1)"},
     .syntax = "[VERSION version]",
     .local = Lolwut},
    {.name = "shutdown",
     .arity = -1,
     .flags = kFlagsAdmin | store::kFlagNoMulti | store::kFlagAllowBusy,
     .scope = Scope::kNode,
     .docs = {"Stops this node gracefully. A leader first transfers leadership.", "1.0.0", "server",
              "O(N), for N keys if it takes a snapshot."},
     .syntax = "[NOSAVE | SAVE] [NOW] [FORCE] [SAFE] [FAILOVER] [ABORT]",
     .local = Shutdown},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ServerCommands() { return kRows; }

}  // namespace kvorum::server
