// SPDX-License-Identifier: Apache-2.0
//
// Makes a PackedTree of elements that come in its order. An insert descends the tree and copies a
// leaf for each element. The builder fills each leaf once, and makes the inner nodes at the end.
#pragma once

#include <array>
#include <string_view>
#include <vector>

#include "store/tree/packed_tree.h"

namespace kvorum::store {

class PackedTree::Builder {
 public:
  Builder(RecordHeap& heap, Key key_of) : heap_(heap), key_of_(key_of) {}
  Builder(const Builder&) = delete;
  Builder& operator=(const Builder&) = delete;

  void KeepBeginnings() { tree_.KeepBeginnings(); }
  // The next element is `head` followed by `rest`.
  void Add(std::string_view head, std::string_view rest = {});
  // Call it exactly once. The caller owns the tree.
  [[nodiscard]] PackedTree Finish();

 private:
  // Returns room for the content of the next leaf.
  char* NewLeaf(size_t bytes, size_t count);
  // The newest leaf has its content.
  void SealLeaf();
  void Flush();

  RecordHeap& heap_;
  Key key_of_;
  PackedTree tree_;
  std::vector<Child> nodes_;
  // The content of the leaf that is being filled.
  std::array<char, kLeafBytes - sizeof(Node)> open_;
  size_t open_bytes_ = 0;
  size_t open_count_ = 0;
};

}  // namespace kvorum::store
