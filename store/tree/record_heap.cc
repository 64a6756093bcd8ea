// SPDX-License-Identifier: Apache-2.0
#include "store/tree/record_heap.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <new>

#include "base/check.h"
#include "base/out_of_memory.h"
#include "store/tree/poison.h"

namespace kvorum::store {

namespace {

using block_sizes::kSlabBytes;

// jemalloc has four size classes for each power of two, and adds a page to each large block.
size_t RoundingOfLarge(size_t bytes) {
  constexpr size_t kPageBytes = 4096;
  const size_t step = std::bit_floor(bytes) / 4;
  return ((0 - bytes) & (step - 1)) + kPageBytes;
}

size_t RoundingOf(size_t bytes) {
  if (bytes <= block_sizes::kMostFineBytes) [[likely]]
    return 0;
  if (bytes > RecordHeap::kMostSlabBytes) return RoundingOfLarge(bytes);
  return block_sizes::kBytes[block_sizes::ClassOf(bytes)] - bytes;
}

uint32_t BlocksInSlab(size_t size) { return block_sizes::kSlabRoom / block_sizes::kBytes[size]; }

}  // namespace

struct RecordHeap::Slab {
  Slab* next = nullptr;  // in the list of slabs with room
  Slab* previous = nullptr;
  void* freed = nullptr;  // each block links to the one that was freed before it
  uint32_t used = 0;      // blocks in use
  uint32_t untouched = block_sizes::kSlabHeaderBytes;
  RecordHeap* heap = nullptr;
  SlabPool::Number number = 0;
  uint8_t size = 0;  // the class
  bool drains = false;

  static Slab* Of(const void* block) {
    return reinterpret_cast<Slab*>(reinterpret_cast<uintptr_t>(block) & ~(kSlabBytes - 1));
  }
  [[nodiscard]] bool HasRoom(size_t bytes) const {
    return freed != nullptr || untouched + bytes <= kSlabBytes;
  }
  [[nodiscard]] bool HasRoom() const { return HasRoom(block_sizes::kBytes[size]); }

  // Under ASan, free blocks must not be touched.
  void* Take(size_t bytes) {
    ++used;
    if (freed == nullptr) {
      void* const block = reinterpret_cast<char*>(this) + untouched;
      untouched += static_cast<uint32_t>(bytes);
      ASAN_UNPOISON_MEMORY_REGION(block, bytes);
      return block;
    }
    void* const block = freed;
    ASAN_UNPOISON_MEMORY_REGION(block, bytes);
    std::memcpy(static_cast<void*>(&freed), block, sizeof(freed));
    return block;
  }

  void GiveBack(void* block, size_t bytes) {
    std::memcpy(block, static_cast<const void*>(&freed), sizeof(freed));
    ASAN_POISON_MEMORY_REGION(block, bytes);
    freed = block;
    --used;
  }
};

RecordHeap& RecordHeap::Of(const void* place) { return *Slab::Of(place)->heap; }

RecordHeap::~RecordHeap() { KV_CHECK(blocks_ == 0); }

RecordHeap::Slab* RecordHeap::NewSlab(size_t size) {
  static_assert(sizeof(Slab) <= block_sizes::kSlabHeaderBytes);
  const SlabPool::Number number = pool_.Take();
  auto* const slab = new (pool_.PlaceOf(number))
      Slab{.heap = this, .number = number, .size = static_cast<uint8_t>(size)};
  ASAN_POISON_MEMORY_REGION(slab + 1, kSlabBytes - sizeof(Slab));
  if (++sizes_[size].slabs > 1) ++surplus_slabs_;
  Link(slab);
  return slab;
}

void RecordHeap::Release(Slab* slab) {
  slab->drains ? SetDraining(slab, false) : Unlink(slab);
  if (--sizes_[slab->size].slabs > 0) --surplus_slabs_;
  pool_.GiveBack(slab->number);
}

void RecordHeap::Link(Slab* slab) {
  Slab*& first = sizes_[slab->size].with_room;
  slab->previous = nullptr;
  slab->next = first;
  if (first != nullptr) first->previous = slab;
  first = slab;
}

void RecordHeap::Unlink(Slab* slab) {
  (slab->previous != nullptr ? slab->previous->next : sizes_[slab->size].with_room) = slab->next;
  if (slab->next != nullptr) slab->next->previous = slab->previous;
}

void* RecordHeap::Allocate(size_t bytes) {
  bytes_ += bytes;
  rounding_bytes_ += RoundingOf(bytes);
  ++blocks_;
  if (bytes > kMostSlabBytes) return AllocateOrEnd([&] { return std::malloc(bytes); });
  const size_t size = block_sizes::ClassOf(bytes);
  ++sizes_[size].blocks;
  Slab* const slab = sizes_[size].with_room != nullptr ? sizes_[size].with_room : NewSlab(size);
  if (size_t{++sizes_[size].in_last} * block_sizes::kBytes[size] > block_sizes::kSlabRoom) {
    sizes_[size].in_last = 1;
    --surplus_slabs_;
  }
  void* const block = slab->Take(block_sizes::kBytes[size]);
  if (!slab->HasRoom(block_sizes::kBytes[size])) Unlink(slab);
  return block;
}

void RecordHeap::Free(void* place, size_t bytes) {
  bytes_ -= bytes;
  rounding_bytes_ -= RoundingOf(bytes);
  --blocks_;
  if (bytes > kMostSlabBytes) {
    std::free(place);
    return;
  }
  const size_t size = block_sizes::ClassOf(bytes);
  --sizes_[size].blocks;
  if (--sizes_[size].in_last == 0 && sizes_[size].blocks > 0) {
    sizes_[size].in_last = BlocksInSlab(size);
    ++surplus_slabs_;
  }
  freed_bytes_ += block_sizes::kBytes[size];
  Slab* const slab = Slab::Of(place);
  if (!slab->HasRoom(block_sizes::kBytes[size]) && !slab->drains) Link(slab);
  slab->GiveBack(place, block_sizes::kBytes[size]);
  if (slab->used > 0) return;
  const bool alone = slab->previous == nullptr && slab->next == nullptr;
  if (slab->drains || !alone) Release(slab);
}

void* RecordHeap::Resize(void* place, size_t bytes, size_t new_bytes) {
  if (bytes > kMostSlabBytes && new_bytes > kMostSlabBytes) {
    bytes_ += new_bytes - bytes;
    rounding_bytes_ += RoundingOf(new_bytes) - RoundingOf(bytes);
    return AllocateOrEnd([&] { return std::realloc(place, new_bytes); });
  }
  void* const resized = Allocate(new_bytes);
  std::memcpy(resized, place, std::min(bytes, new_bytes));
  Free(place, bytes);
  return resized;
}

// ---- compaction ---------------------------------------------------------------------------------

// A size keeps one slab without blocks, as in Free.
size_t RecordHeap::NeededSlabs(size_t size) const {
  return (std::max<size_t>(sizes_[size].blocks, 1) - 1) / BlocksInSlab(size) + 1;
}

RecordHeap::Slab* RecordHeap::InUse(SlabPool::Number number) const {
  return pool_.IsInUse(number) ? Slab::Of(pool_.PlaceOf(number)) : nullptr;
}

void RecordHeap::DrainIfSurplus(SlabPool::Number number, size_t quarters) {
  const Slab* const slab = InUse(number);
  if (slab == nullptr || !slab->HasRoom()) return;
  const Size& size = sizes_[slab->size];
  const bool is_sparse = 4 * size_t{slab->used} <= quarters * BlocksInSlab(slab->size);
  if (is_sparse && size.slabs - size.draining > NeededSlabs(slab->size)) Drain(number);
}

void RecordHeap::Drain(SlabPool::Number number) {
  Slab* const slab = InUse(number);
  if (slab == nullptr || slab->drains) return;
  if (slab->used == 0) return Release(slab);
  if (slab->HasRoom()) Unlink(slab);
  SetDraining(slab, true);
}

void RecordHeap::Reopen(SlabPool::Number number) {
  if (!pool_.IsInUse(number) || !IsDraining(pool_.PlaceOf(number))) return;
  Slab* const slab = InUse(number);
  SetDraining(slab, false);
  if (slab->HasRoom()) Link(slab);
}

void RecordHeap::SetDraining(Slab* slab, bool drains) {
  const uintptr_t address = reinterpret_cast<uintptr_t>(slab) / kSlabBytes;
  slab->drains = drains;
  if (drains) {
    draining_.insert(address);
    ++sizes_[slab->size].draining;
  } else {
    draining_.erase(address);
    --sizes_[slab->size].draining;
  }
}

}  // namespace kvorum::store
