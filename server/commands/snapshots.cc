// SPDX-License-Identifier: Apache-2.0
//
// SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE. All data are on disk at any time. These commands take a
// snapshot, and the log is cut behind it.
#include "server/commands/snapshots.h"

#include "server/commands/families.h"
#include "server/commands/info.h"
#include "server/commands/local_call.h"
#include "server/config/old_data.h"
#include "server/node/capacity/save_points.h"
#include "server/node/redis_sync/importer.h"

namespace kvorum::server {
namespace {

// Not while older files are removed: SAVE has replied by then, and may be sent again.
bool Running(const LocalCall& call) {
  const replica::Member& member = call.node.member();
  const raft::SnapshotMeta* const running = member.taker().meta();
  return running != nullptr && running->index > member.core().snapshot().index;
}

// Runs again each turn, until a snapshot has everything up to the first call.
void Save(LocalCall& call) {
  Session& session = call.session;
  replica::Member& member = call.node.member();
  const uint64_t failures = member.taker().stats().failed.Get();
  std::optional<Retries::Save> goal = session.retries.SaveGoal(call.sequence);
  if (!goal) {
    // Redis refuses it during a BGSAVE, but not during an AOF rewrite or after another SAVE.
    if (Running(call) && call.node.save_points().IsBgsavePending())
      return call.reply.Error("ERR Background save already in progress");
    if (!LeavesNoStaleRdb(call.node)) return call.reply.Error(kErrStaleRdb);
    goal = Retries::Save{member.applied(), failures};
    session.retries.SetSaveGoal(call.sequence, *goal);
  }
  if (member.core().snapshot().index >= goal->index) {
    member.ConfirmSnapshot();
    return call.reply.Ok();
  }
  if (failures > goal->earlier_failures)
    return call.reply.Error("ERR the snapshot could not be written: see the log");
  if (!Running(call)) member.RequestSnapshot();  // also after BGSAVE CANCEL
  call.next = next::Again{Stall::kSoon};
}

void Bgsave(LocalCall& call) {
  if (call.argv.size() == 2 && resp::EqualsIgnoreCase(call.argv[1], "cancel")) {
    call.node.save_points().BgsaveCancelled();
    if (call.node.member().CancelSnapshot())
      return call.reply.Simple("Background saving cancelled");
    return call.reply.Error("ERR Background saving is currently not in progress or scheduled");
  }
  const bool scheduled = call.argv.size() == 2 && resp::EqualsIgnoreCase(call.argv[1], "schedule");
  if (call.argv.size() > 1 && !scheduled) return call.reply.Error(store::kErrSyntax);
  if (Running(call) && !scheduled) {
    return call.reply.Error("ERR Background save already in progress");
  }
  if (!LeavesNoStaleRdb(call.node)) return call.reply.Error(kErrStaleRdb);
  const bool later = Running(call);
  call.node.save_points().BgsaveBegins();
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
     .scope = Scope::kNode,
     .docs =
         {"Takes a snapshot of this node and replies when it is on disk. Other clients are served.",
          "1.0.0", "server", "O(N), for N keys."},
     .local = Save},
    {.name = "bgsave",
     .arity = -1,
     .flags = store::kFlagAdmin | store::kFlagNoScript,
     .scope = Scope::kNode,
     .docs = {"Starts a snapshot of this node and replies at once.", "1.0.0", "server", "O(1)"},
     .syntax = "[SCHEDULE | CANCEL]",
     .local = Bgsave},
    {.name = "bgrewriteaof",
     .arity = 1,
     .flags = store::kFlagAdmin | store::kFlagNoScript,
     .scope = Scope::kNode,
     .docs = {"Starts a snapshot of this node, after which its Raft log is compacted.", "1.0.0",
              "server", "O(1)"},
     .local = Bgrewriteaof},
    {.name = "lastsave",
     .arity = 1,
     .flags = store::kFlagLoading | store::kFlagStale | store::kFlagFast | store::kAclAdmin,
     .scope = Scope::kNode,
     .docs = {"Shows the Unix time of this node's last snapshot.", "1.0.0", "server", "O(1)"},
     .tips = "nondeterministic_output",
     .local = Lastsave},
};
static_assert(store::ValidRows(kRows));

}  // namespace

bool LeavesNoStaleRdb(Node& node) {
  const store::ImportState& import = node.machine().import();
  const bool is_needed = node.importer().AwaitsLog() ||
                         (import.active() && import.node == node.config().node_id.value());
  if (node.directory() == nullptr || is_needed) return true;
  const Result<std::string> aside = SetOldRdbAside(*node.directory(), node.config());
  if (aside.ok() && !aside.value().empty()) {
    node.host().Log(Host::Level::kWarning, "the stale RDB file is now " + aside.value() +
                                               ". Kvorum writes none: use kvorum-tool backup");
  }
  return aside.ok();
}

std::span<const CommandRow> SnapshotCommands() { return kRows; }

}  // namespace kvorum::server
