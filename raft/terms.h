// SPDX-License-Identifier: Apache-2.0
//
// The terms of a log's entries, stored as the first index of each term.
#pragma once

#include <algorithm>
#include <iterator>
#include <vector>

#include "base/check.h"
#include "base/ids.h"

namespace kvorum::raft {

// The caller knows where the log ends.
class Terms {
 public:
  // Index::Max() if there is no entry.
  [[nodiscard]] Index first() const { return runs_.empty() ? Index::Max() : runs_.front().first; }
  [[nodiscard]] Term At(Index index) const {
    KV_CHECK(index >= first());
    return std::prev(std::ranges::upper_bound(runs_, index, {}, &Run::first))->term;
  }
  // The first index with a higher term, or Index::Max().
  [[nodiscard]] Index FirstAbove(Term term) const {
    const auto run = std::ranges::upper_bound(runs_, term, {}, &Run::term);
    return run == runs_.end() ? Index::Max() : run->first;
  }

  // The entry becomes the last one.
  void Put(Index index, Term term) {
    TruncateFrom(index);
    if (runs_.empty() || runs_.back().term != term) runs_.push_back({index, term});
  }
  void TruncateFrom(Index index) {
    while (!runs_.empty() && runs_.back().first >= index) runs_.pop_back();
  }
  void DropUpTo(Index index) {
    if (index < first()) return;
    const auto kept = std::prev(std::ranges::upper_bound(runs_, index + 1, {}, &Run::first));
    kept->first = index + 1;
    runs_.erase(runs_.begin(), kept);
  }

 private:
  struct Run {
    Index first;
    Term term;
  };

  std::vector<Run> runs_;
};

}  // namespace kvorum::raft
