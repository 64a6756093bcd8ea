// SPDX-License-Identifier: Apache-2.0
//
// The memory of a keyspace's records. A general allocator has blocks of 80 and 96 bytes and nothing
// between, so a record of 88 bytes would waste a tenth. Here sizes differ by eight bytes.
//
// After Bonwick, "The Slab Allocator" (1994). Blocks of one size fill slabs of 256 KiB, aligned so
// that a block's address tells its slab. Slabs with room are in a list for each size. A slab
// without blocks is given back, unless it is the only one of its size with room. Larger blocks than
// kMostSlabBytes come from the general allocator.
//
// A large heap takes its slabs from chunks of 2 MiB, and may ask for huge pages there. A record
// that is found by its hash also misses the processor's address cache. The walk through page tables
// costs as much as the record itself, on a virtual machine through the host's, too. A small heap
// does without chunks: they would only make it larger, because each size of record has a slab of
// its own.
//
//   slab | size, blocks in use, ... | block | block | freed, links | ... | never used yet |
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace kvorum::store {

// One thread at a time. The heap may be handed over with all its blocks, as a loaded snapshot is.
class RecordHeap {
 public:
  static constexpr size_t kMostSlabBytes = 512;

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

  // From now on the heap asks for huge pages. For existing chunks the system makes them when it has
  // time. Do not call it while a snapshot is loaded, because that needs memory at once: a virtual
  // machine may have to ask its host for each whole page (docs/decisions/0001-keyspace.md).
  void WantHugePages();

  // Nodes of trees that were given back and wait to be freed (PackedTree::FreeSome). They are here
  // because the code that gives a value back has its heap at hand. Must be empty at the end.
  struct Waiting {
    void* node;
    size_t height;
  };
  std::vector<Waiting>& waiting() { return waiting_; }

  // The bytes of all blocks in use, as they were asked for.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // About how much the general allocator adds to the large ones among them.
  [[nodiscard]] size_t rounding_bytes() const { return rounding_bytes_; }

  // The bytes of all slabs that have blocks or had some just now.
  [[nodiscard]] size_t SlabBytes() const;
  // From this size on the heap uses chunks.
  static constexpr size_t kChunksFromBytes = size_t{64} << 20;

 private:
  struct Slab;

  static constexpr size_t kStep = 8;
  static constexpr size_t kSizes = kMostSlabBytes / kStep + 1;

  // Sizes are counted in steps. An empty block takes a step, too, because it needs an address of
  // its own.
  static constexpr size_t SizeOf(size_t bytes) {
    return bytes == 0 ? 1 : (bytes + kStep - 1) / kStep;
  }
  // In place of a size: slabs of chunks that are not in use.
  static constexpr size_t kUnused = 0;

  Slab* NewSlab(size_t size);
  void Release(Slab* slab);
  void AddChunk();
  void FreeChunk(Slab* chunk);
  void Link(Slab* slab, size_t size);
  void Unlink(Slab* slab, size_t size);

  std::array<Slab*, kSizes> with_room_{};
  size_t slabs_ = 0;           // not the unused ones
  size_t unused_ = 0;          // slabs
  std::vector<Slab*> chunks_;  // by their first slabs
  std::vector<Waiting> waiting_;
  bool want_huge_pages_ = false;
  size_t blocks_ = 0;  // blocks in use, large ones included
  size_t bytes_ = 0;
  size_t rounding_bytes_ = 0;
};

}  // namespace kvorum::store
