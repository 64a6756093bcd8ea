// SPDX-License-Identifier: Apache-2.0
//
// Parses the leaves of a query: words, tags, ranges, circles and vectors. query_parser.cc joins
// them. A clause on an unknown field, or on one of another type, is an error. In dialect 1 it
// matches nothing, as in Redis.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/search/query_text.h"

namespace kvorum::store::search {

[[nodiscard]] TermPattern::Kind KindOfStars(bool before, bool after);

class ClauseParser {
 public:
  ClauseParser(QueryText& text, const Schema& schema, const QueryOptions& options, Query& query)
      : text_(text), schema_(schema), options_(options), query_(query) {
    query.text_fields = TextFields(std::nullopt);
  }

  // The named fields that have indexed text. Without names, all such fields.
  [[nodiscard]] FieldSet TextFields(std::optional<Argv> names) const;
  FieldSet NamedTextFields(const std::vector<std::string>& names);
  // These two are in word_clauses.cc.
  [[nodiscard]] bool IsAtWord() const;
  // A word, a pattern or a phrase. Nothing: it is a stop word.
  std::optional<Condition> Word(const FieldSet& fields);

  // Each of these begins after its opening bracket, and takes the closing one.
  Condition Tags(std::string_view field);
  Condition Bracket(std::string_view field);
  Condition Missing();
  void Nearest();
  void Attributes(Condition& condition);

  // Nothing: no operator follows.
  std::optional<Condition> Comparison(std::string_view field);
  Condition Filter(const FieldFilter& filter);
  // Asks for the nearest vectors. The result is what their radius requires.
  std::optional<Condition> Similar(const Similarity& similarity);
  // Counts against the limit of terms.
  void Count(size_t terms);

  bool is_negated = false;  // the clauses that come next

 private:
  [[nodiscard]] std::optional<FieldId> Find(std::string_view name, FieldType type) const;
  // The same, but from dialect 2 on it fails if there is no such field.
  std::optional<FieldId> Need(std::string_view name, FieldType type);
  Condition Terms(TermClause clause);
  TermPattern Wildcard();
  TermPattern TagPattern();
  std::optional<std::string_view> TakeQuotedTag();

  // In word_clauses.cc.
  std::optional<std::string_view> TakePhrase();
  std::string_view TakeToken();
  Condition Phrase(std::string_view text, const FieldSet& fields);
  Condition Fuzzy(const FieldSet& fields);
  Condition ParameterWord(bool star_before, const FieldSet& fields);
  std::optional<Condition> Plain(std::string_view token, const FieldSet& fields);
  Condition WordClause(TermPattern pattern, const FieldSet& fields);
  std::vector<TermPattern> PartsOf(const std::string& text);
  Condition InARow(Spelling spelling);
  Condition Compound(const std::string& text, const FieldSet& fields);
  Condition WithSynonyms(Condition own, const std::string& word, const FieldSet& fields);

  void NeedEmpty(const std::vector<FieldId>& fields);
  std::string Token();
  double NumberOf(std::string_view token);
  size_t CountOf(std::string_view token, size_t most);
  Condition Range(std::string_view field, std::string_view low, std::string_view high);
  Condition Circle(std::string_view field, const std::vector<std::string>& tokens);
  Condition OfTokens(std::string_view field, const std::vector<std::string>& tokens);
  std::string_view TakeVector();
  size_t AddVector(std::string_view field, std::string_view bytes, double radius);
  void SetVectorAttribute(size_t clause, std::string_view name, const std::string& value);

  QueryText& text_;
  const Schema& schema_;
  const QueryOptions& options_;
  Query& query_;
  size_t terms_ = 0;
};

}  // namespace kvorum::store::search
