// SPDX-License-Identifier: Apache-2.0
//
// The formulas of scores (docs/reference/search.md). store/search/matcher.h adds up those of the
// clauses that match.
#pragma once

#include <cstddef>
#include <vector>

#include "store/search/expansion.h"

namespace kvorum::store::search {

// Of a term that so many of the documents have.
[[nodiscard]] double RarityOf(Scoring scoring, size_t rows, size_t documents);
// For Scoring::kBm25StdNorm.
[[nodiscard]] inline double Normalized(double score, double best) {
  return score == best ? (best > 0 ? 1 : 0) : score / best;
}

// A scorer uses the index's statistics as they were when it was made.
class Scorer {
 public:
  // The expansion must be complete.
  Scorer(const Index& index, const Query& query, const Expansion& expansion);

  // `weight`: the sum of Expansion::Uses::weight over the clause's terms in the row.
  [[nodiscard]] double OfClause(size_t clause, double weight, const Row& row) const;
  // Of the clause "*".
  [[nodiscard]] double OfAll(const Row& row) const { return OfFrequency(1, row); }
  // Of a union, with one more operand.
  [[nodiscard]] double OfEither(double so_far, double next) const;
  // The row's score, from that of the query's root.
  [[nodiscard]] double Finish(double sum, const Row& row, Slice& slice) const;

 private:
  [[nodiscard]] double OfFrequency(double frequency, const Row& row) const;
  [[nodiscard]] double HighestFrequency(const Row& row, Slice& slice) const;
  [[nodiscard]] double SpreadOfWords(const Row& row, Slice& slice) const;

  const Index& index_;
  const Query& query_;
  const Expansion& expansion_;
  std::vector<double> rarity_;  // by term clause
  double mean_length_;
};

}  // namespace kvorum::store::search
