// SPDX-License-Identifier: Apache-2.0
//
// PSYNC, SYNC and REPLCONF: see server/node/redis_sync/replica_links.h.
#include "server/commands/families.h"
#include "server/commands/subcommands.h"
#include "server/node/push/notifications.h"
#include "server/node/redis_sync/replica_links.h"
#include "server/node/session/split_risks.h"
#include "server/node/topology/slot_ownership.h"
#include "store/command/families.h"
#include "store/entry/import.h"

namespace kvorum::server {
namespace {

void BecomeReplica(LocalCall& call, std::optional<ReplicaLinks::Place> place) {
  Session& session = call.session;
  if (session.replica.follows_by != nullptr || !IsOwnClient(session.source) ||
      session.SubscriptionCount() > 0 || session.tracking != nullptr ||
      call.node.notifications().monitors().Has(session)) {
    return call.reply.Error("ERR a replica needs a connection of its own");
  }
  // Such a client takes what it gets for a copy of all that it sees on this port.
  if (session.IsStandalone() && !(session.replica.rdb_only && session.replica.functions_only)) {
    if (call.node.ownership().HasOtherShards()) {
      return call.reply.Error(
          "ERR this copy would have the keys of only one shard: use kvorum-tool backup "
          "--all-shards, or the cluster port of each shard");
    }
    call.node.split_risks().Note(SplitRisks::Kind::kOneShardOnly, call.row.name, &session);
  }
  // At a read point this node has every byte that another node may have sent to the replica.
  if (!IsAtReadPoint(call)) {
    if (std::get<next::Again>(call.next).why != Stall::kParked) return;
    // After CLUSTERDOWN a Redis would forget its offset.
    call.next = next::Reply{};
    return call.reply.Error(
        "NOMASTERLINK this node knows no leader" +
        std::string(call.node.member().lag().is_severe() ? ", or lags behind it" : ""));
  }
  session.replica.follows_by = &call.row;
  call.node.replicas().Attach(session, place);
  call.next = next::Later{};
}

void Sync(LocalCall& call) { BecomeReplica(call, std::nullopt); }

void Psync(LocalCall& call) {
  if (call.argv.size() > 3)
    return call.reply.Error("ERR PSYNC takes no options here: use REPLICAOF NO ONE for a failover");
  const std::optional<int64_t> offset = IntegerArgument(call, 2);
  if (offset) BecomeReplica(call, ReplicaLinks::Place{call.argv[1], *offset});
}

// Returns the error, or nothing.
std::string TakeTrait(std::string_view name, std::string_view value, ReplicaTraits& traits) {
  constexpr uint64_t kFirstValkeyWithDeadlines = 9;
  const auto is = [name](std::string_view word) { return resp::EqualsIgnoreCase(name, word); };
  const uint64_t number = resp::ParseUnsigned(value).value_or(UINT64_MAX);
  if (is("listening-port")) {
    if (number > UINT16_MAX) return std::string(store::kErrNotInteger);
    traits.port = static_cast<uint16_t>(number);
  } else if (is("capa")) {
    traits.psync2 |= resp::EqualsIgnoreCase(value, "psync2");
    // Redis tells no version, but this ability came with 8.0.
    if (resp::EqualsIgnoreCase(value, "rdb-channel-repl")) traits.form = store::RdbForm::kRedis;
  } else if (is("version")) {
    const std::optional<uint64_t> major = resp::ParseUnsigned(value.substr(0, value.find('.')));
    if (!major) return "ERR REPLCONF version takes a version such as 9.0.0";
    traits.form =
        *major >= kFirstValkeyWithDeadlines ? store::RdbForm::kValkey : store::RdbForm::kCommon;
  } else if (is("rdb-only")) {
    if (number > 1) return std::string(store::kErrNotInteger);
    traits.rdb_only = number == 1;
  } else if (is("rdb-filter-only")) {
    // redis-cli --replica names no filter, to get a copy without keys before the stream.
    if (!value.empty() && !resp::EqualsIgnoreCase(value, "functions"))
      return "ERR REPLCONF rdb-filter-only knows only 'functions'";
    traits.functions_only = true;
  } else if (!is("ip-address")) {
    return "ERR Unrecognized REPLCONF option: " + store::PlainLine(name);
  }
  return {};
}

void Replconf(LocalCall& call) {
  if (call.argv.size() % 2 == 0) return call.reply.Error(store::kErrSyntax);
  ReplicaTraits& traits = call.session.replica;
  for (size_t i = 1; i < call.argv.size(); i += 2) {
    if (resp::EqualsIgnoreCase(call.argv[i], "ack")) {
      traits.acknowledged = resp::ParseUnsigned(call.argv[i + 1]).value_or(traits.acknowledged);
      return;  // as in Redis, there is no reply
    }
    const std::string error = TakeTrait(call.argv[i], call.argv[i + 1], traits);
    if (!error.empty()) return call.reply.Error(error);
  }
  call.reply.Ok();
}

constexpr uint32_t kFlagsSync = store::kFlagAdmin | store::kFlagNoScript | store::kFlagNoMulti;

constexpr CommandRow kRows[] = {
    {.name = "psync",
     .arity = -3,
     .flags = kFlagsSync,
     .scope = Scope::kOnlyShard,
     .docs = {"Streams changes to a Redis replica from an offset, after a full sync if necessary.",
              "2.8.0", "server", "O(N), for N keys in a full sync."},
     .syntax = "replicationid offset",
     .local = Psync,
     .reach = store::Reach::kAllKeys},
    {.name = "sync",
     .arity = 1,
     .flags = kFlagsSync,
     .scope = Scope::kOnlyShard,
     .docs = {"Sends a Redis replica a full sync, and then all changes.", "1.0.0", "server",
              "O(N), for N keys."},
     .local = Sync,
     .reach = store::Reach::kAllKeys},
    {.name = "replconf",
     .arity = -1,
     .flags = kFlagsLocal | store::kFlagAdmin | store::kFlagNoMulti | store::kFlagPolled,
     .scope = Scope::kConnection,
     .docs = {"Lets a Redis replica report its port, capabilities and offset.", "3.0.0", "server",
              "O(1)"},
     .syntax = "[option value [option value ...]]",
     .local = Replconf},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ReplicaCommands() { return kRows; }

void RaftEndStream(LocalCall& call) {
  call.next =
      next::AtLeader{{"raft", "end-stream"}, store::StoreIndex().Find(store::Opcode::kEndStream)};
}

void RaftResumeExpiry(LocalCall& call) {
  call.next = next::AtLeader{{"raft", "resume-expiry"},
                             store::StoreIndex().Find(store::Opcode::kResumeExpiry)};
}

}  // namespace kvorum::server
