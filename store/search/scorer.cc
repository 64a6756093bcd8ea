// SPDX-License-Identifier: Apache-2.0
#include "store/search/scorer.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <ranges>

#include "store/command/same_math.h"

namespace kvorum::store::search {
namespace {

constexpr double kSaturation = 1.2;  // k1 of BM25

bool IsStandardBm25(Scoring scoring) { return scoring <= Scoring::kBm25StdTanh; }

}  // namespace

double RarityOf(Scoring scoring, size_t rows, size_t documents) {
  const auto all = static_cast<double>(documents);
  const double with_it = std::min(static_cast<double>(rows), all);
  if (IsStandardBm25(scoring)) return SameLog(1 + (all - with_it + 0.5) / (with_it + 0.5));
  return scoring == Scoring::kDisMax ? 1 : std::logb(1 + all / std::max(with_it, 1.0));
}

Scorer::Scorer(const Index& index, const Query& query, const Expansion& expansion)
    : index_(index), query_(query), expansion_(expansion), mean_length_(index.MeanLength()) {
  for (size_t clause = 0; clause < query.terms.size(); ++clause)
    rarity_.push_back(RarityOf(query.scoring, expansion.found(clause).rows, index.documents()));
}

double Scorer::OfFrequency(double frequency, const Row& row) const {
  if (query_.scoring == Scoring::kBm25)
    return frequency / (frequency + kSaturation * (1 + mean_length_) / 2);
  if (!IsStandardBm25(query_.scoring)) return frequency;
  constexpr double kLengthShare = 0.75;  // b
  const double length = mean_length_ == 0 ? 0 : static_cast<double>(row.length) / mean_length_;
  return frequency * (kSaturation + 1) /
         (frequency + kSaturation * (1 - kLengthShare + kLengthShare * length));
}

double Scorer::OfClause(size_t clause, double weight, const Row& row) const {
  const TermClause& terms = query_.terms[clause];
  if (terms.is_word()) return rarity_[clause] * OfFrequency(weight, row);
  return terms.kind == TermClause::Kind::kTag ? weight * OfFrequency(1, row) : 0;
}

double Scorer::OfEither(double so_far, double next) const {
  return query_.scoring == Scoring::kDisMax ? std::max(so_far, next) : so_far + next;
}

double Scorer::Finish(double sum, const Row& row, Slice& slice) const {
  const double own = index_.schema().score;
  if (query_.scoring == Scoring::kDocScore) return own;
  if (query_.scoring == Scoring::kDisMax) return sum;
  // Nested weights can overflow, and NaN has no order.
  if (sum == 0 || own == 0) return 0;
  constexpr double kTanhStretch = 4;
  if (query_.scoring == Scoring::kBm25StdTanh)
    return 1 - 2 / (SameExp(std::min(2 * sum * own / kTanhStretch, 100.0)) + 1);
  if (IsStandardBm25(query_.scoring)) return sum * own;
  double norm = 1;
  if (query_.scoring == Scoring::kTfIdf) norm = HighestFrequency(row, slice);
  if (query_.scoring == Scoring::kTfIdfDocNorm) norm = static_cast<double>(row.length);
  return sum * own / (norm == 0 ? 1 : norm) / SpreadOfWords(row, slice);
}

double Scorer::HighestFrequency(const Row& row, Slice& slice) const {
  constexpr Work kSortWork = 40;
  const Work work = kSortWork * std::ssize(row.terms);
  if (!slice.Allows(work)) return 1;
  slice.work += work;
  std::vector<TermId> terms = row.terms;
  std::ranges::sort(terms);
  double highest = 0;
  for (const auto same : terms | std::views::chunk_by(std::equal_to())) {
    const Term* const term = index_.dictionary().At(same.front());
    if (term == nullptr || !std::ranges::binary_search(*query_.text_fields, term->field)) continue;
    highest = std::max(
        highest, static_cast<double>(same.size()) * index_.schema().fields[term->field].weight);
  }
  return highest;
}

// The root of the squared least distances between the query's successive words.
double Scorer::SpreadOfWords(const Row& row, Slice& slice) const {
  std::map<uint32_t, std::vector<int64_t>> places;  // by clause
  const Work began_at = slice.work;
  slice.work += std::ssize(row.terms);
  for (size_t place = 0; place < row.terms.size() && slice.Allows(slice.work - began_at); ++place) {
    const Expansion::Uses* const uses = expansion_.UsesOf(row.terms[place]);
    if (uses == nullptr) continue;
    for (const uint32_t clause : uses->clauses) {
      slice.work += kMissWork / 2;
      if (query_.terms[clause].is_word() && !query_.terms[clause].is_negated)
        places[clause].push_back(static_cast<int64_t>(place));
    }
  }
  double squares = 0;
  for (const auto& [first, second] : places | std::views::values | std::views::pairwise) {
    int64_t least = INT64_MAX;
    for (auto a = first.begin(), b = second.begin(); a != first.end() && b != second.end();) {
      least = std::min(least, std::abs(*a - *b));
      ++(*a < *b ? a : b);
    }
    squares += static_cast<double>(least * least);
  }
  return std::max(std::floor(std::sqrt(squares)), 1.0);
}

}  // namespace kvorum::store::search
