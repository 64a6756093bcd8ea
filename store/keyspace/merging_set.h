// SPDX-License-Identifier: Apache-2.0
//
// An ordered set that takes over another one in constant time. It keeps both, and merges them in
// slices. So the pause at the end of a slot migration does not grow with the number of elements.
// Compaction uses the same way to get new nodes for the whole set.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "store/tree/record_heap.h"

namespace kvorum::store {

template <class T, class Less>
class MergingSet {
 public:
  explicit MergingSet(RecordHeap& heap) : merged_(Less(), HeapAllocator<T>(heap)) {}

  [[nodiscard]] bool empty() const { return merged_.empty() && rests_.empty(); }
  [[nodiscard]] size_t size() const {
    size_t size = merged_.size();
    for (const Tree& rest : rests_) size += rest.size();
    return size;
  }
  [[nodiscard]] const T& front() const {
    const T* first = &*(merged_.empty() ? rests_.front() : merged_).begin();
    for (const Tree& rest : rests_) {
      if (Less()(*rest.begin(), *first)) first = &*rest.begin();
    }
    return *first;
  }
  // The element that is equal to `value`. It must be there.
  [[nodiscard]] const T& Find(const T& value) const {
    for (const Tree& rest : rests_) {
      if (const auto found = rest.find(value); found != rest.end()) return *found;
    }
    return *merged_.find(value);
  }

  void Insert(const T& value) { merged_.insert(value); }
  void Erase(const T& value) {
    if (merged_.erase(value) != 0) return;
    for (Tree& rest : rests_) rest.erase(value);
    std::erase_if(rests_, [](const Tree& rest) { return rest.empty(); });
  }
  // Compares no elements.
  void EraseAny() { rests_.empty() ? (void)merged_.erase(merged_.begin()) : EraseFirstOfRest(); }

  // The sets must be disjoint, and have the same heap.
  void Absorb(MergingSet& other) {
    if (other.merged_.size() > merged_.size()) other.merged_.swap(merged_);
    other.BeginRebuild();
    for (Tree& rest : std::exchange(other.rests_, {})) rests_.push_back(std::move(rest));
  }
  // When MergeSome is done, none of the present nodes is in use.
  void BeginRebuild() {
    if (!merged_.empty()) rests_.emplace_back(Less(), merged_.get_allocator()).swap(merged_);
  }
  // True: more is left.
  bool MergeSome(size_t budget) {
    if (rests_.empty()) return false;
    for (auto behind = merged_.end(); budget > 0 && !rests_.empty(); --budget) {
      behind = std::next(merged_.insert(behind, *rests_.back().begin()));
      EraseFirstOfRest();
    }
    return !rests_.empty();
  }

 private:
  using Tree = absl::btree_set<T, Less, HeapAllocator<T>>;

  void EraseFirstOfRest() {
    rests_.back().erase(rests_.back().begin());
    if (rests_.back().empty()) rests_.pop_back();
  }

  Tree merged_;
  std::vector<Tree> rests_;  // none is empty
};

}  // namespace kvorum::store
