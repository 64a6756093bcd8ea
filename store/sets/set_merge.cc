// SPDX-License-Identifier: Apache-2.0
#include "store/sets/set_merge.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "store/sets/set_builder.h"
#include "store/sets/set_walk.h"
#include "store/tree/shapes.h"

namespace kvorum::store {

namespace {

using Shape = SetValue::Shape;

// Says whether a set has the members of another one, which ask in their own order.
class Probe {
 public:
  Probe(const SetValue& set, const SetValue& asking)
      : set_(&set),
        same_order_(set.shape() == asking.shape() && set.shape() != Shape::kListpack),
        walk_(set) {
    // A small set would be searched from the front for each question.
    if (same_order_ || set.shape() == Shape::kHashtable) return;
    table_.reserve(set.size());
    for (auto at = set.Begin(); !at.AtEnd(); at.Next()) table_.insert(*at);
  }

  bool Ask(const SetWalk& asking) {
    if (same_order_) return walk_.Pass(asking);
    return table_.empty() ? set_->Contains(asking.member()) : table_.contains(asking.member());
  }

 private:
  const SetValue* set_;
  bool same_order_;
  absl::flat_hash_set<std::string_view> table_;
  SetWalk walk_;
};

// Passes on the members of `first` for which each other set gives the answer `wanted`.
void Filter(const SetValue& first, SetSpan others, bool wanted, TakeMember take) {
  // For so few members, searches cost less than probes.
  constexpr size_t kFewMembers = 16;
  if (first.size() <= kFewMembers) {
    for (auto at = first.Begin(); !at.AtEnd(); at.Next()) {
      const auto agrees = [&](const SetValue* set) { return set->Contains(*at) == wanted; };
      if (std::ranges::all_of(others, agrees) && !take(*at)) return;
    }
    return;
  }
  // A probe is made when the first member gets so far. A key that is named again needs none.
  absl::InlinedVector<Probe, 2> probes;
  absl::flat_hash_set<const SetValue*> probed;
  const auto passes = [&](const SetWalk& at) {
    for (Probe& probe : probes) {
      if (probe.Ask(at) != wanted) return false;
    }
    while (!others.empty()) {
      const SetValue* const set = others.front();
      others = others.subspan(1);
      if (probed.insert(set).second && probes.emplace_back(*set, first).Ask(at) != wanted)
        return false;
    }
    return true;
  };
  for (SetWalk at(first); !at.AtEnd(); at.Next()) {
    if (passes(at) && !take(at.member())) return;
  }
}

// Repairs a binary heap whose first walk has moved on.
void SiftDown(std::vector<SetWalk*>& heap) {
  for (size_t at = 0, child = 1; child < heap.size(); at = child, child = 2 * at + 1) {
    if (child + 1 < heap.size() && heap[child + 1]->IsBefore(*heap[child])) ++child;
    if (!heap[child]->IsBefore(*heap[at])) return;
    std::swap(heap[at], heap[child]);
  }
}

void MergeHashtables(SetSpan sets, SetBuilder& builder) {
  std::vector<SetWalk> walks;
  walks.reserve(sets.size());
  std::vector<SetWalk*> heap;
  for (const SetValue* const set : sets) {
    if (set->shape() == Shape::kHashtable) heap.push_back(&walks.emplace_back(*set));
  }
  std::ranges::sort(heap, [](const SetWalk* a, const SetWalk* b) { return a->IsBefore(*b); });
  uint64_t last_key = UINT64_MAX;  // no hash is so large
  std::string_view last;
  // A walk at its end has the largest key, so it sinks to the bottom.
  while (!heap[0]->AtEnd()) {
    SetWalk& least = *heap[0];
    if (least.key() != last_key || least.member() != last) builder.Add(least.member());
    last_key = least.key();
    last = least.member();
    least.Next();
    SiftDown(heap);
  }
}

// A merge gives the order of hashes, so the result must be too large for any other shape. Members
// of small sets are inserted afterwards, so they must be few.
bool SuitsMerge(SetSpan sets) {
  constexpr size_t kMergedPerInserted = 8;
  // With more sets, the heap of a merge costs more than a table.
  constexpr size_t kMostSets = 16;
  if (sets.size() > kMostSets) return false;
  size_t largest = 0;
  size_t inserted = 0;
  for (const SetValue* const set : sets) {
    if (set->shape() == Shape::kHashtable) {
      largest = std::max(largest, set->size());
    } else {
      inserted += set->size();
    }
  }
  return largest > kSetMaxIntsetEntries && inserted * kMergedPerInserted <= largest;
}

}  // namespace

void Intersect(const SetValue& first, SetSpan others, TakeMember take) {
  Filter(first, others, true, take);
}

void Subtract(const SetValue& first, SetSpan others, TakeMember take) {
  Filter(first, others, false, take);
}

void Unite(SetSpan sets, TakeMember take) {
  // Each set is walked again for each one behind it. For more sets than this, a table is faster.
  constexpr size_t kFewSets = 3;
  if (sets.size() <= kFewSets) {
    bool wanted = true;
    const auto note = [&](std::string_view member) { return wanted = take(member); };
    for (size_t i = 0; i < sets.size() && wanted; ++i) Subtract(*sets[i], sets.first(i), note);
    return;
  }
  absl::flat_hash_set<std::string_view> seen;
  for (const SetValue* const set : sets) {
    for (auto at = set->Begin(); !at.AtEnd(); at.Next()) {
      if (seen.insert(*at).second && !take(*at)) return;
    }
  }
}

void UniteInto(SetSpan sets, SetValue& result) {
  if (!SuitsMerge(sets)) {
    SetBuilder builder(result, SetBuilder::Arrival::kAny);
    Unite(sets, [&](std::string_view member) {
      builder.Add(member);
      return true;
    });
    return builder.Finish();
  }
  SetBuilder builder(result, SetBuilder::Arrival::kByHash);
  MergeHashtables(sets, builder);
  builder.Finish();
  for (const SetValue* const set : sets) {
    if (set->shape() == Shape::kHashtable) continue;
    for (auto at = set->Begin(); !at.AtEnd(); at.Next()) result.Add(*at);
  }
}

}  // namespace kvorum::store
