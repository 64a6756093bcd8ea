// SPDX-License-Identifier: Apache-2.0
//
// RAFT BACKUP, for kvorum-tool. The client asks for each part, so it decides the speed.
//
//   RAFT BACKUP                     index and term of a snapshot with all that was acknowledged
//   RAFT BACKUP index term offset   the size of its file, and bytes from there; none at the end
//   RAFT BACKUP DONE                the client has verified and stored its file
//
// For one moment in all shards, the tool sends MARK to each leader, and UNMARK when all have
// replied. If each UNMARK says OK, no shard has taken a write between its mark and that moment.
//
//   RAFT BACKUP MARK milliseconds   holds writes for so long, and names a snapshot that has begun
//   RAFT BACKUP UNMARK              lets them go on
#include <memory>

#include "disk/snapshot_store.h"
#include "server/commands/subcommands.h"
#include "server/node/backup/backup_time.h"
#include "server/node/backup/snapshot_readers.h"
#include "server/node/execute/batches.h"
#include "server/node/execute/wait_list.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kPartBytes = uint64_t{1} << 20;

constexpr int64_t kMostHoldMs = 5'000;
constexpr std::string_view kErrMarkLost = "TRYAGAIN the time is over, or the leader has changed";

void NameSnapshot(const raft::SnapshotMeta& snapshot, SnapshotReaders& readers,
                  resp::Reply& reply) {
  readers.Keep(snapshot.index);
  reply.Array(2);
  reply.Integer(static_cast<int64_t>(snapshot.index.value()));
  reply.Integer(static_cast<int64_t>(snapshot.term.value()));
}

void Mark(LocalCall& call) {
  const int64_t ms = resp::ParseInteger(call.argv[3]).value_or(0);
  if (ms < 1 || ms > kMostHoldMs) return call.reply.Error("ERR the time must be 1 to 5000 ms");
  Node& node = call.node;
  if (node.neighbours().Yields()) return call.reply.Error(kYields);
  replica::Member& member = node.member();
  if (!member.Leads() || node.ownership().IsChanging() || node.batches().IsHeld() ||
      member.core().configuration().group.Waits())
    return call.reply.Error("TRYAGAIN this node does not lead, or a split or backup is under way");
  const Micros until = node.now().boot_us + ms * 1000;
  node.batches().SetHold({call.session.id, member.core().term(), until});
  const auto check = [&node, &member, client = call.session.id,
                      wanted = member.core().log().last_index()](resp::Reply& reply, bool last) {
    if (last || !node.batches().IsHeldBy(client)) {
      reply.Error(kErrMarkLost);
      return Wait::Answer::kReplied;
    }
    for (const raft::SnapshotMeta* snapshot : {&member.core().snapshot(), member.taker().meta()}) {
      if (snapshot == nullptr || snapshot->index < wanted) continue;
      NameSnapshot(*snapshot, node.snapshot_readers(), reply);
      return Wait::Answer::kReplied;
    }
    if (member.applied() >= wanted) {
      member.CancelSnapshot();
      member.RequestSnapshot();
    }
    return Wait::Answer::kNotYet;
  };
  node.waits().Begin(call, until, check);
}

void Unmark(LocalCall& call) {
  Batches& batches = call.node.batches();
  if (!batches.IsHeldBy(call.session.id)) return call.reply.Error(kErrMarkLost);
  if (!IsAtReadPoint(call)) return;
  batches.SetHold({});
  call.reply.Ok();
}

void BeginBackup(LocalCall& call) {
  // A scheduled job would replace good backups with the other data.
  if (call.node.neighbours().Yields()) return call.reply.Error(kYields);
  if (!IsAtReadPoint(call)) return;
  if (call.node.machine().import().hides_data())
    return call.reply.Error("ERR only a part of an import has come");
  replica::Member& member = call.node.member();
  if (member.core().configuration().group.Waits())
    return call.reply.Error("ERR this shard was restored, and has not rejoined its cluster yet");
  call.node.waits().Begin(
      call, 0,
      [&member, &readers = call.node.snapshot_readers(), wanted = member.applied(),
       earlier_failures = member.taker().stats().failed.Get()](resp::Reply& reply, bool last) {
        const raft::SnapshotMeta& snapshot = member.core().snapshot();
        if (snapshot.index >= wanted) {
          NameSnapshot(snapshot, readers, reply);
          return Wait::Answer::kReplied;
        }
        if (last || member.taker().stats().failed.Get() > earlier_failures) {
          reply.Error("ERR the snapshot could not be written: see the log");
          return Wait::Answer::kReplied;
        }
        if (!member.taker().running()) member.RequestSnapshot();
        return Wait::Answer::kNotYet;
      });
}

struct BackupPart {
  Status status;
  uint64_t file_bytes = 0;
  std::string bytes;
  bool done = false;  // the node's thread sets it, and reads the rest only then
};

void SendPart(LocalCall& call, const raft::SnapshotMeta& meta, uint64_t offset) {
  const replica::Member& member = call.node.member();
  const raft::SnapshotMeta* const running = member.taker().meta();
  if (running != nullptr && running->index == meta.index &&
      member.core().snapshot().index < meta.index) {
    call.node.snapshot_readers().Keep(meta.index);
    return call.reply.Error("TRYAGAIN this snapshot is being written");
  }
  const auto part = std::make_shared<BackupPart>();
  call.node.WithSnapshots(
      [part, meta, offset](disk::SnapshotStore& snapshots) {
        const Result<uint64_t> size = snapshots.FileBytes(meta);
        part->file_bytes = size.ok() ? size.value() : 0;
        part->status = offset < part->file_bytes
                           ? snapshots.ReadRaw(meta, offset, kPartBytes, part->bytes)
                           : size.status();
      },
      [part] { part->done = true; });
  SnapshotReaders& readers = call.node.snapshot_readers();
  call.node.waits().Begin(
      call, 0, [part, &readers, index = meta.index](resp::Reply& reply, bool last) {
        if (!part->done && !last) return Wait::Answer::kNotYet;
        if (!part->done || !part->status.ok()) {
          reply.Error(
              "ERR this snapshot cannot be read, or was removed because the disk is nearly full or "
              "nobody has read it for a minute");
          return Wait::Answer::kReplied;
        }
        readers.Keep(index);
        reply.Array(2);
        reply.Integer(static_cast<int64_t>(part->file_bytes));
        reply.Bulk(part->bytes);
        return Wait::Answer::kReplied;
      });
}

void EndBackup(LocalCall& call) {
  Node& node = call.node;
  node.backup_time().BackupDone();
  node.Happened({"backup", node.member().core().term(), {{"client", call.session.peer_address}}});
  node.host().Log(Host::Level::kNotice, call.session.peer_address + " has taken a backup");
  call.reply.Ok();
}

}  // namespace

void RaftBackup(LocalCall& call) {
  if (call.argv.size() == 2) return BeginBackup(call);
  if (RaftBackupForUndo(call)) return;
  if (call.argv.size() == 3 && resp::EqualsIgnoreCase(call.argv[2], "done")) return EndBackup(call);
  if (call.argv.size() == 3 && resp::EqualsIgnoreCase(call.argv[2], "unmark")) return Unmark(call);
  if (call.argv.size() == 4 && resp::EqualsIgnoreCase(call.argv[2], "mark")) return Mark(call);
  if (call.argv.size() != 5) return store::ReplyWrongArity(call.row, call.reply);
  const std::optional<uint64_t> index = resp::ParseUnsigned(call.argv[2]);
  const std::optional<uint64_t> term = resp::ParseUnsigned(call.argv[3]);
  const std::optional<uint64_t> offset = resp::ParseUnsigned(call.argv[4]);
  if (!index || !term || !offset) return call.reply.Error(store::kErrNotInteger);
  SendPart(call, {.index = Index(*index), .term = Term(*term)}, *offset);
}

}  // namespace kvorum::server
