// SPDX-License-Identifier: Apache-2.0
//
// The grammar of queries. store/search/clause_parser.h has the leaves.
//
//   dialects 2 to 4                        dialect 1
//   all     = both ('|' both)*             all     = either+
//   both    = unary+                       either  = unary ('|' unary)*
//   unary   = ('-' | '~') unary | primary  unary   = ('-' | '~') all | word+ | primary
//   primary = '@' fields ':' unary | ...   primary = '@' fields ':' either | ...
//
// Other punctuation only separates words. A part that consists of stop words is left out.
#include <utility>

#include "store/search/clause_parser.h"
#include "store/search/limits.h"
#include "store/search/query.h"

namespace kvorum::store::search {
namespace {

using Part = std::optional<Condition>;

class Joined {
 public:
  explicit Joined(Condition::Op op) : all_{.op = op} {}

  void Add(Part part) {
    if (part) all_.operands.push_back(std::move(*part));
  }
  Part Take() {
    if (all_.operands.empty()) return std::nullopt;
    return all_.operands.size() == 1 ? std::move(all_.operands.front()) : std::move(all_);
  }

 private:
  Condition all_;
};

class QueryParser {
 public:
  QueryParser(std::string_view text, const Schema& schema, const QueryOptions& options,
              Query& query)
      : text_(text, options.parameters),
        clauses_(text_, schema, options, query),
        options_(options),
        is_old_(options.dialect == 1) {}

  Parsed<Condition> Parse() {
    Condition root;
    if (Trimmed(text_.rest()) == "*") {
      root.op = Condition::Op::kAll;
    } else if (!IsAtEnd() || !text_.rest().empty()) {
      root = All(clauses_.TextFields(options_.fields)).value_or(Condition());
      if (!is_old_ && text_.Take("=>") && text_.Take("[")) clauses_.Nearest();
      if (!IsAtEnd() || !text_.rest().empty()) text_.FailHere();
    }
    if (options_.proximity.is_set()) SetProximity(root);
    Joined filtered(Condition::Op::kAnd);
    filtered.Add(std::move(root));
    for (const NumericFilter& filter : options_.filters) filtered.Add(clauses_.Filter(filter));
    if (!text_.ok()) return std::unexpected(text_.error());
    return *filtered.Take();
  }

 private:
  // Skips separators. True: no further operand follows.
  bool IsAtEnd() {
    constexpr std::string_view kSyntax = "()|-~@*{}[]:;";
    for (; !text_.rest().empty() && !clauses_.IsAtWord(); text_.Skip(1)) {
      const std::string_view rest = text_.rest();
      if (rest.starts_with("=>") || rest.front() == ')' || rest.front() == '|') return true;
      if (IsWordByte(rest.front()) || kSyntax.find(rest.front()) != std::string_view::npos) break;
    }
    return text_.rest().empty();
  }

  Part All(const FieldSet& fields) { return is_old_ ? Both(fields) : Either(fields); }

  Part Either(const FieldSet& fields) {
    Joined any(Condition::Op::kOr);
    do {
      any.Add(is_old_ ? Unary(fields) : Both(fields));
    } while (IsAtEnd() && text_.TakeHere("|"));
    return any.Take();
  }

  Part Both(const FieldSet& fields) {
    Joined all(Condition::Op::kAnd);
    do {
      all.Add(is_old_ ? Either(fields) : Unary(fields));
    } while (!IsAtEnd());
    return all.Take();
  }

  Part Unary(const FieldSet& fields) {
    if (IsAtEnd()) text_.FailHere();
    if (depth_ > kMaxQueryDepth)
      text_.Fail("a query is nested at most " + std::to_string(kMaxQueryDepth) + " deep");
    if (!text_.ok()) return std::nullopt;
    ++depth_;
    Part part;
    const bool negates = text_.TakeHere("-");
    if (negates || text_.TakeHere("~")) {
      clauses_.Count(1);
      Part operand = is_old_ ? All(fields) : Unary(fields);
      if (operand) part = {.op = negates ? Condition::Op::kNot : Condition::Op::kOptional};
      if (operand) part->operands.push_back(std::move(*operand));
    } else {
      part = Primary(fields);
      TakeAttributes(part);
    }
    --depth_;
    return part;
  }

  void TakeAttributes(Part& part) {
    QueryText ahead = text_;
    if (!ahead.Take("=>") || !ahead.Take("{")) return;
    text_.Take("=>");
    text_.Take("{");
    Condition unused;
    clauses_.Attributes(part ? *part : unused);
  }

  Part Primary(const FieldSet& fields) {
    if (clauses_.IsAtWord()) {
      Joined words(Condition::Op::kAnd);
      do {
        words.Add(clauses_.Word(fields));
      } while (is_old_ && !IsAtEnd() && clauses_.IsAtWord());
      return words.Take();
    }
    if (text_.TakeHere("(")) {
      Part inner = All(fields);
      text_.Expect(")");
      return inner;
    }
    if (text_.TakeHere("@")) return OfField();
    if (!is_old_ && text_.TakeHere("ismissing(")) return clauses_.Missing();
    if (is_old_ || !text_.TakeHere("*")) text_.FailHere();
    clauses_.Count(1);
    return Condition{.op = Condition::Op::kAll};
  }

  Part OfField() {
    std::vector<std::string> names{text_.Word()};
    if (!is_old_) {
      if (Part comparison = clauses_.Comparison(names.front())) return comparison;
    }
    while (text_.Take("|")) {
      text_.Take("@");
      clauses_.Count(1);
      names.push_back(text_.Word());
    }
    text_.Expect(":");
    if (names.size() == 1 && text_.Take("{")) return clauses_.Tags(names.front());
    if (names.size() == 1 && text_.Take("[")) return clauses_.Bracket(names.front());
    const std::vector<std::string_view> views(names.begin(), names.end());
    const FieldSet fields = clauses_.TextFields(views);
    return is_old_ ? Either(fields) : Unary(fields);
  }

  void SetProximity(Condition& condition) {
    if (!condition.proximity.is_set()) condition.proximity = options_.proximity;
    for (Condition& operand : condition.operands) SetProximity(operand);
  }

  QueryText text_;
  ClauseParser clauses_;
  const QueryOptions& options_;
  bool is_old_;
  size_t depth_ = 0;
};

}  // namespace

Parsed<Query> ParseQuery(std::string_view text, const Schema& schema, const QueryOptions& options) {
  if (text.size() > kMaxQueryBytes)
    return std::unexpected("a query has at most " + std::to_string(kMaxQueryBytes) + " bytes");
  Query query;
  if (options.keys) {
    query.keys.emplace();
    for (const std::string_view key : *options.keys) query.keys->emplace(key);
  }
  Parsed<Condition> root = QueryParser(text, schema, options, query).Parse();
  if (!root) return std::unexpected(root.error());
  query.root = *std::move(root);
  return query;
}

}  // namespace kvorum::store::search
