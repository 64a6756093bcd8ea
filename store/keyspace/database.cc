// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/database.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "base/rng.h"
#include "store/keyspace/index_feed.h"
#include "store/keyspace/key_events.h"
#include "store/keyspace/keys_ahead.h"
#include "store/keyspace/recent_changes.h"
#include "store/keyspace/snapshot_writer.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {

namespace {
// The indexes need about so many bytes for an entry, in leaves that are partly full.
constexpr size_t kDeadlineBytes = 14;
constexpr size_t kElementDeadlineBytes = 22;
// So few keys are in the processor's caches.
constexpr size_t kCachedKeys = 2048;
}  // namespace

Database::~Database() {
  while (!FreeSome(std::numeric_limits<size_t>::max())) {
  }
}

LocatedKey Database::Locate(std::string_view key) const {
  KeysAhead* const ahead = *shared_.keys_ahead;
  const LocatedKey* const known = ahead == nullptr ? nullptr : ahead->Find(key);
  return known != nullptr ? *known : LocatedKey(key, shared_.key_hash);
}

SlotTable& Database::TableFor(const LocatedKey& at) {
  if (slots_ == nullptr) slots_ = std::make_unique<Slots>();
  return (*slots_)[at.slot];
}

Record** Database::Place(const LocatedKey& at) const {
  return slots_ == nullptr ? nullptr : (*slots_)[at.slot].Find(at.key, at.hash);
}

const Record* Database::Find(std::string_view key) const {
  Record** const place = Place(Locate(key));
  return place == nullptr ? nullptr : *place;
}

const Record* Database::Find(KeyPlace place) const {
  if (slots_ == nullptr) return nullptr;
  return (*slots_)[place.slot()].FindAt(place.hash(), [&](const Record& record) {
    return place.Fits(shared_.key_hash(record.key()));
  });
}

void Database::Prefetch(std::span<const LocatedKey> keys, Access access) const {
  if (count_ < kCachedKeys) return;
  std::array<SlotTable::Probe, kPrefetchKeys> probes;
  const size_t count = std::min(keys.size(), probes.size());
  for (size_t i = 0; i < count; ++i) {
    probes[i] = {&(*slots_)[keys[i].slot], keys[i].hash, nullptr};
    PrefetchLine(probes[i].table);
  }
  // Each step waits for the memory of the step before, once for all keys.
  const std::span<const SlotTable::Probe> found = SlotTable::Prefetch({probes.data(), count});
  std::array<Collection*, kPrefetchKeys> collections;
  size_t collection_count = 0;
  for (const SlotTable::Probe& probe : found) {
    if (probe.place == nullptr) continue;
    const Record& record = **probe.place;
    if (access == Access::kWrite && record.has_deadline()) deadlines_.Prefetch(record);
    if (record.is_string()) {
      record.PrefetchValue();
    } else {
      PrefetchLine(collections[collection_count++] = record.collection());
    }
  }
  for (Collection* const collection : std::span(collections).first(collection_count)) {
    for (const PackedTree* const tree : collection->trees()) tree->PrefetchRoot();
  }
}

void Database::PrefetchPages(Position position, size_t pages) const {
  const size_t behind = pages;
  for (; pages > 0 && !position.AtEnd(); --pages) {
    VisitWholePage(position, [](Record* record) { record->Prefetch(); });
  }
  if (!position.AtEnd()) (*slots_)[position.slot].PrefetchPages(position.hash, behind);
}

uint16_t Database::epoch() const { return shared_.snapshot->epoch(); }

void Database::Count(const Record& record) {
  const size_t bytes = record.DataBytes();
  data_bytes_ += bytes;
  *shared_.data_bytes += bytes;
  const size_t allocated = record.AllocatedBytes();
  record_bytes_ += allocated;
  if (record.has_deadline()) volatile_bytes_ += allocated;
}

void Database::Uncount(const Record& record) {
  const size_t bytes = record.DataBytes();
  data_bytes_ -= bytes;
  *shared_.data_bytes -= bytes;
  const size_t allocated = record.AllocatedBytes();
  record_bytes_ -= allocated;
  if (record.has_deadline()) volatile_bytes_ -= allocated;
}

void Database::KeyChanges(std::string_view key) const {
  if (observer_ != nullptr) observer_->KeyChanges(number_, key);
  if (number_ == 0) shared_.index_feed->NoteKey(key);
}

void Database::Detach(Record* record, KeptPlace kept) {
  shared_.snapshot->BeforeChange(*this, record);
  DetachUnchanged(record, kept);
}

void Database::DetachUnchanged(Record* record, KeptPlace kept) {
  KeyChanges(record->key());
  DetachSilently(record, kept);
  shared_.recent->KeyChanged(number_, record->key());
}

void Database::DetachSilently(Record* record, KeptPlace kept) {
  Uncount(*record);
  if (const auto at = record->deadline(); at && !kept) {
    deadlines_.Erase(*record);
    deadline_sum_ -= *at;
  }
  ForgetElementDeadline(record);
}

void Database::Attach(Record* record, KeptPlace kept) {
  Count(*record);
  if (kept) {
    record->set_index_place(*kept);
    deadlines_.Replace(record);
  } else if (const auto at = record->deadline()) {
    deadlines_.Insert(record);
    deadline_sum_ += *at;
  }
  NoteElementDeadline(record);
}

void Database::ForgetElementDeadline(Record* record) {
  if (record->is_string()) return;
  if (const auto at = record->collection()->NextDeadline()) {
    element_deadlines_.Erase(Deadline{*at, record});
  }
}

void Database::NoteElementDeadline(Record* record) {
  if (record->is_string()) return;
  if (const auto at = record->collection()->NextDeadline()) {
    element_deadlines_.Insert(Deadline{*at, record});
  }
}

void Database::Add(SlotTable& table, Record* record, uint64_t hash, SlotTable::Arrival arrival) {
  table.Insert(heap(), record, hash, shared_.key_hash, arrival);
  const auto slot = static_cast<uint32_t>(&table - slots_->data());
  KeyCame(slot);
  Attach(record);
  if (arrival == SlotTable::Arrival::kSorted || shared_.recent->muted())
    return shared_.uses->Loaded(*record);
  KeyChanges(record->key());
  shared_.recent->KeyAdded(number_, record->key());
  shared_.uses->Added(*record, {number_, slot, hash});
}

void Database::Set(std::string_view key, const Record::Value& value,
                   std::optional<UnixMs> deadline) {
  const LocatedKey at = Locate(key);
  SlotTable& table = TableFor(at);
  Record** const place = table.Find(key, at.hash);
  if (place == nullptr) {
    Add(table, Record::Create(*shared_.heap, key, value, deadline, epoch()), at.hash);
    return;
  }
  Record* const old = *place;
  const KeptPlace kept = PlaceToKeep(*old, deadline);
  Detach(old, kept);
  if (old->has_deadline() == deadline.has_value() && old->AssignInPlace(value)) {
    if (deadline.has_value()) old->ChangeDeadline(*deadline);
  } else {
    // Create the new record before the old one goes: key or value may be a view into it.
    *place = Record::Create(*shared_.heap, key, value, deadline, epoch());
    (*place)->set_use(old->use());
    Record::Free(*shared_.heap, old);
  }
  shared_.uses->Used(**place);
  Attach(*place, kept);
}

bool Database::Load(Record* record) {
  const LocatedKey at = Locate(record->key());
  SlotTable& table = TableFor(at);
  if (table.Find(at.key, at.hash) != nullptr) return false;
  Add(table, record, at.hash, SlotTable::Arrival::kSorted);
  return true;
}

void Database::Put(Record* record) {
  const LocatedKey at = Locate(record->key());
  SlotTable& table = TableFor(at);
  if (Record** const place = table.Find(at.key, at.hash)) {
    Detach(*place);
    record->set_use((*place)->use());
    shared_.uses->Met(*record);
    Record::Free(*shared_.heap, *place);
    *place = record;
    Attach(record);
  } else {
    Add(table, record, at.hash);
  }
}

bool Database::Remove(std::string_view key) {
  const LocatedKey at = Locate(key);
  Record** const place = Place(at);
  if (place == nullptr) return false;
  Record* const record = *place;
  DetachUnchanged(record);
  (*slots_)[at.slot].Erase(heap(), place, at.hash, shared_.key_hash);
  KeyWent(at.slot);
  shared_.snapshot->Dispose(*this, record);
  return true;
}

size_t Database::RemoveSlot(uint16_t slot) {
  if (CountInSlot(slot) == 0) return 0;
  std::vector<Record*> records;
  ForEachInSlots(slot, slot + 1, [&](Record* record) { records.push_back(record); });
  (*slots_)[slot].Clear(heap());  // first, so that KeyWent sees the slot empty
  for (Record* const record : records) {
    if (number_ == 0) shared_.index_feed->NoteKey(record->key());
    DetachSilently(record);
    KeyWent(slot);
    shared_.snapshot->Dispose(*this, record);
  }
  return records.size();
}

// Not whole pages, because their bounds differ between replicas.
void Database::RemoveFirstOfSlot(uint16_t slot, size_t count) {
  std::vector<std::pair<uint64_t, std::string_view>> keys;
  for (Position at{slot}; keys.size() < count;) {
    VisitPage(at, [&](const Record* record) {
      keys.emplace_back(shared_.key_hash(record->key()), record->key());
    });
  }
  std::ranges::sort(keys);
  SlotTable& table = (*slots_)[slot];
  for (const auto& [hash, key] : std::span(keys).first(count)) {
    Record** const place = table.Find(key, hash);
    Record* const record = *place;
    if (number_ == 0) shared_.index_feed->NoteKey(key);
    DetachSilently(record);
    table.Erase(heap(), place, hash, shared_.key_hash);
    KeyWent(slot);
    shared_.snapshot->Dispose(*this, record);
  }
}

void Database::Absorb(Database& staged, SlotRange range) {
  shared_.snapshot->BeforeAbsorb(staged, *this, range);
  if (staged.slots_ == nullptr) return;
  if (number_ == 0) shared_.index_feed->NoteSlots(SlotSet::Of(range));
  if (slots_ == nullptr) slots_ = std::make_unique<Slots>();
  for (uint32_t slot = range.first; slot <= range.last; ++slot) {
    KV_CHECK((*slots_)[slot].empty());
    (*slots_)[slot].Swap((*staged.slots_)[slot]);
  }
  staged.slots_.reset();
  for (size_t i = 0; i < in_group_.size(); ++i) in_group_[i] += staged.in_group_[i];
  for (size_t i = 0; i < occupied_.size(); ++i) occupied_[i] |= staged.occupied_[i];
  deadlines_.Absorb(staged.deadlines_);
  element_deadlines_.Absorb(staged.element_deadlines_);
  deadline_sum_ += staged.deadline_sum_;
  count_ += std::exchange(staged.count_, 0);
  record_bytes_ += std::exchange(staged.record_bytes_, 0);
  volatile_bytes_ += staged.volatile_bytes_;
  data_bytes_ += staged.data_bytes_;
}

Record* Database::MoveOut(std::string_view key, std::string_view new_key) {
  const LocatedKey at = Locate(key);
  Record** const place = Place(at);
  KV_CHECK(place != nullptr);
  Record* const record = *place;
  Detach(record);
  (*slots_)[at.slot].Erase(heap(), place, at.hash, shared_.key_hash);
  KeyWent(at.slot);
  return Record::Rebuild(*shared_.heap, record, new_key, record->deadline(), epoch());
}

void Database::SetDeadline(std::string_view key, std::optional<UnixMs> deadline) {
  Record** const place = Place(Locate(key));
  KV_CHECK(place != nullptr);
  Record* const record = *place;
  if (record->deadline() == deadline) return;
  Detach(record);
  if (record->has_deadline() && deadline.has_value()) {
    record->ChangeDeadline(*deadline);
  } else {
    *place = Record::Rebuild(*shared_.heap, record, record->key(), deadline, record->epoch());
  }
  Attach(*place);
}

char* Database::Grow(std::string_view key, size_t size) {
  Record** const place = Place(Locate(key));
  KV_CHECK(place != nullptr);
  const KeptPlace kept = PlaceToKeep(**place, (*place)->deadline());
  Detach(*place, kept);
  *place = Record::Resize(*shared_.heap, *place, size);
  shared_.uses->Used(**place);
  Attach(*place, kept);
  return (*place)->MutableBytes();
}

std::optional<UnixMs> Database::next_deadline() const {
  std::optional<UnixMs> next;
  if (!deadlines_.empty()) next = deadlines_.Earliest();
  if (!element_deadlines_.empty() && (!next || element_deadlines_.front().at < *next))
    next = element_deadlines_.front().at;
  return next;
}

bool Database::ElementsExpireFirst() const {
  if (element_deadlines_.empty() || deadlines_.empty()) return !element_deadlines_.empty();
  const Deadline& elements = element_deadlines_.front();
  if (elements.at != deadlines_.Earliest()) return elements.at < deadlines_.Earliest();
  return elements.record->key() < deadlines_.Front().key();
}

Expired Database::RemoveFirstExpired(size_t limit) {
  if (ElementsExpireFirst()) {
    Record* const record = element_deadlines_.front().record;
    KeyObserver* const observer = std::exchange(observer_, nullptr);
    if (observer != nullptr) observer->FieldsExpire(number_, record->key(), limit);
    BeginEdit(record);
    observer_ = observer;
    const size_t removed = record->collection()->RemoveFirstExpired(limit);
    shared_.recent->Happened(number_, record->key(), events::kHexpired);
    EndEdit(record);
    return {.fields = removed};
  }
  KV_CHECK(!deadlines_.empty());
  const Record& record = deadlines_.Front();
  const std::string key(record.key());
  shared_.recent->Expires(number_, record);
  const bool removed = Remove(key);
  KV_CHECK(removed);
  shared_.recent->Happened(number_, key, events::kExpired);
  return {.keys = 1};
}

void Database::BeginEdit(Record* record) {
  KeyChanges(record->key());
  shared_.snapshot->BeforeChange(*this, record);
  Uncount(*record);
  ForgetElementDeadline(record);
}

bool Database::EndEdit(Record* record) {
  Count(*record);
  NoteElementDeadline(record);
  if (!record->collection()->empty()) return false;
  const std::string key(record->key());
  Remove(key);
  shared_.recent->Happened(number_, key, events::kDel);
  return true;
}

size_t Database::CountIn(SlotRange range) const {
  size_t keys = 0;
  for (uint32_t slot = range.first; slot <= range.last;) {
    const bool is_whole = slot % kSlotsInGroup == 0 && range.Has(slot + kSlotsInGroup - 1);
    keys += is_whole ? in_group_[slot / kSlotsInGroup] : CountInSlot(static_cast<uint16_t>(slot));
    slot += is_whole ? kSlotsInGroup : 1;
  }
  return keys;
}

uint32_t Database::SlotAt(size_t& rank) const {
  KV_CHECK(rank < count_);
  uint32_t group = 0;
  while (rank >= in_group_[group]) rank -= in_group_[group++];
  uint32_t slot = group * kSlotsInGroup;
  while (rank >= (*slots_)[slot].size()) rank -= (*slots_)[slot++].size();
  return slot;
}

const Record& Database::DrawInSlot(uint32_t slot, uint64_t random) const {
  KV_CHECK(!(*slots_)[slot].empty());
  Rng rng(random);
  const Record* drawn = nullptr;
  uint64_t seen = 0;
  for (uint64_t hash = rng.Next(); drawn == nullptr;) {
    hash = (*slots_)[slot].VisitPage(hash, [&](const Record* record) {
      if (rng.Below(++seen) == 0) drawn = record;
    });
  }
  return *drawn;
}

// Tables take nearly eleven bytes a key. Asking each table would make INFO walk through all
// slots.
constexpr size_t kTableBytesPerKey = 11;

size_t Database::MemoryBytesOf(const Record& record) {
  return record.AllocatedBytes() + kTableBytesPerKey + (record.has_deadline() ? kDeadlineBytes : 0);
}

size_t Database::MemoryBytes() const {
  size_t bytes = record_bytes_ + deadlines_.size() * kDeadlineBytes +
                 element_deadlines_.size() * kElementDeadlineBytes;
  if (slots_ == nullptr) return bytes;
  return bytes + sizeof(Slots) + count_ * kTableBytesPerKey;
}

bool Database::FreeSome(size_t budget) {
  if (slots_ == nullptr) return !PackedTree::FreeSome(*shared_.heap, budget);
  // Empty the indexes before the records that they point at. Erasing by position compares no keys.
  size_t freed = deadlines_.ForgetSome(budget);
  for (; freed < budget && !element_deadlines_.empty(); ++freed) element_deadlines_.EraseAny();
  while (freed < budget && !freed_to_.AtEnd()) {
    SlotTable& table = (*slots_)[freed_to_.slot];
    freed_to_.hash = table.VisitPage(freed_to_.hash, [&](Record* record) {
      record_bytes_ -= record->AllocatedBytes();
      --count_;
      Record::Free(*shared_.heap, record);
      ++freed;
    });
    if (freed_to_.hash != 0) continue;
    if (!table.empty()) table.Clear(heap());
    ++freed_to_.slot;
  }
  if (!freed_to_.AtEnd()) return false;
  slots_.reset();
  return !PackedTree::FreeSome(*shared_.heap, budget - std::min(budget, freed));
}

}  // namespace kvorum::store
