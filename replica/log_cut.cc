// SPDX-License-Identifier: Apache-2.0
#include "replica/log_cut.h"

#include <algorithm>
#include <utility>

namespace kvorum::replica {

namespace {

// After a snapshot that failed, wait this long before the next try.
constexpr Micros kSnapshotRetryUs = 1'000'000;
constexpr Micros kFullDiskRetryUs = 10'000'000;

}  // namespace

LogCut::LogCut(const Context& member, disk::SnapshotStore& snapshots, DiskRoom& disk_room,
               const LogLimits& limits)
    : member_(member),
      disk_room_(disk_room),
      limits_(limits),
      taker_(
          member.machine, snapshots, member.seams.background,
          [this](const raft::SnapshotMeta& meta) { OnSnapshotWritten(meta); },
          [this](const Status& cause) {
            member_.seams.clients.Warn("a snapshot has failed: " + cause.message());
          }),
      snapshot_tried_at_(member.now.boot_us),
      applied_at_(member.now.boot_us) {}

void LogCut::MeasureLog() {
  log_bytes_ =
      member_.seams.disk.stored().Size(member_.core.snapshot().index, member_.core.applied()).disk;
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

void LogCut::SnapshotIsBeingSent() {
  const uint64_t now = member_.machine.StoredBytes();
  if (disk_room_.memory_then() >= std::max(4 * now, now + kSnapshotExcessBytes))
    Suspect(member_.core.snapshot().index);
}

void LogCut::Restored() {
  work_saved_us_ = static_cast<Micros>(member_.stats.apply_us.SumUs());
  disk_room_.SnapshotBegins();
  disk_room_.SnapshotEnds();
}

void LogCut::MaybeTakeSnapshot(Index damaged) {
  if (taker_.running()) return;
  if (member_.machine.applied() <= member_.core.snapshot().index) {
    if (std::exchange(snapshot_requested_, false)) ConfirmSnapshot();
    return;
  }
  if (!CanBegin()) return;
  // The same data would fail again on the same full disk.
  const bool is_futile = disk_room_.full() && applied_at_ < snapshot_tried_at_;
  const bool rests = taker_.last_failed() && member_.now.boot_us - snapshot_tried_at_ <
                                                 (is_futile ? kFullDiskRetryUs : kSnapshotRetryUs);
  const bool worth_it = HasTurn() || WorkIsLarge() || DiskNeedsACut();
  const bool repairs =
      damaged > member_.core.snapshot().index && damaged <= member_.machine.applied();
  const bool due = (worth_it || SnapshotSuspect() || repairs) && !rests;
  if (!snapshot_requested_ && !due) return;
  snapshot_requested_ = false;
  large_since_.reset();
  announced_at_.reset();
  snapshot_tried_at_ = member_.now.boot_us;
  work_begun_us_ = static_cast<Micros>(member_.stats.apply_us.SumUs());
  disk_room_.SnapshotBegins();
  member_.seams.clients.SnapshotBegins();
  const Index index = member_.machine.applied();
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

bool LogCut::LogIsLarge() const {
  const std::optional<Micros> quiet = QuietCutAt();
  return (quiet && *quiet <= member_.now.boot_us) || log_bytes_ >= limits_.snapshot_bytes ||
         member_.core.applied() - member_.core.snapshot().index >= limits_.snapshot_entries;
}

// The log is large, and this member need not wait for another one's snapshot.
bool LogCut::HasTurn() {
  const std::optional<Micros> announced_at = std::exchange(announced_at_, std::nullopt);
  if (!LogIsLarge()) {
    large_since_.reset();
    return false;
  }
  if (log_bytes_ >= limits_.overdue_bytes) return true;
  // A snapshot would delay the end of a replay.
  if (member_.core.replays()) return false;
  large_since_ = large_since_.value_or(member_.now.boot_us);
  const std::vector<NodeId>& voters = member_.core.voters();
  const Micros rank = std::ranges::lower_bound(voters, member_.core.id()) - voters.begin();
  const Micros now = member_.now.boot_us;
  if (now < std::max(*large_since_, peer_busy_until_) + rank * kSnapshotNoticeUs) return false;
  // Two that announce at the same moment both wait again, and then their ranks decide.
  announced_at_ = announced_at.value_or(now);
  return voters.size() == 1 || now >= *announced_at_ + kSnapshotNoticeUs / 2;
}

// A few commands that took long cost a restart as much as a large log. The work of a restart
// counts, too. Otherwise a node that is killed while it repeats work would begin anew each time.
bool LogCut::WorkIsLarge() const {
  return WorkToRepeat() >= std::max(kWorkWorthUs, kWorkPerSnapshot * SnapshotTakes());
}

// Take a snapshot now, while there is room for it. If the log is small, it frees little, so wait
// before the next one.
bool LogCut::DiskNeedsACut() const {
  if (!disk_room_.is_short()) return false;
  if (disk_room_.wants_snapshot()) return true;
  if (log_bytes_ >= 2 * member_.options.log.keep_bytes || disk_room_.awaits_cut()) return true;
  return disk_room_.full() && member_.now.boot_us - snapshot_tried_at_ >= kFullDiskRetryUs;
}

std::optional<Micros> LogCut::QuietCutAt() const {
  const bool may = !taker_.running() && member_.machine.applied() > member_.core.snapshot().index;
  if (!may || log_bytes_ < limits_.quiet_bytes) return std::nullopt;
  return applied_at_ + kQuietUs;
}

void LogCut::OnSnapshotWritten(const raft::SnapshotMeta& meta) {
  if (meta.index <= member_.core.snapshot().index) return;  // a newer one was installed meanwhile
  work_saved_us_ = work_begun_us_;
  disk_room_.SnapshotEnds();
  member_.core.SnapshotSaved(meta);
  member_.Tell("snapshot-written", {{"index", meta.index.value()}});
}

}  // namespace kvorum::replica
