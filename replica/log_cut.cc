// SPDX-License-Identifier: Apache-2.0
#include "replica/log_cut.h"

#include <algorithm>
#include <utility>

namespace kvorum::replica {

namespace {

// After a snapshot that failed, wait this long before the next try.
constexpr Micros kSnapshotRetryUs = 1'000'000;
constexpr Micros kFullDiskRetryUs = 10'000'000;
// The cost of an entry in the log besides its payload.
constexpr size_t kEntryOverheadBytes = 64;
// With less than this, snapshots would follow each other and free next to nothing.
constexpr size_t kLeastLogBytes = size_t{16} << 20;

}  // namespace

LogCut::LogCut(const Context& member, disk::SnapshotStore& snapshots, DiskRoom& disk_room)
    : member_(member),
      disk_room_(disk_room),
      taker_(member.machine, snapshots, member.seams.background,
             [this](const raft::SnapshotMeta& meta) { OnSnapshotWritten(meta); }),
      stored_base_(member.core.log().base_index()),
      snapshot_tried_at_(member.now.boot_us),
      applied_at_(member.now.boot_us) {}

StoredLog LogCut::stored() const {
  const raft::Log& log = member_.core.log();
  return {stored_base_, log.last_index() - stored_base_,
          static_cast<size_t>(forgotten_bytes_ + static_cast<int64_t>(log.bytes()))};
}

size_t LogCut::LogCost() const {
  const StoredLog log = stored();
  return log.bytes + kEntryOverheadBytes * log.entries;
}

void LogCut::ForgetOldEntries() {
  const raft::Log& log = member_.core.log();
  size_t cost = log.bytes() + kEntryOverheadBytes * (log.last_index() - log.base_index());
  const size_t kept = std::max(member_.options.keep_log_bytes, member_.options.least_log_in_memory);
  if (cost <= kept) return;
  const Index most = member_.core.Forgettable();
  Index up_to = log.base_index();
  for (; up_to < most; ++up_to) {
    const size_t bytes = log.At(up_to + 1).payload.size();
    cost -= bytes + kEntryOverheadBytes;
    if (cost < kept) break;
    forgotten_bytes_ += static_cast<int64_t>(bytes);
  }
  if (up_to > log.base_index()) member_.core.Forget(up_to);
}

void LogCut::ConfirmSnapshot() {
  if (member_.machine.applied() <= member_.core.snapshot().index)
    confirmed_at_ = member_.now.boot_us;
}

Micros LogCut::SavedAt() const { return std::max(taker_.stats().finished_at.Get(), confirmed_at_); }

bool LogCut::CancelSnapshot() {
  const bool serializes = taker_.running() && member_.machine.snapshot_running();
  if (serializes) taker_.Abort();
  return std::exchange(snapshot_requested_, false) || serializes;
}

void LogCut::RestoreBegins() {
  taker_.Abort();
  stored_base_ = member_.core.log().base_index();
  forgotten_bytes_ = 0;
  dropped_padding_ = member_.seams.disk.PaddingBytes();
  compaction_.reset();
}

void LogCut::Restored() {
  work_saved_us_ = static_cast<Micros>(member_.stats.apply_us.SumUs());
  disk_room_.SnapshotBegins();
}

void LogCut::MaybeTakeSnapshot() {
  if (taker_.running()) return;
  if (member_.machine.applied() <= member_.core.snapshot().index) {
    if (std::exchange(snapshot_requested_, false)) ConfirmSnapshot();
    return;
  }
  if (!CanBegin()) return;
  const bool rests =
      taker_.last_failed() && member_.now.boot_us - snapshot_tried_at_ < kSnapshotRetryUs;
  const std::optional<Micros> quiet = QuietCutAt();
  const bool worth_it =
      LogIsLarge() || WorkIsLarge() || DiskNeedsACut() || (quiet && *quiet <= member_.now.boot_us);
  const bool due = (worth_it || SnapshotSuspect() || member_.core.NeedsNewerSnapshot()) && !rests;
  if (!snapshot_requested_ && !due) return;
  snapshot_requested_ = false;
  snapshot_tried_at_ = member_.now.boot_us;
  work_begun_us_ = static_cast<Micros>(member_.stats.apply_us.SumUs());
  disk_room_.SnapshotBegins();
  member_.seams.clients.SnapshotBegins();
  const Index index = member_.machine.applied();
  covered_bytes_ = stored().bytes - member_.core.log().BytesAfter(index);
  taker_.Begin({index, member_.core.log().TermAt(index), member_.core.ConfigurationAt(index)});
}

void LogCut::ContinueSnapshot(Micros applied_us) {
  const auto parts = static_cast<size_t>(1 + applied_us / 1'000);
  taker_.Step(member_.now.boot_us, std::min(parts, kSnapshotPartsPerTurn));
}

Micros LogCut::NextWakeup() const {
  Micros next = taker_.NextWakeup();
  // After that moment, the next turn decides whether to try again.
  if (const std::optional<Micros> quiet = QuietCutAt(); quiet && *quiet > member_.now.boot_us) {
    next = std::min(next, *quiet);
  }
  return next;
}

// Some member is loading a snapshot or the entries behind it. Do not cut the log meanwhile: the
// member would miss those entries and need another snapshot, again and again under load.
bool LogCut::SomebodyCatchesUp() const {
  const raft::Configuration::Ids members = member_.core.configuration().Members();
  return std::any_of(members.begin(), members.end(), [this](NodeId id) {
    const raft::Progress* peer = member_.core.ProgressOf(id);
    return peer != nullptr && member_.Hears(*peer) &&
           (peer->state() == raft::Progress::State::kSnapshot || member_.Lags(*peer));
  });
}

// A snapshot should free much more than keep_log_bytes. A node that is short of memory keeps less.
size_t LogCut::MostLogBytes() const {
  const size_t wanted = 4 * member_.options.keep_log_bytes;
  if (memory_for_log_ >= wanted) return memory_for_log_;
  return std::min(wanted, std::max(2 * memory_for_log_, kLeastLogBytes));
}

bool LogCut::LogIsAtLimit() const { return LogCost() >= MostLogBytes(); }

bool LogCut::LogIsLarge() const {
  const size_t cost = LogCost();
  if (LogIsAtLimit() || (cost >= MostLogBytes() / 4 * 3 && !SomebodyCatchesUp())) return true;
  const size_t limit =
      std::max(member_.options.snapshot_log_bytes,
               member_.machine.MemoryBytes() / 100 * member_.options.snapshot_log_percent);
  const uint64_t entries = stored().entries;
  const auto is_beyond = [&](size_t times) {
    return DiskCost() >= times * limit || entries >= times * member_.options.snapshot_log_entries;
  };
  return is_beyond(1) && (is_beyond(kCatchUpLogs) || !SomebodyCatchesUp());
}

// A few commands that took long cost a restart as much as a large log. The work of a restart
// counts, too. Otherwise a node that is killed while it repeats work would begin anew each time.
bool LogCut::WorkIsLarge() const {
  const Micros worth = std::max(kWorkWorthUs, kWorkPerSnapshot * SnapshotTakes());
  const Micros work = WorkToRepeat();
  return work >= worth && (work >= Micros{kCatchUpLogs} * worth || !SomebodyCatchesUp());
}

// Take a snapshot now, while there is room for it. If the log is small, it frees little, so wait
// before the next one.
bool LogCut::DiskNeedsACut() const {
  if (!disk_room_.is_short()) return false;
  if (DiskCost() >= 2 * member_.options.keep_log_bytes) return true;
  return disk_room_.full() && member_.now.boot_us - snapshot_tried_at_ >= kFullDiskRetryUs;
}

std::optional<Micros> LogCut::QuietCutAt() const {
  const bool may = !taker_.running() && member_.machine.applied() > member_.core.snapshot().index;
  const size_t worth = member_.options.keep_log_bytes + member_.options.snapshot_log_bytes / 4;
  if (!may || DiskCost() < worth) return std::nullopt;
  return applied_at_ + kQuietUs;
}

// Where the entries begin that are kept for slow followers, behind a snapshot at this index.
Index LogCut::KeepFrom(Index snapshot, size_t padding_each) const {
  const raft::Log& log = member_.core.log();
  Index keep_from = snapshot;
  const size_t most_kept =
      disk_room_.is_short() ? 0 : std::min(member_.options.keep_log_bytes, MostLogBytes() / 4);
  size_t kept = 0;
  while (keep_from > log.base_index()) {
    kept += log.At(keep_from).payload.size() + kEntryOverheadBytes + padding_each;
    if (kept > most_kept || keep_from + member_.options.snapshot_log_entries / 4 < snapshot) break;
    keep_from = keep_from - 1;
  }
  return keep_from;
}

void LogCut::OnSnapshotWritten(const raft::SnapshotMeta& meta) {
  if (meta.index <= member_.core.snapshot().index) return;  // a newer one was installed meanwhile
  work_saved_us_ = work_begun_us_;
  const raft::Log& log = member_.core.log();
  const size_t padding_each = Padding() / std::max<uint64_t>(stored().entries, 1);
  member_.core.SnapshotSaved(meta, KeepFrom(meta.index, 0));
  member_.Tell("snapshot-written", {{"index", meta.index.value()}});
  const Index old_base = stored_base_;
  // Entries that were written and forgotten while the snapshot ran must stay on the disk.
  const bool gap = log.base_index() > meta.index;
  if (gap) {
    stored_base_ = meta.index;
    forgotten_bytes_ -= static_cast<int64_t>(covered_bytes_);
  } else {
    stored_base_ = std::max(stored_base_, KeepFrom(meta.index, padding_each));
    forgotten_bytes_ = -static_cast<int64_t>(log.bytes() - log.BytesAfter(stored_base_));
  }
  dropped_padding_ += padding_each * (stored_base_ - old_base);
  CompactDisk();
  compaction_ = {stored_base_, gap ? meta.term : log.TermAt(stored_base_), meta.configuration};
  SetArchived(archived_);
}

void LogCut::SetArchived(Index index) {
  archived_ = index;
  if (compaction_ && (archived_ >= compaction_->index || disk_room_.is_short())) CompactDisk();
}

void LogCut::CompactDisk() {
  if (compaction_) member_.seams.disk.Compact(*std::exchange(compaction_, std::nullopt));
}

}  // namespace kvorum::replica
