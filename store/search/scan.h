// SPDX-License-Identifier: Apache-2.0
//
// Finds the matches of a query in slices, while the index changes between them.
//
// The invariant: a live row is either among the matches, was tested and does not match, lies ahead
// among the candidates, or waits in the list of added rows. A removed row leaves the matches at
// once. So when the last two groups are empty, the matches are those of the present state.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "store/search/candidates.h"
#include "store/search/matcher.h"

namespace kvorum::store::search {

// Keeps what a command needs of the matches.
class Collector {
 public:
  virtual ~Collector() = default;
  virtual void Add(RowId id, double score, Matcher& matcher, Slice& slice) = 0;
  // For a match. A write waits for this call.
  virtual void Remove(RowId id) = 0;
  // For KNN: Add would ignore a match beyond this distance.
  [[nodiscard]] virtual double most_distance() const { return HUGE_VAL; }
};

class Scan final : private Index::Watcher {
 public:
  // The query and the collector must outlive it.
  Scan(Index& index, const Query& query, bool scores, Collector& collector);
  Scan(const Scan&) = delete;
  Scan& operator=(const Scan&) = delete;
  ~Scan() override;

  // The index must be complete and current. True: the collector has had exactly the present
  // matches. It may be called again after further changes.
  bool Advance(Slice& slice);
  [[nodiscard]] size_t matches() const { return matches_; }
  // Once Advance was true.
  [[nodiscard]] Matcher& matcher() { return *matcher_; }
  [[nodiscard]] const Expansion& expansion() const { return expansion_; }
  [[nodiscard]] size_t bytes() const;

 private:
  void TermAdded(TermId id) override { expansion_.TermAdded(id); }
  void RowAdded(RowId id) override;
  void RowRemoved(RowId id) override;
  void IndexEnds() override { is_watching_ = false; }

  bool TestAdded(Slice& slice);
  bool TestCandidates(Slice& slice);
  void Prefetch(std::span<const RowId> group) const;
  void Test(RowId id, Slice& slice);
  void AddMatch(RowId id) { matches_ += matched_.Add(id) ? 1 : 0; }

  Index& index_;
  const Query& query_;
  bool scores_;
  Collector& collector_;
  bool is_watching_ = true;
  Expansion expansion_;
  std::optional<Matcher> matcher_;
  std::optional<Candidates> candidates_;
  RowId next_ = 0;  // among the candidates; kNoId: all were tested
  Bits matched_;
  size_t matches_ = 0;
  std::vector<RowId> added_;
  Bits is_added_;
  size_t tested_additions_ = 0;
};

// Scores depend on the numbers of rows with each word, which include garbage.
[[nodiscard]] bool NeedsExactCounts(const Query& query, bool scores);

}  // namespace kvorum::store::search
