// SPDX-License-Identifier: Apache-2.0
//
// Collects the rows that are worth a test: the intersection of a few unions of postings and ranges,
// each of which the query requires. The result has every matching row that was there when the
// query began and is still there, and may have any others.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "store/search/expansion.h"

namespace kvorum::store::search {

class Candidates {
 public:
  // The expansion must be complete.
  Candidates(const Index& index, const Query& query, const Expansion& expansion, Slice& slice);

  // True: rows() is complete.
  bool Advance(Slice& slice);
  [[nodiscard]] const Bits& rows() const { return rows_ ? *rows_ : index_.live(); }
  [[nodiscard]] size_t bytes() const { return rows_ ? rows_->bytes() + union_.bytes() : 0; }

 private:
  struct Union {
    std::vector<const Condition*> parts;  // term clauses and ranges
    size_t size = 0;                      // an estimate
  };

  void Require(const Condition& condition, std::vector<Union>& all, Slice& slice) const;
  [[nodiscard]] size_t SizeOfRange(const Condition& range, Slice& slice) const;
  bool AddKeys(Slice& slice);
  bool AddPostings(const Condition& clause, Slice& slice);
  bool AddRange(const Condition& range, Slice& slice);

  const Index& index_;
  const Query& query_;
  const Expansion& expansion_;
  std::vector<Union> unions_;  // the last one is being collected, and loses its parts
  Bits union_;
  std::optional<Bits> rows_;  // nothing: all
  // Where the present part continues.
  size_t term_ = 0;
  RowId row_ = 0;
  std::optional<NumberEntry> number_;
  absl::btree_set<std::string>::const_iterator key_;
};

}  // namespace kvorum::store::search
