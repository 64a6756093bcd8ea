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
// Other punctuation only separates words. A part that consists of stop words is left out, but a
// field's clause then matches nothing.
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
    for (const FieldFilter& filter : options_.filters) filtered.Add(clauses_.Filter(filter));
    if (options_.similarity) filtered.Add(clauses_.Similar(*options_.similarity));
    if (!text_.ok()) return std::unexpected(text_.error());
    return *filtered.Take();
  }

 private:
  // Skips separators. True: no further operand follows.
  bool IsAtEnd() {
    constexpr std::string_view kSyntax = "()|-~@*{}[]:;";
    while (!text_.rest().empty() && !clauses_.IsAtWord()) {
      const std::string_view rest = text_.rest();
      if (rest.starts_with("=>") || rest.front() == ')' || rest.front() == '|') return true;
      const size_t space = SpaceBytesAt(rest);
      if (space == 0 && (IsWordByte(rest.front()) || kSyntax.contains(rest.front()))) break;
      text_.Skip(std::max<size_t>(space, 1));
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
      clauses_.is_negated ^= negates;
      Part operand = is_old_ ? All(fields) : Unary(fields);
      clauses_.is_negated ^= negates;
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
    const FieldSet fields = clauses_.NamedTextFields(names);
    const bool is_bare = !IsAtEnd() && clauses_.IsAtWord();
    Part part = is_old_ ? Either(fields) : Unary(fields);
    // In "@title:the beatles", the field passes to the next word.
    while (!part && is_bare && !IsAtEnd() && clauses_.IsAtWord()) part = Unary(fields);
    return std::move(part).value_or(Condition());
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

bool UsesParameter(std::string_view text, const Parameters& parameters) {
  for (QueryText in(text, parameters); !parameters.empty() && !in.rest().empty();) {
    in.Until("$");
    in.Skip(1);
    std::string_view rest = in.rest();
    if (parameters.contains(TakeRun(rest))) return true;
    in.Skip(in.rest().size() - rest.size());
  }
  return false;
}

}  // namespace

Parsed<Query> ParseQuery(std::string_view text, const Schema& schema, const QueryOptions& options) {
  if (text.size() > kMaxQueryBytes)
    return std::unexpected("a query has at most " + std::to_string(kMaxQueryBytes) + " bytes");
  // Dialect 1 would search for the parameter's name.
  if (options.dialect == 1 && UsesParameter(text, options.parameters)) {
    if (options.names_dialect) return std::unexpected("parameters need DIALECT 2 or higher");
    QueryOptions newer = options;
    newer.dialect = 2;
    return ParseQuery(text, schema, newer);
  }
  Query query;
  query.scoring = options.scoring;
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
