// SPDX-License-Identifier: Apache-2.0
#include "store/bloom/filter.h"

#include <xxhash.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>
#include <vector>

#include "base/deduct.h"
#include "base/prefetch.h"
#include "store/tree/block_sizes.h"

namespace kvorum::store::bloom {
namespace {

constexpr size_t kWordBytes = sizeof(uint64_t);
// With its header, a page fills a block of the heap.
constexpr size_t kPageBytes = block_sizes::kBytes[block_sizes::ClassOf(4096)] - kWordBytes;

size_t PagesOf(const Layer& layer) { return (layer.bytes + kPageBytes - 1) / kPageBytes; }

// The finalizer of splitmix64.
uint64_t HashOfWord(size_t layer, uint64_t offset, uint64_t word) {
  uint64_t hash = word + (layer * kMaxFilterBytes + offset / kWordBytes) * 0x9E3779B97F4A7C15;
  hash = (hash ^ hash >> 30) * 0xBF58476D1CE4E5B9;
  hash = (hash ^ hash >> 27) * 0x94D049BB133111EB;
  return word == 0 ? 0 : hash ^ hash >> 31;
}

}  // namespace

struct Filter::Page {
  uint32_t owners;
  uint32_t word_count;

  uint64_t* words() { return reinterpret_cast<uint64_t*>(this + 1); }
  [[nodiscard]] size_t BlockBytes() const { return sizeof(Page) + word_count * kWordBytes; }
};

struct Filter::Directory {
  uint64_t owners;
  uint32_t layer_count;
  uint32_t page_count;
  Shape shape;

  std::span<Layer> layers() { return {reinterpret_cast<Layer*>(this + 1), layer_count}; }
  std::span<Page*> pages() {
    return {reinterpret_cast<Page**>(layers().data() + layer_count), page_count};
  }
  [[nodiscard]] size_t BlockBytes() const {
    return sizeof(Directory) + layer_count * sizeof(Layer) + page_count * sizeof(void*);
  }
};

const Shape& Filter::shape() const { return directory_->shape; }

std::span<const Layer> Filter::layers() const {
  return empty() ? std::span<Layer>() : directory_->layers();
}

uint64_t Filter::items() const {
  uint64_t count = 0;
  for (const Layer& layer : layers()) count += layer.items;
  return count;
}

size_t Filter::MemoryBytes() const {
  if (empty()) return sizeof(*this);
  return sizeof(*this) + directory_->BlockBytes() + directory_->page_count * sizeof(Page) + bytes_;
}

size_t Filter::FirstPageOf(size_t layer) const {
  size_t page = directory_->page_count;
  for (const Layer& later : layers().subspan(layer)) page -= PagesOf(later);
  return page;
}

size_t Filter::LayerAt(uint64_t& offset) const {
  size_t layer = 0;
  for (; layer < size() && offset >= layers()[layer].bytes; ++layer)
    offset -= layers()[layer].bytes;
  return layer;
}

uint64_t Filter::WordAt(size_t first_page, uint64_t offset) const {
  Page* const page = directory_->pages()[first_page + offset / kPageBytes];
  return page == nullptr ? 0 : page->words()[offset % kPageBytes / kWordBytes];
}

// The newest layer has most of the items.
bool Filter::Has(const Probes& item) const {
  size_t first_page = directory_->page_count;
  for (size_t number = size(); number-- > 0;) {
    const Layer& layer = directory_->layers()[number];
    first_page -= PagesOf(layer);
    uint32_t found = 0;
    for (; found < layer.hashes; ++found) {
      const uint64_t bit = item.Position(found, layer);
      if ((WordAt(first_page, bit / 8) >> bit % 64 & 1) == 0) break;
    }
    if (found == layer.hashes) return true;
  }
  return false;
}

void Filter::ReadBits(size_t layer, uint64_t offset, uint64_t count, std::string& out) const {
  KV_CHECK(offset + count <= layers()[layer].bytes);
  const size_t first_page = FirstPageOf(layer);
  for (const uint64_t end = offset + count; offset < end;) {
    const size_t bytes = std::min(end - offset, kPageBytes - offset % kPageBytes);
    Page* const page = directory_->pages()[first_page + offset / kPageBytes];
    page == nullptr
        ? out.append(bytes, '\0')
        : out.append(reinterpret_cast<const char*>(page->words()) + offset % kPageBytes, bytes);
    offset += bytes;
  }
}

// ---- changes

void Filter::Begin(const Shape& shape, std::span<const Layer> layers) {
  CopyDirectory(layers);
  directory_->shape = shape;
}

void Filter::AddLayer(const Layer& layer) { CopyDirectory({&layer, 1}); }

void Filter::CopyDirectory(std::span<const Layer> more) {
  Directory* const old = directory_;
  Directory head = old != nullptr ? *old : Directory{};
  head.owners = 1;
  for (const Layer& layer : more) {
    ++head.layer_count;
    head.page_count += static_cast<uint32_t>(PagesOf(layer));
    bytes_ += layer.bytes;
  }
  KV_CHECK(head.layer_count <= kMaxLayers && bytes_ <= kMaxFilterBytes);
  directory_ = new (heap().Allocate(head.BlockBytes())) Directory(head);
  std::ranges::uninitialized_fill(directory_->pages(), nullptr);
  std::ranges::uninitialized_copy(more, directory_->layers().last(more.size()));
  if (old == nullptr) return;
  std::ranges::uninitialized_copy(old->layers(), directory_->layers());
  std::ranges::copy(old->pages(), directory_->pages().begin());
  if (old->owners == 1) return heap().Free(old, old->BlockBytes());
  --old->owners;
  for (Page* const page : old->pages()) {
    if (page != nullptr) ++page->owners;
  }
}

void Filter::Release(Page* page) {
  if (page == nullptr) return;
  Deduct(page->owners, 1);
  if (page->owners == 0) heap().Free(page, page->BlockBytes());
}

void Filter::Release(Directory* directory) {
  if (directory == nullptr) return;
  Deduct(directory->owners, 1);
  if (directory->owners > 0) return;
  for (Page* const page : directory->pages()) Release(page);
  heap().Free(directory, directory->BlockBytes());
}

Filter::Page* Filter::CopyOf(const Page& page) {
  auto* const copy =
      static_cast<Page*>(std::memcpy(heap().Allocate(page.BlockBytes()), &page, page.BlockBytes()));
  copy->owners = 1;
  return copy;
}

uint64_t& Filter::WritableWord(const Layer& layer, size_t first_page, uint64_t offset) {
  KV_CHECK(directory_->owners == 1 && offset < layer.bytes);
  Page*& page = directory_->pages()[first_page + offset / kPageBytes];
  if (page == nullptr) {
    const size_t bytes =
        std::min<uint64_t>(layer.bytes - offset / kPageBytes * kPageBytes, kPageBytes);
    const Page head{1, static_cast<uint32_t>((bytes + kWordBytes - 1) / kWordBytes)};
    page = new (heap().Allocate(head.BlockBytes())) Page(head);
    std::fill_n(page->words(), head.word_count, 0);
  } else if (page->owners > 1) {
    Release(std::exchange(page, CopyOf(*page)));
  }
  return page->words()[offset % kPageBytes / kWordBytes];
}

void Filter::SetWord(size_t layer, size_t first_page, uint64_t offset, uint64_t word) {
  const uint64_t old = WordAt(first_page, offset);
  if (word == old) return;
  sum_ += HashOfWord(layer, offset, word) - HashOfWord(layer, offset, old);
  WritableWord(directory_->layers()[layer], first_page, offset) = word;
}

void Filter::Add(const Probes& item) {
  if (directory_->owners > 1) CopyDirectory({});
  Layer& layer = directory_->layers().back();
  const size_t first_page = directory_->page_count - PagesOf(layer);
  // All bits are fetched at once, and so are the counts of their pages' owners.
  absl::InlinedVector<uint64_t, 16> bits(layer.hashes);
  for (uint32_t i = 0; i < layer.hashes; ++i) {
    bits[i] = item.Position(i, layer);
    Page* const page = directory_->pages()[first_page + bits[i] / 8 / kPageBytes];
    if (page == nullptr) continue;
    PrefetchLine(page);
    PrefetchLine(page->words() + bits[i] / 8 % kPageBytes / kWordBytes);
  }
  for (const uint64_t bit : bits) {
    SetWord(directory_->layer_count - 1, first_page, bit / 8,
            WordAt(first_page, bit / 8) | uint64_t{1} << bit % 64);
  }
  ++layer.items;
}

void Filter::WriteBits(size_t layer, uint64_t offset, std::string_view bits) {
  KV_CHECK(offset + bits.size() <= layers()[layer].bytes);
  if (directory_->owners > 1) CopyDirectory({});
  const size_t first_page = FirstPageOf(layer);
  while (!bits.empty()) {
    uint64_t word = WordAt(first_page, offset);
    const size_t skipped = offset % kWordBytes;
    const size_t bytes = bits.copy(reinterpret_cast<char*>(&word) + skipped, kWordBytes - skipped);
    SetWord(layer, first_page, offset, word);
    bits.remove_prefix(bytes);
    offset += bytes;
  }
}

void Filter::ShareTo(Filter& copy) {
  if (!empty()) ++directory_->owners;
  copy.directory_ = directory_;
  copy.bytes_ = bytes_;
  copy.sum_ = sum_;
}

void Filter::FreeTrees() { Release(std::exchange(directory_, nullptr)); }

bool Filter::CompactSome(Progress& progress, CompactionBudget& budget) {
  constexpr size_t kPagesAtOnce = 64;
  const auto move_directory = [&] {
    budget.Moved(directory_->BlockBytes());
    CopyDirectory({});
  };
  if (heap().IsDraining(directory_)) move_directory();
  const size_t end = std::min<size_t>(progress.rank + kPagesAtOnce, directory_->page_count);
  for (; progress.rank < end; ++progress.rank) {
    budget.Visited();
    if (!heap().IsDraining(directory_->pages()[progress.rank])) continue;
    if (directory_->owners > 1) move_directory();
    Page*& page = directory_->pages()[progress.rank];
    budget.Moved(page->BlockBytes());
    Release(std::exchange(page, CopyOf(*page)));
  }
  return progress.rank >= directory_->page_count;
}

// ---- snapshots (docs/formats/bloom.md)

void Filter::SaveLayout(std::string& out) const {
  PutU8(out, static_cast<uint8_t>(shape().origin));
  PutU8(out, shape().scales ? 1 : 0);
  PutU32(out, shape().expansion);
  PutFixed(out, shape().tightening);
  PutU8(out, shape().has_random_seed ? 1 : 0);
  if (shape().origin == Origin::kValkey) out.append(shape().seed.data(), shape().seed.size());
  PutVarint(out, size());
  for (const Layer& layer : layers()) {
    for (const uint64_t number : {layer.capacity, layer.items, layer.bits, layer.bytes})
      PutVarint(out, number);
    PutFixed(out, layer.error_rate);
    PutFixed(out, layer.bits_per_item);
    PutU32(out, layer.hashes);
  }
}

bool Filter::LoadLayout(Reader& in) {
  Shape shape{static_cast<Origin>(in.U8()), in.U8() != 0, in.U32(), in.Fixed<double>(),
              in.U8() != 0};
  if (shape.origin == Origin::kValkey)
    in.Take(shape.seed.size()).copy(shape.seed.data(), shape.seed.size());
  std::vector<Layer> layers(std::min<uint64_t>(in.Varint(), kMaxLayers + 1));
  for (Layer& layer : layers)
    layer = {in.Varint(),        in.Varint(),        in.Varint(), in.Varint(),
             in.Fixed<double>(), in.Fixed<double>(), in.U32()};
  if (!in.ok() || !shape.IsValid() || !AreValid(layers)) return false;
  Begin(shape, layers);
  return true;
}

uint64_t Filter::Fingerprint() const {
  std::string layout;
  SaveLayout(layout);
  return sum_ + XXH3_64bits(layout.data(), layout.size());
}

// `from` is a page. Null pages are left out.
uint64_t Filter::Save(uint64_t from, size_t budget, std::string& out) const {
  const size_t begin = out.size();
  if (from == 0) SaveLayout(out);
  size_t page = 0;
  for (size_t layer = 0; layer < size(); page += PagesOf(layers()[layer++])) {
    const uint64_t layer_bytes = layers()[layer].bytes;
    for (; from < page + PagesOf(layers()[layer]); ++from) {
      if (directory_->pages()[from] == nullptr) continue;
      const uint64_t offset = (from - page) * kPageBytes;
      const uint64_t bytes = std::min<uint64_t>(layer_bytes - offset, kPageBytes);
      for (const uint64_t number : {uint64_t{layer}, offset, bytes}) PutVarint(out, number);
      ReadBits(layer, offset, bytes, out);
      if (out.size() - begin >= budget && from + 1 < directory_->page_count) return from + 1;
    }
  }
  return kSaved;
}

bool Filter::Load(std::string_view part) {
  Reader in(part);
  if (empty() && !LoadLayout(in)) return false;
  while (in.remaining() > 0) {
    const uint64_t layer = in.Varint();
    const uint64_t offset = in.Varint();
    const std::string_view bits = in.String();
    if (!in.ok() || layer >= size() || offset > layers()[layer].bytes ||
        bits.size() > layers()[layer].bytes - offset)
      return false;
    WriteBits(layer, offset, bits);
  }
  return in.ok();
}

}  // namespace kvorum::store::bloom
