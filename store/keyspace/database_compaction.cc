// SPDX-License-Identifier: Apache-2.0
//
// Moves the blocks of a Database out of draining slabs (store/keyspace/compactor.h). A move is no
// change, so it tells no snapshot, watcher or export.
#include <algorithm>

#include "store/keyspace/database.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {
namespace {

// The walk does a smaller collection at once.
constexpr size_t kCompactedAtOnceBytes = size_t{16} << 10;
// A search in the index of elements' deadlines.
constexpr size_t kVisitsPerSearch = 4;

}  // namespace

void Database::CompactPage(Position& position, std::vector<KeyPlace>& large,
                           CompactionBudget& budget) {
  budget.Visited();
  if (!SkipEmptySlots(position)) return;
  const uint32_t slot = position.slot;
  SlotTable& table = (*slots_)[slot];
  for (Record*& record : table.CompactPage(heap(), position.hash, budget)) {
    budget.Visited();
    if (heap().IsDraining(record)) MoveRecord(record, budget);
    if (record->is_string()) continue;
    if (record->collection()->MemoryBytes() > kCompactedAtOnceBytes) {
      large.emplace_back(0, slot, shared_.key_hash(record->key()));
      continue;
    }
    for (Collection::Progress progress; !CompactContent(*record, progress, budget);) {
    }
  }
  position.hash = table.VisitPage(position.hash, [](const Record*) {});
  if (position.hash == 0) NextSlot(position);
}

bool Database::CompactCollection(KeyPlace place, Collection::Progress& progress,
                                 CompactionBudget& budget) {
  auto* const record = const_cast<Record*>(Find(place));
  if (record == nullptr || record->is_string()) return true;
  while (!CompactContent(*record, progress, budget)) {
    if (budget.is_spent()) return false;
  }
  return true;
}

void Database::BeginIndexRebuild() { element_deadlines_.BeginRebuild(); }

// The index of elements compares keys, so its entry must be found while the old record is there.
void Database::MoveRecord(Record*& record, CompactionBudget& budget) {
  const Collection* const content = record->collection();
  const Deadline* entry = nullptr;
  if (const auto at = content == nullptr ? std::nullopt : content->NextDeadline()) {
    budget.Visited(kVisitsPerSearch);
    entry = &element_deadlines_.Find({*at, record});
  }
  budget.Moved(record->BlockBytes());
  record = Record::Move(heap(), record);
  if (entry != nullptr) entry->record = record;
  if (!record->has_deadline()) return;
  budget.Visited();
  deadlines_.Replace(record);
}

bool Database::CompactContent(Record& record, Collection::Progress& progress,
                              CompactionBudget& budget) {
  if (record.collection()->IsDraining()) {
    Uncount(record);
    record.MoveCollection();
    Count(record);
    budget.Moved(record.collection()->trees().size() * sizeof(PackedTree));
  }
  budget.Visited();
  return record.collection()->CompactSome(progress, budget);
}

}  // namespace kvorum::store
