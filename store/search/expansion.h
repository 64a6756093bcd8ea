// SPDX-License-Identifier: Apache-2.0
//
// Finds the terms of an index that belong to each term clause of a query, and follows the terms
// that are added meanwhile. A new term may have the number of one that is gone.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>

#include <bitset>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "store/search/index.h"
#include "store/search/query.h"
#include "store/search/slice.h"

namespace kvorum::store::search {

class Expansion {
 public:
  // Of one term.
  struct Uses {
    double weight = 1;  // of a word's field, or the rarity of a tag that is scored
    absl::InlinedVector<uint32_t, 2> clauses;  // ascending
    // The clauses that have this word in other fields. It only adds to their scores.
    absl::InlinedVector<uint32_t, 2> scored;
  };
  // Of one clause, without the terms that were added after the query had begun.
  struct Found {
    std::vector<TermId> terms;
    size_t postings = 0;
    // For the score of a word.
    std::vector<TermId> scored;  // with those of other fields
    size_t rows = 0;             // that have any of these
  };

  Expansion(const Index& index, const Query& query, bool scores)
      : index_(index), query_(query), scores_(scores), found_(query.terms.size()) {}

  // True: UsesOf is right for all terms that exist now.
  bool Advance(Slice& slice);
  void TermAdded(TermId id) {
    if (!query_.terms.empty() && is_new_.Add(id)) new_terms_.push_back(id);
  }

  // Null: the term is in no clause.
  [[nodiscard]] const Uses* UsesOf(TermId id) const {
    if (!may_be_used_[id % may_be_used_.size()]) return nullptr;
    const auto uses = uses_.find(id);
    return uses == uses_.end() ? nullptr : &uses->second;
  }
  [[nodiscard]] const absl::flat_hash_map<TermId, Uses>& uses() const { return uses_; }
  // Their sums are then exact, and so do not depend on the order of uses().
  [[nodiscard]] bool has_whole_weights() const { return has_whole_weights_; }
  [[nodiscard]] const Found& found(size_t clause) const { return found_[clause]; }
  [[nodiscard]] size_t bytes() const { return bytes_ + counted_.bytes(); }

 private:
  // The score of a whole word counts it in all text fields.
  [[nodiscard]] const std::vector<FieldId>& FieldsToSearch(const TermClause& clause) const;
  // True: the present clause's rows are counted.
  bool CountRows(Slice& slice);
  // True: this pattern is done in this field.
  bool Expand(FieldId field, const TermPattern& pattern, Slice& slice);
  [[nodiscard]] bool HasStemOf(const Term& term, const TermPattern& pattern) const;
  void Classify(TermId id, Slice& slice);
  enum class Use : uint8_t { kKnown, kMatches, kOnlyScores };
  Use AddUse(TermId id, size_t clause);

  const Index& index_;
  const Query& query_;
  bool scores_;
  std::vector<Found> found_;
  absl::flat_hash_map<TermId, Uses> uses_;
  std::bitset<4096> may_be_used_;
  bool has_whole_weights_ = true;
  // Where the expansion continues.
  size_t clause_ = 0;
  size_t pair_ = 0;  // of a field and a pattern
  std::optional<std::string> next_term_;
  RowId next_row_ = 0;
  Bits counted_;
  std::vector<TermId> new_terms_;
  Bits is_new_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::store::search
