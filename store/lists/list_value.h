// SPDX-License-Identifier: Apache-2.0
//
// The value of a list: its elements in one tree, in their order. LINDEX, LSET and LRANGE from the
// middle are O(log n) here, and O(n) in Redis.
//
//   listpack   Redis would keep the list in one block of 8 KiB
//   quicklist  all others
//
// The difference only shows in OBJECT ENCODING. It follows the rules of Redis 7.2: a list becomes a
// quicklist when its block would grow too large, and a listpack again when half a block is enough.
// One difference is left: Redis also waits until the quicklist has a single node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "store/tree/collection.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {

enum class ListEnd : uint8_t { kLeft, kRight };

class ListValue final : public CollectionOf<ListValue> {
 public:
  static constexpr Type kType = Type::kList;
  using Cursor = PackedTree::Cursor;

  [[nodiscard]] size_t size() const override { return elements_.size(); }
  // for (auto at = list.Begin(); !at.AtEnd(); at.Next()) ... *at
  [[nodiscard]] Cursor Begin() const { return elements_.Begin(); }
  // The element number `rank`, or the end.
  [[nodiscard]] Cursor At(size_t rank) const { return elements_.At(rank); }
  // The rank of the first equal element, or size().
  [[nodiscard]] size_t RankOf(std::string_view element) const {
    const Cursor at =
        elements_.FindFromFront([element](std::string_view one) { return one == element; });
    return at.AtEnd() ? size() : elements_.RankOf(at);
  }
  // The list must not be empty.
  [[nodiscard]] std::string_view Last(ListEnd end) const;

  // Adds one element after another, so the last one becomes the outermost. They may be views into
  // the list.
  void Push(ListEnd end, std::span<const std::string_view> elements);
  void Push(ListEnd end, std::string_view element) { Push(end, {&element, 1}); }
  // Inserts before element number `rank`, or behind the last one if there is no such element.
  void Insert(size_t rank, std::string_view element);
  void Replace(const Cursor& at, std::string_view element);
  void Erase(const Cursor& at);
  // Keeps only the `count` elements from number `first` on, which must be there. Costs O(log n) for
  // each removed or each kept element, whichever are fewer.
  void Keep(size_t first, size_t count);
  void Pop(ListEnd end, size_t count = 1) {
    Keep(end == ListEnd::kLeft ? count : 0, size() - count);
  }

  // --- Collection.
  [[nodiscard]] std::string_view EncodingName() const override {
    return quicklist_ ? "quicklist" : "listpack";
  }
  [[nodiscard]] bool empty() const override { return elements_.empty(); }
  [[nodiscard]] size_t MemoryBytes() const override {
    return sizeof(*this) + elements_.MemoryBytes();
  }
  [[nodiscard]] size_t DataBytes() const override { return elements_.DataBytes(); }
  [[nodiscard]] uint64_t Fingerprint() const override {
    return elements_.Fingerprint(PackedTree::kSequence) * 3 + (quicklist_ ? 1 : 0);
  }
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const override;
  bool Load(std::string_view part) override;
  bool FinishLoad() override { return !empty(); }
  bool Extend(std::string_view part, bool is_first) override {
    loading_ = is_first ? 0 : 1;
    return Load(part) && FinishLoad();
  }
  void ShareTo(ListValue& copy);
  void FreeTrees() { elements_.Free(heap()); }
  [[nodiscard]] TreeList trees() override { return {&elements_}; }

 private:
  // MayGrow: before `bytes` of text are added. MayShrink: after a removal.
  void MayGrow(size_t bytes);
  void MayShrink();
  void Append(std::string_view element);
  void EraseRange(size_t first, size_t count);
  [[nodiscard]] bool IsSmallPart(size_t first, size_t count) const;

  // Counts modulo 2^62, so a subtraction is the addition of the complement.
  void CountEntries(size_t more) { entry_bytes_ = (entry_bytes_ + more) & ((1ULL << 62) - 1); }

  [[no_unique_address]] PackedTree elements_;
  // The bytes of a listpack's entries, if it had all elements.
  uint64_t entry_bytes_ : 62 = 0;
  uint64_t quicklist_ : 1 = 0;
  uint64_t loading_ : 1 = 0;
};

}  // namespace kvorum::store
