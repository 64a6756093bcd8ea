// SPDX-License-Identifier: Apache-2.0
//
// An ordered set that takes over another one in constant time. It keeps both, and merges them in
// slices. So the pause at the end of a slot migration does not grow with the number of TTLs.
#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>

namespace kvorum::store {

template <class T, class Less>
class MergingSet {
 public:
  using Tree = absl::btree_set<T, Less>;

  [[nodiscard]] bool empty() const { return merged_.empty() && rest_.empty(); }
  [[nodiscard]] size_t size() const { return merged_.size() + rest_.size(); }
  [[nodiscard]] const T& front() const {
    const bool is_merged =
        rest_.empty() || (!merged_.empty() && Less()(*merged_.begin(), *rest_.begin()));
    return *(is_merged ? merged_ : rest_).begin();
  }
  // Lacks some elements until MergeSome is done.
  [[nodiscard]] const Tree& merged() const { return merged_; }

  void Insert(const T& value) { merged_.insert(value); }
  void Erase(const T& value) {
    if (merged_.erase(value) == 0) rest_.erase(value);
  }
  // Compares no elements.
  void EraseAny() {
    Tree& tree = merged_.empty() ? rest_ : merged_;
    tree.erase(tree.begin());
  }

  // The sets must be disjoint. Finishes their earlier merges first.
  void Absorb(MergingSet& other) {
    MergeSome(SIZE_MAX);
    other.MergeSome(SIZE_MAX);
    rest_.swap(other.merged_);
    if (rest_.size() > merged_.size()) rest_.swap(merged_);
  }
  // True: more is left.
  bool MergeSome(size_t budget) {
    for (; budget > 0 && !rest_.empty(); --budget) {
      merged_.insert(*rest_.begin());
      rest_.erase(rest_.begin());
    }
    return !rest_.empty();
  }

 private:
  Tree merged_;
  Tree rest_;
};

}  // namespace kvorum::store
