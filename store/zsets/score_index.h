// SPDX-License-Identifier: Apache-2.0
//
// The index of a large sorted set. It leads from a member to its score, and gives ZSCAN an order
// that does not change with scores.
//
//   entry: hash of the member (63 bits), named (1 bit) | score | the member, if named
//
// Most entries are not named. Hash and score lead to the member in the sorted set's own tree, so
// the member is not stored twice. But if many members have one score, a search would have to look
// through all of them. Such members are named (ZsetValue::kMostUnnamed).
#pragma once

#include <xxhash.h>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include <span>
#include <vector>
#include "store/tree/packed_tree.h"
#include "store/zsets/score.h"

namespace kvorum::store {

class ScoreIndex {
 public:
  using Cursor = PackedTree::Cursor;

  // 63 bits, because some clients read a cursor as a signed number.
  static uint64_t HashOf(std::string_view member) {
    return XXH3_64bits(member.data(), member.size()) >> 1;
  }
  static uint64_t HashIn(std::string_view entry) { return Head(entry) >> 1; }
  static bool IsNamed(std::string_view entry) { return (Head(entry) & 1) != 0; }
  // The score, and the member if the entry is named.
  static std::string_view ElementIn(std::string_view entry) { return entry.substr(kHeadBytes); }

  // The first entry whose hash is not less than `hash`.
  [[nodiscard]] Cursor Seek(uint64_t hash) const {
    return tree_.Seek(HashIn, hash, [](std::string_view) { return false; });
  }

  // Fills an empty index. named[i]: the entry of members[i] is named.
  void Fill(RecordHeap& heap, std::span<const ScoredMember> members,
            const std::vector<bool>& named);
  // An element is a score and a member.
  void Add(RecordHeap& heap, std::string_view element, bool named);
  // Like Erase of `old` and Add of `element`. Both have the same member.
  void Replace(RecordHeap& heap, std::string_view old, std::string_view element, bool named);
  void Erase(RecordHeap& heap, std::string_view element);

  [[nodiscard]] size_t MemoryBytes() const { return sizeof(*this) + tree_.MemoryBytes(); }
  [[nodiscard]] ScoreIndex Share(RecordHeap& heap) {
    ScoreIndex shared;
    shared.tree_ = tree_.Share(heap);
    return shared;
  }
  void Free(RecordHeap& heap) { tree_.Free(heap); }
  [[nodiscard]] PackedTree* tree_to_compact() { return &tree_; }

 private:
  static constexpr size_t kHeadBytes = 8;
  static uint64_t Head(std::string_view entry) {
    uint64_t head = 0;
    std::memcpy(&head, entry.data(), kHeadBytes);
    return head;
  }

  PackedTree tree_;
};

}  // namespace kvorum::store
