// SPDX-License-Identifier: Apache-2.0
//
// When a member takes a snapshot (thesis 5.1.2). One is due when somebody asks for it, or when:
//
//   - the log since the last one is large, or its commands have taken long
//   - room on the disk is short
//   - nobody has written for a while, and that log is not small
//   - followers cannot read the newest snapshot, or this member cannot read its log
//   - a follower is receiving the newest snapshot, and most of its data is gone, as after a split
//
// All members have the same log, so it is large on all at once. They take turns then, which leaves
// a majority's disks free for commits.
#pragma once

#include <optional>

#include "disk/snapshot_store.h"
#include "replica/context.h"
#include "replica/disk_room.h"
#include "replica/limits.h"
#include "replica/snapshot_taker.h"

namespace kvorum::replica {

class LogCut {
 public:
  LogCut(const Context& member, disk::SnapshotStore& snapshots, DiskRoom& disk_room,
         const LogLimits& limits);
  LogCut(const LogCut&) = delete;
  LogCut& operator=(const LogCut&) = delete;

  void RequestSnapshot() { snapshot_requested_ = true; }
  // If the newest snapshot has all that is applied, it counts as saved now.
  void ConfirmSnapshot();
  // Boot time of the last snapshot or confirmation. 0: none in this life.
  [[nodiscard]] Micros SavedAt() const;
  // A requested snapshot can begin in the next turn.
  [[nodiscard]] bool WantsTurn() const {
    return snapshot_requested_ && !taker_.running() && CanBegin();
  }
  // False: none is requested, and none runs that can still be stopped.
  bool CancelSnapshot();
  // This member is writing a snapshot, or is about to.
  [[nodiscard]] bool announces() const { return taker_.running() || announced_at_.has_value(); }
  // Another voter is writing a snapshot.
  void PeerTakesSnapshot() { peer_busy_until_ = member_.now.boot_us + 2 * kSnapshotNoticeUs; }
  // Followers cannot read the snapshot at `index`: it may be damaged.
  void Suspect(Index index) { suspect_ = index; }
  // A follower is receiving the newest snapshot.
  void SnapshotIsBeingSent();
  // Transfers of older snapshots should begin again with the newest one.
  [[nodiscard]] Index FirstWorthSending() const {
    return suspect_ < member_.core.snapshot().index ? suspect_ + 1 : Index();
  }
  void EntriesApplied() { applied_at_ = member_.now.boot_us; }
  // The leader's snapshot begins to replace the state; it has replaced the state.
  void RestoreBegins() {
    taker_.Abort();
    announced_at_.reset();
  }
  void Restored();

  // When the log or the newest snapshot has changed.
  void MeasureLog();
  // Once a turn, unless a snapshot is being loaded. `damaged`: see LogReads.
  void MaybeTakeSnapshot(Index damaged);
  // Once a turn. `applied_us`: how long the entries of this turn took.
  void ContinueSnapshot(Micros applied_us);
  [[nodiscard]] Micros NextWakeup() const;

  // A new snapshot in place of a damaged one must contain at least one entry more.
  [[nodiscard]] bool NeedsEntry() const {
    return SnapshotSuspect() && member_.machine.applied() == member_.core.snapshot().index;
  }
  // replica/member.h describes these two.
  [[nodiscard]] Micros WorkToRepeat() const {
    return static_cast<Micros>(member_.stats.apply_us.SumUs()) - work_saved_us_;
  }
  [[nodiscard]] Micros SnapshotTakes() const {
    return static_cast<Micros>(member_.machine.StoredBytes() / kSnapshotBytesPerUs);
  }
  // On the disk, of the applied entries after the newest snapshot.
  [[nodiscard]] uint64_t log_bytes() const { return log_bytes_; }
  [[nodiscard]] const SnapshotTaker& taker() const { return taker_; }

 private:
  // A new member that gets the log from its beginning does not know yet who the members are. No
  // node accepts a snapshot without members.
  [[nodiscard]] bool CanBegin() const {
    // The snapshot may need the room of the log that the previous one has replaced.
    if (disk_room_.is_short() && member_.seams.disk.IsFreeingSpace()) return false;
    return !member_.core.ConfigurationAt(member_.machine.applied()).voters.empty();
  }
  void OnSnapshotWritten(const raft::SnapshotMeta& meta);
  [[nodiscard]] bool SnapshotSuspect() const {
    return suspect_ != Index() && suspect_ == member_.core.snapshot().index;
  }
  [[nodiscard]] bool LogIsLarge() const;
  [[nodiscard]] bool HasTurn();
  [[nodiscard]] bool WorkIsLarge() const;
  [[nodiscard]] bool DiskNeedsACut() const;
  // When to cut a log that is not large, because nobody writes. Nothing: it is not worth a
  // snapshot.
  [[nodiscard]] std::optional<Micros> QuietCutAt() const;

  Context member_;
  DiskRoom& disk_room_;
  const LogLimits& limits_;
  SnapshotTaker taker_;
  uint64_t log_bytes_ = 0;
  std::optional<Micros> large_since_;
  std::optional<Micros> announced_at_;
  Micros peer_busy_until_ = 0;
  Micros work_saved_us_ = 0;  // how long all entries took that the newest snapshot contains
  Micros work_begun_us_ = 0;  // the same for the snapshot that was begun last
  bool snapshot_requested_ = false;
  Micros confirmed_at_ = 0;
  Micros snapshot_tried_at_;
  Micros applied_at_;  // when an entry was last applied
  Index suspect_;      // a snapshot that may be damaged, or is far larger than the data
};

}  // namespace kvorum::replica
