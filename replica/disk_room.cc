// SPDX-License-Identifier: Apache-2.0
#include "replica/disk_room.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace kvorum::replica {
namespace {

// The snapshot of a large node takes minutes. An error serves its clients better than that wait.
constexpr Micros kAwaitCutUs = 5'000'000;
// So soon after its snapshot, a cut has freed what it can.
constexpr Micros kCutTakesUs = 500'000;
// A write that still waits is announced again sooner.
constexpr Micros kWantLastsUs = 500'000;

}  // namespace

// The log grows while a snapshot is written, and may use half of min-free-disk.
uint64_t DiskRoom::WantedBytes(uint64_t min_free, uint64_t snapshot) const {
  const uint64_t usual = min_free == 0 ? 0 : snapshot + snapshot / 16 + min_free + min_free / 2;
  return waiting_ ? std::max(usual, waiting_->bytes + snapshot + min_free) : usual;
}

void DiskRoom::Want(uint64_t large_write, Micros now) {
  if (large_write <= EntryBytes() && !LacksRoomFor(large_write)) return;
  if (!waiting_) waiting_ = {large_write, now, now};
  waiting_->bytes = std::max(waiting_->bytes, large_write);
  waiting_->until = now + kWantLastsUs;
}

// `old_files` go without a new snapshot.
void DiskRoom::FollowWaiting(const Demand& demand, uint64_t old_files) {
  cuttable_ = demand.snapshot_failed ? old_files : old_files + demand.logged;
  if (!waiting_ || demand.now > waiting_->until || waiting_->bytes <= EntryBytes())
    return EndWait();
  const bool lacks_snapshot = !waiting_->has_snapshot && demand.logged > 0;
  if (!lacks_snapshot && !snapshot_since_look_ && !waiting_->cut_at) waiting_->cut_at = demand.now;
  has_given_up_ = demand.now - waiting_->since > kAwaitCutUs ||
                  demand.now - waiting_->cut_at.value_or(demand.now) > kCutTakesUs;
  wants_snapshot_ = lacks_snapshot && !has_given_up_;
}

// The old data will compress as it did last time, but what was written since then may not at all.
uint64_t DiskRoom::NextSnapshotBytes(uint64_t logged) const {
  const uint64_t memory = std::max<uint64_t>(machine_.StoredBytes(), running_ ? memory_begun_ : 0);
  if (newest_ == 0 || memory_then_ == 0) return memory;
  const double grown = static_cast<double>(memory) / static_cast<double>(memory_then_);
  const auto scaled = static_cast<uint64_t>(static_cast<double>(newest_) * std::max(grown, 1.0));
  return std::max(scaled, std::min(memory, newest_ + logged));
}

// After large deletions, the rest of the data may compress better than the whole did.
bool DiskRoom::NextSnapshotMayFitInto(uint64_t bytes) const {
  const uint64_t memory = machine_.StoredBytes();
  if (newest_ == 0 || memory_then_ == 0) return memory <= bytes;
  const double share = static_cast<double>(memory) / static_cast<double>(memory_then_);
  return share < 0.75 || static_cast<double>(newest_) * share <= static_cast<double>(bytes);
}

// Limits are checked between entries, and a large one grows both the log and the snapshot.
uint64_t DiskRoom::WithMargin(uint64_t snapshot) const {
  return snapshot + std::min(WriteMargin(), snapshot / 2);
}

void DiskRoom::Look(const Demand& demand, std::function<void()> seen) {
  if (std::exchange(looking_, true)) return;
  wrote_ = 0;
  snapshot_since_look_ = demand.snapshot_runs;
  const uint64_t min_free = demand.min_free;
  const uint64_t next = WithMargin(NextSnapshotBytes(demand.logged));
  // Until the size of a snapshot is known, the estimate may be much too high.
  const bool log_wants = demand.wanted_budget != 0 && !demand.snapshot_runs && measured_;
  const uint64_t growth = demand.wanted_budget - std::min(demand.wanted_budget, demand.log_bytes);
  const uint64_t ample = log_wants ? 2 * (min_free + next) + growth : 0;
  auto found = std::make_shared<std::optional<disk::SnapshotStore::Room>>();
  background_.Run(
      [found, min_free, wanted = WantedBytes(min_free, next), ample, &snapshots = snapshots_] {
        snapshots.LeaveFree(min_free / 2, min_free / 16);
        const auto room = snapshots.TendRoom(wanted, ample);
        if (room.ok()) *found = room.value();
      },
      [this, found, demand, seen = std::move(seen)] {
        looking_ = false;
        snapshot_may_grow_ = snapshot_since_look_;
        unmeasured_ = wrote_ + demand.unsaved;
        const std::optional<disk::SnapshotStore::Room>& room = *found;
        is_growing_ = room && room->is_growing;
        if (room && !is_growing_) {
          Note(demand, *room);
        } else if (room && !full()) {
          // The older snapshots are going, and the next one gets their room.
          free_ = room->free;
          owed_ = snapshot_need_ = 0;
          awaits_cut_ = free_ < reserved();
          if (!awaits_cut_) had_room_at_ = demand.now;
        }
        awaits_cut_ &= demand.now - had_room_at_ < kAwaitCutUs;
        seen();
      });
}

void DiskRoom::Note(const Demand& demand, const disk::SnapshotStore::Room& found) {
  min_free_ = demand.min_free;
  if (demand.logged >= min_free_ / 2 || found.free > free_) cut_due_at_ = demand.now;
  free_ = found.free;
  newest_ = found.newest;
  knows_newest_ = true;
  own_files_ = found.newest + found.older + demand.log_bytes;
  older_ = found.older;
  unfinished_ = found.unfinished;
  received_ = found.received;
  running_ = demand.snapshot_runs;
  const uint64_t next = WithMargin(NextSnapshotBytes(demand.logged));
  // Data that takes much more memory than log, as after SETRANGE, usually compresses well.
  const uint64_t likely = newest_ == 0 ? std::min(next, demand.logged) : next;
  owed_ = min_free_ == 0 ? 0 : likely - std::min(likely, found.unfinished);
  // Older snapshots, and the log up to the newest one, go without a new snapshot.
  const uint64_t old_log =
      demand.log_bytes - std::min(demand.log_bytes, demand.logged + min_free_ / 2);
  // A voter that cuts for a write reports those files as free space, so they would count twice.
  const bool voters_cut = machine_.feature_level() >= store::kWantedSpaceLevel;
  deducted_from_need_ = voters_cut ? 0 : std::min(owed_ + min_free_ / 2, older_ + old_log);
  snapshot_need_ = owed_ + min_free_ / 2 - deducted_from_need_;
  FollowWaiting(demand, older_ + old_log);
  wanted_ = WantedBytes(min_free_, next);
  protected_ =
      min_free_ == 0 ? 0 : 2 * min_free_ + next - std::min(next, found.unfinished) + next / 4;
  const uint64_t room = free_ + found.older + demand.log_bytes;
  if (!running_) log_budget_ = room - std::min(room, 2 * (min_free_ + next));
  if (!std::exchange(measured_, true) || free_ >= reserved()) had_room_at_ = demand.now;
  // Right after a snapshot, the files that it replaces are still there.
  const uint64_t soon = room + (running_ ? newest_ : 0);
  // A snapshot leaves half of min-free-disk, and the two files that a cut leaves take no more.
  awaits_cut_ = free_ < reserved() && !demand.snapshot_failed &&
                demand.now - cut_due_at_ < kCutTakesUs &&
                soon >= owed_ + std::max(demand.logged, min_free_) + min_free_ / 2;
}

}  // namespace kvorum::replica
