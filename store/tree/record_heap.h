// SPDX-License-Identifier: Apache-2.0
//
// The memory of a keyspace's records, tables and indexes. A general allocator has blocks of 80 and
// 96 bytes and nothing between, so a record of 88 bytes would waste a tenth. And it cannot say
// which blocks must move so that its memory becomes free.
//
// After Bonwick, "The Slab Allocator" (1994). Blocks of one size (store/tree/block_sizes.h) fill
// slabs of 256 KiB (store/tree/slab_pool.h). Slabs with room are in a list for each size. A slab
// without blocks is given back, unless it is the only one of its size with room. Larger blocks than
// kMostSlabBytes come from the general allocator.
//
//   slab | size, blocks in use, ... | block | block | freed, links | ... | never used yet |
//
// A slab may *drain*: nothing is allocated from it, and store/keyspace/compactor.h moves its blocks
// away. Only so many slabs of a size drain that their blocks fit into the others.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "store/tree/block_sizes.h"
#include "store/tree/slab_pool.h"

namespace kvorum::store {

// One thread at a time. The heap may be handed over with all its blocks, as a loaded snapshot is.
class RecordHeap {
 public:
  static constexpr size_t kMostSlabBytes = block_sizes::kMostBytes;

  RecordHeap() = default;
  RecordHeap(const RecordHeap&) = delete;
  RecordHeap& operator=(const RecordHeap&) = delete;
  // All blocks must have been given back.
  ~RecordHeap();

  // The heap of a block of at most kMostSlabBytes. `place` is any byte of the block.
  static RecordHeap& Of(const void* place);

  // Aligned to eight bytes. Never null: without memory the process ends.
  void* Allocate(size_t bytes);
  // `bytes` is the size that was asked for.
  void Free(void* place, size_t bytes);
  // Like realloc.
  void* Resize(void* place, size_t bytes, size_t new_bytes);

  // Nodes of trees that were given back and wait to be freed (PackedTree::FreeSome). They are here
  // because the code that gives a value back has its heap at hand. Must be empty at the end.
  struct Waiting {
    void* node;
    size_t height;
  };
  std::vector<Waiting>& waiting() { return waiting_; }

  // The bytes of all blocks in use, as they were asked for.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // About how much more the blocks above 512 bytes take.
  [[nodiscard]] size_t rounding_bytes() const { return rounding_bytes_; }
  // The bytes of all slabs that have blocks or had some just now.
  [[nodiscard]] size_t SlabBytes() const { return pool_.in_use() * block_sizes::kSlabBytes; }

  // --- Compaction.
  [[nodiscard]] SlabPool& pool() { return pool_; }
  [[nodiscard]] const SlabPool& pool() const { return pool_; }
  [[nodiscard]] size_t blocks() const { return blocks_; }
  // So many bytes of slabs were freed since the start.
  [[nodiscard]] uint64_t freed_bytes() const { return freed_bytes_; }
  // So many slabs would become unused if all blocks were packed.
  [[nodiscard]] size_t SurplusSlabs() const { return surplus_slabs_; }
  // Lets the slab drain if it is in use, has room, is at most `quarters` full, and its size has
  // slabs to spare.
  void DrainIfSurplus(SlabPool::Number number, size_t quarters);
  // For tests: the same without any condition but the first.
  void Drain(SlabPool::Number number);
  // The slab no longer drains, if it did.
  void Reopen(SlabPool::Number number);
  [[nodiscard]] size_t draining_slabs() const { return draining_.size(); }
  // `place` is any byte of any block. The block is not read.
  [[nodiscard]] bool IsDraining(const void* place) const {
    return draining_.contains(reinterpret_cast<uintptr_t>(place) / block_sizes::kSlabBytes);
  }

 private:
  struct Slab;
  struct Size {
    Slab* with_room = nullptr;
    size_t blocks = 0;
    uint32_t slabs = 0;
    uint32_t draining = 0;  // of these
    uint32_t in_last = 0;   // blocks in the last slab, if all were packed
  };

  Slab* NewSlab(size_t size);
  void Release(Slab* slab);
  [[nodiscard]] Slab* InUse(SlabPool::Number number) const;
  [[nodiscard]] size_t NeededSlabs(size_t size) const;
  void SetDraining(Slab* slab, bool drains);
  void Link(Slab* slab);
  void Unlink(Slab* slab);

  std::array<Size, block_sizes::kClasses> sizes_{};
  size_t blocks_ = 0;  // blocks in use, large ones included
  size_t bytes_ = 0;
  size_t rounding_bytes_ = 0;
  size_t surplus_slabs_ = 0;
  uint64_t freed_bytes_ = 0;
  SlabPool pool_;
  absl::flat_hash_set<uintptr_t> draining_;  // addresses, in units of slabs
  std::vector<Waiting> waiting_;
};

// For containers whose nodes lie in a RecordHeap.
template <class T>
class HeapAllocator {
 public:
  using value_type = T;

  explicit HeapAllocator(RecordHeap& heap) : heap_(&heap) {}
  template <class Other>
  explicit(false) HeapAllocator(const HeapAllocator<Other>& other) : heap_(&other.heap()) {}

  // NOLINTBEGIN(readability-identifier-naming): the standard names these.
  T* allocate(size_t count) { return static_cast<T*>(heap_->Allocate(count * sizeof(T))); }
  void deallocate(T* place, size_t count) { heap_->Free(place, count * sizeof(T)); }
  // NOLINTEND(readability-identifier-naming)
  [[nodiscard]] RecordHeap& heap() const { return *heap_; }
  friend bool operator==(HeapAllocator, HeapAllocator) = default;

 private:
  RecordHeap* heap_;
};

}  // namespace kvorum::store
