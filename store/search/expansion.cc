// SPDX-License-Identifier: Apache-2.0
#include "store/search/expansion.h"

#include <algorithm>
#include <cmath>

#include "store/search/patterns.h"
#include "store/search/scorer.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kUseBytes = 3 * sizeof(TermId);

}  // namespace

bool Expansion::Advance(Slice& slice) {
  for (; clause_ < query_.terms.size(); ++clause_, pair_ = 0) {
    const TermClause& clause = query_.terms[clause_];
    const size_t patterns = clause.patterns.size();
    const std::vector<FieldId>& fields = FieldsToSearch(clause);
    for (; pair_ < fields.size() * patterns; ++pair_) {
      if (slice.IsOver() ||
          !Expand(fields[pair_ / patterns], clause.patterns[pair_ % patterns], slice))
        return false;
    }
    if (!CountRows(slice)) return false;
  }
  for (; !new_terms_.empty() && !slice.IsOver(); new_terms_.pop_back()) {
    is_new_.Remove(new_terms_.back());
    Classify(new_terms_.back(), slice);
  }
  return new_terms_.empty() && slice.error.empty();
}

const std::vector<FieldId>& Expansion::FieldsToSearch(const TermClause& clause) const {
  const bool is_scored = scores_ && clause.is_word() && !clause.is_negated &&
                         clause.patterns.front().kind <= TermPattern::Kind::kStem;
  return is_scored ? *query_.text_fields : *clause.fields;
}

bool Expansion::CountRows(Slice& slice) {
  constexpr Work kRowWork = 5;
  Found& found = found_[clause_];
  for (; !found.scored.empty(); found.scored.pop_back(), next_row_ = 0) {
    const Term* const term = index_.dictionary().At(found.scored.back());
    if (term == nullptr) continue;
    if (found.scored.size() == 1 && found.rows == 0) {
      found.rows = term->rows.size();
      continue;
    }
    slice.work += kMissWork;
    for (auto at = term->rows.lower_bound(next_row_), end = term->rows.end(); at != end; ++at) {
      found.rows += counted_.Add(*at) ? 1 : 0;
      slice.work += kRowWork;
      next_row_ = *at + 1;
      if (slice.IsOver()) return false;
    }
  }
  slice.work += static_cast<Work>(std::exchange(counted_, {}).bytes() / 8);
  return true;
}

// The stem may be a word with a shorter stem of its own, like "lens" for "lenses".
bool Expansion::HasStemOf(const Term& term, const TermPattern& pattern) const {
  if (pattern.kind != TermPattern::Kind::kStem || !term.stem_hash) return false;
  const Stemmer& stemmer = index_.dictionary().stemmer();
  const std::string stem(stemmer.StemOf(pattern.text));
  return term.text == stem || stemmer.StemOf(term.text) == stem;
}

bool Expansion::Expand(FieldId field, const TermPattern& pattern, Slice& slice) {
  const Dictionary& dictionary = index_.dictionary();
  const auto add = [&](TermId id) {
    slice.work += kLookupWork;
    const Use use = AddUse(id, clause_);
    const TermClause& clause = query_.terms[clause_];
    if (use != Use::kKnown && scores_ && clause.is_word() && !clause.is_negated)
      found_[clause_].scored.push_back(id);
    if (use != Use::kMatches) return;
    found_[clause_].terms.push_back(id);
    found_[clause_].postings += dictionary.At(id)->rows.size();
  };
  slice.work += kLookupWork + std::ssize(pattern.text);
  if (pattern.kind == TermPattern::Kind::kStem && index_.schema().fields[field].stems) {
    const std::string stem(dictionary.stemmer().StemOf(pattern.text));
    if (const auto id = stem == pattern.text ? std::nullopt : dictionary.Find(field, stem))
      add(*id);
    dictionary.ForEachWithStem(field, stem, [&](TermId id) {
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
    bytes_ -= sizeof(Uses) + (old->second.clauses.size() + old->second.scored.size()) * kUseBytes;
    uses_.erase(old);
  }
  const Term* const term = index_.dictionary().At(id);
  Work work = kMissWork;
  for (size_t clause = 0; term != nullptr && clause < query_.terms.size(); ++clause) {
    work += 10;
    if (!std::ranges::binary_search(FieldsToSearch(query_.terms[clause]), term->field)) continue;
    for (const TermPattern& pattern : query_.terms[clause].patterns) {
      work += WorkOfPattern(term->text, pattern);
      if (pattern.kind == TermPattern::Kind::kStem) work += kLookupWork;
      if (!slice.Allows(work)) return;
      if (HasPattern(term->text, pattern) || HasStemOf(*term, pattern)) AddUse(id, clause);
    }
  }
  slice.work += work;
}

Expansion::Use Expansion::AddUse(TermId id, size_t clause) {
  const Term& term = *index_.dictionary().At(id);
  const TermClause& wanted = query_.terms[clause];
  const bool matches = std::ranges::binary_search(*wanted.fields, term.field);
  const auto [place, is_new] = uses_.try_emplace(id);
  Uses& uses = place->second;
  auto& clauses = matches ? uses.clauses : uses.scored;
  if (!clauses.empty() && clauses.back() == clause) return Use::kKnown;
  bytes_ += (is_new ? sizeof(Uses) : 0) + kUseBytes;
  clauses.push_back(static_cast<uint32_t>(clause));
  if (wanted.is_word()) uses.weight = index_.schema().fields[term.field].weight;
  if (scores_ && wanted.kind == TermClause::Kind::kTag)
    uses.weight = RarityOf(query_.scoring, term.rows.size(), index_.documents());
  constexpr double kLargestWeight = 1e6;
  has_whole_weights_ &= uses.weight == std::floor(std::min(uses.weight, kLargestWeight));
  may_be_used_.set(id % may_be_used_.size());
  return matches ? Use::kMatches : Use::kOnlyScores;
}

}  // namespace kvorum::store::search
