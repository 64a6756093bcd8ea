// SPDX-License-Identifier: Apache-2.0
#include "store/tree/slab_pool.h"

#include <sys/mman.h>

#include <bit>
#include <cstdlib>
#include <utility>

#include "base/out_of_memory.h"

namespace kvorum::store {
namespace {

constexpr size_t kChunkBytes = SlabPool::kChunkSlabs * block_sizes::kSlabBytes;

// If the system refuses, the process only uses more memory or more time.
void Advise(char* place, size_t bytes, int advice) { (void)madvise(place, bytes, advice); }

}  // namespace

SlabPool::~SlabPool() {
  for (const Chunk& chunk : chunks_) {
    if (chunk.has_huge_page) Advise(chunk.place, kChunkBytes, MADV_NOHUGEPAGE);
    std::free(chunk.place);
  }
}

SlabPool::Number SlabPool::Take() {
  Number slab = 0;
  if (warm_.empty()) {
    slab = TakeCold();
  } else {
    slab = warm_.back();
    warm_.pop_back();
  }
  chunks_[slab / kChunkSlabs].in_use |= BitOf(slab);
  ++in_use_;
  return slab;
}

SlabPool::Number SlabPool::TakeCold() {
  if (with_cold_.empty()) {
    with_cold_.push_back(static_cast<uint32_t>(chunks_.size()));
    chunks_.emplace_back();
  }
  Chunk& chunk = chunks_[with_cold_.back()];
  const auto slab =
      static_cast<Number>(with_cold_.back() * kChunkSlabs + std::countr_zero(chunk.cold));
  chunk.cold &= static_cast<uint8_t>(~BitOf(slab));
  if (chunk.cold == 0) with_cold_.pop_back();
  const bool is_new = chunk.place == nullptr;
  if (is_new) {
    chunk.place = static_cast<char*>(
        AllocateOrEnd([] { return std::aligned_alloc(kChunkBytes, kChunkBytes); }));
  }
  // Before the first byte is touched, the page comes at once.
  if (is_new || chunk.cold == 0) AskForHugePage(chunk);
  // A snapshot is being loaded. One call for all pages costs less than a fault for each.
  if (!wants_huge_pages_ && in_use_ * block_sizes::kSlabBytes >= kHugePagesFromBytes)
    Advise(PlaceOf(slab), block_sizes::kSlabBytes, MADV_POPULATE_WRITE);
  return slab;
}

void SlabPool::GiveBack(Number slab) {
  chunks_[slab / kChunkSlabs].in_use &= static_cast<uint8_t>(~BitOf(slab));
  --in_use_;
  warm_.push_back(slab);
}

void SlabPool::CoolOne() {
  const Number slab = warm_.back();
  warm_.pop_back();
  Chunk& chunk = chunks_[slab / kChunkSlabs];
  if (std::exchange(chunk.has_huge_page, false)) Advise(chunk.place, kChunkBytes, MADV_NOHUGEPAGE);
  if (chunk.cold == 0) with_cold_.push_back(slab / kChunkSlabs);
  chunk.cold |= BitOf(slab);
  if (chunk.cold != kAllSlabs) return Advise(PlaceOf(slab), block_sizes::kSlabBytes, MADV_DONTNEED);
  Advise(chunk.place, kChunkBytes, MADV_DONTNEED);
  std::free(std::exchange(chunk.place, nullptr));
}

void SlabPool::WantHugePages() {
  wants_huge_pages_ = true;
  for (Chunk& chunk : chunks_) {
    if (chunk.cold == 0) AskForHugePage(chunk);
  }
}

void SlabPool::AskForHugePage(Chunk& chunk) const {
  if (!wants_huge_pages_ || in_use_ * block_sizes::kSlabBytes < kHugePagesFromBytes) return;
  if (!std::exchange(chunk.has_huge_page, true)) Advise(chunk.place, kChunkBytes, MADV_HUGEPAGE);
}

}  // namespace kvorum::store
