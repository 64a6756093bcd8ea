// SPDX-License-Identifier: Apache-2.0
//
// The terms of an index: words, tags, and the marks of missing fields. Each has the rows that
// contain it, and exists as long as there is one. All maps are B-trees, which never pause for a
// rehash.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/functional/function_ref.h>

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "store/search/schema.h"
#include "store/search/slots.h"
#include "store/search/words.h"

namespace kvorum::store::search {

// A key of a B-tree. `head` decides most comparisons without a cache miss for the text.
struct Name {
  uint64_t head = 0;
  std::string_view text;

  friend auto operator<=>(const Name&, const Name&) = default;
};

// The term of the rows that lack a field is the empty text in a field with this number.
constexpr FieldId MissingField(FieldId field) { return static_cast<FieldId>(field | 0x8000); }

struct Term {
  std::string text;
  absl::btree_set<RowId> rows;  // empty: there is no such term
  std::optional<uint32_t> stem_hash;
  FieldId field = 0;
};

class Dictionary {
 public:
  explicit Dictionary(const Schema& schema) : stemmer_(schema.language) {}

  struct Posted {
    TermId id;
    bool is_new_term;
    bool is_new_row;
  };
  Posted Post(FieldId field, std::string_view text, bool stems, RowId row);
  // The row need not be among the term's, and the term may be gone.
  void Unpost(TermId id, RowId row);

  // Null: there is no such term.
  [[nodiscard]] const Term* At(TermId id) const {
    return id < terms_.end() && !terms_[id].rows.empty() ? &terms_[id] : nullptr;
  }
  [[nodiscard]] std::optional<TermId> Find(FieldId field, std::string_view text) const;
  // The visits may include terms with another stem.
  void ForEachWithStem(FieldId field, std::string_view stem,
                       absl::FunctionRef<void(TermId)> visit) const;
  // Visits the field's terms in the order of their texts, from `first` on, until `visit` is false.
  void VisitFrom(FieldId field, std::string_view first,
                 absl::FunctionRef<bool(TermId, std::string_view text)> visit) const;
  [[nodiscard]] const Stemmer& stemmer() const { return stemmer_; }

  [[nodiscard]] size_t size() const { return ids_.size(); }
  // Without the postings, which count for their rows.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // For the end of its life. False: nothing was left.
  bool DestroySome();

 private:
  Stemmer stemmer_;
  Slots<Term> terms_;
  absl::btree_map<Name, TermId> ids_;  // the texts are those of terms_
  absl::btree_set<std::pair<uint32_t, TermId>> by_stem_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::store::search
