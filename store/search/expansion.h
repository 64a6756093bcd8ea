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
    double weight = 1;                         // of its field
    absl::InlinedVector<uint32_t, 2> clauses;  // ascending
  };
  // Of one clause, without the terms that were added after the query had begun.
  struct Found {
    std::vector<TermId> terms;
    size_t postings = 0;
  };

  Expansion(const Index& index, const Query& query)
      : index_(index), query_(query), found_(query.terms.size()) {}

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
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  // True: this pattern is done in this field.
  bool Expand(FieldId field, const TermPattern& pattern, Slice& slice);
  [[nodiscard]] bool HasStemOf(const Term& term, const TermPattern& pattern) const;
  void Classify(TermId id, Slice& slice);
  bool Use(TermId id, size_t clause);

  const Index& index_;
  const Query& query_;
  std::vector<Found> found_;
  absl::flat_hash_map<TermId, Uses> uses_;
  std::bitset<4096> may_be_used_;
  bool has_whole_weights_ = true;
  // Where the expansion continues.
  size_t clause_ = 0;
  size_t pair_ = 0;  // of a field and a pattern
  std::optional<std::string> next_term_;
  std::vector<TermId> new_terms_;
  Bits is_new_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::store::search
