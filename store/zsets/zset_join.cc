// SPDX-License-Identifier: Apache-2.0
#include "store/zsets/zset_join.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include "store/zsets/member_table.h"

namespace kvorum::store {

namespace {

using Members = std::vector<ScoredMember>;

// A search for one member costs as much as reading so many.
constexpr size_t kReadsPerSearch = 8;

// Calls visit(member, its number in the table or nothing) for each member of `input`.
template <class Visit>
void Join(const ScoredInput& input, const MemberTable& table, const Visit& visit) {
  std::array<MemberTable::Hashed, MemberTable::kBatch> batch;
  size_t count = 0;
  const auto flush = [&] {
    table.Prepare({batch.data(), count});
    for (size_t i = 0; i < count; ++i) visit(batch[i], table.Find(batch[i]));
    count = 0;
  };
  input.ForEach([&](std::string_view member, double score) {
    batch[count].member = member;
    batch[count].score = score;
    if (++count == batch.size()) flush();
    return true;
  });
  flush();
}

double Weighted(const ScoredInput& input, double score) {
  const double weighted = input.weight * score;
  return std::isnan(weighted) ? 0 : weighted;
}

void Combine(Aggregate aggregate, double more, double& score) {
  switch (aggregate) {
    case Aggregate::kSum:
      score += more;
      // The sum of +infinity and -infinity is 0, as in Redis.
      if (std::isnan(score)) score = 0;
      return;
    case Aggregate::kMin:
      score = std::min(score, more);
      return;
    case Aggregate::kMax:
      score = std::max(score, more);
      return;
  }
}

// The members of the first input, from which the other inputs strike some.
class Candidates {
 public:
  explicit Candidates(const ScoredInput& first)
      : members_(first.size()), left_(members_.size()), marks_(left_) {
    auto next = members_.begin();
    first.ForEach([&](std::string_view member, double score) {
      *next++ = {member, Weighted(first, score)};
      return true;
    });
  }
  // The members that all inputs have.
  Candidates(std::span<const ScoredInput> inputs, Aggregate aggregate) : Candidates(inputs[0]) {
    for (const ScoredInput& input : inputs.subspan(1)) KeepThoseIn(input, aggregate);
  }

  void KeepThoseIn(const ScoredInput& input, Aggregate aggregate) {
    left_ = Match(input, [&](size_t number, double score) {
      // NaN (infinity times 0) changes no minimum or maximum, and makes a sum 0.
      Combine(aggregate, input.weight * score, members_[number].score);
      marks_[number] = alive_ + 1;
    });
    ++alive_;
  }
  void StrikeThoseIn(const ScoredInput& input) {
    left_ -= Match(input, [&](size_t number, double) { marks_[number] = alive_ - 1; });
  }
  [[nodiscard]] size_t size() const { return left_; }
  Members Take() {
    DropStruck();
    return std::move(members_);
  }

 private:
  // Calls found(number, score in `input`) for each candidate that `input` has. Returns how many.
  template <class Found>
  size_t Match(const ScoredInput& input, const Found& found) {
    size_t matches = 0;
    if (left_ < members_.size() / kReadsPerSearch) DropStruck();
    if (left_ * kReadsPerSearch < input.size()) {
      for (size_t i = 0; i < members_.size(); ++i) {
        double score = 0;
        if (marks_[i] != alive_ || !input.Score(members_[i].member, score)) continue;
        found(i, score);
        ++matches;
      }
      return matches;
    }
    if (!table_) table_.emplace(members_, 0);
    Join(input, *table_, [&](const MemberTable::Hashed& one, std::optional<size_t> number) {
      if (!number || marks_[*number] != alive_) return;
      found(*number, one.score);
      ++matches;
    });
    return matches;
  }
  void DropStruck() {
    table_.reset();
    size_t kept = 0;
    for (size_t i = 0; i < members_.size(); ++i) {
      members_[kept] = members_[i];
      kept += marks_[i] == alive_ ? 1 : 0;
    }
    members_.resize(kept);
    marks_.assign(kept, alive_);
  }

  Members members_;
  size_t left_;  // not struck
  // A member whose mark is not alive_ is struck. So one step strikes all that an input lacks.
  std::vector<uint32_t> marks_;
  uint32_t alive_ = 0;
  std::optional<MemberTable> table_;
};

}  // namespace

void SortBySize(std::span<ScoredInput> inputs) {
  std::stable_sort(inputs.begin(), inputs.end(),
                   [](const ScoredInput& a, const ScoredInput& b) { return a.size() < b.size(); });
}

Members UnionOf(std::span<ScoredInput> inputs, Aggregate aggregate, size_t most) {
  SortBySize(inputs);
  const size_t expected = std::min(
      most, inputs.back().size() + (inputs.size() > 1 ? inputs[inputs.size() - 2].size() : 0));
  Members members;
  members.reserve(expected);
  MemberTable table(members, expected);
  for (const ScoredInput& input : inputs) {
    if (members.size() > most) break;
    Join(input, table, [&](MemberTable::Hashed& one, std::optional<size_t> number) {
      if (members.size() > most) return;
      one.score = Weighted(input, one.score);
      number ? Combine(aggregate, one.score, members[*number].score) : table.Append(one);
    });
  }
  return members;
}

Members IntersectionOf(std::span<ScoredInput> inputs, Aggregate aggregate) {
  SortBySize(inputs);
  return Candidates(inputs, aggregate).Take();
}

Members DifferenceOf(std::span<const ScoredInput> inputs) {
  Candidates candidates(inputs[0]);
  for (const ScoredInput& input : inputs.subspan(1)) candidates.StrikeThoseIn(input);
  return candidates.Take();
}

// Both sets lie in the order of their scores, so each name is hashed and looked up. A walk along
// both indexes would not do: equal hashes without names prove nothing.
size_t CountCommon(std::span<ScoredInput> inputs) {
  SortBySize(inputs);
  return Candidates(inputs, Aggregate::kMin).size();
}

// A few searches often reach a small limit. They may cost about as much as the whole join.
std::optional<size_t> MembersUntilCommon(std::span<const ScoredInput> inputs, size_t limit) {
  const size_t most = inputs[0].size() / kReadsPerSearch;
  if (limit > most) return std::nullopt;
  size_t searches = 0;
  size_t count = 0;
  inputs[0].ForEach([&](std::string_view member, double score) {
    const auto has = [&](const ScoredInput& other) { return other.Score(member, score); };
    if (std::ranges::all_of(inputs.subspan(1), has)) ++count;
    return ++searches < most && count < limit;
  });
  return count == limit ? std::optional(searches) : std::nullopt;
}

}  // namespace kvorum::store
