// SPDX-License-Identifier: Apache-2.0
#include "store/zsets/zset_value.h"

#include <algorithm>
#include <new>
#include <ranges>

#include "base/check.h"
#include "base/prefetch.h"
#include "store/tree/key_sort.h"
#include "store/tree/shapes.h"
#include "store/tree/tree_builder.h"

namespace kvorum::store {

void SortByScore(std::vector<ScoredMember>& members) {
  const auto key_of = [&](size_t i) { return OrderOf(members[i].score); };
  const auto before = [&](size_t a, size_t b) { return members[a].member < members[b].member; };
  const std::vector<Keyed> order = OrderByKey(members.size(), key_of, before);
  std::vector<ScoredMember> sorted;
  sorted.reserve(members.size());
  for (const Keyed& one : order) sorted.push_back(members[one.number]);
  members.swap(sorted);
}

ZsetValue::Cursor ZsetValue::Find(std::string_view member) const {
  const auto is = [member](std::string_view element) { return SameName(NameOf(element), member); };
  if (index_ == nullptr) return elements_.FindFromFront(is);
  const uint64_t hash = ScoreIndex::HashOf(member);
  for (Cursor at = index_->Seek(hash); !at.AtEnd() && ScoreIndex::HashIn(*at) == hash; at.Next()) {
    const uint64_t key = KeyOf(ScoreIndex::ElementIn(*at));
    const Cursor found = elements_.Find(KeyOf, key, IsBefore{member}, is);
    if (!found.AtEnd()) return found;
  }
  return elements_.At(SIZE_MAX);
}

std::optional<double> ZsetValue::Score(std::string_view member) const {
  if (index_ == nullptr) {
    const Cursor at = Find(member);
    return at.AtEnd() ? std::nullopt : std::optional(ScoreOf(*at));
  }
  const auto is = [member](std::string_view element) { return SameName(NameOf(element), member); };
  const uint64_t hash = ScoreIndex::HashOf(member);
  for (Cursor at = index_->Seek(hash); !at.AtEnd() && ScoreIndex::HashIn(*at) == hash; at.Next()) {
    const std::string_view element = ScoreIndex::ElementIn(*at);
    if (ScoreIndex::IsNamed(*at) && is(element)) return ScoreOf(element);
    const Cursor found = elements_.Find(KeyOf, KeyOf(element), IsBefore{member}, is);
    if (!found.AtEnd()) return ScoreOf(*found);
  }
  return std::nullopt;
}

size_t ZsetValue::CountBelow(double score, bool or_equal) const {
  struct AnyMember {
    bool before;
    bool operator()(std::string_view /*element*/) const { return before; }
    static bool Suffices(std::string_view /*beginning*/) { return true; }
  };
  return elements_.RankOf(elements_.Seek(KeyOf, OrderOf(score), AnyMember{or_equal}));
}

size_t ZsetValue::CountBefore(std::string_view member, bool or_equal) const {
  if (empty()) return 0;
  const IsBefore before{member, or_equal};
  const uint64_t first = KeyOf(*Begin());
  if (KeyOf(*elements_.At(size() - 1)) == first) {
    return elements_.RankOf(elements_.Seek(KeyOf, first, before));
  }
  // With different scores, the result is not specified. Search as Redis does, which looks at the
  // members alone.
  const auto ranks = std::views::iota(size_t{0}, size());
  const auto is_before = [&](size_t rank) { return before(*elements_.At(rank)); };
  return static_cast<size_t>(std::ranges::partition_point(ranks, is_before) - ranks.begin());
}

void ZsetValue::MakeIndex() {
  elements_.KeepBeginnings();
  index_ = new (heap().Allocate(sizeof(ScoreIndex))) ScoreIndex();
  for (Cursor at = Begin(); !at.AtEnd(); at.Next()) index_->Add(heap(), *at, true);
}

void ZsetValue::LoseIndex() {
  if (index_ == nullptr) return;
  index_->Free(heap());
  index_->~ScoreIndex();
  heap().Free(index_, sizeof(ScoreIndex));
  index_ = nullptr;
}

size_t ZsetValue::CountEqual(const Cursor& at, std::string_view element) const {
  const uint64_t key = KeyOf(element);
  if (!at.AtEnd() && KeyOf(*at) == key && at.LeastWithKey(key) > kMostUnnamed) return SIZE_MAX;
  Cursor before = at;
  if (!before.AtBegin()) before.Previous();
  const auto is_equal = [&](const Cursor& one) { return !one.AtEnd() && KeyOf(*one) == key; };
  if (!is_equal(at) && !is_equal(before)) return 0;
  const double score = ScoreOf(element);
  return CountBelow(score, true) - CountBelow(score, false);
}

void ZsetValue::Insert(const Cursor& at, std::string_view element, std::string_view old) {
  if (index_ != nullptr) {
    const size_t equal = CountEqual(at, element);
    if (equal == kMostUnnamed) {
      Cursor one = elements_.At(CountBelow(ScoreOf(element), false));
      for (size_t i = 0; i < equal; ++i, one.Next()) {
        index_->Erase(heap(), *one);
        index_->Add(heap(), *one, true);
      }
    }
    const bool named = equal >= kMostUnnamed;
    old.empty() ? index_->Add(heap(), element, named)
                : index_->Replace(heap(), old, element, named);
  }
  elements_.Insert(heap(), KeyOf, at, element);
}

void ZsetValue::Fill(std::span<const ScoredMember> members) {
  KV_CHECK(empty() && index_ == nullptr);
  PackedTree::Builder builder(heap(), KeyOf);
  bool small = members.size() <= kZsetMaxListpackEntries;
  std::string score;
  for (size_t i = 0; i < members.size(); ++i) {
    constexpr size_t kAhead = 16;
    if (i + kAhead < members.size()) PrefetchLine(members[i + kAhead].member.data());
    score.clear();
    AppendScore(score, members[i].score);
    builder.Add(score, members[i].member);
    small = small && members[i].member.size() <= kZsetMaxListpackValueBytes;
  }
  if (!small) builder.KeepBeginnings();
  elements_ = builder.Finish();
  if (small) return;
  std::vector<bool> named(members.size());
  for (size_t first = 0, end = 0; first < members.size(); first = end) {
    while (end < members.size() && members[end].score == members[first].score) ++end;
    if (end - first > kMostUnnamed)
      std::fill_n(named.begin() + static_cast<ptrdiff_t>(first), end - first, true);
  }
  index_ = new (heap().Allocate(sizeof(ScoreIndex))) ScoreIndex();
  index_->Fill(heap(), members, named);
}

void ZsetValue::Add(std::string_view member, double score) {
  if (index_ == nullptr &&
      (size() >= kZsetMaxListpackEntries || member.size() > kZsetMaxListpackValueBytes)) {
    MakeIndex();
  }
  std::string element;
  AppendScore(element, score);
  element.append(member);
  Insert(Seek(element), element);
}

bool ZsetValue::Set(std::string_view member, double score) {
  const Cursor at = Find(member);
  const bool there = !at.AtEnd();
  if (!there) {
    Add(member, score);
  } else if (ScoreOf(*at) != score) {
    Rescore(at, score);
  }
  return !there;
}

void ZsetValue::Rescore(const Cursor& at, double score) {
  std::string element;
  AppendScore(element, score);
  element.append(NameOf(*at));
  const std::string old(*at);
  if (elements_.MoveInLeaf(KeyOf, at, element)) {
    if (index_ != nullptr) index_->Replace(heap(), old, element, false);
    return;
  }
  elements_.Erase(heap(), KeyOf, at);
  Insert(Seek(element), element, old);
}

void ZsetValue::Erase(const Cursor& at) {
  if (index_ != nullptr) index_->Erase(heap(), *at);
  elements_.Erase(heap(), KeyOf, at);
}

void ZsetValue::EraseRange(size_t first, size_t count) {
  if (index_ != nullptr && count == size()) LoseIndex();
  if (index_ != nullptr) {
    Cursor at = At(first);
    for (size_t i = 0; i < count; ++i, at.Next()) index_->Erase(heap(), *at);
  }
  elements_.EraseRange(heap(), KeyOf, first, count);
}

void ZsetValue::ElementsOf(std::string_view entry, std::vector<std::string_view>& same_hash) const {
  const std::string_view found = ScoreIndex::ElementIn(entry);
  const auto add = [&](std::string_view element) {
    if (std::find(same_hash.begin(), same_hash.end(), element) == same_hash.end()) {
      same_hash.push_back(element);
    }
  };
  if (ScoreIndex::IsNamed(entry)) return add(found);
  const uint64_t key = KeyOf(found);
  Cursor at = elements_.Seek(KeyOf, key, [](std::string_view) { return false; });
  for (; !at.AtEnd() && KeyOf(*at) == key; at.Next()) {
    if (ScoreIndex::HashOf(NameOf(*at)) == ScoreIndex::HashIn(entry)) add(*at);
  }
}

void ZsetValue::ShareTo(ZsetValue& copy) {
  copy.elements_ = elements_.Share(heap());
  if (index_ == nullptr) return;
  copy.index_ = new (heap().Allocate(sizeof(ScoreIndex))) ScoreIndex(index_->Share(heap()));
}

void ZsetValue::FreeTrees() {
  elements_.Free(heap());
  LoseIndex();
}

uint64_t ZsetValue::Save(uint64_t from, size_t budget, std::string& out) const {
  const Shape shape = index_ == nullptr ? Shape::kListpack : Shape::kSkiplist;
  if (from == 0) PutU8(out, static_cast<uint8_t>(shape));
  return SaveTree(elements_, from, budget, out);
}

bool ZsetValue::Load(std::string_view part) {
  if (empty()) {
    Reader reader(part);
    const auto shape = static_cast<Shape>(reader.U8());
    if (!reader.ok() || shape > Shape::kSkiplist) return false;
    LoseIndex();
    if (shape == Shape::kSkiplist) MakeIndex();
    part.remove_prefix(1);
  }
  return ForEachSaved(part, [&](std::string_view element) {
    if (!BeginsWithScore(element)) return false;
    const std::string_view member = NameOf(element);
    if (index_ == nullptr &&
        (size() >= kZsetMaxListpackEntries || member.size() > kZsetMaxListpackValueBytes)) {
      return false;
    }
    const Cursor end = elements_.At(SIZE_MAX);
    if (!empty()) {
      Cursor last = end;
      last.Previous();
      const uint64_t key = KeyOf(element);
      const uint64_t before = KeyOf(*last);
      if (key < before || (key == before && member <= NameOf(*last))) return false;
    }
    if (!Find(member).AtEnd()) return false;
    Insert(end, element);
    return true;
  });
}

void ZsetValue::CheckInvariants() const {
  elements_.CheckInvariants(KeyOf);
  size_t scanned = 0;
  for (Cursor at = Begin(); !at.AtEnd(); at.Next()) {
    KV_CHECK(RankOf(Find(NameOf(*at))) == RankOf(at));
    KV_CHECK(Score(NameOf(*at)) == ScoreOf(*at));
  }
  Scan(0, {SIZE_MAX}, [&](std::string_view element) {
    KV_CHECK(*Find(NameOf(element)) == element);
    ++scanned;
  });
  KV_CHECK(scanned == size());
}

}  // namespace kvorum::store
