// SPDX-License-Identifier: Apache-2.0
//
// The value of a set: one tree with its members, and nothing else.
//
//   intset     integers only, in ascending order
//   listpack   few short members, in the order of insertion
//   hashtable  all others, in the order of their hashes
//
// As in Redis, a set moves down this list when it must, and never up again. The order of members
// depends on the state alone, so SPOP and SRANDMEMBER may choose by rank.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "store/tree/collection.h"
#include "store/tree/name_tree.h"
#include "store/tree/scan_step.h"

namespace kvorum::store {

class SetValue final : public CollectionOf<SetValue> {
 public:
  static constexpr Type kType = Type::kSet;
  using Cursor = PackedTree::Cursor;
  // Persisted in snapshots: append-only.
  enum class Shape : uint8_t { kIntset = 0, kListpack = 1, kHashtable = 2 };

  [[nodiscard]] Shape shape() const { return shape_; }
  [[nodiscard]] bool Contains(std::string_view member) const { return !Find(member).AtEnd(); }
  // All members: for (auto at = set.Begin(); !at.AtEnd(); at.Next()) ... *at
  [[nodiscard]] Cursor Begin() const { return members_.tree().Begin(); }
  [[nodiscard]] Cursor At(size_t rank) const { return members_.tree().At(rank); }
  // The member must be there.
  [[nodiscard]] size_t RankOf(std::string_view member) const {
    return members_.tree().RankOf(Find(member));
  }
  static std::string_view NameOf(std::string_view member) { return member; }
  // See NameTree::Scan.
  template <class Visit>
  uint64_t Scan(uint64_t cursor, ScanStep step, const Visit& visit) const {
    return members_.Scan(cursor, step, visit);
  }

  // False: it was there already.
  bool Add(std::string_view member);
  // False: it was not there.
  bool Remove(std::string_view member);
  void Erase(const Cursor& at) { members_.Erase(heap(), at); }

  // --- Collection.
  [[nodiscard]] std::string_view EncodingName() const override;
  [[nodiscard]] size_t size() const override { return members_.size(); }
  [[nodiscard]] bool empty() const override { return members_.empty(); }
  [[nodiscard]] size_t MemoryBytes() const override {
    return sizeof(*this) + members_.MemoryBytes();
  }
  [[nodiscard]] size_t DataBytes() const override { return members_.DataBytes(); }
  [[nodiscard]] uint64_t Fingerprint() const override;
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const override;
  bool Load(std::string_view part) override;
  bool FinishLoad() override { return !empty(); }
  bool Extend(std::string_view part, bool is_first) override {
    loading_ = !is_first;
    return Load(part) && FinishLoad();
  }
  void ShareTo(SetValue& copy);
  void FreeTrees() { members_.Free(heap()); }
  [[nodiscard]] TreeList trees() override { return {members_.tree_to_compact()}; }

 private:
  friend class SetBuilder;
  friend class SetWalk;
  using Members = NameTree<NameOf>;

  // Returns the end if the member is not there.
  [[nodiscard]] Cursor Find(std::string_view member) const;
  // The place at which an integer is or belongs in an intset.
  [[nodiscard]] Cursor SeekInteger(std::string_view integer) const;
  void AddToIntset(std::string_view member);
  void MakeHashtable();

  [[no_unique_address]] Members members_;
  Shape shape_ = Shape::kIntset;
  bool loading_ = false;
};

}  // namespace kvorum::store
