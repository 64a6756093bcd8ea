// SPDX-License-Identifier: Apache-2.0
//
// Returns the memory that the keyspace no longer needs (docs/decisions/0038-memory.md). One block
// keeps its whole slab, so the blocks of sparse slabs must move. Addresses are no part of the
// state, so each node does this by itself, between entries.
//
// The *waste* of the heap is its warm slabs, and those that perfect packing would empty. While it
// is above a sixteenth of the slabs that are needed, warm slabs go back to the system. When there
// are none, a pass begins:
//
//   kChoosing   Slabs begin to drain, the sparsest first (store/tree/record_heap.h).
//   kWalking    Every block of each database that lies in such a slab moves.
//   kReopening  The slabs that still have blocks are used again.
//
// Blocks move into the holes of other slabs, so a pass needs no memory. It misses those that only a
// snapshot or an export holds, and those that a command carries behind the walk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/time.h"
#include "store/keyspace/database.h"
#include "store/tree/compaction_budget.h"

namespace kvorum::store {

class Compactor {
 public:
  using Databases = std::span<const std::unique_ptr<Database>>;
  // The visits of a step, apart from those that frees demand. See Visits.
  static constexpr size_t kLeastVisits = 128;
  static constexpr size_t kMostVisits = 2048;
  // The time between the steps of a calm pass, unless something else begins a turn.
  static constexpr Micros kRestUs = 1000;

  Compactor(RecordHeap& heap, DeadlineLeaves& leaves) : heap_(heap), leaves_(leaves) {}

  // Call it once a turn. `is_tight`: the process is close to its memory limit. `may_begin`: no
  // dropped database holds blocks. True: there is more to do.
  bool Step(Databases databases, Micros now, bool is_tight, bool may_begin);
  // For tests: unless a pass is running, begins one that moves every block.
  void MoveEverything();

  [[nodiscard]] bool is_running() const { return phase_ != Phase::kIdle; }
  // The next step may wait for kRestUs.
  [[nodiscard]] bool is_calm() const { return is_running() && !was_tight_ && owed_visits_ == 0; }
  [[nodiscard]] size_t WasteBytes() const;
  // Since the last call.
  [[nodiscard]] uint64_t TakeMovedBytes() { return std::exchange(moved_bytes_, 0); }

 private:
  enum class Phase : uint8_t { kIdle, kChoosing, kWalking, kReopening };
  // The position in a database.
  struct Walk {
    size_t database = 0;
    size_t leaf = 0;  // after the last database
    bool rebuilds_indexes = false;
    Database::Position position;
    std::vector<KeyPlace> large;    // collections of the last page
    Collection::Progress progress;  // in the last of them
  };

  [[nodiscard]] size_t ResidentSlabs() const { return heap_.pool().in_use() + heap_.pool().warm(); }
  bool Look(Micros now, bool is_tight, bool may_begin);
  void Begin();
  // By more than one part in `share`, since the last pass began.
  [[nodiscard]] bool HasGrown(size_t share) const;
  [[nodiscard]] size_t Visits(Micros elapsed);
  void Choose(CompactionBudget& budget);
  void WalkOn(Databases databases, CompactionBudget& budget);
  // True: it is done with this database.
  bool WalkIn(Database& database, CompactionBudget& budget);
  void Reopen(Micros now, CompactionBudget& budget);

  RecordHeap& heap_;
  DeadlineLeaves& leaves_;
  Phase phase_ = Phase::kIdle;
  size_t slab_ = 0;      // the next one to choose or to reopen
  size_t quarters_ = 0;  // slabs are chosen if they are at most so full
  Walk walk_;
  size_t slabs_at_begin_ = 0;  // resident ones
  size_t chosen_ = 0;          // slabs
  bool was_futile_ = false;
  uint64_t seen_freed_ = 0;  // RecordHeap::freed_bytes
  size_t owed_visits_ = 0;
  bool was_tight_ = false;
  bool has_waste_ = false;  // too much, at the last look
  Micros stepped_at_ = 0;
  Micros pause_ = 0;
  Micros paused_until_ = 0;
  uint64_t moved_bytes_ = 0;
};

}  // namespace kvorum::store
