// SPDX-License-Identifier: Apache-2.0
#include "replica/disk_room.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace kvorum::replica {

// Estimates the size of the next snapshot: its share of the memory in use will be as it was last
// time.
uint64_t DiskRoom::NextSnapshotBytes() const {
  const uint64_t memory = machine_.MemoryBytes();
  if (newest_ == 0 || memory_then_ == 0) return memory;
  const double grown = static_cast<double>(memory) / static_cast<double>(memory_then_);
  return static_cast<uint64_t>(static_cast<double>(newest_) * std::max(grown, 1.0));
}

void DiskRoom::Look(const Demand& demand, std::function<void()> seen) {
  if (std::exchange(looking_, true)) return;
  wrote_ = 0;
  const uint64_t min_free = demand.min_free;
  const uint64_t next = NextSnapshotBytes();
  // The log grows while a snapshot is written, and may use half of min-free-disk.
  const uint64_t wanted = min_free == 0 ? 0 : next + next / 16 + min_free + min_free / 2;
  // Until the size of a snapshot is known, the estimate may be much too high.
  const bool log_wants = demand.wanted_budget != 0 && !demand.snapshot_runs && measured_;
  const uint64_t growth = demand.wanted_budget - std::min(demand.wanted_budget, demand.log_bytes);
  const uint64_t ample = log_wants ? 2 * (min_free + next) + growth : 0;
  auto found = std::make_shared<disk::SnapshotStore::Room>();
  auto status = std::make_shared<Status>();
  background_.Run(
      [found, status, min_free, wanted, ample, &snapshots = snapshots_] {
        snapshots.LeaveFree(min_free / 2);
        Result<disk::SnapshotStore::Room> room = snapshots.TendRoom(wanted, ample);
        *status = room.status();
        if (room.ok()) *found = room.value();
      },
      [this, found, status, min_free, wanted, next, demand, seen = std::move(seen)] {
        looking_ = false;
        is_growing_ = found->is_growing;
        if (!status->ok() || is_growing_) return;  // keep what is known
        min_free_ = min_free;
        wanted_ = wanted;
        free_ = found->free;
        measured_ = true;
        newest_ = found->newest;
        // The size of the first snapshot is not known, because it will be compressed.
        const bool known = newest_ != 0 && min_free != 0;
        const auto unwritten = static_cast<uint64_t>(demand.left * static_cast<double>(next));
        owed_ = known ? unwritten : 0;
        protected_ = min_free == 0 ? 0 : 2 * min_free + unwritten + next / 4;
        running_ = demand.snapshot_runs;
        if (!running_) {
          const uint64_t room = free_ + found->older + demand.log_bytes;
          log_budget_ = room - std::min(room, 2 * (min_free + NextSnapshotBytes()));
        }
        seen();
      });
}

}  // namespace kvorum::replica
