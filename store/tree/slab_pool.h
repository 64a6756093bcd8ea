// SPDX-License-Identifier: Apache-2.0
//
// The slabs of a RecordHeap, and their memory. Slabs come in chunks of 2 MiB, aligned so that a
// block's address tells its slab. Chunks come in regions, which are mapped and advised as a whole,
// because Linux limits the mappings of a process. Regions grow with the pool.
//
//   cold: takes no memory -- Take --> in use -- GiveBack --> warm: unused -- CoolOne --> cold
//
// A large pool asks for huge pages. A record that is found by its hash also misses the processor's
// address cache, and the walk through the page tables costs as much as the record itself. A chunk
// has a hole if only some of its slabs were cooled. Its region then gets no new huge pages, or the
// kernel would fill the hole again. So holes are used before other cold slabs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "store/tree/block_sizes.h"

namespace kvorum::store {

class SlabPool {
 public:
  static constexpr size_t kChunkSlabs = 8;
  // From this size on the pool uses huge pages.
  static constexpr size_t kHugePagesFromBytes = size_t{64} << 20;

  // Names a slab. A number stays the same while its slab is in use.
  using Number = uint32_t;

  SlabPool() = default;
  SlabPool(const SlabPool&) = delete;
  SlabPool& operator=(const SlabPool&) = delete;
  ~SlabPool();

  // Without memory the process ends.
  Number Take();
  void GiveBack(Number slab);
  // Returns the memory of a warm slab to the system. There must be one.
  void CoolOne();

  [[nodiscard]] char* PlaceOf(Number slab) const {
    return chunks_[slab / kChunkSlabs].place + slab % kChunkSlabs * block_sizes::kSlabBytes;
  }
  // All numbers are below this one.
  [[nodiscard]] size_t end() const { return chunks_.size() * kChunkSlabs; }
  [[nodiscard]] bool IsInUse(Number slab) const {
    return (chunks_[slab / kChunkSlabs].in_use & BitOf(slab)) != 0;
  }
  [[nodiscard]] size_t in_use() const { return in_use_; }
  [[nodiscard]] size_t warm() const { return warm_.size(); }

  // From now on the pool asks for huge pages. For existing chunks the system makes them when it has
  // time. Do not call it while a snapshot is loaded, because that needs memory at once: a virtual
  // machine may have to ask its host for each whole page (docs/decisions/0001-keyspace.md).
  void WantHugePages();

 private:
  static constexpr uint8_t kAllSlabs = UINT8_MAX;
  // With a bit for each slab.
  struct Chunk {
    char* place = nullptr;  // null: its region is not mapped
    uint32_t region = 0;
    uint8_t in_use = 0;
    uint8_t cold = kAllSlabs;
    bool has_hole = false;
  };
  // The numbers count chunks. A region is mapped while it has a live chunk.
  struct Region {
    uint32_t first = 0;
    uint32_t size = 0;
    uint32_t live = 0;  // not all of their slabs are cold
    uint32_t with_hole = 0;
    bool gets_huge_pages = false;
  };

  static uint8_t BitOf(Number slab) { return static_cast<uint8_t>(1U << (slab % kChunkSlabs)); }
  Number TakeCold();
  void AddRegion();
  void Map(Region& region);
  void Unmap(const Region& region);
  void SetHole(Chunk& chunk, bool has_hole);
  void AdviseHugePages(Region& region) const;

  std::vector<Region> regions_;
  std::vector<Chunk> chunks_;
  std::vector<Number> warm_;
  // Chunks. The lowest are used first, so that the last regions can become empty.
  std::set<uint32_t> partly_cold_;
  std::set<uint32_t> wholly_cold_;
  size_t in_use_ = 0;
  bool wants_huge_pages_ = false;
};

}  // namespace kvorum::store
