// SPDX-License-Identifier: Apache-2.0
//
// Tests one row against a query. This alone defines what a query matches; everything else only
// spares tests.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <optional>
#include <vector>

#include "store/search/expansion.h"
#include "store/search/scorer.h"

namespace kvorum::store::search {

inline constexpr size_t kRowsInGroup = 16;

class Matcher {
 public:
  // The expansion must be complete whenever a row is tested. Scores use the index's statistics as
  // they are now. Without `scores`, each is 0.
  Matcher(const Index& index, const Query& query, const Expansion& expansion, bool scores);

  // The score of a live row. Nothing: it does not match. KNN only requires that it has a vector.
  std::optional<double> Test(RowId id, Slice& slice);
  // Of the row's vector to that of a clause. Nothing: it has none, or the distance is beyond the
  // clause's radius or `most`.
  std::optional<double> DistanceOf(RowId id, size_t clause, Slice& slice, double most = HUGE_VAL);
  // Has a bit for each row of a group whose vector is certainly beyond this distance of KNN.
  uint32_t AreBeyond(double most, std::span<const RowId> rows, Slice& slice) const;
  // Whether the query looks for this term as a word, and not only to exclude it.
  [[nodiscard]] bool Seeks(TermId term) const;

 private:
  // How often a clause occurs in the row that is being tested.
  struct Occurrences {
    uint64_t test = 0;  // the other fields are outdated unless this is `tests_`
    double weight = 0;
    bool matches = false;  // in one of the clause's own fields
  };

  void CountTerms(Slice& slice);
  std::optional<double> Evaluate(const Condition& condition, Slice& slice);
  std::optional<double> Join(const Condition& condition, Slice& slice);
  std::optional<double> JoinPresent(const Condition& any, Slice& slice);
  void FindWideUnions(const Condition& condition);
  [[nodiscard]] bool HasNumberIn(const Condition& condition, Slice& slice) const;
  [[nodiscard]] bool HasExactNumberIn(const Condition& range, Slice& slice) const;
  [[nodiscard]] bool HasSpelling(const Spelling& spelling, Slice& slice);
  [[nodiscard]] bool AreClose(const Condition& conjunction, Slice& slice) const;

  const Index& index_;
  const Query& query_;
  const Expansion& expansion_;
  std::optional<Scorer> scorer_;
  std::vector<VectorProbe> probes_;  // by vector clause
  std::vector<Occurrences> occurrences_;
  std::vector<uint32_t> present_;  // the term clauses in the row that is being tested
  // These have many operands, which are all term clauses, in ascending order.
  absl::flat_hash_set<const Condition*> wide_unions_;
  uint64_t tests_ = 0;
  RowId row_ = kNoId;
  Work began_at_ = 0;  // the slice's work before this test
  FieldValues values_;
};

}  // namespace kvorum::store::search
