// SPDX-License-Identifier: Apache-2.0
//
// FT.EXPLAIN and FT.EXPLAINCLI show how a query was read, in the form of Redis.
#include <format>
#include <string>
#include <vector>

#include "store/search/run.h"
#include "store/search/search_tables.h"

namespace kvorum::store::search {
namespace {

class Explanation {
 public:
  Explanation(const Schema& schema, const Query& query, Slice& slice)
      : schema_(schema), query_(query), slice_(slice), stemmer_(schema.language) {
    if (query.nearest) Open("VECTOR {");
    Add(query.root);
    if (query.nearest) {
      const VectorClause& clause = query.vectors[query.nearest->clause];
      Close(std::format(" => {{K={} nearest vectors in @{}, yields distance as `{}`}}",
                        query.nearest->count, NameOf(clause.field), clause.name));
    }
  }

  [[nodiscard]] const std::vector<std::string>& lines() const { return lines_; }

 private:
  [[nodiscard]] const std::string& NameOf(FieldId field) const {
    return schema_.fields[field].name;
  }

  void Line(const std::string& text) {
    bytes_ += 2 * (sizeof(std::string) + 2 * depth_ + text.size());
    if (slice_.HasRoomFor(bytes_)) lines_.push_back(std::string(2 * depth_, ' ') + text);
  }
  void Open(const std::string& text) {
    Line(text);
    ++depth_;
  }
  void Close(const std::string& more = "") {
    --depth_;
    Line("}" + more);
  }

  // Empty for all text fields.
  [[nodiscard]] std::string PrefixOf(const FieldSet& fields) const {
    if (*fields == *query_.text_fields || !slice_.error.empty()) return "";
    std::string prefix = fields->empty() ? "@NULL" : "";
    for (const FieldId field : *fields) prefix += (prefix.empty() ? "@" : "|") + NameOf(field);
    return prefix + ":";
  }

  static std::string TextOf(const TermPattern& pattern) {
    // In the order of TermPattern::Kind.
    constexpr std::pair<const char*, const char*> kAround[] = {
        {"", ""},          {"", ""},           {"PREFIX{", "*}"}, {"SUFFIX{*", "}"},
        {"INFIX{*", "*}"}, {"WILDCARD{", "}"}, {"FUZZY{", "}"}};
    const auto [before, after] = kAround[std::to_underlying(pattern.kind)];
    return pattern.text.empty() && *before == '\0' ? "\"\"" : before + pattern.text + after;
  }

  void AddTerms(const TermClause& clause) {
    const FieldId first = clause.fields->empty() ? 0 : clause.fields->front();
    if (first == MissingField(first))
      return Line("ISMISSING{" + NameOf(static_cast<FieldId>(first - MissingField(0))) + "}");
    const bool is_tag = clause.kind == TermClause::Kind::kTag;
    const std::string prefix = is_tag ? "" : PrefixOf(clause.fields);
    if (!is_tag && clause.patterns.front().kind != TermPattern::Kind::kStem)
      return Line(prefix + TextOf(clause.patterns.front()));
    Open(is_tag ? "TAG:@" + NameOf(first) + " {" : prefix + "UNION {");
    for (const TermPattern& pattern : clause.patterns) {
      const bool is_synonym = !is_tag && &pattern != clause.patterns.data();
      Line(prefix + TextOf(pattern) + (is_synonym ? "(expanded)" : ""));
      if (!is_tag) Line(std::format("{}+{}(expanded)", prefix, stemmer_.StemOf(pattern.text)));
    }
    Close();
  }

  void AddRange(const Condition& range) {
    const auto& [low, high] = query_.ranges[range.clause];
    Line(std::format("NUMERIC {{{:f} {} @{} {} {:f}}}", low.integer.value_or(low.number),
                     low.is_excluded ? "<" : "<=", NameOf(range.field),
                     high.is_excluded ? "<" : "<=", high.integer.value_or(high.number)));
  }

  void AddOperands(const std::string& heading, const Condition& condition) {
    Open(heading);
    for (const Condition& operand : condition.operands) Add(operand);
    Close();
  }

  void AddConjunction(const Condition& all) {
    const Proximity& close = all.proximity;
    const Condition& first = all.operands.front();
    if (close.slop == 0U && close.is_ordered && first.op == Condition::Op::kTerms &&
        query_.terms[first.clause].is_word())
      return AddOperands(PrefixOf(query_.terms[first.clause].fields) + "EXACT {", all);
    AddOperands("INTERSECT {", all);
    if (close.slop) AddAttribute(std::format("$slop: {}", *close.slop));
    if (close.is_ordered) AddAttribute("$inorder: true");
  }

  void AddAttribute(const std::string& text) {
    if (slice_.error.empty()) lines_.back() += " => { " + text + "; }";
  }

  void Add(const Condition& condition) {
    AddWithoutWeight(condition);
    if (condition.weight != 1) AddAttribute(std::format("$weight: {}", condition.weight));
  }

  void AddWithoutWeight(const Condition& condition) {
    switch (condition.op) {
      case Condition::Op::kAll:
        return Line("<WILDCARD>");
      case Condition::Op::kNothing:
        return Line("<empty>");
      case Condition::Op::kAnd:
        return AddConjunction(condition);
      case Condition::Op::kOr:
        return AddOperands("UNION {", condition);
      case Condition::Op::kNot:
        return AddOperands("NOT{", condition);
      case Condition::Op::kOptional:
        return AddOperands("OPTIONAL{", condition);
      case Condition::Op::kTerms:
        return AddTerms(query_.terms[condition.clause]);
      case Condition::Op::kSpelling: {
        const Spelling& spelling = query_.spellings[condition.clause];
        return Line(PrefixOf(spelling.fields) + "WRITTEN{" + spelling.literal + "}");
      }
      case Condition::Op::kRange:
        return AddRange(condition);
      case Condition::Op::kCircle:
        return Line(std::format("GEO {}:{{{:f},{:f} --> {:f} km}}", NameOf(condition.field),
                                condition.centre.longitude, condition.centre.latitude,
                                condition.high / 1000));
      case Condition::Op::kVector: {
        const VectorClause& clause = query_.vectors[condition.clause];
        return Line(
            std::format("VECTOR {{within {} in @{}}}", clause.radius, NameOf(clause.field)));
      }
    }
  }

  const Schema& schema_;
  const Query& query_;
  Slice& slice_;
  Stemmer stemmer_;
  std::vector<std::string> lines_;
  size_t depth_ = 0;
  size_t bytes_ = 0;
};

template <bool kAsLines>
void FtExplain(Call& call) {
  const std::shared_ptr<const Schema> schema = FindSchema(call, NoSuchIndex(call));
  if (schema == nullptr) return;
  QueryReader reader;
  reader.options.dialect = DefaultDialect(call);
  // Clients add the other options of their queries, too.
  Arguments in(call.argv.subspan(3));
  while (in.HasMore()) {
    if (in.Take("RETURN") || in.Take("FIELDS")) {
      in.List(3 * kMaxColumns);
    } else if (in.Take("SORTBY") ||
               (!reader.TakeQueryOption(in, *schema) && !reader.TakeFilterOption(in))) {
      in.Next();
    }
  }
  if (!in.ok()) return call.reply.Error("ERR " + in.error());
  Slice slice{.most_bytes = call.most_scratch()};
  Query query;
  if (!reader.Reserve(call.argv.subspan(3), slice)) return call.reply.Error(slice.error);
  if (const Parsed<> parsed = reader.Parse(call.Arg(2), *schema, query, slice); !parsed)
    return call.reply.Error("ERR " + parsed.error());
  const Explanation explanation(*schema, query, slice);
  if (!slice.error.empty()) return call.reply.Error(slice.error);
  if (kAsLines) {
    call.reply.Array(explanation.lines().size() + 1);
    for (const std::string& line : explanation.lines()) ReplyText(line, call.reply);
    return call.reply.Simple("");
  }
  std::string text;
  for (const std::string& line : explanation.lines()) text.append(line).push_back('\n');
  call.reply.Bulk(text);
}

constexpr CommandRow ExplainRow(std::string_view name, std::string_view summary, Handler handler) {
  return {.name = name,
          .level = kWiderSearchLevel,
          .arity = -3,
          .route = Route::kRead,
          .flags = kReadFlags,
          .scope = Scope::kAllShards,
          .docs = {summary, "8.0.0", "search", "O(N), for N terms in the query."},
          .syntax =
              "index:string query:string [VERBATIM] [PARAMS count name value [name value ...]] "
              "[DIALECT dialect:integer]",
          .handler = handler,
          .reach = Reach::kKnownWhenRun};
}

constexpr CommandRow kRows[] = {
    ExplainRow("ft.explain", "Shows how a query is read.", FtExplain<false>),
    ExplainRow("ft.explaincli", "Shows how a query is read, line by line.", FtExplain<true>),
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> ExplainCommands() { return kRows; }

}  // namespace kvorum::store::search
