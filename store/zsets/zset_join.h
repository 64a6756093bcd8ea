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

  [[nodiscard]] size_t size() const {
    if (set != nullptr) return set->size();
    return zset == nullptr ? 0 : zset->size();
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
    score = ScoreOf(*at);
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
        if (!visit(ZsetValue::NameOf(*at), ScoreOf(*at))) return;
      }
    }
  }
};

// There is at least one input. The inputs may be reordered. The results are not sorted.
std::vector<ScoredMember> UnionOf(std::span<ScoredInput> inputs, Aggregate aggregate);
std::vector<ScoredMember> IntersectionOf(std::span<ScoredInput> inputs, Aggregate aggregate);
std::vector<ScoredMember> DifferenceOf(std::span<const ScoredInput> inputs);
// The size of the intersection, or `limit` if that is less.
size_t CountCommon(std::span<ScoredInput> inputs, size_t limit);

}  // namespace kvorum::store
