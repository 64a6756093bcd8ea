// SPDX-License-Identifier: Apache-2.0
#include "store/search/candidates.h"

#include <algorithm>
#include <utility>

namespace kvorum::store::search {
namespace {

constexpr Work kPostingWork = 4;
constexpr size_t kMostUnions = 4;
// A test costs about as much as so many postings.
constexpr size_t kPostingsPerTest = 24;
constexpr size_t kMostCounted = 2048;

bool IsIn(const Condition& range, const NumberEntry& entry) {
  return entry.field == range.field && entry.value <= range.high;
}

}  // namespace

Candidates::Candidates(const Index& index, const Query& query, const Expansion& expansion,
                       Slice& slice)
    : index_(index), query_(query), expansion_(expansion) {
  if (query.keys) {
    key_ = query.keys->begin();
    rows_.emplace();
    return;
  }
  Require(query.root, unions_, slice);
  std::ranges::stable_sort(unions_, {}, &Union::size);
  while (unions_.size() > kMostUnions ||
         (unions_.size() > 1 && unions_.back().size > unions_.front().size * kPostingsPerTest))
    unions_.pop_back();
}

void Candidates::Require(const Condition& condition, std::vector<Union>& all, Slice& slice) const {
  slice.work += kMissWork;
  if (condition.op == Condition::Op::kNothing) all.emplace_back();
  if (condition.op == Condition::Op::kRange)
    all.push_back({{&condition}, SizeOfRange(condition, slice)});
  if (condition.op == Condition::Op::kTerms)
    all.push_back({{&condition}, expansion_.found(condition.clause).postings});
  if (condition.op == Condition::Op::kAnd) {
    for (const Condition& operand : condition.operands) Require(operand, all, slice);
  }
  if (condition.op != Condition::Op::kOr) return;
  Union any;
  for (const Condition& operand : condition.operands) {
    std::vector<Union> required;
    Require(operand, required, slice);
    if (required.empty()) return;
    const Union& least = *std::ranges::min_element(required, {}, &Union::size);
    any.parts.insert(any.parts.end(), least.parts.begin(), least.parts.end());
    any.size += least.size;
  }
  all.push_back(std::move(any));
}

// A long range is estimated from its share between the field's least and greatest value.
size_t Candidates::SizeOfRange(const Condition& range, Slice& slice) const {
  const auto& numbers = index_.numbers();
  if (slice.work > 2 * kSliceWork) return index_.documents();
  size_t count = 0;
  auto at = numbers.lower_bound({range.low, 0, range.field});
  for (; at != numbers.end() && IsIn(range, *at) && count < kMostCounted; ++at) ++count;
  slice.work += kLookupWork + static_cast<Work>(count) * kPostingWork;
  if (count < kMostCounted) return count;
  const double least = numbers.lower_bound({-HUGE_VAL, 0, range.field})->value;
  const double most = std::prev(numbers.lower_bound({HUGE_VAL, kNoId, range.field}))->value;
  const double share = (std::min(range.high, most) - std::max(range.low, least)) / (most - least);
  if (!(share >= 0 && share <= 1)) return index_.documents();
  return std::max(count, static_cast<size_t>(share * static_cast<double>(index_.documents())));
}

bool Candidates::Advance(Slice& slice) {
  if (query_.keys) return AddKeys(slice);
  for (; !unions_.empty(); unions_.pop_back()) {
    union_.Reserve(index_.end_of_rows());
    for (auto& parts = unions_.back().parts; !parts.empty(); parts.pop_back()) {
      const Condition& part = *parts.back();
      if (!(part.op == Condition::Op::kRange ? AddRange(part, slice) : AddPostings(part, slice)))
        return false;
    }
    slice.work += static_cast<Work>(union_.bytes() / 8);
    if (rows_) union_.IntersectWith(*rows_);
    rows_ = std::exchange(union_, {});
  }
  return true;
}

bool Candidates::AddKeys(Slice& slice) {
  for (; key_ != query_.keys->end() && !slice.IsOver(); ++key_) {
    slice.work += kLookupWork;
    if (const std::optional<RowId> row = index_.FindRow(*key_)) rows_->Add(*row);
  }
  return key_ == query_.keys->end();
}

bool Candidates::AddPostings(const Condition& clause, Slice& slice) {
  const std::vector<TermId>& terms = expansion_.found(clause.clause).terms;
  for (; term_ < terms.size(); ++term_, row_ = 0) {
    if (slice.IsOver()) return false;
    const Term* const term = index_.dictionary().At(terms[term_]);
    slice.work += kMissWork;
    if (term == nullptr) continue;
    // A slice adds at least one row, so that the query advances.
    Work left = std::max<Work>((slice.most_work - slice.work) / kPostingWork, 1);
    slice.work += std::min(left, static_cast<Work>(term->rows.size())) * kPostingWork;
    for (auto at = term->rows.lower_bound(row_), end = term->rows.end(); at != end; ++at) {
      if (left-- == 0) {
        row_ = *at;
        return false;
      }
      union_.Add(*at);
    }
  }
  term_ = 0;
  return true;
}

bool Candidates::AddRange(const Condition& range, Slice& slice) {
  if (slice.IsOver()) return false;
  const auto& numbers = index_.numbers();
  const NumberEntry first =
      std::exchange(number_, std::nullopt).value_or(NumberEntry{range.low, 0, range.field});
  Work left = std::max<Work>((slice.most_work - slice.work) / kPostingWork, 1);
  slice.work += kLookupWork;
  for (auto at = numbers.lower_bound(first), end = numbers.end(); at != end && IsIn(range, *at);
       ++at) {
    if (left-- == 0) {
      number_ = *at;
      return false;
    }
    slice.work += kPostingWork;
    union_.Add(at->row);
  }
  return true;
}

}  // namespace kvorum::store::search
