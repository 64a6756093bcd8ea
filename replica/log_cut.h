// SPDX-License-Identifier: Apache-2.0
//
// When a member takes a snapshot, and how much of the log it drops afterwards (thesis 5.1.2).
// A snapshot is due when somebody asks for it, or when:
//
//   - the log is large, or its commands have taken long
//   - room on the disk is short
//   - nobody has written for a while, and the log is not small
//   - followers cannot read the newest snapshot, or need a newer one
//
// Between snapshots, old entries stay only on the disk (docs/decisions/0002). Limits count the log
// on the disk, because a restart loads all of it. Its padding counts for the limits of the disk,
// but not for those of the memory.
#pragma once

#include <optional>

#include "disk/snapshot_store.h"
#include "replica/context.h"
#include "replica/disk_room.h"
#include "replica/limits.h"
#include "replica/snapshot_taker.h"

namespace kvorum::replica {

// The log on the disk.
struct StoredLog {
  Index base;  // it begins behind this index
  uint64_t entries = 0;
  size_t bytes = 0;
};

class LogCut {
 public:
  LogCut(const Context& member, disk::SnapshotStore& snapshots, DiskRoom& disk_room);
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
  // The memory that is left for the log. A snapshot is due at three quarters of it, or at all of it
  // while a follower catches up.
  void SetMemoryForLog(size_t bytes) { memory_for_log_ = bytes; }
  [[nodiscard]] bool LogIsAtLimit() const;
  // The archive has the entries up to `index`. The disk keeps the others for it, but only until the
  // next snapshot, and only while it has room.
  void SetArchived(Index index);
  // Followers cannot read the snapshot at `index`: it may be damaged.
  void Suspect(Index index) { suspect_ = index; }
  void EntriesApplied() { applied_at_ = member_.now.boot_us; }
  // The leader's snapshot begins to replace the state; it has replaced the state.
  void RestoreBegins();
  void Restored();

  // Both once a turn, unless a snapshot is being loaded.
  void ForgetOldEntries();
  void MaybeTakeSnapshot();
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
    return static_cast<Micros>(member_.machine.MemoryBytes() / kSnapshotBytesPerUs);
  }
  [[nodiscard]] StoredLog stored() const;
  [[nodiscard]] const SnapshotTaker& taker() const { return taker_; }

 private:
  // A new member that gets the log from its beginning does not know yet who the members are. No
  // node accepts a snapshot without members.
  [[nodiscard]] bool CanBegin() const {
    return !member_.core.ConfigurationAt(member_.machine.applied()).voters.empty();
  }
  void OnSnapshotWritten(const raft::SnapshotMeta& meta);
  [[nodiscard]] bool SnapshotSuspect() const {
    return suspect_ != Index() && suspect_ == member_.core.snapshot().index;
  }
  [[nodiscard]] size_t LogCost() const;
  [[nodiscard]] size_t Padding() const {
    return member_.seams.disk.PaddingBytes() - dropped_padding_;
  }
  [[nodiscard]] size_t DiskCost() const { return LogCost() + Padding(); }
  [[nodiscard]] Index KeepFrom(Index snapshot, size_t padding_each) const;
  void CompactDisk();
  [[nodiscard]] bool SomebodyCatchesUp() const;
  [[nodiscard]] bool LogIsLarge() const;
  [[nodiscard]] size_t MostLogBytes() const;
  [[nodiscard]] bool WorkIsLarge() const;
  [[nodiscard]] bool DiskNeedsACut() const;
  // When to cut a log that is not large, because nobody writes. Nothing: it is not worth a
  // snapshot.
  [[nodiscard]] std::optional<Micros> QuietCutAt() const;

  Context member_;
  DiskRoom& disk_room_;
  SnapshotTaker taker_;
  Index stored_base_;
  // Of the entries that only the disk has. Negative: of those that only the memory has.
  int64_t forgotten_bytes_ = 0;
  uint64_t dropped_padding_ = 0;  // of LogDisk::PaddingBytes
  Index archived_ = Index::Max();
  std::optional<raft::SnapshotMeta> compaction_;  // waits for the archive
  size_t covered_bytes_ = 0;  // of the stored entries that the running snapshot contains
  size_t memory_for_log_ = SIZE_MAX;
  Micros work_saved_us_ = 0;  // how long all entries took that the newest snapshot contains
  Micros work_begun_us_ = 0;  // the same for the snapshot that was begun last
  bool snapshot_requested_ = false;
  Micros confirmed_at_ = 0;
  Micros snapshot_tried_at_;
  Micros applied_at_;  // when an entry was last applied
  Index suspect_;
};

}  // namespace kvorum::replica
