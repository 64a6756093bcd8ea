// SPDX-License-Identifier: Apache-2.0
#include "store/zsets/score_index.h"

#include "base/check.h"
#include "base/coding.h"
#include "base/prefetch.h"
#include "store/tree/key_sort.h"
#include "store/tree/tree_builder.h"

namespace kvorum::store {

namespace {

std::string EntryOf(std::string_view element, bool named) {
  const size_t score_bytes = ScoreBytes(element);
  const uint64_t hash = ScoreIndex::HashOf(element.substr(score_bytes));
  std::string entry;
  PutU64(entry, (hash << 1) | (named ? 1 : 0));
  entry.append(named ? element : element.substr(0, score_bytes));
  return entry;
}

}  // namespace

void ScoreIndex::Fill(RecordHeap& heap, std::span<const ScoredMember> members,
                      const std::vector<bool>& named) {
  const auto head_of = [&](size_t i) {
    return (HashOf(members[i].member) << 1) | (named[i] ? 1 : 0);
  };
  const auto element_of = [&](size_t i) {
    std::string element;
    AppendScore(element, members[i].score);
    return element.append(members[i].member);
  };
  const auto before = [&](size_t a, size_t b) { return element_of(a) < element_of(b); };
  const std::vector<Keyed> order = OrderByKey(members.size(), head_of, before);
  PackedTree::Builder builder(heap, HashIn);
  std::string start;
  for (size_t i = 0; i < order.size(); ++i) {
    constexpr size_t kAhead = 16;
    if (i + kAhead < order.size()) PrefetchLine(&members[order[i + kAhead].number].score);
    const ScoredMember& one = members[order[i].number];
    start.clear();
    PutU64(start, order[i].key);
    AppendScore(start, one.score);
    builder.Add(start, IsNamed(start) ? one.member : std::string_view());
  }
  tree_ = builder.Finish();
}

void ScoreIndex::Add(RecordHeap& heap, std::string_view element, bool named) {
  const std::string entry = EntryOf(element, named);
  const auto before = [&](std::string_view other) { return other < entry; };
  tree_.Insert(heap, HashIn, tree_.Seek(HashIn, HashIn(entry), before), entry);
}

void ScoreIndex::Replace(RecordHeap& heap, std::string_view old, std::string_view element,
                         bool named) {
  const std::string entry = EntryOf(element, named);
  const Cursor at = Seek(HashIn(entry));
  Cursor next = at;
  next.Next();
  // The entry keeps its place, unless another member has the same hash.
  if (next.AtEnd() || HashIn(*next) != HashIn(entry)) return tree_.Replace(heap, HashIn, at, entry);
  Erase(heap, old);
  Add(heap, element, named);
}

void ScoreIndex::Erase(RecordHeap& heap, std::string_view element) {
  const std::string_view score = element.substr(0, ScoreBytes(element));
  const uint64_t hash = HashOf(element.substr(score.size()));
  // An entry without a name may belong to another member with the same hash and score. So prefer
  // one with the right name.
  Cursor found = PackedTree().Begin();
  for (Cursor at = Seek(hash); !at.AtEnd() && HashIn(*at) == hash; at.Next()) {
    const bool exactly = ElementIn(*at) == element;
    if (exactly || (!IsNamed(*at) && ElementIn(*at) == score)) found = at;
    if (exactly) break;
  }
  KV_CHECK(!found.AtEnd());
  tree_.Erase(heap, HashIn, found);
}

}  // namespace kvorum::store
