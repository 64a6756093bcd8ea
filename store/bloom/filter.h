// SPDX-License-Identifier: Apache-2.0
//
// The value of a Bloom filter's key.
//
//   filter ---> directory: shape, layers, pages ---> page: owners, bits
//
// The directory and the pages count their owners. So Share is O(1), and the first change after it
// copies the directory and the pages that it touches. A page of zeroes is null. Each layer begins a
// page, and its last page is short.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "store/bloom/layout.h"
#include "store/tree/collection.h"

namespace kvorum::store::bloom {

class Filter final : public CollectionOf<Filter> {
 public:
  static constexpr Type kType{8};

  [[nodiscard]] const Shape& shape() const;
  [[nodiscard]] std::span<const Layer> layers() const;
  [[nodiscard]] uint64_t bytes() const { return bytes_; }  // of all layers' bits
  [[nodiscard]] uint64_t items() const;
  [[nodiscard]] bool Has(const Probes& item) const;
  // Appends bytes of a layer.
  void ReadBits(size_t layer, uint64_t offset, uint64_t count, std::string& out) const;
  // Finds the byte with this offset among those of all layers, and makes the offset relative to its
  // layer. layers().size(): there is none.
  [[nodiscard]] size_t LayerAt(uint64_t& offset) const;

  // For an empty filter. The layers must be valid. Their bits are zero.
  void Begin(const Shape& shape, std::span<const Layer> layers);
  void AddLayer(const Layer& layer);
  // Into the last layer.
  void Add(const Probes& item);
  // They must fit into the layer.
  void WriteBits(size_t layer, uint64_t offset, std::string_view bits);

  // DataBytes, beside the bits.
  static constexpr size_t kLayerWeight = 128;

  // --- Collection.
  [[nodiscard]] std::string_view EncodingName() const override { return "raw"; }
  [[nodiscard]] size_t size() const override { return layers().size(); }
  [[nodiscard]] bool empty() const override { return directory_ == nullptr; }
  // With the null pages, so that a later BF.ADD needs no more.
  [[nodiscard]] size_t MemoryBytes() const override;
  [[nodiscard]] size_t DataBytes() const override { return bytes_ + kLayerWeight * size(); }
  [[nodiscard]] uint64_t Fingerprint() const override;
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const override;
  bool Load(std::string_view part) override;
  bool FinishLoad() override { return !empty(); }
  bool Extend(std::string_view part, bool /*is_first*/) override { return Load(part); }
  void ShareTo(Filter& copy);
  void FreeTrees();
  [[nodiscard]] TreeList trees() override { return {}; }
  bool CompactSome(Progress& progress, CompactionBudget& budget) override;

 private:
  struct Page;
  struct Directory;

  // Replaces the directory by one of its own, which has these layers, too.
  void CopyDirectory(std::span<const Layer> more);
  void Release(Directory* directory);
  void Release(Page* page);
  Page* CopyOf(const Page& page);
  // `offset` is a byte of the layer. `first_page` is the layer's. The directory must be its own.
  uint64_t& WritableWord(const Layer& layer, size_t first_page, uint64_t offset);
  void SetWord(size_t layer, size_t first_page, uint64_t offset, uint64_t word);
  [[nodiscard]] uint64_t WordAt(size_t first_page, uint64_t offset) const;
  [[nodiscard]] size_t FirstPageOf(size_t layer) const;
  void SaveLayout(std::string& out) const;
  bool LoadLayout(Reader& in);

  Directory* directory_ = nullptr;
  uint64_t bytes_ = 0;
  uint64_t sum_ = 0;  // of the hashes of all words that are not zero, with their places
};

}  // namespace kvorum::store::bloom
