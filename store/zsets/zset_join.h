// SPDX-License-Identifier: Apache-2.0
//
// The members and scores of a union, an intersection or a difference of sorted sets.
//
// Sorted sets lie in the order of their scores, so they cannot be walked side by side as sets are.
// Their indexes have a common order, but no names, and equal hashes prove nothing. So the members
// of one input go into a table, and each other input is read once from front to back (a hash join).
// An input that is much larger is searched instead.
//
// Sums depend on the order of addition. It is Redis's order: from the smallest input to the
// largest, and equal ones as they were named.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "store/sets/set_value.h"
#include "store/zsets/zset_value.h"

namespace kvorum::store {

enum class Aggregate : uint8_t { kSum, kMin, kMax };

// A sorted set, a set whose members have the score 1, or neither: a missing key.
struct ScoredInput {
  const SetValue* set = nullptr;
  const ZsetValue* zset = nullptr;
  double weight = 1;
  bool counts = false;  // the members of a sorted set have the score 1, too

  [[nodiscard]] size_t size() const {
    if (set != nullptr) return set->size();
    return zset == nullptr ? 0 : zset->size();
  }
  [[nodiscard]] size_t DataBytes() const {
    if (set != nullptr) return set->DataBytes();
    return zset == nullptr ? 0 : zset->DataBytes();
  }
  // False: the member is not there.
  bool Score(std::string_view member, double& score) const {
    if (set != nullptr) {
      score = 1;
      return set->Contains(member);
    }
    if (zset == nullptr) return false;
    const auto at = zset->Find(member);
    if (at.AtEnd()) return false;
    score = counts ? 1 : ScoreOf(*at);
    return true;
  }
  // Visits all members until visit(member, score) returns false.
  template <class Visit>
  void ForEach(const Visit& visit) const {
    if (set != nullptr) {
      for (auto at = set->Begin(); !at.AtEnd() && visit(*at, 1.0); at.Next()) {
      }
    } else if (zset != nullptr) {
      for (auto at = zset->Begin(); !at.AtEnd(); at.Next()) {
        if (!visit(ZsetValue::NameOf(*at), counts ? 1 : ScoreOf(*at))) return;
      }
    }
  }
};

// There is at least one input. The inputs may be reordered. The results are not sorted.
// UnionOf stops soon after it has more than `most` members.
std::vector<ScoredMember> UnionOf(std::span<ScoredInput> inputs, Aggregate aggregate, size_t most);
std::vector<ScoredMember> IntersectionOf(std::span<ScoredInput> inputs, Aggregate aggregate);
std::vector<ScoredMember> DifferenceOf(std::span<const ScoredInput> inputs);
// How many members of the first input it takes to find `limit` that all inputs have. Nothing: more
// than an eighth of them, so the whole join is cheaper. The smallest input must come first.
std::optional<size_t> MembersUntilCommon(std::span<const ScoredInput> inputs, size_t limit);
// The size of the intersection.
size_t CountCommon(std::span<ScoredInput> inputs);
// The order in which unions and intersections take their inputs.
void SortBySize(std::span<ScoredInput> inputs);

}  // namespace kvorum::store
