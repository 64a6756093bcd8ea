// SPDX-License-Identifier: Apache-2.0
//
// Parses the leaves of a query: words, tags, ranges, circles and vectors. query_parser.cc joins
// them. As in Redis, a clause on an unknown field, or on one of another type, matches nothing.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/search/query_text.h"

namespace kvorum::store::search {

class ClauseParser {
 public:
  ClauseParser(QueryText& text, const Schema& schema, const QueryOptions& options, Query& query)
      : text_(text), schema_(schema), options_(options), query_(query) {}

  // The named fields that have indexed text. Without names, all such fields.
  [[nodiscard]] FieldSet TextFields(std::optional<Argv> names) const;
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
  Condition Filter(const NumericFilter& filter);
  // Counts against the limit of terms.
  void Count(size_t terms);

 private:
  [[nodiscard]] std::optional<FieldId> Find(std::string_view name, FieldType type) const;
  Condition Terms(TermClause clause);
  Condition Phrase(std::string_view text, const FieldSet& fields);
  TermPattern Wildcard();
  TermPattern WordPattern();
  TermPattern TagPattern();
  void NeedEmpty(const std::vector<FieldId>& fields);
  std::string Token();
  double NumberOf(std::string_view token);
  size_t CountOf(std::string_view token, size_t most);
  Condition Range(std::string_view field, std::string_view low, std::string_view high);
  Condition Circle(std::string_view field, const std::vector<std::string>& tokens);
  size_t AddVector(std::string_view field, double radius);
  void SetVectorAttribute(size_t clause, std::string_view name, const std::string& value);

  QueryText& text_;
  const Schema& schema_;
  const QueryOptions& options_;
  Query& query_;
  size_t terms_ = 0;
};

}  // namespace kvorum::store::search
