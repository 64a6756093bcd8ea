// SPDX-License-Identifier: Apache-2.0
#include "replica/append_gate.h"

#include <algorithm>

namespace kvorum::replica {
namespace {

// For the padding of a batch, and for the record that cuts the log afterwards.
constexpr uint64_t kLogFileSlackBytes = 16 << 10;
constexpr uint64_t kEntryRecordBytes = 64;
// A member's own snapshot frees its log, and the next measurement shows that, within this time.
constexpr Micros kStuckAfterUs = 1'000'000;

}  // namespace

// The WAL's thread says how much room it has left after the last save.
bool FitsIntoLogFiles(const Context& member, uint64_t bytes) {
  const raft::Log& log = member.core.log();
  return log.durable_index() == log.last_index() &&
         bytes + kLogFileSlackBytes <= member.seams.disk.AllocatedRoom();
}

bool AppendGate::IsNeeded() const {
  return asked_in_ == member_.core.term() && member_.now.boot_us < needed_until_;
}

bool AppendGate::IsClosed() const {
  if (!disk_.full()) return disk_.spent();
  if (IsNeeded()) return disk_.exhausted();
  return disk_.TakesNoEntry() || disk_.is_at_reserve();
}

// The first test saves a walk through the unsaved entries.
bool AppendGate::HoldsBesideUnsaved(uint64_t bytes) const {
  const raft::Log& log = member_.core.log();
  const auto holds = [this](uint64_t all) {
    return disk_.Holds(all) && !disk_.MustAwaitSnapshot(all);
  };
  return holds(bytes + log.bytes()) || holds(bytes + log.BytesAfter(log.durable_index()));
}

bool AppendGate::Takes(const raft::Append& append) {
  const raft::Log& log = member_.core.log();
  // A check gets no answer from a closed gate, or the leader would repeat at once.
  if (append.prev_index > log.last_index()) return !IsClosed() || IsNeeded();
  uint64_t bytes = 0;
  bool has_commands = false;
  for (const raft::Entry& entry : append.entries) {
    if (entry.index <= log.base_index() || log.Matches(entry.index, entry.term)) continue;
    bytes += entry.payload.size() + kEntryRecordBytes;
    has_commands |= entry.type == raft::EntryType::kBatch;
  }
  if (bytes == 0) return true;
  disk_.EntriesOffered(bytes);
  // A new leader serves no read until its first entry is committed, and a full voter is replaced by
  // entries. Neither has commands.
  const bool takes = IsClosed() ? (IsNeeded() || !has_commands) && FitsIntoLogFiles(member_, bytes)
                                : HoldsBesideUnsaved(bytes);
  if (takes) disk_.OffersEnded();
  return takes;
}

// After a snapshot that leaves no reserve, this member could never receive another one.
bool AppendGate::TakesSnapshot(uint64_t bytes) {
  disk_.SnapshotOffered(bytes);
  return !disk_.lacks_room_for_snapshot() || bytes <= disk_.ReceivableBytes(!IsNeeded());
}

// No snapshot of its own is going to help.
bool AppendGate::IsStuck() const {
  const SnapshotTaker& taker = cut_.taker();
  const bool awaits_own =
      !taker.last_failed() &&
      (taker.running() ||
       (disk_.is_short() && member_.machine.applied() > member_.core.snapshot().index));
  return disk_.full() && (IsClosed() || disk_.lacks_room_for_snapshot()) && !awaits_own;
}

void AppendGate::Answer(NodeId from, const raft::SpaceQuery& query) {
  const raft::Core& core = member_.core;
  if (query.term != core.term() || from != core.leader()) return;
  const Micros now = member_.now.boot_us;
  asked_in_ = query.term;
  if (query.wanted_bytes.value_or(0) != 0) disk_.Want(*query.wanted_bytes, now);
  needed_until_ = query.is_needed ? now + core.election_timeout_us() : 0;
  stuck_since_ = IsStuck() ? stuck_since_.value_or(now) : std::optional<Micros>();
  const bool wants_snapshot = stuck_since_ && now - *stuck_since_ >= kStuckAfterUs;
  // The log needs room for the record that restarts it behind a snapshot.
  const bool can_install = disk_.Holds(0) || FitsIntoLogFiles(member_, 0);
  const uint64_t receivable = can_install ? disk_.ReceivableBytes(!query.is_needed) : 0;
  member_.seams.transport.Send(
      from, raft::SpaceReport{
                query.term, core.log().last_index(), disk_.EntryBytes(), receivable,
                wants_snapshot ? std::min(receivable, disk_.KeepableBytes()) : 0, disk_.MayRise(),
                query.wanted_bytes ? std::optional(disk_.CuttableBytes()) : std::nullopt});
}

}  // namespace kvorum::replica
