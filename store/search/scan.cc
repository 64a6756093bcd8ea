// SPDX-License-Identifier: Apache-2.0
#include "store/search/scan.h"

#include <algorithm>
#include <array>

#include "base/deduct.h"
#include "base/prefetch.h"

namespace kvorum::store::search {

Scan::Scan(Index& index, const Query& query, bool scores, Collector& collector)
    : index_(index),
      query_(query),
      scores_(scores),
      collector_(collector),
      expansion_(index, query, scores) {
  index.Watch(*this);
}

Scan::~Scan() {
  if (is_watching_) index_.Unwatch(*this);
}

void Scan::RowAdded(RowId id) {
  if (is_added_.Add(id)) added_.push_back(id);
}

void Scan::RowRemoved(RowId id) {
  if (!matched_.Remove(id)) return;
  Deduct(matches_, 1);
  collector_.Remove(id);
}

bool Scan::Advance(Slice& slice) {
  // Without this reserve, the changes between two slices could take all of each.
  constexpr Work kSlicesForChanges = 3;
  const Work reserve = next_ == kNoId ? kSlicesForChanges * slice.most_work : 0;
  slice.most_work += reserve;
  if (!expansion_.Advance(slice)) return false;
  if (!matcher_) {
    matcher_.emplace(index_, query_, expansion_, scores_);
    candidates_.emplace(index_, query_, expansion_, slice);
  }
  return candidates_->Advance(slice) && TestCandidates(slice) && TestAdded(slice);
}

bool Scan::TestAdded(Slice& slice) {
  for (; !added_.empty() && !slice.IsOver(); added_.pop_back()) {
    is_added_.Remove(added_.back());
    Test(added_.back(), slice);
    ++tested_additions_;
  }
  constexpr size_t kMostPasses = 4;
  constexpr size_t kAlwaysTested = 100'000;
  if (!added_.empty() && tested_additions_ > kMostPasses * index_.documents() + kAlwaysTested)
    slice.Fail("TRYAGAIN the documents change faster than this query can test them");
  return added_.empty() && slice.error.empty();
}

// Rows are fetched in groups, so that the thread waits for memory once for each group.
bool Scan::TestCandidates(Slice& slice) {
  const Bits& rows = candidates_->rows();
  // Each vector then matches, and most only need to be counted.
  const bool only_ranks = query_.nearest && query_.root.op == Condition::Op::kAll && !query_.keys;
  std::array<RowId, kRowsInGroup> ids{};
  while (next_ != kNoId && !slice.IsOver()) {
    size_t size = 0;
    for (RowId id = rows.Next(next_); id != kNoId && size < ids.size(); id = rows.Next(id + 1))
      ids[size++] = id;
    const std::span group = std::span(ids).first(size);
    const uint32_t beyond =
        only_ranks ? matcher_->AreBeyond(collector_.most_distance(), group, slice) : 0;
    if (!only_ranks) Prefetch(group);
    size_t done = 0;
    // A slice tests at least one row, so that the query advances.
    for (; done < size && (done == 0 || !slice.IsOver()); ++done) {
      if (!only_ranks && !query_.vectors.empty() && done + 2 < size)
        index_.vectors(query_.vectors.back().field).Prefetch(group[done + 2]);
      if ((beyond >> done & 1) != 0) {
        AddMatch(group[done]);
      } else {
        Test(group[done], slice);
      }
    }
    next_ = done < size ? group[done] : size < ids.size() ? kNoId : ids.back() + 1;
  }
  return next_ == kNoId;
}

void Scan::Prefetch(std::span<const RowId> group) const {
  for (const RowId id : group) {
    if (index_.live().Has(id)) PrefetchLine(&index_.row(id).terms);
  }
  for (const RowId id : group) {
    if (!index_.live().Has(id)) continue;
    PrefetchLine(index_.row(id).terms.data());
    PrefetchLine(index_.row(id).numbers.data());
  }
}

void Scan::Test(RowId id, Slice& slice) {
  slice.work += 10;
  if (!index_.live().Has(id) || matched_.Has(id)) return;
  const std::optional<double> score = matcher_->Test(id, slice);
  if (!score) return;
  AddMatch(id);
  collector_.Add(id, *score, *matcher_, slice);
}

size_t Scan::bytes() const {
  return expansion_.bytes() + (candidates_ ? candidates_->bytes() : 0) + matched_.bytes() +
         is_added_.bytes() + added_.size() * sizeof(RowId);
}

bool NeedsExactCounts(const Query& query, bool scores) { return scores && !query.terms.empty(); }

}  // namespace kvorum::store::search
