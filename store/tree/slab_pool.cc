// SPDX-License-Identifier: Apache-2.0
#include "store/tree/slab_pool.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "base/out_of_memory.h"
#include "store/tree/poison.h"

namespace kvorum::store {
namespace {

constexpr size_t kChunkBytes = SlabPool::kChunkSlabs * block_sizes::kSlabBytes;

// If the system refuses, the process only uses more memory or more time.
void Advise(char* place, size_t bytes, int advice) { (void)madvise(place, bytes, advice); }

// `ulimit -d` and `ulimit -v` count the cold chunks of a region too, so regions stay small there.
size_t MostChunksInRegion() {
  constexpr size_t kRegionsInLimit = 512;
  rlim_t least = RLIM_INFINITY;
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit{};
    if (getrlimit(resource, &limit) == 0) least = std::min(least, limit.rlim_cur);
  }
  return std::max<size_t>(least / kRegionsInLimit / kChunkBytes, 1);
}

// Keeps the upper end, which usually touches the previous region, so that the two can merge.
void* MapAligned(size_t bytes) {
  void* const mapped = mmap(nullptr, bytes + kChunkBytes, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (mapped == MAP_FAILED) return nullptr;
  const size_t behind = reinterpret_cast<uintptr_t>(mapped) % kChunkBytes;
  char* const place = static_cast<char*>(mapped) + (kChunkBytes - behind);
  (void)munmap(mapped, kChunkBytes - behind);
  if (behind != 0) (void)munmap(place + bytes, behind);
  return place;
}

}  // namespace

SlabPool::~SlabPool() {
  for (const Region& region : regions_) {
    if (region.live != 0) Unmap(region);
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
  if (partly_cold_.empty()) {
    if (wholly_cold_.empty()) AddRegion();
    Region& region = regions_[chunks_[*wholly_cold_.begin()].region];
    if (region.live++ == 0) Map(region);
    // Before the first byte is touched, the page comes at once.
    AdviseHugePages(region);
    partly_cold_.insert(wholly_cold_.extract(wholly_cold_.begin()));
  }
  const uint32_t number = *partly_cold_.begin();
  Chunk& chunk = chunks_[number];
  const auto slab = static_cast<Number>(number * kChunkSlabs + std::countr_zero(chunk.cold));
  chunk.cold &= static_cast<uint8_t>(~BitOf(slab));
  if (chunk.cold == 0) {
    partly_cold_.erase(number);
    SetHole(chunk, false);
  }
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
  const uint32_t number = slab / kChunkSlabs;
  Chunk& chunk = chunks_[number];
  chunk.cold |= BitOf(slab);
  if (chunk.cold != kAllSlabs) {
    partly_cold_.insert(number);
    SetHole(chunk, true);
    // This splits a huge page. Otherwise the kernel keeps all of it while a part is mapped.
    Advise(PlaceOf(slab), block_sizes::kSlabBytes, MADV_COLD);
    return Advise(PlaceOf(slab), block_sizes::kSlabBytes, MADV_DONTNEED);
  }
  Advise(chunk.place, kChunkBytes, MADV_DONTNEED);
  wholly_cold_.insert(partly_cold_.extract(number));
  SetHole(chunk, false);
  if (Region& region = regions_[chunk.region]; --region.live == 0) Unmap(region);
}

void SlabPool::WantHugePages() {
  wants_huge_pages_ = true;
  for (Region& region : regions_) {
    if (region.live != 0) AdviseHugePages(region);
  }
}

// 512 GiB take about 180 regions.
void SlabPool::AddRegion() {
  constexpr size_t kGrowthShare = 16;
  const auto first = static_cast<uint32_t>(chunks_.size());
  const auto size = static_cast<uint32_t>(std::min(first / kGrowthShare + 1, MostChunksInRegion()));
  chunks_.resize(first + size, {.region = static_cast<uint32_t>(regions_.size())});
  regions_.push_back({first, size});
  for (uint32_t i = 0; i < size; ++i) wholly_cold_.insert(wholly_cold_.end(), first + i);
}

void SlabPool::Map(Region& region) {
  const size_t bytes = region.size * kChunkBytes;
  auto* const place = static_cast<char*>(AllocateOrEnd([bytes] { return MapAligned(bytes); }));
  for (uint32_t i = 0; i < region.size; ++i)
    chunks_[region.first + i].place = place + i * kChunkBytes;
  // The system's default may be huge pages for everything.
  Advise(place, bytes, MADV_NOHUGEPAGE);
  region.gets_huge_pages = false;
}

void SlabPool::Unmap(const Region& region) {
  ASAN_UNPOISON_MEMORY_REGION(chunks_[region.first].place, region.size * kChunkBytes);
  (void)munmap(chunks_[region.first].place, region.size * kChunkBytes);
  for (uint32_t i = 0; i < region.size; ++i) chunks_[region.first + i].place = nullptr;
}

void SlabPool::SetHole(Chunk& chunk, bool has_hole) {
  if (std::exchange(chunk.has_hole, has_hole) == has_hole) return;
  Region& region = regions_[chunk.region];
  has_hole ? ++region.with_hole : --region.with_hole;
  AdviseHugePages(region);
}

void SlabPool::AdviseHugePages(Region& region) const {
  const bool wanted = wants_huge_pages_ && region.with_hole == 0 &&
                      in_use_ * block_sizes::kSlabBytes >= kHugePagesFromBytes;
  if (std::exchange(region.gets_huge_pages, wanted) == wanted) return;
  Advise(chunks_[region.first].place, region.size * kChunkBytes,
         wanted ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
}

}  // namespace kvorum::store
