// SPDX-License-Identifier: Apache-2.0
//
// One numbered database. It has 16384 slot tables, which are made when the first key arrives, and
// an ordered index of the keys with a deadline. Every change of a record goes through this class.
// So a running snapshot sees the record first, and the index and the memory count stay right.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/slots.h"
#include "base/time.h"
#include "store/keyspace/deadline_index.h"
#include "store/keyspace/key_observer.h"
#include "store/keyspace/limits.h"
#include "store/keyspace/merging_set.h"
#include "store/keyspace/record.h"
#include "store/keyspace/slot.h"
#include "store/keyspace/slot_table.h"
#include "store/keyspace/uses.h"

namespace kvorum::store {

class IndexFeed;
class KeysAhead;
class RecentChanges;
class SnapshotWriter;

// How many keys, and fields of hashes, were removed because their time had come.
struct Expired {
  size_t keys = 0;
  size_t fields = 0;
};

// A key with its slot and its hash, which are the same in every database.
struct LocatedKey {
  LocatedKey() = default;
  LocatedKey(std::string_view its_key, const KeyHash& key_hash)
      : key(its_key), slot(SlotOf(its_key)), hash(key_hash(its_key)) {}

  std::string_view key;
  uint16_t slot = 0;
  uint64_t hash = 0;
};

class Database {
 public:
  // Objects that all databases of a keyspace share. The pointers must be valid for every change,
  // but not in the destructor. Records move between databases, so there is one heap.
  struct Shared {
    KeyHash key_hash;
    SnapshotWriter* snapshot;
    RecentChanges* recent;
    Uses* uses;
    IndexFeed* index_feed;
    uint64_t* data_bytes;          // the sum over all databases that are not dropped
    KeysAhead* const* keys_ahead;  // may point to null
    std::shared_ptr<RecordHeap> heap;
    std::shared_ptr<DeadlineLeaves> leaves;
  };
  Database(Shared shared, uint8_t number)
      : shared_(std::move(shared)),
        number_(number),
        deadlines_(*shared_.heap, *shared_.leaves),
        element_deadlines_(*shared_.heap) {}
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;
  ~Database();

  // Finds expired keys, too: the caller knows the time. Valid until the next change.
  [[nodiscard]] const Record* Find(std::string_view key) const;
  // Finds a key of which only its place is known (store/keyspace/newcomers.h).
  [[nodiscard]] const Record* Find(KeyPlace place) const;

  // These keys will be looked for soon. The processor fetches the memory for all of them at the
  // same time (for the first kPrefetchKeys). It pays from two keys on.
  static constexpr size_t kPrefetchKeys = 16;
  enum class Access : uint8_t { kRead, kWrite };
  void Prefetch(std::span<const LocatedKey> keys, Access access) const;

  // --- Changes. Each invalidates every Record* of this database.

  // Sets a string. It replaces a record of any type, with its deadline.
  void Set(std::string_view key, const Record::Value& value, std::optional<UnixMs> deadline);
  // Adds the next record of a snapshot, made with heap() and epoch(). Keys come in the order of
  // slots and hashes. False: the key is there already, and the record still belongs to the caller.
  bool Load(Record* record);
  // Takes over a record from MoveOut, or one made with heap() and epoch(). It replaces a record
  // with the same key.
  void Put(Record* record);
  // Takes the record of `key`, which must be there, out of the table, and renames it to `new_key`.
  // The caller gives it to Put, of this or another database of the same keyspace. A collection
  // moves with it and is not copied.
  Record* MoveOut(std::string_view key, std::string_view new_key);
  // False: it was not there.
  bool Remove(std::string_view key);
  // Tells no listener, because the keys live on in another group. Returns how many there were.
  size_t RemoveSlot(uint16_t slot);
  // The same for the `count` keys with the lowest hashes. The slot must have more.
  void RemoveFirstOfSlot(uint16_t slot, size_t count);
  // The key must be there.
  void SetDeadline(std::string_view key, std::optional<UnixMs> deadline);
  // The key must be there and hold a string. Makes it a raw string of `size` bytes, not shorter
  // than before, with zeroes appended. Returns the bytes to write into.
  char* Grow(std::string_view key, size_t size);

  // Takes all keys of `staged`, which must then be destroyed. They lie in `range`, where this
  // database has none. The time does not depend on their number.
  void Absorb(Database& staged, SlotRange range);
  // Call it after Absorb or BeginIndexRebuild, until it returns false.
  bool MergeDeadlines(size_t budget) {
    return deadlines_.MergeSome(budget) || element_deadlines_.MergeSome(budget);
  }
  void SetObserver(KeyObserver* observer) { observer_ = observer; }
  // Epoch and heap for records that are made for Put.
  [[nodiscard]] uint16_t epoch() const;
  [[nodiscard]] RecordHeap& heap() { return *shared_.heap; }

  // --- Collections. Edited (store/command/call.h) calls both.
  // Call it before the content of `record` changes.
  void BeginEdit(Record* record);
  // A client's command changes the record in place.
  void NoteUse(const Record& record) const { shared_.uses->Used(record); }
  // Call it after the change. Counts the memory, and removes the record if it is empty. Returns
  // whether it did.
  bool EndEdit(Record* record);

  // The number that clients use. SWAPDB changes it.
  [[nodiscard]] uint8_t number() const { return number_; }
  void SetNumber(uint8_t number) { number_ = number; }

  // The earliest deadline of a key or of an element, such as a field of a hash.
  [[nodiscard]] std::optional<UnixMs> next_deadline() const;
  // Removes the first in the order of (deadline, key, element), the key itself before its elements.
  // That is one key, or all elements of one collection with the same deadline, at most `limit`.
  Expired RemoveFirstExpired(size_t limit);
  // The record that RemoveFirstExpired will change.
  [[nodiscard]] const Record& FirstToExpire() const {
    return ElementsExpireFirst() ? *element_deadlines_.front().record : deadlines_.Front();
  }
  [[nodiscard]] size_t with_element_deadlines() const { return element_deadlines_.size(); }

  // A place in the order of (deadline, key). It stays valid while keys come and go.
  struct DeadlinePosition {
    UnixMs at = 0;
    std::string key;
  };
  // Visits the keys with a TTL from `position` on, until visit(record) is false, and moves
  // `position` behind the last visited one. False: no keys are left.
  template <class Visit>
  bool VisitByDeadline(DeadlinePosition& position, Visit visit) const {
    const Record* const next = deadlines_.VisitFrom({position.at, position.key}, visit);
    if (next == nullptr) return false;
    position = {*next->deadline(), std::string(next->key())};
    return true;
  }

  [[nodiscard]] size_t size() const { return count_; }
  [[nodiscard]] size_t with_deadline() const { return deadlines_.size(); }
  // The average over the keys that have a deadline. 0: there are none.
  [[nodiscard]] UnixMs AverageDeadline() const {
    return static_cast<UnixMs>(deadline_sum_ / std::max<size_t>(deadlines_.size(), 1));
  }
  [[nodiscard]] size_t MemoryBytes() const;
  // A key's share in that, with its entries in the table and in the index of TTLs.
  [[nodiscard]] static size_t MemoryBytesOf(const Record& record);
  [[nodiscard]] size_t record_bytes() const { return record_bytes_; }
  // The share of keys with a TTL in record_bytes.
  [[nodiscard]] size_t volatile_bytes() const { return volatile_bytes_; }
  // The sum of Record::DataBytes.
  [[nodiscard]] uint64_t data_bytes() const { return data_bytes_; }
  [[nodiscard]] size_t CountInSlot(uint16_t slot) const {
    return slots_ == nullptr ? 0 : (*slots_)[slot].size();
  }

  [[nodiscard]] size_t CountIn(SlotRange range) const;
  // The slot of key number `rank`, which must be below size(), in the order of slots. `rank`
  // becomes the key's number within that slot.
  [[nodiscard]] uint32_t SlotAt(size_t& rank) const;
  // A record of a slot that has keys, in constant time. The chances are only roughly equal.
  [[nodiscard]] const Record& DrawInSlot(uint32_t slot, uint64_t random) const;

  // --- Iteration in the order of slot and hash. A position is where the next page begins.
  struct Position {
    uint32_t slot = 0;  // kSlots: the end
    uint64_t hash = 0;
    [[nodiscard]] bool AtEnd() const { return slot >= kSlots; }
  };
  // Visits the records from `position` to the end of its page and moves on to the next page that
  // may have records. The database must not change meanwhile.
  template <class Visit>
  void VisitPage(Position& position, Visit visit) const {
    // Mostly true, because pages rarely split or merge.
    const bool whole = slots_ == nullptr || position.hash == 0 || position.AtEnd() ||
                       (*slots_)[position.slot].PageBeginsAt(position.hash);
    VisitWholePage(position, [&](Record* record) {
      if (whole || shared_.key_hash(record->key()) >= position.hash) visit(record);
    });
  }
  // Asks the processor to fetch the records of the next `pages` pages and the pages behind them,
  // without waiting. VisitPage alone would wait for one after the other.
  void PrefetchPages(Position position, size_t pages) const;
  template <class Visit>
  void ForEachInSlots(uint32_t first, uint32_t end, Visit visit) const {
    if (slots_ == nullptr) return;
    for (uint32_t slot = first; slot < end; ++slot) {
      for (Position at{slot}; at.slot == slot && !(*slots_)[slot].empty();) VisitPage(at, visit);
    }
  }
  template <class Visit>
  void ForEach(Visit visit) const {
    for (Position position; !position.AtEnd();) VisitPage(position, visit);
  }

  // --- Compaction (store/keyspace/compactor.h). Each call invalidates every Record*.
  // Moves the blocks of the page at `position` out of draining slabs, and moves `position` on.
  // Large collections are only added to `large`.
  void CompactPage(Position& position, std::vector<KeyPlace>& large, CompactionBudget& budget);
  // True: it is done with this collection.
  bool CompactCollection(KeyPlace place, Collection::Progress& progress, CompactionBudget& budget);
  void BeginIndexRebuild();

  // Frees about `budget` records from the front, and what is left of collections, without telling
  // anybody. Afterwards only FreeSome may be called. True: nothing is left.
  bool FreeSome(size_t budget);

 private:
  using Slots = std::array<SlotTable, kSlots>;

  struct Deadline {
    UnixMs at;
    mutable Record* record;  // it may move, and keeps its key
  };
  // Equal deadlines are ordered by key, so the order of removal depends on the state alone.
  struct Earlier {
    bool operator()(const Deadline& a, const Deadline& b) const {
      return a.at != b.at ? a.at < b.at : a.record->key() < b.record->key();
    }
  };

  // Like VisitPage, but also visits the records of the page that are before `position`. Changes
  // `position` after all visits. Reads no record.
  template <class Visit>
  void VisitWholePage(Position& position, Visit visit) const {
    if (!SkipEmptySlots(position)) return;
    position.hash = (*slots_)[position.slot].VisitPage(position.hash, visit);
    if (position.hash == 0) NextSlot(position);
  }
  // False: that was the end.
  bool SkipEmptySlots(Position& position) const {
    if (slots_ == nullptr) position.slot = kSlots;
    if (!position.AtEnd() && (*slots_)[position.slot].empty())
      position = {OccupiedFrom(position.slot)};
    return !position.AtEnd();
  }
  // The first slot with keys from `slot` on, or kSlots.
  [[nodiscard]] uint32_t OccupiedFrom(uint32_t slot) const {
    uint32_t word = slot / 64;
    uint64_t bits = occupied_[word] & (UINT64_MAX << (slot % 64));
    while (bits == 0 && ++word < occupied_.size()) bits = occupied_[word];
    return bits == 0 ? kSlots : word * 64 + std::countr_zero(bits);
  }
  static void NextSlot(Position& position) {
    ++position.slot;
    position.hash = 0;
  }
  // So many slots are counted together, so that SlotAt looks at few of them.
  static constexpr uint32_t kSlotsInGroup = 128;

  [[nodiscard]] LocatedKey Locate(std::string_view key) const;
  SlotTable& TableFor(const LocatedKey& at);
  void KeyCame(uint32_t slot) {
    ++count_;
    ++in_group_[slot / kSlotsInGroup];
    occupied_[slot / 64] |= uint64_t{1} << (slot % 64);
  }
  void KeyWent(uint32_t slot) {
    --count_;
    --in_group_[slot / kSlotsInGroup];
    if ((*slots_)[slot].empty()) occupied_[slot / 64] &= ~(uint64_t{1} << (slot % 64));
  }
  [[nodiscard]] Record** Place(const LocatedKey& at) const;
  // The record's place in the index of TTLs, if a change leaves its key and deadline as they are.
  using KeptPlace = std::optional<uint32_t>;
  static KeptPlace PlaceToKeep(const Record& record, std::optional<UnixMs> deadline) {
    return deadline && record.deadline() == deadline ? KeptPlace(record.index_place())
                                                     : std::nullopt;
  }
  // Tells the observer and the search indexes.
  void KeyChanges(std::string_view key) const;
  // Before a change: lets the snapshot save the record, and takes it out of index and counts.
  void Detach(Record* record, KeptPlace kept = std::nullopt);
  // The same without the snapshot, for a record that goes to SnapshotWriter::Dispose.
  void DetachUnchanged(Record* record, KeptPlace kept = std::nullopt);
  // Also without the listeners.
  void DetachSilently(Record* record, KeptPlace kept = std::nullopt);
  // After the change: puts it back into index and counts.
  void Attach(Record* record, KeptPlace kept = std::nullopt);
  void Count(const Record& record);
  void Uncount(const Record& record);
  void ForgetElementDeadline(Record* record);
  void NoteElementDeadline(Record* record);
  [[nodiscard]] bool ElementsExpireFirst() const;
  void MoveRecord(Record*& record, CompactionBudget& budget);
  // Does a part of the record's collection. True: it was the last one.
  bool CompactContent(Record& record, Collection::Progress& progress, CompactionBudget& budget);
  // Adds a record whose key is not there yet. `table` is its slot's.
  void Add(SlotTable& table, Record* record, uint64_t hash,
           SlotTable::Arrival arrival = SlotTable::Arrival::kAny);

  Shared shared_;
  uint8_t number_;
  KeyObserver* observer_ = nullptr;
  std::unique_ptr<Slots> slots_;
  DeadlineIndex deadlines_;
  // The earliest deadline of each collection whose elements have deadlines.
  MergingSet<Deadline, Earlier> element_deadlines_;
  __int128 deadline_sum_ = 0;
  size_t count_ = 0;
  std::array<size_t, kSlots / kSlotsInGroup> in_group_{};  // keys
  size_t record_bytes_ = 0;
  size_t volatile_bytes_ = 0;
  uint64_t data_bytes_ = 0;
  Position freed_to_;
  std::array<uint64_t, kSlots / 64> occupied_{};  // a bit for each slot that has keys
};

}  // namespace kvorum::store
