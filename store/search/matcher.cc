// SPDX-License-Identifier: Apache-2.0
#include "store/search/matcher.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/widest_vectors.h"
#include "store/search/patterns.h"
#include "store/search/value.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kWideUnion = 8;  // operands

uint32_t CountOf(TermId wanted, std::span<const TermId> terms) {
  return WithWidestVectors([wanted, terms] {
    uint32_t count = 0;
    for (const TermId term : terms) count += term == wanted ? 1 : 0;
    return count;
  });
}

// A word clause, and the number of the operand that contains it.
using WordPlaces = std::vector<std::pair<uint32_t, size_t>>;

void ListWords(const Query& query, const Condition& condition, size_t place, WordPlaces& words) {
  if (condition.op == Condition::Op::kTerms && query.terms[condition.clause].is_word())
    words.emplace_back(condition.clause, place);
  if (condition.op != Condition::Op::kAnd && condition.op != Condition::Op::kOr) return;
  for (const Condition& operand : condition.operands) ListWords(query, operand, place, words);
}

// Follows the shortest stretch of a text that ends at the present word and has all operands.
class Stretch {
 public:
  Stretch(size_t operands, bool is_ordered)
      : begins_(operands, kNowhere), is_ordered_(is_ordered) {}

  void EndText() { std::ranges::fill(begins_, kNowhere); }
  // The word at `position` satisfies these operands, which are ascending. Returns the number of
  // other words in the stretch, if there is one now.
  std::optional<size_t> Add(int64_t position, std::span<const size_t> operands) {
    if (is_ordered_) {
      for (size_t i = operands.size(); i-- > 0;)
        begins_[operands[i]] = operands[i] == 0 ? position : begins_[operands[i] - 1];
    } else {
      begins_[std::ranges::min(operands, {}, [this](size_t one) { return begins_[one]; })] =
          position;
    }
    const int64_t begin = is_ordered_ ? begins_.back() : std::ranges::min(begins_);
    if (begin == kNowhere) return std::nullopt;
    return static_cast<size_t>(position - begin + 1) - begins_.size();
  }

 private:
  static constexpr int64_t kNowhere = -1;

  // In order: the latest beginning of the operands up to this one. Otherwise: its latest position.
  std::vector<int64_t> begins_;
  bool is_ordered_;
};

bool HasInARow(std::string_view text, const std::vector<TermPattern>& wanted) {
  std::deque<std::string> last;
  WordReader reader(text);
  for (std::string word; reader.Next(word);) {
    last.push_back(word);
    if (last.size() > wanted.size()) last.pop_front();
    if (std::ranges::equal(last, wanted, HasPattern)) return true;
  }
  return false;
}

// With no further word byte at an end that is one.
bool HasLiteral(std::string text, std::string_view literal) {
  Fold(text);
  const auto joins = [&text](size_t at, char end) {
    return at < text.size() && IsWordByte(end) && IsWordByte(text[at]) &&
           static_cast<unsigned char>(text[at]) < 0x80;
  };
  for (size_t at = text.find(literal); at != std::string::npos; at = text.find(literal, at + 1)) {
    if (!joins(at - 1, literal.front()) && !joins(at + literal.size(), literal.back())) return true;
  }
  return false;
}

}  // namespace

Matcher::Matcher(const Index& index, const Query& query, const Expansion& expansion, bool scores)
    : index_(index), query_(query), expansion_(expansion), occurrences_(query.terms.size()) {
  for (const VectorClause& clause : query.vectors) probes_.emplace_back(clause.vector);
  FindWideUnions(query.root);
  if (scores) scorer_.emplace(index, query, expansion);
}

bool Matcher::Seeks(TermId term) const {
  const Expansion::Uses* const uses = expansion_.UsesOf(term);
  return uses != nullptr && std::ranges::any_of(uses->clauses, [this](uint32_t clause) {
           return query_.terms[clause].is_word() && !query_.terms[clause].is_negated;
         });
}

void Matcher::FindWideUnions(const Condition& condition) {
  const std::vector<Condition>& operands = condition.operands;
  for (const Condition& operand : operands) FindWideUnions(operand);
  const auto is_clause = [](const Condition& one) { return one.op == Condition::Op::kTerms; };
  if (condition.op == Condition::Op::kOr && operands.size() >= kWideUnion &&
      std::ranges::all_of(operands, is_clause) &&
      std::ranges::is_sorted(operands, {}, &Condition::clause))
    wide_unions_.insert(&condition);
}

std::optional<double> Matcher::Test(RowId id, Slice& slice) {
  if (query_.nearest && !index_.vectors(query_.vectors[query_.nearest->clause].field).Has(id))
    return std::nullopt;
  if (query_.keys && !query_.keys->contains(index_.row(id).key)) return std::nullopt;
  if (query_.root.op == Condition::Op::kAll && !scorer_) return 0;
  row_ = id;
  began_at_ = slice.work;
  slice.work += kMissWork;
  if (!query_.terms.empty()) CountTerms(slice);
  const std::optional<double> score = Evaluate(query_.root, slice);
  return score && scorer_ ? scorer_->Finish(*score, index_.row(id), slice) : score;
}

void Matcher::CountTerms(Slice& slice) {
  ++tests_;
  present_.clear();
  const std::vector<TermId>& terms = index_.row(row_).terms;
  slice.work += std::ssize(terms);
  const auto add = [&](const Expansion::Uses& uses, uint32_t times) {
    slice.work += 10 + 2 * (std::ssize(uses.clauses) + std::ssize(uses.scored));
    const auto count = [&](uint32_t clause) -> Occurrences& {
      Occurrences& seen = occurrences_[clause];
      if (seen.test != tests_) seen = {.test = tests_};
      seen.weight += times * uses.weight;
      return seen;
    };
    for (const uint32_t clause : uses.scored) count(clause);
    for (const uint32_t clause : uses.clauses) {
      if (!std::exchange(count(clause).matches, true)) present_.push_back(clause);
    }
  };
  // One pass with vector instructions costs as much as looking up a few terms.
  constexpr size_t kTermsPerPass = 8;
  const size_t passes = expansion_.uses().size();
  if (passes <= std::min(kTermsPerPass, terms.size() / kTermsPerPass) &&
      expansion_.has_whole_weights()) {
    for (const auto& [term, uses] : expansion_.uses()) {
      if (const uint32_t times = CountOf(term, terms); times > 0) add(uses, times);
    }
  } else {
    for (const TermId term : terms) {
      const Expansion::Uses* const uses = expansion_.UsesOf(term);
      if (uses == nullptr) continue;
      add(*uses, 1);
      if (!slice.Allows(slice.work - began_at_)) return;
    }
  }
  // Scores must not depend on the order of the words, which would change their last digits.
  if (!wide_unions_.empty()) std::ranges::sort(present_);
}

std::optional<double> Matcher::Evaluate(const Condition& condition, Slice& slice) {
  slice.work += 5;
  const auto if_true = [](bool holds) { return holds ? std::optional(0.0) : std::nullopt; };
  std::optional<double> score;
  switch (condition.op) {
    case Condition::Op::kAll:
      score = scorer_ ? scorer_->OfAll(index_.row(row_)) : 0;
      break;
    case Condition::Op::kNothing:
      return std::nullopt;
    case Condition::Op::kSpelling:
      return if_true(HasSpelling(query_.spellings[condition.clause], slice));
    case Condition::Op::kNot:
      return if_true(!Evaluate(condition.operands.front(), slice));
    case Condition::Op::kRange:
    case Condition::Op::kCircle:
      return if_true(HasNumberIn(condition, slice));
    case Condition::Op::kVector:
      return if_true(DistanceOf(row_, condition.clause, slice).has_value());
    case Condition::Op::kOptional:
      score = scorer_ ? Evaluate(condition.operands.front(), slice).value_or(0) : 0;
      break;
    case Condition::Op::kTerms:
      if (const Occurrences& seen = occurrences_[condition.clause];
          seen.test == tests_ && seen.matches)
        score = scorer_ ? scorer_->OfClause(condition.clause, seen.weight, index_.row(row_)) : 0;
      break;
    case Condition::Op::kAnd:
    case Condition::Op::kOr:
      score = Join(condition, slice);
      break;
  }
  if (score && *score != 0) score = condition.weight == 0 ? 0 : *score * condition.weight;
  return score;
}

std::optional<double> Matcher::Join(const Condition& condition, Slice& slice) {
  if (condition.operands.size() >= kWideUnion && wide_unions_.contains(&condition))
    return JoinPresent(condition, slice);
  const bool needs_all = condition.op == Condition::Op::kAnd;
  std::optional<double> sum;
  for (const Condition& operand : condition.operands) {
    const std::optional<double> score = Evaluate(operand, slice);
    if ((!score && needs_all) || !slice.Allows(slice.work - began_at_)) return std::nullopt;
    if (!score) continue;
    if (!needs_all && !scorer_) return 0;
    sum = needs_all ? sum.value_or(0) + *score : scorer_->OfEither(sum.value_or(0), *score);
  }
  const bool are_apart = needs_all && condition.proximity.is_set() && !AreClose(condition, slice);
  return are_apart ? std::nullopt : sum;
}

std::optional<double> Matcher::JoinPresent(const Condition& any, Slice& slice) {
  std::optional<double> sum;
  for (auto clause = std::ranges::lower_bound(present_, any.operands.front().clause);
       clause != present_.end() && *clause <= any.operands.back().clause; ++clause) {
    slice.work += kMissWork / 2;
    for (const Condition& operand :
         std::ranges::equal_range(any.operands, size_t{*clause}, {}, &Condition::clause))
      sum = scorer_ ? scorer_->OfEither(sum.value_or(0), Evaluate(operand, slice).value_or(0)) : 0;
  }
  return sum;
}

bool Matcher::HasNumberIn(const Condition& condition, Slice& slice) const {
  const std::vector<RowNumber>& numbers = index_.row(row_).numbers;
  const bool is_circle = condition.op == Condition::Op::kCircle;
  slice.work += std::ssize(numbers);
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (numbers[i].field != condition.field) continue;
    double value = numbers[i].value;
    if (is_circle) {
      slice.work += kMissWork;
      value = Distance(condition.centre, Position{value, numbers[++i].value});
    }
    if (value < condition.low || value > condition.high) continue;
    const bool is_at_bound = value == condition.low || value == condition.high;
    if (is_at_bound && !is_circle && std::abs(value) >= kLeastLargeInteger)
      return HasExactNumberIn(condition, slice);
    return true;
  }
  return false;
}

bool Matcher::HasExactNumberIn(const Condition& range, Slice& slice) const {
  const auto& [low, high] = query_.ranges[range.clause];
  Source source = slice.SourceOf(index_.schema(), index_.row(row_).key);
  const std::vector<std::string> all = source.DigitsOf(index_.schema().fields[range.field]);
  slice.work += source.work();
  return std::ranges::any_of(all, [&](const std::string& digits) {
    const double rounded = resp::ParseDouble(digits).value_or(0);
    const long double exact = LargeIntegerIn(digits).value_or(rounded);
    if (low.integer && (low.is_excluded ? exact <= low.integer : exact < low.integer)) return false;
    if (high.integer && (high.is_excluded ? exact >= high.integer : exact > high.integer))
      return false;
    return rounded >= range.low && rounded <= range.high;
  });
}

bool Matcher::HasSpelling(const Spelling& spelling, Slice& slice) {
  constexpr Work kByteWork = 4;
  Source source = slice.SourceOf(index_.schema(), index_.row(row_).key);
  for (const FieldId field : *spelling.fields) {
    KV_CHECK(source.Read(index_.schema().fields[field], values_).empty());
    for (const std::string_view text : values_.texts) {
      slice.work += kMissWork + std::ssize(text) * (kByteWork + std::ssize(spelling.literal) / 8);
      if (!slice.Allows(slice.work - began_at_)) return false;
      if (spelling.words.empty() ? HasLiteral(std::string(text), spelling.literal)
                                 : HasInARow(text, spelling.words))
        return true;
    }
  }
  return false;
}

bool Matcher::AreClose(const Condition& conjunction, Slice& slice) const {
  WordPlaces words;
  size_t places = 0;
  for (const Condition& operand : conjunction.operands) {
    ListWords(query_, operand, places, words);
    if (!words.empty()) places = words.back().second + 1;
  }
  if (places < 2) return true;
  Stretch stretch(places, conjunction.proximity.is_ordered);
  std::vector<size_t> satisfied;
  const std::vector<TermId>& terms = index_.row(row_).terms;
  slice.work += kLookupWork + std::ssize(terms) + 10 * std::ssize(words);
  for (size_t position = 0; position < terms.size(); ++position) {
    const Expansion::Uses* const uses = expansion_.UsesOf(terms[position]);
    if (uses == nullptr && terms[position] != kNoId) continue;
    slice.work += static_cast<Work>(places + (uses == nullptr ? 0 : 20 * uses->clauses.size()));
    if (!slice.Allows(slice.work - began_at_)) break;
    if (uses == nullptr) {
      stretch.EndText();
      continue;
    }
    satisfied.clear();
    for (const uint32_t clause : uses->clauses) {
      const auto word = std::ranges::lower_bound(words, clause, {}, &WordPlaces::value_type::first);
      if (word != words.end() && word->first == clause) satisfied.push_back(word->second);
    }
    if (satisfied.empty()) continue;
    const std::optional<size_t> others = stretch.Add(static_cast<int64_t>(position), satisfied);
    if (others && *others <= conjunction.proximity.slop.value_or(SIZE_MAX)) return true;
  }
  return false;
}

uint32_t Matcher::AreBeyond(double most, std::span<const RowId> rows, Slice& slice) const {
  const size_t clause = query_.nearest->clause;
  const VectorClause& wanted = query_.vectors[clause];
  std::array<double, kRowsInGroup> least{};
  index_.vectors(wanted.field).LeastDistances(probes_[clause], rows, least);
  slice.work += std::ssize(rows) * (10 + std::ssize(wanted.vector) / 16);
  const Element element = index_.schema().fields[wanted.field].vector.element;
  uint32_t bits = 0;
  for (size_t i = 0; i < rows.size(); ++i)
    bits |= (RoundDistance(element, least[i]) > most ? 1U : 0U) << i;
  return bits;
}

std::optional<double> Matcher::DistanceOf(RowId id, size_t clause, Slice& slice, double most) {
  const VectorClause& wanted = query_.vectors[clause];
  const VectorCodes& codes = index_.vectors(wanted.field);
  if (!codes.Has(id)) return std::nullopt;
  const Field& field = index_.schema().fields[wanted.field];
  const auto rounded = [&field](double exact) {
    return RoundDistance(field.vector.element, exact);
  };
  most = std::min(most, rounded(wanted.radius));
  slice.work += 10 + std::ssize(wanted.vector) / 16;
  if (rounded(codes.LeastDistance(probes_[clause], id)) > most) return std::nullopt;
  Source source = slice.SourceOf(index_.schema(), index_.row(id).key);
  KV_CHECK(source.Read(field, values_).empty() && values_.numbers.size() == wanted.vector.size());
  slice.work += source.work() + std::ssize(wanted.vector);
  const double distance =
      rounded(search::DistanceOf(field.vector.metric, wanted.vector, values_.numbers));
  return distance <= most ? std::optional(distance) : std::nullopt;
}

}  // namespace kvorum::store::search
