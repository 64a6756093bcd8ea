// SPDX-License-Identifier: Apache-2.0
//
// SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE. All data are on disk at any time. These commands take a
// snapshot, and the log is cut behind it.
#include "server/commands/families.h"
#include "server/commands/info.h"
#include "server/commands/local_call.h"

namespace kvorum::server {
namespace {

bool Running(const LocalCall& call) { return call.node.member().taker().running(); }

// Runs again each turn, until a snapshot has everything up to the first call.
void Save(LocalCall& call) {
  Session& session = call.session;
  replica::Member& member = call.node.member();
  if (session.asked_sequence != call.sequence) {
    if (Running(call)) return call.reply.Error("ERR Background save already in progress");
    session.asked_sequence = call.sequence;
    session.asked_for = static_cast<int64_t>(member.applied().value());
    member.RequestSnapshot();
  } else if (!Running(call) && member.taker().last_failed()) {
    return call.reply.Error("ERR the snapshot could not be written: see the log");
  }
  if (member.core().snapshot().index.value() >= static_cast<uint64_t>(session.asked_for)) {
    return call.reply.Ok();
  }
  call.next = next::Again{Stall::kRoom};
}

void Bgsave(LocalCall& call) {
  const bool scheduled = call.argv.size() == 2 && resp::EqualsIgnoreCase(call.argv[1], "schedule");
  if (call.argv.size() > 1 && !scheduled) return call.reply.Error(store::kErrSyntax);
  if (Running(call) && !scheduled) {
    return call.reply.Error("ERR Background save already in progress");
  }
  const bool later = Running(call);
  call.node.member().RequestSnapshot();
  call.reply.Simple(later ? "Background saving scheduled" : "Background saving started");
}

void Bgrewriteaof(LocalCall& call) {
  if (Running(call)) {
    return call.reply.Error("ERR Background append only file rewriting already in progress");
  }
  call.node.member().RequestSnapshot();
  call.reply.Simple("Background append only file rewriting started");
}

void Lastsave(LocalCall& call) { call.reply.Integer(LastSaveTime(call.node)); }

constexpr CommandRow kRows[] = {
    {.name = "save",
     .arity = 1,
     .flags = store::kFlagAdmin | store::kFlagNoScript | store::kFlagNoMulti,
     .docs = {"Writes a snapshot of the data and waits for it.", "1.0.0", "server",
              "O(N) where N is the total number of keys in all databases"},
     .local = Save},
    {.name = "bgsave",
     .arity = -1,
     .flags = store::kFlagAdmin | store::kFlagNoScript,
     .docs = {"Writes a snapshot of the data in the background.", "1.0.0", "server", "O(1)"},
     .syntax = "[SCHEDULE]",
     .local = Bgsave},
    {.name = "bgrewriteaof",
     .arity = 1,
     .flags = store::kFlagAdmin | store::kFlagNoScript,
     .docs = {"Cuts the log behind a new snapshot, in the background.", "1.0.0", "server", "O(1)"},
     .local = Bgrewriteaof},
    {.name = "lastsave",
     .arity = 1,
     .flags = store::kFlagLoading | store::kFlagStale | store::kFlagFast | store::kAclAdmin,
     .docs = {"Get the UNIX time stamp of the last successful save to disk.", "1.0.0", "server",
              "O(1)"},
     .tips = "nondeterministic_output",
     .local = Lastsave},
};
static_assert(store::ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SnapshotCommands() { return kRows; }

}  // namespace kvorum::server
