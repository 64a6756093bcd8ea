// SPDX-License-Identifier: Apache-2.0
//
// The value of a sorted set. A tree has its elements, each a score and a member, ordered by both.
// Ranks, ranges and counts are O(log n) in it.
//
//   listpack   few short members: only the tree; a member is found by reading it
//   skiplist   all others: an index leads from a member to its score (store/zsets/score_index.h)
//
// The names are Redis's. A sorted set goes from the first to the second and never back.
//
// An index entry without a name proves nothing, so ZSCORE descends both trees, and a new rank in
// another leaf copies two leaves. Valkey follows and moves pointers instead. It is faster at that
// while all fits into the processor's cache, and needs a third more memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <optional>
#include <span>
#include "store/tree/collection.h"
#include "store/tree/scan_step.h"
#include "store/zsets/score.h"
#include "store/zsets/score_index.h"

namespace kvorum::store {

// Gives the members the order of a sorted set.
void SortByScore(std::vector<ScoredMember>& members);

class ZsetValue final : public CollectionOf<ZsetValue> {
 public:
  static constexpr Type kType = Type::kZset;
  using Cursor = PackedTree::Cursor;

  // What a member of a skiplist counts for in DataBytes. The real index depends on its history.
  static constexpr size_t kIndexEntryBytes = 14;

  // The member of an element. Its score is ScoreOf(element).
  static std::string_view NameOf(std::string_view element) {
    element.remove_prefix(ScoreBytes(element));
    return element;
  }

  [[nodiscard]] size_t size() const override { return elements_.size(); }
  // All elements: for (auto at = zset.Begin(); !at.AtEnd(); at.Next()) ... *at
  [[nodiscard]] Cursor Begin() const { return elements_.Begin(); }
  [[nodiscard]] Cursor At(size_t rank) const { return elements_.At(rank); }
  [[nodiscard]] size_t RankOf(const Cursor& at) const { return elements_.RankOf(at); }
  // Returns the end if the member is not there.
  [[nodiscard]] Cursor Find(std::string_view member) const;
  // Nothing: the member is not there. Often faster than Find.
  [[nodiscard]] std::optional<double> Score(std::string_view member) const;
  // How many elements have a lower score; with `or_equal`, a lower or equal one.
  [[nodiscard]] size_t CountBelow(double score, bool or_equal) const;
  // How many members are less (with `or_equal`, or equal). Has a meaning only if all scores are
  // equal.
  [[nodiscard]] size_t CountBefore(std::string_view member, bool or_equal) const;

  // Fills an empty sorted set with different members that are in its order (SortByScore). The
  // content is the same as after Add for each.
  void Fill(std::span<const ScoredMember> members);
  // The member must not be there.
  void Add(std::string_view member, double score);
  // True: it was not there.
  bool Set(std::string_view member, double score);
  // Gives the member at the cursor another score.
  void Rescore(const Cursor& at, double score);
  void Erase(const Cursor& at);
  void EraseRange(size_t first, size_t count);

  // For ZSCAN, like NameTree::Scan. Calls visit(element).
  template <class Visit>
  uint64_t Scan(uint64_t cursor, ScanStep step, const Visit& visit) const;

  // --- Collection.
  [[nodiscard]] std::string_view EncodingName() const override {
    return index_ == nullptr ? "listpack" : "skiplist";
  }
  [[nodiscard]] bool empty() const override { return elements_.empty(); }
  [[nodiscard]] size_t MemoryBytes() const override {
    return sizeof(*this) + elements_.MemoryBytes() +
           (index_ == nullptr ? 0 : index_->MemoryBytes());
  }
  [[nodiscard]] size_t DataBytes() const override {
    return elements_.DataBytes() + (index_ == nullptr ? 0 : kIndexEntryBytes * size());
  }
  [[nodiscard]] uint64_t Fingerprint() const override {
    return elements_.Fingerprint(KeyOf) * 2 + (index_ == nullptr ? 0 : 1);
  }
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const override;
  bool Load(std::string_view part) override;
  bool FinishLoad() override { return !empty(); }
  bool Extend(std::string_view part, bool /*is_first*/) override {
    return Load(part) && FinishLoad();
  }
  void ShareTo(ZsetValue& copy);
  void FreeTrees();
  [[nodiscard]] TreeList trees() override {
    return index_ == nullptr ? TreeList{&elements_}
                             : TreeList{&elements_, index_->tree_to_compact()};
  }

  // For tests: ends the process if index and elements disagree. O(n log n).
  void CheckInvariants() const;

 private:
  // If more members than this have the same score, the index names all of them.
  static constexpr size_t kMostUnnamed = 64;
  // The first part of a snapshot begins with the shape. Persisted: append-only.
  enum class Shape : uint8_t { kListpack = 0, kSkiplist = 1 };

  static uint64_t KeyOf(std::string_view element) { return OrderOf(ScoreOf(element)); }
  struct IsBefore {
    std::string_view member;
    bool or_equal = false;
    bool operator()(std::string_view element) const {
      const int order = NameOf(element).compare(member);
      return order < 0 || (order == 0 && or_equal);
    }
    [[nodiscard]] bool Suffices(std::string_view beginning) const {
      return !member.starts_with(NameOf(beginning));
    }
  };
  [[nodiscard]] Cursor Seek(std::string_view element) const {
    return elements_.Seek(KeyOf, KeyOf(element), IsBefore{NameOf(element)});
  }
  // `old`: the index still has this element of the same member.
  void Insert(const Cursor& at, std::string_view element, std::string_view old = {});
  // How many elements have the score of `element`, which is or belongs at `at`. Exact up to
  // kMostUnnamed.
  [[nodiscard]] size_t CountEqual(const Cursor& at, std::string_view element) const;
  // Adds the elements of an index entry to `same_hash`, except those that are there already.
  void ElementsOf(std::string_view entry, std::vector<std::string_view>& same_hash) const;
  void MakeIndex();
  void LoseIndex();

  PackedTree elements_;
  ScoreIndex* index_ = nullptr;  // of a skiplist
};

template <class Visit>
uint64_t ZsetValue::Scan(uint64_t cursor, ScanStep step, const Visit& visit) const {
  if (index_ == nullptr) {
    for (Cursor at = Begin(); !at.AtEnd(); at.Next()) visit(*at);
    return 0;
  }
  std::vector<std::string_view> same_hash;
  uint64_t last = 0;
  size_t seen = 0;
  for (Cursor at = index_->Seek(cursor); !at.AtEnd(); at.Next(), ++seen) {
    const uint64_t hash = ScoreIndex::HashIn(*at);
    if (seen > 0 && hash != last) {
      if (step.EndsBefore(hash, seen, last)) return hash;
      same_hash.clear();
    }
    last = hash;
    size_t visited = same_hash.size();
    ElementsOf(*at, same_hash);
    for (; visited < same_hash.size(); ++visited) visit(same_hash[visited]);
  }
  return 0;
}

}  // namespace kvorum::store
