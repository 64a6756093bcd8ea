// SPDX-License-Identifier: Apache-2.0
//
// A tree of elements that are found by a name: the members of a set, the fields of a hash.
// `kNameOf` returns the name in an element.
//
// A small tree keeps the order of insertion, because clients of Redis expect it, and is searched
// from the front. Hash() orders it by (hash of the name, name) for good. Which order is in force,
// and when it changes, is part of the replicated state.
//
// The hash has a fixed seed. An attacker gains nothing from names with equal hashes, because they
// cost nothing in a tree.
#pragma once

#include <xxhash.h>

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "store/tree/packed_tree.h"
#include "store/tree/scan_step.h"

namespace kvorum::store {

template <std::string_view (*kNameOf)(std::string_view element)>
class NameTree {
 public:
  using Cursor = PackedTree::Cursor;

  // 63 bits, because some clients read a cursor as a signed number.
  static uint64_t HashOf(std::string_view name) {
    return XXH3_64bits(name.data(), name.size()) >> 1;
  }
  static uint64_t KeyOf(std::string_view element) { return HashOf(kNameOf(element)); }

  NameTree() = default;
  // Takes over a tree: one that is sorted by KeyOf if `hashed`, otherwise a sequence.
  NameTree(const PackedTree& tree, bool hashed) : tree_(tree), hashed_(hashed) {}

  [[nodiscard]] const PackedTree& tree() const { return tree_; }
  [[nodiscard]] PackedTree* tree_to_compact() { return &tree_; }
  [[nodiscard]] bool hashed() const { return hashed_; }
  [[nodiscard]] size_t size() const { return tree_.size(); }
  [[nodiscard]] bool empty() const { return tree_.empty(); }
  [[nodiscard]] size_t MemoryBytes() const { return tree_.MemoryBytes(); }
  [[nodiscard]] size_t DataBytes() const { return tree_.DataBytes(); }
  [[nodiscard]] uint64_t Fingerprint() const {
    return tree_.Fingerprint(key()) + (hashed_ ? 1 : 0);
  }

  // Returns the end if the name is not there.
  [[nodiscard]] Cursor Find(std::string_view name) const {
    const auto is = [name](std::string_view element) { return SameName(kNameOf(element), name); };
    if (hashed_) return tree_.Find(KeyOf, HashOf(name), IsBefore{name}, is);
    return tree_.FindFromFront(is);
  }
  // For a hashed tree: the first element that does not come before `name`, which has this hash.
  [[nodiscard]] Cursor Seek(uint64_t hash, std::string_view name) const {
    return tree_.Seek(KeyOf, hash, IsBefore{name});
  }

  // `name` must not be there yet, and must be the name of `element`.
  void Add(RecordHeap& heap, std::string_view name, std::string_view element) {
    if (!hashed_) return tree_.Append(heap, key(), element);
    tree_.Insert(heap, KeyOf, Seek(HashOf(name), name), element);
  }
  // For a tree that is not hashed: inserts before the cursor.
  void AddAt(RecordHeap& heap, const Cursor& at, std::string_view element) {
    tree_.Insert(heap, PackedTree::kSequence, at, element);
  }
  // Replaces an element by another one with the same name.
  void Replace(RecordHeap& heap, const Cursor& at, std::string_view element) {
    tree_.Replace(heap, key(), at, element);
  }
  void Erase(RecordHeap& heap, const Cursor& at) { tree_.Erase(heap, key(), at); }

  // From now on the tree is ordered by hash.
  void Hash(RecordHeap& heap) {
    if (hashed_) return;
    NameTree hashed;
    hashed.hashed_ = true;
    for (Cursor at = tree_.Begin(); !at.AtEnd(); at.Next()) hashed.Add(heap, kNameOf(*at), *at);
    tree_.Free(heap);
    *this = hashed;
  }

  // Adds the next element of a snapshot, whose elements come in the order of this tree. False: it
  // does not belong here. A small tree does not notice a name that comes twice; only the first one
  // would be found.
  bool Load(RecordHeap& heap, std::string_view element) {
    const std::string_view name = kNameOf(element);
    if (hashed_ && !tree_.empty()) {
      Cursor last = tree_.At(SIZE_MAX);
      last.Previous();
      const std::string_view before = kNameOf(*last);
      const uint64_t hash = HashOf(name);
      const uint64_t hash_before = HashOf(before);
      if (hash < hash_before || (hash == hash_before && name <= before)) return false;
    }
    tree_.Append(heap, key(), element);
    return true;
  }
  // Call it on an empty tree before loading.
  void LoadOrder(bool hashed) { hashed_ = hashed; }

  [[nodiscard]] NameTree Share(RecordHeap& heap) {
    NameTree shared = *this;
    shared.tree_ = tree_.Share(heap);
    return shared;
  }
  void Free(RecordHeap& heap) { tree_.Free(heap); }

  // The work of SSCAN and HSCAN. Visits one step of elements from `cursor` on, and returns the
  // next cursor; 0: the end. A cursor is only a hash. So an element that is there during a whole
  // iteration is visited exactly once, whatever changes meanwhile. A tree that is not hashed is
  // visited as a whole.
  template <class Visit>
  uint64_t Scan(uint64_t cursor, ScanStep step, const Visit& visit) const {
    const auto none_before = [](std::string_view) { return false; };
    Cursor at = hashed_ ? tree_.Seek(KeyOf, cursor, none_before) : tree_.Begin();
    uint64_t last = 0;
    for (size_t seen = 0; !at.AtEnd(); at.Next(), ++seen) {
      if (hashed_) {
        const uint64_t hash = KeyOf(*at);
        if (step.EndsBefore(hash, seen, last)) return hash;
        last = hash;
      }
      visit(*at);
    }
    return 0;
  }

  // Scans this tree and `other`, both ordered by hash, as if they were one. Calls visit(element,
  // whether it is from `other`).
  template <class Visit>
  uint64_t ScanWith(const NameTree& other, uint64_t cursor, ScanStep step,
                    const Visit& visit) const {
    const auto none_before = [](std::string_view) { return false; };
    Cursor mine = tree_.Seek(KeyOf, cursor, none_before);
    Cursor others = other.tree_.Seek(KeyOf, cursor, none_before);
    uint64_t last = 0;
    for (size_t seen = 0; !mine.AtEnd() || !others.AtEnd(); ++seen) {
      const bool is_mine = others.AtEnd() || (!mine.AtEnd() && KeyOf(*mine) <= KeyOf(*others));
      Cursor& at = is_mine ? mine : others;
      const uint64_t hash = KeyOf(*at);
      if (step.EndsBefore(hash, seen, last)) return hash;
      last = hash;
      visit(*at, !is_mine);
      at.Next();
    }
    return 0;
  }

 private:
  struct IsBefore {
    std::string_view name;
    bool operator()(std::string_view element) const { return kNameOf(element) < name; }
  };
  [[nodiscard]] PackedTree::Key key() const { return hashed_ ? KeyOf : PackedTree::kSequence; }

  [[no_unique_address]] PackedTree tree_;
  bool hashed_ = false;
};

}  // namespace kvorum::store
