// SPDX-License-Identifier: Apache-2.0
//
// The records of one slot: an extendible hash table (Fagin, Nievergelt, Pippenger and Strong,
// "Extendible hashing", 1979), in eight bytes when empty.
//
//   empty          a small slot              a larger slot
//   [ null ]       [ page ]                  [ directory | 1 ]
//                                               depth 2
//                                               00 -> page, depth 2, hashes 00...
//                                               01 -> page, depth 2, hashes 01...
//                                               10 -> page, depth 1, hashes 1....
//                                               11 ---^
//
//   page: | count 4 | capacity 26 bits, depth 6 | fingerprints, padded to 8 | Record* x capacity |
//
// The directory is indexed by the top bits of the key's hash. A full page splits alone. If its
// depth is the directory's, the directory doubles by copying pointers. So nothing is ever rehashed
// as a whole, and the longest pause of an insert is one copy of a directory, which
// kMaxDirectoryDepth bounds. The directory doubles only when it has kRecordsPerEntry records for
// each of its entries. Until then, and at the depth limit, a full page grows instead. So the
// directory takes a byte per key, and a flood of equal hashes makes only one page large.
//
// Pages lie in hash order. So "everything from this hash on" is a position that stays valid through
// every split, merge and copy. SCAN and the snapshot use it (VisitPage).
//
// Why not absl::flat_hash_map for each slot: it rehashes a slot at once, wastes half its capacity
// on small slots, and has no stable order. See docs/decisions/0001-keyspace.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "store/keyspace/limits.h"
#include "store/keyspace/record.h"
#include "store/tree/compaction_budget.h"

namespace kvorum::store {

// The hash that places a key within its slot. The slot itself comes from CRC16, which says nothing
// about this hash.
class KeyHash {
 public:
  explicit KeyHash(uint64_t seed) : seed_(seed) {}
  uint64_t operator()(std::string_view key) const;
  [[nodiscard]] uint64_t seed() const { return seed_; }

 private:
  uint64_t seed_;
};

// Owns its pages and directory, not the records. The caller passes the same heap each time, and
// leaves the table empty.
class SlotTable {
 public:
  SlotTable() = default;
  SlotTable(const SlotTable&) = delete;
  SlotTable& operator=(const SlotTable&) = delete;

  // The place of the record of `key`, or nullptr. Valid until the next Insert or Erase. A new
  // record with the same key may be stored through it.
  [[nodiscard]] Record** Find(std::string_view key, uint64_t hash) const;
  // The record for which `fits` is true, among those whose hash has these upper bits and this
  // lowest byte. nullptr: there is none.
  template <class Fits>
  [[nodiscard]] const Record* FindAt(uint64_t hash, Fits fits) const {
    if (root_ == 0) return nullptr;
    const Page* const page = PageOf(hash);
    for (uint32_t i = 0; i < page->count; ++i) {
      if (page->fingerprints()[i] != Fingerprint(hash)) continue;
      if (const Record* const record = page->records()[i]; fits(*record)) return record;
    }
    return nullptr;
  }
  struct Probe {
    const SlotTable* table;
    uint64_t hash;
    Record* const* place;  // set by Prefetch: probably the key's, or null
  };
  // Asks the processor to fetch the memory that Find will read. Each step needs the memory of the
  // step before, so all probes go through one step before the next. Returns those of them
  // whose table has records, in place of the first ones.
  static std::span<const Probe> Prefetch(std::span<Probe> probes);
  // The key must not be there. kSorted: many keys come in hash order (a load). The directory grows
  // with the number of records, so for the first pages it is always too shallow, and pages that are
  // not touched again would stay large. With kSorted they are split when the directory doubles.
  enum class Arrival : uint8_t { kAny, kSorted };
  void Insert(RecordHeap& heap, Record* record, uint64_t hash, const KeyHash& key_hash,
              Arrival arrival = Arrival::kAny);
  // `place` comes from Find with the same hash. Does not free the record.
  void Erase(RecordHeap& heap, Record** place, uint64_t hash, const KeyHash& key_hash);
  // Forgets all records, without freeing them.
  void Clear(RecordHeap& heap);
  // Moves the directory and the page with `hash` out of draining slabs. Returns the places of that
  // page's records. The table must not be empty.
  std::span<Record*> CompactPage(RecordHeap& heap, uint64_t hash, CompactionBudget& budget);
  void Swap(SlotTable& other) { std::swap(root_, other.root_); }

  [[nodiscard]] bool empty() const { return root_ == 0; }
  [[nodiscard]] size_t size() const;
  // The bytes of pages and directory.
  [[nodiscard]] size_t MemoryBytes() const;

  // Calls visit(Record*) for each record of the page with `from`, also for those with a smaller
  // hash. Returns where the next page begins, 0 after the last one. The table must not change
  // meanwhile.
  template <class Visit>
  uint64_t VisitPage(uint64_t from, Visit visit) const {
    if (root_ == 0) return 0;
    const Page* page = PageOf(from);
    for (uint32_t i = 0; i < page->count; ++i) visit(page->records()[i]);
    if (page->depth == 0) return 0;
    const unsigned shift = 64 - page->depth;
    return ((from >> shift) + 1) << shift;  // wraps to 0 behind the last page
  }

  // Whether `hash` is the beginning of a page.
  [[nodiscard]] bool PageBeginsAt(uint64_t hash) const {
    const uint32_t depth = root_ == 0 ? 0 : PageOf(hash)->depth;
    return depth == 0 ? hash == 0 : hash << depth == 0;
  }
  // Asks the processor to fetch so many pages, from the one with `from` on.
  void PrefetchPages(uint64_t from, size_t pages) const;

 private:
  struct Page {
    uint32_t count;
    uint32_t capacity : 26;
    uint32_t depth : 6;

    static size_t BytesFor(uint32_t capacity);
    uint8_t* fingerprints() { return reinterpret_cast<uint8_t*>(this + 1); }
    [[nodiscard]] const uint8_t* fingerprints() const {
      return reinterpret_cast<const uint8_t*>(this + 1);
    }
    Record** records() {
      return reinterpret_cast<Record**>(fingerprints() + ((capacity + 7U) & ~7U));
    }
    [[nodiscard]] Record* const* records() const { return const_cast<Page*>(this)->records(); }
    void Add(Record* record, uint64_t hash);
  };
  static_assert(sizeof(Page) == 8);

  struct Directory {
    uint32_t depth;    // at least 1
    uint32_t deepest;  // pages as deep as the directory
    uint64_t count;    // records
    static size_t BytesFor(uint32_t depth) { return sizeof(Directory) + (sizeof(Page*) << depth); }
    Page** pages() { return reinterpret_cast<Page**>(this + 1); }
  };

  static Page* NewPage(RecordHeap& heap, uint32_t capacity, uint32_t depth);
  static Directory* NewDirectory(RecordHeap& heap, uint32_t depth);
  static void Free(RecordHeap& heap, Page* page) {
    heap.Free(page, Page::BytesFor(page->capacity));
  }
  static void Free(RecordHeap& heap, Directory* directory) {
    heap.Free(directory, Directory::BytesFor(directory->depth));
  }
  static uint8_t Fingerprint(uint64_t hash) { return static_cast<uint8_t>(hash); }

  [[nodiscard]] bool has_directory() const { return (root_ & 1) != 0; }
  [[nodiscard]] Directory* directory() const { return reinterpret_cast<Directory*>(root_ - 1); }
  [[nodiscard]] Page* PageOf(uint64_t hash) const {
    if (!has_directory()) return reinterpret_cast<Page*>(root_);
    Directory* const d = directory();
    return d->pages()[hash >> (64 - d->depth)];
  }
  // Makes each directory entry that `page` covers point at `page`.
  void Link(Page* page, uint64_t hash);
  Page* WithCapacity(RecordHeap& heap, Page* page, uint64_t hash, uint32_t capacity);
  [[nodiscard]] bool MaySplit(const Page* page) const;
  void Split(RecordHeap& heap, Page* page, uint64_t hash, const KeyHash& key_hash);
  void DoubleDirectory(RecordHeap& heap);
  void SplitLargePages(RecordHeap& heap, const KeyHash& key_hash);
  void Shrink(RecordHeap& heap, Page* page, uint64_t hash, const KeyHash& key_hash);
  bool MergeWithBuddy(RecordHeap& heap, Page* page, uint64_t hash, const KeyHash& key_hash);
  void HalveDirectory(RecordHeap& heap);

  uintptr_t root_ = 0;  // null, Page*, or Directory* + 1
};

static_assert(sizeof(SlotTable) == 8);

}  // namespace kvorum::store
