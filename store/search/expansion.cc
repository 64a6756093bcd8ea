// SPDX-License-Identifier: Apache-2.0
#include "store/search/expansion.h"

#include <algorithm>
#include <cmath>

#include "store/search/patterns.h"

namespace kvorum::store::search {

bool Expansion::Advance(Slice& slice) {
  for (; clause_ < query_.terms.size(); ++clause_, pair_ = 0) {
    const TermClause& clause = query_.terms[clause_];
    const size_t patterns = clause.patterns.size();
    for (; pair_ < clause.fields->size() * patterns; ++pair_) {
      if (slice.IsOver() ||
          !Expand((*clause.fields)[pair_ / patterns], clause.patterns[pair_ % patterns], slice))
        return false;
    }
  }
  for (; !new_terms_.empty() && !slice.IsOver(); new_terms_.pop_back()) {
    is_new_.Remove(new_terms_.back());
    Classify(new_terms_.back(), slice);
  }
  return new_terms_.empty() && slice.error.empty();
}

bool Expansion::HasStemOf(const Term& term, const TermPattern& pattern) const {
  if (pattern.kind != TermPattern::Kind::kStem || !term.stem_hash) return false;
  const Stemmer& stemmer = index_.dictionary().stemmer();
  const std::string stem(stemmer.StemOf(pattern.text));
  return stemmer.StemOf(term.text) == stem;
}

bool Expansion::Expand(FieldId field, const TermPattern& pattern, Slice& slice) {
  const Dictionary& dictionary = index_.dictionary();
  const auto add = [&](TermId id) {
    slice.work += kLookupWork;
    if (!Use(id, clause_)) return;
    found_[clause_].terms.push_back(id);
    found_[clause_].postings += dictionary.At(id)->rows.size();
  };
  slice.work += kLookupWork + std::ssize(pattern.text);
  if (pattern.kind == TermPattern::Kind::kStem && index_.schema().fields[field].stems) {
    dictionary.ForEachWithStem(field, dictionary.stemmer().StemOf(pattern.text), [&](TermId id) {
      if (dictionary.At(id)->field == field && HasStemOf(*dictionary.At(id), pattern)) add(id);
    });
    return true;
  }
  if (pattern.kind <= TermPattern::Kind::kStem) {
    if (const std::optional<TermId> id = dictionary.Find(field, pattern.text)) add(*id);
    return true;
  }
  const std::string_view prefix = FixedPrefixOf(pattern);
  const std::string first = std::exchange(next_term_, std::nullopt).value_or(std::string(prefix));
  bool has_advanced = false;
  dictionary.VisitFrom(field, first, [&](TermId id, std::string_view term) {
    if (!term.starts_with(prefix)) return false;
    const Work work = WorkOfPattern(term, pattern);
    if (!slice.Allows(work) || (std::exchange(has_advanced, true) && slice.IsOver())) {
      next_term_ = term;
      return false;
    }
    slice.work += work;
    if (HasPattern(term, pattern)) add(id);
    return true;
  });
  return !next_term_;
}

void Expansion::Classify(TermId id, Slice& slice) {
  if (const auto old = uses_.find(id); old != uses_.end()) {
    bytes_ -= sizeof(Uses) + old->second.clauses.size() * 2 * sizeof(TermId);
    uses_.erase(old);
  }
  const Term* const term = index_.dictionary().At(id);
  Work work = kMissWork;
  for (size_t clause = 0; term != nullptr && clause < query_.terms.size(); ++clause) {
    work += 10;
    if (!std::ranges::binary_search(*query_.terms[clause].fields, term->field)) continue;
    for (const TermPattern& pattern : query_.terms[clause].patterns) {
      work += WorkOfPattern(term->text, pattern);
      if (pattern.kind == TermPattern::Kind::kStem) work += kLookupWork;
      if (!slice.Allows(work)) return;
      if (HasPattern(term->text, pattern) || HasStemOf(*term, pattern)) Use(id, clause);
    }
  }
  slice.work += work;
}

// False: the term was in the clause already.
bool Expansion::Use(TermId id, size_t clause) {
  Uses& uses = uses_[id];
  if (!uses.clauses.empty() && uses.clauses.back() == clause) return false;
  bytes_ += (uses.clauses.empty() ? sizeof(Uses) : 0) + 2 * sizeof(TermId);
  uses.clauses.push_back(static_cast<uint32_t>(clause));
  if (query_.terms[clause].is_word)
    uses.weight = index_.schema().fields[index_.dictionary().At(id)->field].weight;
  constexpr double kLargestWeight = 1e6;
  has_whole_weights_ &= uses.weight == std::floor(std::min(uses.weight, kLargestWeight));
  may_be_used_.set(id % may_be_used_.size());
  return true;
}

}  // namespace kvorum::store::search
