// SPDX-License-Identifier: Apache-2.0
//
// Commands of the log about the stream for replicas, and about a restored cluster.
//
//   keep-stream cluster     from a node with replicas: begins the stream, or adds a PING to it
//   raft end-stream
//   raft resume-expiry
#include "resp/format.h"
#include "store/command/call.h"
#include "store/command/families.h"

namespace kvorum::store {
namespace {

void KeepStream(Call& call) {
  ReplicationStream& stream = call.WritableKeyspace().replication();
  const uint64_t cluster = resp::ParseUnsigned(call.Arg(1)).value_or(0);
  if (!stream.on() || stream.cluster() != cluster) stream.Begin(cluster, call.Random().Next());
  stream.Ping();
  call.reply.Ok();
}

void EndStream(Call& call) {
  call.WritableKeyspace().replication().End();
  call.reply.Ok();
}

void ResumeExpiry(Call& call) {
  call.WritableKeyspace().hold() = {};
  call.reply.Ok();
}

constexpr uint32_t kFlagsReplication =
    kFlagWrite | kFlagAdmin | kFlagNoScript | kFlagNoMulti | kAclNoData;

constexpr CommandRow kRows[] = {
    {.name = "keep-stream",
     .opcode = Opcode::kKeepStream,
     .level = kReplicasLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kFlagsReplication,
     .scope = Scope::kShard,
     .docs = {"Starts the replication stream for Redis replicas, or pings them.", "7.2.0", "server",
              "O(1)"},
     .handler = KeepStream},
    {.name = "raft|end-stream",
     .opcode = Opcode::kEndStream,
     .level = kReplicasLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsReplication,
     .scope = Scope::kShard,
     .docs = {"Ends the replication stream. Each Redis replica then needs a full sync.", "7.2.0",
              "server", "O(1)"},
     .handler = EndStream},
    {.name = "raft|resume-expiry",
     .opcode = Opcode::kResumeExpiry,
     .level = kReplicasLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kFlagsReplication,
     .scope = Scope::kShard,
     .docs = {"Lets keys expire again after a restore.", "7.2.0", "server", "O(1)"},
     .handler = ResumeExpiry},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ReplicationCommands() { return kRows; }

}  // namespace kvorum::store
