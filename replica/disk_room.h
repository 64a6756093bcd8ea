// SPDX-License-Identifier: Apache-2.0
//
// Room on the disk. Even freeing room needs some: a snapshot must be written before the log can be
// cut, and a DEL is an entry of the log. So there is always something left for the next step:
//
//   free    |---------- min-free-disk ----------|------- a snapshot -------|--------- more
//   -------->
//           |  1/4   |   1/4   |      1/2       |                          |
//   spent --'        |         |                |                          |
//    no entry is     '- full: writes that need  |                          |
//    taken any more     memory are refused      '- short: an older snap-   |
//   .. a snapshot is      (all of it)              shot goes, spare        |
//   given up rather                                segments go, and a      |
//   than go below 1/2                              snapshot is taken now --'
//
// The log never takes the room of the next snapshot. Without that snapshot it could not be cut, and
// the disk would stay full. So "free" is what is left beside that room.
//
// A burst of writes can fill the disk faster than a snapshot frees it. If cutting the log will make
// room, the disk does not count as full for a few seconds, and writes wait instead. So does a large
// write that fits only after a cut, and its wait causes that cut.
//
// All members have the log on their disks. replica/append_gate.h says which entries a follower
// takes, and replica/shard_space.h when the shard as a whole is full.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>

#include "disk/snapshot_store.h"
#include "replica/seams.h"
#include "store/machine.h"

namespace kvorum::replica {

class DiskRoom {
 public:
  // `snapshots` is only used through `background`. `machine` is in the state of the newest
  // snapshot.
  DiskRoom(const store::Machine& machine, disk::SnapshotStore& snapshots, Background& background)
      : machine_(machine),
        snapshots_(snapshots),
        background_(background),
        memory_then_(machine.StoredBytes()) {}

  struct Demand {
    uint64_t min_free = 0;
    bool snapshot_runs = false;
    bool snapshot_failed = false;  // the last one
    Micros now = 0;
    uint64_t logged = 0;         // the payloads of the entries after the newest snapshot
    uint64_t unsaved = 0;        // the part of them that may not be on the disk yet
    uint64_t log_bytes = 0;      // LogDisk::FileBytes
    uint64_t wanted_budget = 0;  // replica/log_limits.h
  };
  // Measures the room, a few times a second. When it is short or the log wants it, removes all but
  // the newest snapshot. Calls `seen` when done.
  void Look(const Demand& demand, std::function<void()> seen);
  // So many bytes went to the log. After enough of them the last measurement is too old.
  void Wrote(size_t bytes) {
    largest_write_ = std::max<uint64_t>(largest_write_, bytes);
    wrote_ += bytes;
    unmeasured_ += bytes;
    if (waiting_ && IsLargeWrite(bytes) && 2 * bytes + snapshot_need_ >= waiting_->bytes) EndWait();
  }
  // Measure again now. True only when room may soon be short.
  [[nodiscard]] bool IsStale() const {
    return !looking_ && (is_growing_ || (wrote_ > min_free_ / 8 && Left() < 2 * wanted_));
  }
  // A new snapshot begins, of the machine as it is now.
  void SnapshotBegins() {
    memory_begun_ = machine_.StoredBytes();
    snapshot_may_grow_ = snapshot_since_look_ = true;
    if (waiting_) waiting_->has_snapshot = true;
  }
  // That snapshot is now the newest.
  void SnapshotEnds() {
    memory_then_ = memory_begun_;
    largest_write_ /= 2;
    knows_newest_ = wants_snapshot_ = false;
  }

  // The machine's stored bytes at the newest snapshot.
  [[nodiscard]] uint64_t memory_then() const { return memory_then_; }

  // Whether entries must pause. A snapshot gives up at half of min-free-disk, so they stop
  // above that. A snapshot that cannot fit anyway must not keep deletions out.
  [[nodiscard]] bool spent() const {
    const bool may_fit = running_ && free_ + WriteMargin() >= owed_ + min_free_ / 2;
    return may_fit || !full() ? Left() < reserved() - min_free_ / 4 : free_ < min_free_ / 4;
  }
  [[nodiscard]] bool full() const {
    return (free_ < reserved() && !awaits_cut_) || lacks_room_for_snapshot() ||
           (offered_entries_ != 0 && !Holds(offered_entries_));
  }
  // Whether the disk stays without space for entries, whether or not a snapshot runs. Only this
  // lasting state may move the leadership.
  [[nodiscard]] bool exhausted() const { return full() && !Holds(offered_entries_); }
  [[nodiscard]] bool TakesNoEntry() const { return spent() || exhausted(); }
  // A smaller write fits into the reserve, and waits if necessary. Without a reserve, ordinary
  // writes still need no check.
  [[nodiscard]] bool IsLargeWrite(uint64_t bytes) const {
    return measured_ && bytes > std::max(min_free_ / 4, uint64_t{64} << 10);
  }
  // What a large write that adds data must leave free. Otherwise the next snapshot would not fit
  // even after that data is deleted.
  [[nodiscard]] uint64_t snapshot_need() const { return snapshot_need_; }
  // Now, and also after a cut.
  [[nodiscard]] bool LacksRoomFor(uint64_t large_write) const {
    return large_write + min_free_ / 4 > free_;
  }
  [[nodiscard]] bool IsTooSmallFor(uint64_t large_write) const {
    const uint64_t gain = CuttableBytes() - std::min(CuttableBytes(), deducted_from_need_);
    return LacksRoomFor(large_write - std::min(large_write, gain)) && !awaits_cut_;
  }
  // A large write waits for so much room. Repeat the call while it does.
  void Want(uint64_t large_write, Micros now);
  // The most bytes that a snapshot and a cut would free. 0: a write has waited for them in vain.
  // An entry that was being saved at the measurement is in no figure of the log, and may have been
  // deducted twice.
  [[nodiscard]] uint64_t CuttableBytes() const {
    return has_given_up_ ? 0 : cuttable_ + 2 * unmeasured_;
  }
  // A write waits for a cut that needs a snapshot.
  [[nodiscard]] bool wants_snapshot() const { return wants_snapshot_; }
  [[nodiscard]] bool Holds(uint64_t entry_bytes) const {
    return min_free_ == 0 || Left() >= min_free_ / 4 + entry_bytes;
  }
  // A snapshot leaves room only for small entries, and may have used its own since the last
  // measurement. So a large entry that does not fit beside all of it waits for its end.
  [[nodiscard]] bool MustAwaitSnapshot(uint64_t entry_bytes) const {
    return snapshot_may_grow_ && IsLargeWrite(entry_bytes) && !Holds(entry_bytes + owed_);
  }
  // With less free space, a snapshot that this disk could keep might not fit beside the present
  // files.
  [[nodiscard]] bool is_at_reserve() const {
    return Left() + unfinished_ + min_free_ / 2 < own_files_ + unmeasured_ + 2 * offered_entries_;
  }

  // The size of what the leader offers. The disk counts as full while that does not fit.
  void EntriesOffered(uint64_t bytes) { offered_entries_ = bytes; }
  void SnapshotOffered(uint64_t bytes) {
    offered_snapshot_ = bytes;
    if (!lacks_room_for_snapshot()) offered_snapshot_ = 0;  // its own pieces will take space
  }
  [[nodiscard]] bool has_offer() const { return offered_entries_ != 0 || offered_snapshot_ != 0; }
  void OffersEnded() { offered_entries_ = offered_snapshot_ = 0; }
  [[nodiscard]] bool lacks_room_for_snapshot() const {
    return min_free_ != 0 && offered_snapshot_ != 0 && offered_snapshot_ > ReceivableBytes(true);
  }

  // For raft::SpaceReport: the log that fits, with a margin for the age of that report; the largest
  // snapshot that can be received; and the largest that leaves room for the next one. A snapshot
  // continues or replaces the part that has arrived, so it has that space too.
  [[nodiscard]] uint64_t EntryBytes() const {
    return measured_ ? FreeAbove(EntryFloor()) : UINT64_MAX;
  }
  [[nodiscard]] uint64_t ReceivableBytes(bool keeps_reserve) const {
    return std::min(FreeAbove(min_free_ / 8) + older_ + received_,
                    keeps_reserve ? HalfAbove(min_free_ / 4) : UINT64_MAX);
  }
  [[nodiscard]] uint64_t KeepableBytes() const { return HalfAbove(min_free_); }
  // Nothing: it has not been measured yet.
  [[nodiscard]] std::optional<uint64_t> newest_snapshot_bytes() const {
    return knows_newest_ ? std::optional(newest_) : std::nullopt;
  }
  [[nodiscard]] bool NextSnapshotMayFitInto(uint64_t bytes) const;
  [[nodiscard]] bool awaits_cut() const { return awaits_cut_; }
  // Whether EntryBytes may soon be much more. Writes count twice until they are measured.
  [[nodiscard]] bool MayRise() const { return awaits_cut_ || unmeasured_ > free_ / 8; }
  // Whether writes that add data wait for a cut or a measurement. `coming`: bytes of accepted
  // writes.
  [[nodiscard]] bool HoldsWrites(uint64_t coming) const {
    return awaits_cut_ ||
           (min_free_ != 0 && !full() && Left() < reserved() - min_free_ / 8 + coming);
  }
  // In bytes. Nothing: not measured yet.
  [[nodiscard]] std::optional<uint64_t> free() const {
    return measured_ ? std::optional(free_) : std::nullopt;
  }
  [[nodiscard]] uint64_t reserved() const { return min_free_ + owed_; }
  // The value of EntryBytes on a disk that is about to become full.
  [[nodiscard]] uint64_t EntryBytesOfReserve() const { return reserved() - EntryFloor(); }
  // The space that other files must leave free. It is enough that the disk is not short, and so
  // little that a log within its budget does not crowd them out.
  [[nodiscard]] uint64_t protected_bytes() const { return protected_; }
  [[nodiscard]] bool is_short() const { return free_ < wanted_; }
  // The log's files may take so much before only twice reserved() is free.
  [[nodiscard]] uint64_t log_budget() const { return log_budget_; }

 private:
  [[nodiscard]] uint64_t NextSnapshotBytes(uint64_t logged) const;
  [[nodiscard]] uint64_t EntryFloor() const { return min_free_ / 8 * 3; }
  [[nodiscard]] uint64_t WriteMargin() const { return 3 * largest_write_; }
  [[nodiscard]] uint64_t WithMargin(uint64_t snapshot) const;
  [[nodiscard]] uint64_t Left() const { return free_ - std::min(free_, unmeasured_); }
  [[nodiscard]] uint64_t FreeAbove(uint64_t floor) const {
    return Left() + unfinished_ - std::min(Left() + unfinished_, floor);
  }
  // Half of the space above the floor that this member's files have or could have.
  [[nodiscard]] uint64_t HalfAbove(uint64_t floor) const {
    const uint64_t all = free_ + unfinished_ + received_ + own_files_;
    return (all - std::min(all, floor)) / 2;
  }
  [[nodiscard]] uint64_t WantedBytes(uint64_t min_free, uint64_t snapshot) const;
  void Note(const Demand& demand, const disk::SnapshotStore::Room& found);
  void EndWait() {
    waiting_.reset();
    wants_snapshot_ = has_given_up_ = false;
  }
  void FollowWaiting(const Demand& demand, uint64_t old_files);

  const store::Machine& machine_;
  disk::SnapshotStore& snapshots_;
  Background& background_;
  uint64_t memory_then_;   // the machine's memory at the newest snapshot
  uint64_t newest_ = 0;    // bytes of its file
  uint64_t min_free_ = 0;  // 0: not measured yet, or no limit is set
  uint64_t wanted_ = 0;
  uint64_t protected_ = 0;
  uint64_t free_ = 0;
  uint64_t own_files_ = 0;   // the snapshots and the log
  uint64_t older_ = 0;       // the snapshots that would make room
  uint64_t unfinished_ = 0;  // the snapshot that is being written
  uint64_t received_ = 0;    // the part of the leader's snapshot that has arrived
  uint64_t offered_entries_ = 0;
  uint64_t offered_snapshot_ = 0;
  uint64_t log_budget_ = UINT64_MAX;
  uint64_t owed_ = 0;  // room that the next snapshot needs, or the rest of the running one
  uint64_t snapshot_need_ = 0;
  uint64_t cuttable_ = 0;
  uint64_t deducted_from_need_ = 0;  // the part of it that snapshot_need_ counts on already
  struct Waiting {
    uint64_t bytes;
    Micros since;
    Micros until;                    // unless Want is called again
    bool has_snapshot = false;       // one has begun since
    std::optional<Micros> cut_at{};  // no further snapshot would help since then
  };
  std::optional<Waiting> waiting_;
  bool wants_snapshot_ = false;
  bool has_given_up_ = false;
  bool snapshot_may_grow_ = false;    // beyond what free_ shows
  bool snapshot_since_look_ = false;  // one has run since the last measurement began
  bool running_ = false;
  uint64_t wrote_ = 0;       // bytes that went to the log since the last measurement began
  uint64_t unmeasured_ = 0;  // bytes of the log that free_ may not show
  uint64_t memory_begun_ = 0;
  uint64_t largest_write_ = 0;  // of the recent ones
  Micros had_room_at_ = 0;
  Micros cut_due_at_ = 0;  // when the log was last worth a cut, or space was being freed
  bool awaits_cut_ = false;
  bool looking_ = false;
  bool is_growing_ = false;  // see disk::SnapshotStore::Room
  bool measured_ = false;
  bool knows_newest_ = false;
};

}  // namespace kvorum::replica
