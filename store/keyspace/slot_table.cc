// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/slot_table.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/check.h"
#include "base/prefetch.h"

namespace kvorum::store {

namespace {

// With these capacities, a page has 48, 64, 80, 112, 128, 152, 192, 224 or 256 bytes.
constexpr uint32_t kCapacities[] = {4, 6, 8, 11, 13, 16, 20, 24, kPageRecords};
constexpr uint32_t kFirstCapacity = kCapacities[0];
constexpr uint32_t kMaxCapacity = (1U << 26) - 8;

// The directory doubles only when there are so many records for each of its entries.
constexpr uint64_t kRecordsPerEntry = 8;
// Two neighbours with so few records together become one page. It is half of a full page, so that a
// page near the limit does not split and merge again and again.
constexpr uint32_t kMergeRecords = kPageRecords / 2;

// The smallest capacity that holds `count`.
uint32_t CapacityFor(uint32_t count) {
  for (const uint32_t capacity : kCapacities) {
    if (count <= capacity) return capacity;
  }
  const uint32_t capacity = (count + std::max(count / 8, 4U) + 7U) & ~7U;
  KV_CHECK(capacity <= kMaxCapacity);
  return capacity;
}

}  // namespace

uint64_t KeyHash::operator()(std::string_view key) const {
  return XXH3_64bits_withSeed(key.data(), key.size(), seed_);
}

size_t SlotTable::Page::BytesFor(uint32_t capacity) {
  return sizeof(Page) + ((capacity + 7U) & ~size_t{7}) + size_t{capacity} * sizeof(Record*);
}

void SlotTable::Page::Add(Record* record, uint64_t hash) {
  fingerprints()[count] = Fingerprint(hash);
  records()[count] = record;
  ++count;
}

SlotTable::Page* SlotTable::NewPage(RecordHeap& heap, uint32_t capacity, uint32_t depth) {
  // Fingerprints are read eight at a time, also behind the last one.
  const size_t bytes = Page::BytesFor(capacity);
  auto* page = static_cast<Page*>(heap.Allocate(bytes));
  std::memset(page, 0, bytes - size_t{capacity} * sizeof(Record*));
  page->capacity = capacity & ((1U << 26) - 1);
  page->depth = depth & 63U;
  return page;
}

SlotTable::Directory* SlotTable::NewDirectory(RecordHeap& heap, uint32_t depth) {
  auto* directory = static_cast<Directory*>(heap.Allocate(Directory::BytesFor(depth)));
  directory->depth = depth;
  directory->deepest = 0;
  directory->count = 0;
  return directory;
}

Record** SlotTable::Find(std::string_view key, uint64_t hash) const {
  if (root_ == 0) return nullptr;
  Page* const page = PageOf(hash);
  const uint8_t* const fingerprints = page->fingerprints();
  Record** const records = page->records();
  constexpr uint64_t kOnes = 0x0101010101010101ULL;
  const uint64_t pattern = kOnes * Fingerprint(hash);
  for (uint32_t base = 0; base < page->count; base += 8) {
    uint64_t word = 0;
    std::memcpy(&word, fingerprints + base, sizeof(word));
    word ^= pattern;
    // Zero bytes become 0x80. A borrow may mark a wrong byte as well: the key comparison finds out.
    uint64_t hits = (word - kOnes) & ~word & (kOnes << 7);
    for (; hits != 0; hits &= hits - 1) {
      const uint32_t i = base + static_cast<uint32_t>(std::countr_zero(hits)) / 8;
      if (i < page->count && records[i]->key() == key) return &records[i];
    }
  }
  return nullptr;
}

std::span<const SlotTable::Probe> SlotTable::Prefetch(std::span<Probe> probes) {
  size_t count = 0;
  bool any_directory = false;
  for (const Probe& probe : probes) {
    if (probe.table->root_ == 0) continue;
    // The only page, or the directory.
    PrefetchLine(reinterpret_cast<const void*>(probe.table->root_ & ~uintptr_t{1}));
    any_directory |= probe.table->has_directory();
    probes[count++] = probe;
  }
  probes = probes.first(count);
  if (any_directory) {
    for (const Probe& probe : probes) {
      if (!probe.table->has_directory()) continue;
      Directory* const directory = probe.table->directory();
      PrefetchLine(
          static_cast<const void*>(&directory->pages()[probe.hash >> (64 - directory->depth)]));
    }
    for (const Probe& probe : probes) PrefetchLine(probe.table->PageOf(probe.hash));
  }
  for (Probe& probe : probes) {
    const Page* const page = probe.table->PageOf(probe.hash);
    const uint8_t* const first = page->fingerprints();
    const auto* const hit =
        static_cast<const uint8_t*>(std::memchr(first, Fingerprint(probe.hash), page->count));
    probe.place = hit == nullptr ? nullptr : &page->records()[hit - first];
    if (hit != nullptr) PrefetchLine(static_cast<const void*>(probe.place));
  }
  for (const Probe& probe : probes) {
    if (probe.place != nullptr) (*probe.place)->Prefetch();
  }
  return probes;
}

void SlotTable::PrefetchPages(uint64_t from, size_t pages) const {
  if (root_ == 0) return;
  const auto fetch = [](const Page* page) {
    constexpr size_t kLine = 64;
    for (size_t at = 0; at < Page::BytesFor(kPageRecords); at += kLine) {
      PrefetchLine(reinterpret_cast<const char*>(page) + at);
    }
  };
  if (!has_directory()) return fetch(reinterpret_cast<const Page*>(root_));
  const Page* last = nullptr;
  const uint64_t end = uint64_t{1} << directory()->depth;
  for (uint64_t i = from >> (64 - directory()->depth); i < end && pages > 0; ++i) {
    const Page* const page = directory()->pages()[i];
    if (page == last) continue;  // several entries point to it
    fetch(page);
    last = page;
    --pages;
  }
}

size_t SlotTable::size() const {
  if (root_ == 0) return 0;
  return has_directory() ? directory()->count : reinterpret_cast<Page*>(root_)->count;
}

size_t SlotTable::MemoryBytes() const {
  if (root_ == 0) return 0;
  if (!has_directory()) return Page::BytesFor(reinterpret_cast<Page*>(root_)->capacity);
  Directory* const d = directory();
  const size_t entries = size_t{1} << d->depth;
  size_t bytes = sizeof(Directory) + entries * sizeof(Page*);
  for (size_t i = 0; i < entries;) {
    const Page* page = d->pages()[i];
    bytes += Page::BytesFor(page->capacity);
    i += size_t{1} << (d->depth - page->depth);
  }
  return bytes;
}

void SlotTable::Clear(RecordHeap& heap) {
  if (root_ == 0) return;
  if (!has_directory()) {
    Free(heap, reinterpret_cast<Page*>(root_));
  } else {
    Directory* const d = directory();
    const size_t entries = size_t{1} << d->depth;
    for (size_t i = 0; i < entries;) {
      Page* page = d->pages()[i];
      i += size_t{1} << (d->depth - page->depth);
      Free(heap, page);
    }
    Free(heap, d);
  }
  root_ = 0;
}

std::span<Record*> SlotTable::CompactPage(RecordHeap& heap, uint64_t hash,
                                          CompactionBudget& budget) {
  if (has_directory() && heap.IsDraining(directory())) {
    const size_t bytes = Directory::BytesFor(directory()->depth);
    root_ = reinterpret_cast<uintptr_t>(heap.Resize(directory(), bytes, bytes)) + 1;
    budget.Moved(bytes);
  }
  Page* page = PageOf(hash);
  if (heap.IsDraining(page)) {
    page = WithCapacity(heap, page, hash, page->capacity);
    budget.Moved(Page::BytesFor(page->capacity));
  }
  return {page->records(), page->count};
}

void SlotTable::Link(Page* page, uint64_t hash) {
  if (!has_directory()) {
    root_ = reinterpret_cast<uintptr_t>(page);
    return;
  }
  Directory* const d = directory();
  const uint32_t free_bits = d->depth - page->depth;
  const size_t first = page->depth == 0 ? 0 : (hash >> (64 - page->depth)) << free_bits;
  std::fill_n(d->pages() + first, size_t{1} << free_bits, page);
}

SlotTable::Page* SlotTable::WithCapacity(RecordHeap& heap, Page* page, uint64_t hash,
                                         uint32_t capacity) {
  Page* const grown = NewPage(heap, capacity, page->depth);
  grown->count = page->count;
  std::memcpy(grown->fingerprints(), page->fingerprints(), page->count);
  std::memcpy(static_cast<void*>(grown->records()), static_cast<const void*>(page->records()),
              page->count * sizeof(Record*));
  Free(heap, page);
  Link(grown, hash);
  return grown;
}

bool SlotTable::MaySplit(const Page* page) const {
  if (page->count < kPageRecords) return false;
  if (!has_directory()) return true;
  const Directory* const d = directory();
  if (page->depth < d->depth) return true;
  return d->depth < kMaxDirectoryDepth && d->count >= (kRecordsPerEntry << (d->depth + 1));
}

void SlotTable::Insert(RecordHeap& heap, Record* record, uint64_t hash, const KeyHash& key_hash,
                       Arrival arrival) {
  if (root_ == 0) root_ = reinterpret_cast<uintptr_t>(NewPage(heap, kFirstCapacity, 0));
  Page* page = PageOf(hash);
  // A split may leave all records on one side. Then the loop asks again, one level deeper.
  while (page->count == page->capacity) {
    if (MaySplit(page)) {
      const bool doubles = has_directory() && page->depth == directory()->depth;
      Split(heap, page, hash, key_hash);
      if (doubles && arrival == Arrival::kSorted) SplitLargePages(heap, key_hash);
      page = PageOf(hash);
    } else {
      page = WithCapacity(heap, page, hash, CapacityFor(page->count + 1));
    }
  }
  page->Add(record, hash);
  if (has_directory()) ++directory()->count;
}

void SlotTable::SplitLargePages(RecordHeap& heap, const KeyHash& key_hash) {
  const uint32_t depth = directory()->depth;
  for (size_t i = 0; i < size_t{1} << depth;) {
    Page* const page = directory()->pages()[i];
    if (page->count > kPageRecords && page->depth < depth) {
      Split(heap, page, uint64_t{i} << (64 - depth),
            key_hash);  // the loop looks at its lower half again
    } else {
      i += size_t{1} << (depth - page->depth);
    }
  }
}

void SlotTable::DoubleDirectory(RecordHeap& heap) {
  if (!has_directory()) {
    Page* const page = reinterpret_cast<Page*>(root_);
    Directory* const d = NewDirectory(heap, 1);
    d->count = page->count;
    d->pages()[0] = page;
    d->pages()[1] = page;
    root_ = reinterpret_cast<uintptr_t>(d) + 1;
    return;
  }
  Directory* const old = directory();
  Directory* const d = NewDirectory(heap, old->depth + 1);
  d->count = old->count;
  for (size_t i = 0; i < size_t{1} << old->depth; ++i) {
    d->pages()[2 * i] = old->pages()[i];
    d->pages()[2 * i + 1] = old->pages()[i];
  }
  Free(heap, old);
  root_ = reinterpret_cast<uintptr_t>(d) + 1;
}

void SlotTable::Split(RecordHeap& heap, Page* page, uint64_t hash, const KeyHash& key_hash) {
  if (!has_directory() || page->depth == directory()->depth) DoubleDirectory(heap);
  const uint32_t depth = page->depth + 1U;
  const uint64_t bit = uint64_t{1} << (64 - depth);
  uint32_t ones = 0;
  for (uint32_t i = 0; i < page->count; ++i) {
    if ((key_hash(page->records()[i]->key()) & bit) != 0) ++ones;
  }
  Page* const low = NewPage(heap, CapacityFor(page->count - ones + 1), depth);
  Page* const high = NewPage(heap, CapacityFor(ones + 1), depth);
  for (uint32_t i = 0; i < page->count; ++i) {
    Record* const record = page->records()[i];
    const uint64_t record_hash = key_hash(record->key());
    ((record_hash & bit) != 0 ? high : low)->Add(record, record_hash);
  }
  Free(heap, page);
  Link(low, hash & ~bit);
  Link(high, hash | bit);
  if (depth == directory()->depth) directory()->deepest += 2;
}

void SlotTable::Erase(RecordHeap& heap, Record** place, uint64_t hash, const KeyHash& key_hash) {
  Page* const page = PageOf(hash);
  const auto i = static_cast<uint32_t>(place - page->records());
  KV_CHECK(i < page->count);
  --page->count;
  page->records()[i] = page->records()[page->count];
  page->fingerprints()[i] = page->fingerprints()[page->count];
  if (has_directory()) --directory()->count;
  if (size() == 0) {
    Clear(heap);
    return;
  }
  Shrink(heap, page, hash, key_hash);
}

void SlotTable::Shrink(RecordHeap& heap, Page* page, uint64_t hash, const KeyHash& key_hash) {
  while (page->depth > 0 && MergeWithBuddy(heap, page, hash, key_hash)) page = PageOf(hash);
  while (has_directory() && directory()->deepest == 0) HalveDirectory(heap);
  if (page->capacity > kFirstCapacity && page->count <= page->capacity / 2) {
    const uint32_t capacity = CapacityFor(page->count + 1);
    if (capacity < page->capacity) WithCapacity(heap, page, hash, capacity);
  }
}

bool SlotTable::MergeWithBuddy(RecordHeap& heap, Page* page, uint64_t hash,
                               const KeyHash& key_hash) {
  const uint64_t bit = uint64_t{1} << (64 - page->depth);
  Page* const buddy = PageOf(hash ^ bit);
  if (buddy->depth != page->depth || page->count + buddy->count > kMergeRecords) return false;
  if (page->depth == directory()->depth) directory()->deepest -= 2;
  Page* const merged = NewPage(heap, CapacityFor(page->count + buddy->count + 1), page->depth - 1U);
  for (const Page* from : {page, buddy}) {
    for (uint32_t i = 0; i < from->count; ++i) {
      merged->Add(from->records()[i], key_hash(from->records()[i]->key()));
    }
  }
  Free(heap, page);
  Free(heap, buddy);
  Link(merged, hash);
  return true;
}

// No page is as deep as the directory, so every second entry repeats the one before.
void SlotTable::HalveDirectory(RecordHeap& heap) {
  Directory* const old = directory();
  if (old->depth == 1) {
    root_ = reinterpret_cast<uintptr_t>(old->pages()[0]);
    Free(heap, old);
    return;
  }
  Directory* const d = NewDirectory(heap, old->depth - 1);
  d->count = old->count;
  for (size_t i = 0; i < size_t{1} << d->depth; ++i) {
    d->pages()[i] = old->pages()[2 * i];
    if (d->pages()[i]->depth == d->depth) ++d->deepest;
  }
  Free(heap, old);
  root_ = reinterpret_cast<uintptr_t>(d) + 1;
}

}  // namespace kvorum::store
