// SPDX-License-Identifier: Apache-2.0
#include "store/tree/record_heap.h"

#include <gtest/gtest.h>
#include <sys/mman.h>

#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>
#include <vector>

#include "base/rng.h"

// Defined with the address sanitizer, whose allocator writes to memory before it returns it.
extern "C" void __asan_init() __attribute__((weak));  // NOLINT

namespace kvorum::store {
namespace {

constexpr size_t kSlab = size_t{256} << 10;

struct Block {
  char* place;
  size_t bytes;
  char fill;

  [[nodiscard]] bool Untouched() const {
    return std::string(place, bytes) == std::string(bytes, fill);
  }
};

TEST(RecordHeap, CountsTheSlabsThatPackingWouldFree) {
  for (const size_t bytes : {size_t{1000}, size_t{4096}, RecordHeap::kMostSlabBytes}) {
    const size_t in_slab =
        block_sizes::kSlabRoom / block_sizes::kBytes[block_sizes::ClassOf(bytes)];
    Rng rng(bytes);
    RecordHeap heap;
    std::vector<void*> blocks;
    for (int step = 0; step < 8000 && !HasFailure(); ++step) {
      if (blocks.empty() || rng.OneIn((step / 2000) % 2 == 0 ? 4 : 1, 6)) {
        blocks.push_back(heap.Allocate(bytes));
      } else {
        std::swap(blocks[rng.Below(blocks.size())], blocks.back());
        heap.Free(blocks.back(), bytes);
        blocks.pop_back();
      }
      if (rng.OneIn(1, 100))
        heap.Drain(static_cast<SlabPool::Number>(rng.Below(heap.pool().end())));
      const size_t slabs = heap.pool().in_use();
      const size_t needed = blocks.empty() ? 1 : (blocks.size() + in_slab - 1) / in_slab;
      EXPECT_EQ(heap.SurplusSlabs(), slabs == 0 ? 0 : slabs - needed) << bytes << ", step " << step;
    }
    for (void* const block : blocks) heap.Free(block, bytes);
  }
}

TEST(RecordHeap, BlocksAreAlignedAndDoNotTouch) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    Rng rng(seed);
    RecordHeap heap;
    std::vector<Block> blocks;
    for (int step = 0; step < 20000; ++step) {
      // Phases of growth and decay, so that slabs are filled, emptied, given back and made again.
      const bool grow = (step / 4000) % 2 == 0;
      if (blocks.empty() || rng.OneIn(grow ? 3 : 1, 4)) {
        const size_t bytes = rng.Below(seed % 2 == 0      ? 100
                                       : rng.OneIn(1, 50) ? 2 * RecordHeap::kMostSlabBytes
                                                          : 1024);
        auto* const place = static_cast<char*>(heap.Allocate(bytes));
        ASSERT_EQ(reinterpret_cast<uintptr_t>(place) % 8, 0U);
        blocks.push_back({place, bytes, static_cast<char>(rng.Below(256))});
        std::memset(place, blocks.back().fill, bytes);
        continue;
      }
      std::swap(blocks[rng.Below(blocks.size())], blocks.back());
      Block& block = blocks.back();
      ASSERT_TRUE(block.Untouched());
      if (rng.OneIn(1, 4)) {
        const size_t bytes = block.bytes + rng.Below(600);
        block.place = static_cast<char*>(heap.Resize(block.place, block.bytes, bytes));
        ASSERT_TRUE(block.Untouched()) << "the old bytes move along";
        block.bytes = bytes;
        std::memset(block.place, block.fill, bytes);
        continue;
      }
      heap.Free(block.place, block.bytes);
      blocks.pop_back();
    }
    for (const Block& block : blocks) {
      ASSERT_TRUE(block.Untouched());
      heap.Free(block.place, block.bytes);
    }
  }
}

TEST(RecordHeap, SizesDifferByEightBytes) {
  RecordHeap heap;
  std::vector<void*> blocks;
  while (heap.SlabBytes() < 4 * kSlab) blocks.push_back(heap.Allocate(81));
  EXPECT_EQ(blocks.size(), 3 * ((kSlab - 64) / 88) + 1) << "and a slab's own takes 64";
  for (void* block : blocks) heap.Free(block, 81);
}

TEST(RecordHeap, NoBlockTakesMoreThanASeventhBeyondItsSize) {
  for (size_t bytes = 64; bytes <= RecordHeap::kMostSlabBytes; ++bytes) {
    const size_t block = block_sizes::kBytes[block_sizes::ClassOf(bytes)];
    ASSERT_GE(block, bytes);
    ASSERT_LE(kSlab / (block_sizes::kSlabRoom / block), bytes * 1146 / 1000) << bytes;
  }
}

TEST(RecordHeap, TheAllocatorsPageCountsForLargeBlocks) {
  RecordHeap heap;
  void* const block = heap.Allocate(40'000);
  EXPECT_EQ(heap.rounding_bytes(), 960U + 4096);
  heap.Free(block, 40'000);
}

TEST(RecordHeap, EmptySlabsAreGivenBackButOne) {
  RecordHeap heap;
  std::vector<void*> blocks;
  for (int i = 0; i < 20000; ++i) blocks.push_back(heap.Allocate(64));
  const size_t full = heap.SlabBytes();
  // Frees every second block. All slabs are half full, none is empty, and new blocks fit in.
  for (size_t i = 0; i < blocks.size(); i += 2) heap.Free(blocks[i], 64);
  EXPECT_EQ(heap.SlabBytes(), full);
  for (size_t i = 0; i < blocks.size(); i += 2) blocks[i] = heap.Allocate(64);
  EXPECT_EQ(heap.SlabBytes(), full);
  for (void* block : blocks) heap.Free(block, 64);
  EXPECT_EQ(heap.SlabBytes(), kSlab) << "one stays: the next key need not make it anew";
}

// Frees blocks in any order, so that chunks are created, emptied and created again.
TEST(RecordHeap, ALargeHeapTakesItsSlabsFromChunks) {
  constexpr size_t kBytes = 512;
  constexpr size_t kLarge = SlabPool::kHugePagesFromBytes + 24 * kSlab;
  Rng rng(1);
  RecordHeap heap;
  std::vector<void*> blocks;
  for (int wave = 0; wave < 2; ++wave) {
    if (wave == 1) heap.pool().WantHugePages();  // some chunks exist already, others come later
    while (heap.SlabBytes() < kLarge) {
      blocks.push_back(heap.Allocate(kBytes));
      std::memset(blocks.back(), 'x', kBytes);
    }
    for (size_t i = blocks.size() - 1; i > 0; --i) std::swap(blocks[i], blocks[rng.Below(i + 1)]);
    const size_t kept = wave == 0 ? blocks.size() / 8 : 0;
    while (blocks.size() > kept) {
      heap.Free(blocks.back(), kBytes);
      blocks.pop_back();
      if (heap.pool().warm() > 3) heap.pool().CoolOne();
    }
  }
  EXPECT_EQ(heap.SlabBytes(), kSlab);
  // Frees the first slabs of each size last, so that the remaining ones are in chunks.
  while (heap.SlabBytes() < kLarge) blocks.push_back(heap.Allocate(kBytes));
  while (heap.SlabBytes() > 2 * kSlab) {
    heap.Free(blocks.front(), kBytes);
    std::swap(blocks.front(), blocks.back());
    blocks.pop_back();
  }
  for (void* block : blocks) heap.Free(block, kBytes);
}

// The huge pages of this process.
size_t HugePageBytes() {
  std::ifstream rollup("/proc/self/smaps_rollup");
  for (std::string word; rollup >> word;) {
    size_t kilobytes = 0;
    if (word == "AnonHugePages:" && rollup >> kilobytes) return kilobytes << 10;
  }
  return 0;
}

// Once, huge pages were requested after the first touch. They came minutes later, or never.
TEST(RecordHeap, NewChunksAreHugePagesFromTheBeginning) {
  if (&__asan_init != nullptr) GTEST_SKIP() << "no memory is untouched here";
  constexpr size_t kHuge = size_t{2} << 20;
  constexpr size_t kTries = 100;  // the allocator may reuse memory that was touched before
  const size_t none = HugePageBytes();
  size_t some = none;
  std::vector<void*> tries;
  while (some == none && tries.size() < kTries) {
    tries.push_back(std::aligned_alloc(kHuge, kHuge));
    (void)madvise(tries.back(), kHuge, MADV_HUGEPAGE);
    std::memset(tries.back(), 'x', kHuge);
    some = HugePageBytes();
  }
  RecordHeap heap;
  heap.pool().WantHugePages();
  std::vector<void*> blocks;
  while (heap.SlabBytes() < SlabPool::kHugePagesFromBytes + 16 * kHuge) {
    blocks.push_back(heap.Allocate(512));
  }
  const size_t more = HugePageBytes();
  for (void* block : blocks) heap.Free(block, 512);
  for (void* place : tries) std::free(place);
  if (some == none) {
    GTEST_SKIP() << "this system gives none to who asks in time";
  }
  EXPECT_GT(more, some);
}

// No slab is touched, so the 8 GiB take only addresses.
TEST(SlabPool, MappingsStayFewWhenThePoolGrowsAndGetsHoles) {
  if (&__asan_init != nullptr) GTEST_SKIP() << "the shadow memory would take a gigabyte";
  const auto mappings = [] {
    std::ifstream maps("/proc/self/maps");
    return std::count(std::istreambuf_iterator<char>(maps), {}, '\n');
  };
  const auto before = mappings();
  SlabPool pool;
  pool.WantHugePages();
  std::vector<SlabPool::Number> slabs((size_t{8} << 30) / kSlab);
  for (SlabPool::Number& slab : slabs) slab = pool.Take();
  const size_t end = pool.end();
  for (const size_t run : {size_t{1}, SlabPool::kChunkSlabs, slabs.size() / 3}) {
    const auto goes = [run](size_t i) { return i % (run + 3 * SlabPool::kChunkSlabs) < run; };
    for (size_t i = 0; i < slabs.size(); ++i) {
      if (goes(i)) pool.GiveBack(slabs[i]);
    }
    while (pool.warm() > 0) pool.CoolOne();
    EXPECT_LT(mappings() - before, 150) << run;
    for (size_t i = 0; i < slabs.size(); ++i) {
      if (goes(i)) slabs[i] = pool.Take();
    }
    EXPECT_EQ(pool.end(), end);
  }
}

TEST(RecordHeapDeathTest, LeakedBlock) {
  EXPECT_DEATH(
      {
        RecordHeap heap;
        (void)heap.Allocate(10);
      },
      "blocks_");
}

}  // namespace
}  // namespace kvorum::store
