// SPDX-License-Identifier: Apache-2.0
#include "store/search/dictionary.h"

#include <xxhash.h>

#include "base/deduct.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kHeadBytes = 6;

// The field and the first bytes, so that names are ordered by field and text.
Name NameOfTerm(FieldId field, std::string_view text) {
  uint64_t head = field;
  for (size_t i = 0; i < kHeadBytes; ++i)
    head = head << 8 | (i < text.size() ? static_cast<uint8_t>(text[i]) : 0U);
  return {head, text};
}

uint32_t HashOfStem(FieldId field, std::string_view stem) {
  return static_cast<uint32_t>(XXH3_64bits_withSeed(stem.data(), stem.size(), field));
}

// With its entries in the two maps, and the first node of its rows.
size_t BytesOfTerm(std::string_view text) { return sizeof(Term) + 80 + text.size(); }

}  // namespace

Dictionary::Posted Dictionary::Post(FieldId field, std::string_view text, bool stems, RowId row) {
  const Name name = NameOfTerm(field, text);
  const auto next = ids_.lower_bound(name);
  if (next != ids_.end() && next->first == name) {
    absl::btree_set<RowId>& rows = terms_[next->second].rows;
    const size_t before = rows.size();
    rows.insert(rows.end(), row);
    return {next->second, false, rows.size() > before};
  }
  const TermId id = terms_.Take();
  Term& term = terms_[id];
  term.text = text;
  term.field = field;
  term.rows.insert(row);
  ids_.insert(next, {Name{name.head, term.text}, id});
  if (stems) {
    term.stem_hash = HashOfStem(field, stemmer_.StemOf(text));
    by_stem_.emplace(*term.stem_hash, id);
  }
  bytes_ += BytesOfTerm(text);
  return {id, true, true};
}

void Dictionary::Unpost(TermId id, RowId row) {
  if (At(id) == nullptr) return;
  Term& term = terms_[id];
  term.rows.erase(row);
  if (!term.rows.empty()) return;
  ids_.erase(NameOfTerm(term.field, term.text));
  if (term.stem_hash) by_stem_.erase({*term.stem_hash, id});
  Deduct(bytes_, BytesOfTerm(term.text));
  terms_.Release(id);
}

std::optional<TermId> Dictionary::Find(FieldId field, std::string_view text) const {
  const auto found = ids_.find(NameOfTerm(field, text));
  return found == ids_.end() ? std::nullopt : std::optional(found->second);
}

void Dictionary::ForEachWithStem(FieldId field, std::string_view stem,
                                 absl::FunctionRef<void(TermId)> visit) const {
  const uint32_t hash = HashOfStem(field, stem);
  for (auto at = by_stem_.lower_bound({hash, 0}); at != by_stem_.end() && at->first == hash; ++at)
    visit(at->second);
}

void Dictionary::VisitFrom(FieldId field, std::string_view first,
                           absl::FunctionRef<bool(TermId, std::string_view)> visit) const {
  for (auto at = ids_.lower_bound(NameOfTerm(field, first));
       at != ids_.end() && at->first.head >> (8 * kHeadBytes) == field; ++at) {
    if (!visit(at->second, at->first.text)) return;
  }
}

bool Dictionary::DestroySome() {
  if (EraseSome(ids_) || EraseSome(by_stem_)) return true;
  if (terms_.end() == 0) return false;
  return EraseSome(terms_[terms_.end() - 1].rows) || terms_.DestroyLast();
}

}  // namespace kvorum::store::search
