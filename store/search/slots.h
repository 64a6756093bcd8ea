// SPDX-License-Identifier: Apache-2.0
//
// Two containers that are addressed by small numbers.
#pragma once

#include <absl/container/btree_set.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace kvorum::store::search {

using RowId = uint32_t;
using TermId = uint32_t;
inline constexpr uint32_t kNoId = UINT32_MAX;

// A set of numbers that grows as needed.
class Bits {
 public:
  [[nodiscard]] bool Has(uint32_t id) const {
    return id / 64 < words_.size() && (words_[id / 64] >> (id % 64) & 1) != 0;
  }
  // Both return whether the set has changed.
  bool Add(uint32_t id) {
    if (id / 64 >= words_.size()) words_.resize(id / 64 + 1);
    const bool had = Has(id);
    words_[id / 64] |= uint64_t{1} << (id % 64);
    return !had;
  }
  bool Remove(uint32_t id) {
    if (!Has(id)) return false;
    words_[id / 64] &= ~(uint64_t{1} << (id % 64));
    return true;
  }
  void Reserve(size_t ids) { words_.resize(std::max(words_.size(), ids / 64 + 1)); }
  void IntersectWith(const Bits& other) {
    words_.resize(std::min(words_.size(), other.words_.size()));
    for (size_t i = 0; i < words_.size(); ++i) words_[i] &= other.words_[i];
  }
  // The least member from `id` on, or kNoId.
  [[nodiscard]] uint32_t Next(uint32_t id) const {
    uint64_t mask = UINT64_MAX << (id % 64);
    for (uint32_t word = id / 64; word < words_.size(); ++word, mask = UINT64_MAX) {
      if (const uint64_t bits = words_[word] & mask; bits != 0)
        return word * 64 + static_cast<uint32_t>(std::countr_zero(bits));
    }
    return kNoId;
  }
  [[nodiscard]] size_t bytes() const { return words_.size() * sizeof(uint64_t); }

 private:
  std::vector<uint64_t> words_;
};

// Items that never move. A new one takes the lowest free number, so that the end can be given back.
template <class Item>
class Slots {
 public:
  uint32_t Take() {
    if (free_.empty()) {
      items_.emplace_back();
      return static_cast<uint32_t>(items_.size() - 1);
    }
    return free_.extract(free_.begin()).value();
  }
  void Release(uint32_t id) {
    // Moving out frees the memory that an assignment would keep.
    [[maybe_unused]] const Item old = std::move(items_[id]);
    items_[id] = {};
    free_.insert(id);
    for (int i = 0; i < kMostTrimmed && free_.erase(end() - 1) != 0; ++i) items_.pop_back();
  }
  [[nodiscard]] Item& operator[](uint32_t id) { return items_[id]; }
  [[nodiscard]] const Item& operator[](uint32_t id) const { return items_[id]; }
  [[nodiscard]] uint32_t end() const { return static_cast<uint32_t>(items_.size()); }
  // For the end of the container's life. False: nothing was left.
  bool DestroyLast() {
    if (items_.empty()) return false;
    items_.pop_back();
    free_.erase(end());
    return true;
  }

 private:
  static constexpr int kMostTrimmed = 16;

  std::deque<Item> items_;
  absl::btree_set<uint32_t> free_;
};

// Erases some elements of a B-tree that is too large to be destroyed at once. False: it was empty.
template <class Tree>
bool EraseSome(Tree& tree) {
  if (tree.empty()) return false;
  tree.erase(std::prev(tree.end(), static_cast<ptrdiff_t>(std::min<size_t>(tree.size(), 64))),
             tree.end());
  return true;
}

}  // namespace kvorum::store::search
