// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/compactor.h"

#include <algorithm>
#include <utility>

namespace kvorum::store {
namespace {

// The waste that may stay: a share of the slabs that are needed, and some more.
constexpr size_t kUsualShare = 16;
constexpr size_t kTightShare = 64;
constexpr size_t kUsualSpareSlabs = 16;
constexpr size_t kTightSpareSlabs = 4;
// While the heap grows, a pass ends before this share of it is freed.
constexpr size_t kFreedShare = 32;
// Only frees make waste.
constexpr uint64_t kFreedBetweenLooks = 64 << 10;
// About ten milliseconds. What frees demand beyond that is left to the next steps.
constexpr size_t kMostVisitsForFrees = 200'000;
// Each takes about 30 microseconds.
constexpr size_t kCooledPerStep = 2;
constexpr size_t kCooledPerTightStep = 8;
constexpr size_t kPagesFetchedTogether = 4;
// After a pass that has left most of its slabs in use.
constexpr Micros kFirstPauseUs = 250'000;
constexpr Micros kLongestPauseUs = 8'000'000;

}  // namespace

size_t Compactor::WasteBytes() const {
  return (heap_.SurplusSlabs() + heap_.pool().warm()) * block_sizes::kSlabBytes;
}

bool Compactor::Step(Databases databases, Micros now, bool is_tight, bool may_begin) {
  const Micros elapsed = now - std::exchange(stepped_at_, now);
  if (phase_ == Phase::kIdle) return Look(now, is_tight, may_begin);
  was_tight_ = is_tight;
  CompactionBudget budget(Visits(elapsed));
  if (phase_ == Phase::kChoosing) Choose(budget);
  if (phase_ == Phase::kWalking) WalkOn(databases, budget);
  if (phase_ == Phase::kReopening) Reopen(now, budget);
  moved_bytes_ += budget.moved_bytes();
  seen_freed_ = heap_.freed_bytes();
  return true;
}

bool Compactor::Look(Micros now, bool is_tight, bool may_begin) {
  const bool has_changed = std::exchange(was_tight_, is_tight) != is_tight;
  if (!has_waste_ && !has_changed && heap_.freed_bytes() - seen_freed_ < kFreedBetweenLooks)
    return false;
  seen_freed_ = heap_.freed_bytes();
  SlabPool& pool = heap_.pool();
  const size_t surplus = heap_.SurplusSlabs();
  const size_t needed = pool.in_use() - surplus;
  const size_t allowed =
      is_tight ? needed / kTightShare + kTightSpareSlabs : needed / kUsualShare + kUsualSpareSlabs;
  has_waste_ = surplus + pool.warm() > allowed;
  if (!has_waste_) return false;
  if (pool.warm() > 0) {
    const size_t most = is_tight || !may_begin ? kCooledPerTightStep : kCooledPerStep;
    for (size_t i = 0; i < most && pool.warm() > 0; ++i) pool.CoolOne();
    return true;
  }
  if (!may_begin || (now < paused_until_ && !HasGrown(kUsualShare))) return false;
  Begin();
  return true;
}

void Compactor::Begin() {
  phase_ = Phase::kChoosing;
  slab_ = 0;
  quarters_ = 1;
  walk_ = {};
  owed_visits_ = 0;
  slabs_at_begin_ = ResidentSlabs();
  seen_freed_ = heap_.freed_bytes();
}

void Compactor::MoveEverything() {
  if (is_running()) return;
  Begin();
  for (SlabPool::Number slab = 0; slab < heap_.pool().end(); ++slab) heap_.Drain(slab);
}

bool Compactor::HasGrown(size_t share) const {
  return ResidentSlabs() > slabs_at_begin_ + slabs_at_begin_ / share;
}

// A calm pass makes one visit for each microsecond, which takes about a tenth of a core. But slabs
// become empty only near the end of a pass. So while the heap grows, the pass must end before
// clients have freed another share of its bytes, however few blocks that is.
size_t Compactor::Visits(Micros elapsed) {
  if (was_tight_ || HasGrown(kTightShare)) {
    // A block costs about two visits, with the indexes. Less than a quarter of the bytes move.
    const size_t bytes = std::max<size_t>(heap_.SlabBytes(), 1);
    const size_t whole_pass = 2 * heap_.blocks() + bytes / 4 / CompactionBudget::kBytesPerVisit;
    const double freed = static_cast<double>(heap_.freed_bytes() - seen_freed_);
    const double share = std::min(1.0, kFreedShare * freed / static_cast<double>(bytes));
    owed_visits_ += static_cast<size_t>(share * static_cast<double>(whole_pass));
  }
  const size_t for_frees = std::min(owed_visits_, kMostVisitsForFrees);
  owed_visits_ -= for_frees;
  if (was_tight_) return for_frees + kMostVisits;
  return for_frees + static_cast<size_t>(std::clamp<Micros>(elapsed, kLeastVisits, kMostVisits));
}

void Compactor::Choose(CompactionBudget& budget) {
  for (; !budget.is_spent(); budget.Visited()) {
    if (slab_ < heap_.pool().end()) {
      heap_.DrainIfSurplus(static_cast<SlabPool::Number>(slab_++), quarters_);
      continue;
    }
    slab_ = 0;
    if (++quarters_ <= 4) continue;
    chosen_ = heap_.draining_slabs();
    phase_ = Phase::kWalking;
    return;
  }
}

void Compactor::WalkOn(Databases databases, CompactionBudget& budget) {
  while (walk_.database < databases.size() && heap_.draining_slabs() > 0) {
    Database* const database = databases[walk_.database].get();
    if (database != nullptr && !WalkIn(*database, budget)) return;
    const size_t next = walk_.database + 1;
    walk_ = {};
    walk_.database = next;
  }
  if (heap_.draining_slabs() > 0 && !leaves_.Compact(heap_, walk_.leaf, budget)) return;
  // Nothing else would finish a rebuild that has begun.
  for (const std::unique_ptr<Database>& database : databases) {
    if (database == nullptr || !database->MergeDeadlines(budget.left())) continue;
    return budget.Visited(budget.left());
  }
  was_futile_ = 2 * heap_.draining_slabs() > chosen_;
  phase_ = Phase::kReopening;
}

bool Compactor::WalkIn(Database& database, CompactionBudget& budget) {
  for (size_t page = 0; !budget.is_spent();) {
    if (!walk_.large.empty()) {
      if (!database.CompactCollection(walk_.large.back(), walk_.progress, budget)) return false;
      walk_.large.pop_back();
      walk_.progress = {};
    } else if (!walk_.position.AtEnd()) {
      if (page++ % kPagesFetchedTogether == 0)
        database.PrefetchPages(walk_.position, kPagesFetchedTogether);
      database.CompactPage(walk_.position, walk_.large, budget);
    } else {
      if (!std::exchange(walk_.rebuilds_indexes, true)) database.BeginIndexRebuild();
      if (!database.MergeDeadlines(budget.left())) return true;
      budget.Visited(budget.left());
    }
  }
  return false;
}

void Compactor::Reopen(Micros now, CompactionBudget& budget) {
  for (; heap_.draining_slabs() > 0; budget.Visited()) {
    if (budget.is_spent()) return;
    heap_.Reopen(static_cast<SlabPool::Number>(slab_++));
  }
  pause_ = was_futile_ ? std::clamp(2 * pause_, kFirstPauseUs, kLongestPauseUs) : 0;
  paused_until_ = now + pause_;
  has_waste_ = true;
  phase_ = Phase::kIdle;
}

}  // namespace kvorum::store
