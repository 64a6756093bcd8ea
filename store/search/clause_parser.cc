// SPDX-License-Identifier: Apache-2.0
#include "store/search/clause_parser.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "store/search/limits.h"
#include "store/search/value.h"

namespace kvorum::store::search {
namespace {

using PatternKind = TermPattern::Kind;

constexpr size_t kTokensOfCircle = 4;
// They tune approximate indexes, and change nothing in an exact one.
constexpr std::string_view kVectorTuning[] = {"EF_RUNTIME",
                                              "EPSILON",
                                              "HYBRID_POLICY",
                                              "BATCH_SIZE",
                                              "SEARCH_WINDOW_SIZE",
                                              "USE_SEARCH_HISTORY",
                                              "SEARCH_BUFFER_CAPACITY",
                                              "SHARD_K_RATIO"};

FieldSet OnlyField(FieldId field) { return std::make_shared<const std::vector<FieldId>>(1, field); }

// Whether the last byte is this one, and is not escaped.
bool EndsWithPlain(std::string_view text, char last) {
  if (!text.ends_with(last)) return false;
  text.remove_suffix(1);
  return (text.size() - (text.find_last_not_of('\\') + 1)) % 2 == 0;
}

}  // namespace

PatternKind KindOfStars(bool before, bool after) {
  if (before) return after ? PatternKind::kInfix : PatternKind::kSuffix;
  return after ? PatternKind::kPrefix : PatternKind::kExact;
}

std::optional<FieldId> ClauseParser::Find(std::string_view name, FieldType type) const {
  const std::optional<FieldId> id = schema_.Find(name);
  return id && schema_.fields[*id].type == type && schema_.fields[*id].is_indexed ? id
                                                                                  : std::nullopt;
}

std::optional<FieldId> ClauseParser::Need(std::string_view name, FieldType type) {
  const std::optional<FieldId> id = Find(name, type);
  if (id || options_.dialect == 1) return id;
  const std::optional<FieldId> other = schema_.Find(name);
  if (!other) {
    text_.Fail("Unknown field " + Quoted(name));
  } else if (schema_.fields[*other].type == type) {
    text_.Fail("the field " + Quoted(name) + " has NOINDEX");
  } else {
    text_.Fail("the field " + Quoted(name) + " is " +
               std::string(kFieldTypeNames[std::to_underlying(schema_.fields[*other].type)]) +
               ", but its clause is for " + std::string(kFieldTypeNames[std::to_underlying(type)]));
  }
  return std::nullopt;
}

FieldSet ClauseParser::NamedTextFields(const std::vector<std::string>& names) {
  const std::vector<std::string_view> views(names.begin(), names.end());
  for (const std::string_view name : views) Need(name, FieldType::kText);
  return TextFields(views);
}

FieldSet ClauseParser::TextFields(std::optional<Argv> names) const {
  std::vector<FieldId> fields;
  const auto add = [&](std::string_view name) {
    if (const std::optional<FieldId> id = Find(name, FieldType::kText)) fields.push_back(*id);
  };
  if (names) {
    std::ranges::for_each(*names, add);
  } else {
    std::ranges::for_each(schema_.fields, add, &Field::name);
  }
  std::ranges::sort(fields);
  fields.erase(std::unique(fields.begin(), fields.end()), fields.end());
  return std::make_shared<const std::vector<FieldId>>(std::move(fields));
}

void ClauseParser::Count(size_t terms) {
  terms_ += terms;
  if (terms_ > kMaxQueryTerms)
    text_.Fail("a query has at most " + std::to_string(kMaxQueryTerms) + " terms");
}

Condition ClauseParser::Terms(TermClause clause) {
  clause.is_negated = is_negated;
  query_.terms.push_back(std::move(clause));
  return {.op = Condition::Op::kTerms, .clause = query_.terms.size() - 1};
}

// After "w'".
TermPattern ClauseParser::Wildcard() {
  const bool is_parameter = text_.TakeHere("$");
  TermPattern pattern{PatternKind::kWildcard,
                      std::string(is_parameter ? text_.Parameter() : text_.Until("'"))};
  text_.Expect("'");
  if (pattern.text.size() > kMaxPatternBytes)
    text_.Fail("a wildcard has at most " + std::to_string(kMaxPatternBytes) + " bytes");
  return pattern;
}

void ClauseParser::NeedEmpty(const std::vector<FieldId>& fields) {
  const auto has_it = [this](FieldId id) { return schema_.fields[id].indexes_empty; };
  if (!fields.empty() && std::ranges::none_of(fields, has_it))
    text_.Fail("a search for the empty string needs a field with INDEXEMPTY");
}

// ---- tags ---------------------------------------------------------------------------------------

// An apostrophe opens a quote only if the next one ends the tag.
std::optional<std::string_view> ClauseParser::TakeQuotedTag() {
  if (text_.TakeHere("\"")) {
    const std::string_view quoted = text_.Until("\"");
    text_.Expect("\"");
    return quoted;
  }
  QueryText ahead = text_;
  if (!ahead.TakeHere("'")) return std::nullopt;
  const std::string_view quoted = ahead.Until("'");
  if (!ahead.TakeHere("'")) return std::nullopt;
  ahead.TakeHere("*");
  if (!ahead.Take("|") && !ahead.Take("}")) return std::nullopt;
  text_.Skip(quoted.size() + 2);
  return quoted;
}

TermPattern ClauseParser::TagPattern() {
  text_.SkipSpace();
  if (options_.dialect > 1 && text_.rest().starts_with("w'") && text_.TakeHere("w'"))
    return Wildcard();
  const bool star_before = text_.TakeHere("*");
  if (const std::optional<std::string_view> quoted = TakeQuotedTag())
    return {KindOfStars(star_before, text_.TakeHere("*")), Unescaped(*quoted)};
  if (options_.dialect > 1 && text_.TakeHere("$")) {
    const std::string_view value = text_.Parameter();
    Count(value.size() / kMaxPatternBytes);
    return {KindOfStars(star_before, text_.TakeHere("*")), std::string(Trimmed(value))};
  }
  std::string_view raw = text_.Until("|{}()[]@");
  while (!raw.empty() && IsSpace(raw.back())) raw.remove_suffix(1);
  const bool star_after = EndsWithPlain(raw, '*');
  if (star_after) raw.remove_suffix(1);
  if (raw.empty()) text_.FailHere();
  // The loop above also takes an escaped space, which no tag has at its end.
  if (EndsWithPlain(raw, '\\')) raw.remove_suffix(1);
  const std::string plain = Unescaped(raw);
  const PatternKind kind = KindOfStars(star_before, star_after);
  return {kind, kind == PatternKind::kExact ? std::string(Trimmed(plain)) : plain};
}

Condition ClauseParser::Tags(std::string_view field) {
  const std::optional<FieldId> id = Need(field, FieldType::kTag);
  std::vector<TermPattern> patterns;
  do {
    Count(1);
    TermPattern& pattern = patterns.emplace_back(TagPattern());
    id&& schema_.fields[*id].is_case_sensitive ? Compose(pattern.text) : Fold(pattern.text);
    if (id && pattern.kind == PatternKind::kExact && pattern.text.empty()) NeedEmpty({*id});
  } while (text_.Take("|"));
  text_.Expect("}");
  return id ? Terms({OnlyField(*id), std::move(patterns), TermClause::Kind::kTag}) : Condition();
}

Condition ClauseParser::Missing() {
  text_.Expect("@");
  const std::string name = text_.Word();
  text_.Expect(")");
  Count(1);
  const std::optional<FieldId> id = schema_.Find(name);
  if (id && schema_.fields[*id].indexes_missing)
    return Terms({OnlyField(MissingField(*id)), {TermPattern()}});
  text_.Fail("ismissing needs a field with INDEXMISSING, not " + Quoted(name));
  return {};
}

// ---- numbers and positions ----------------------------------------------------------------------

// A number or a name. A parameter is replaced by its value.
std::string ClauseParser::Token() {
  std::string token = text_.Take("(") ? "(" : "";
  if (text_.Take("-$")) {
    const std::string_view value = text_.Parameter().substr(0, kMaxNameBytes);
    return value.starts_with('-') ? token.append(value.substr(1)) : (token + "-").append(value);
  }
  if (text_.TakeHere("$") || text_.TakeHere("+$"))
    return token.append(text_.Parameter().substr(0, kMaxNameBytes));
  const std::string_view plain = text_.Until(" \t\r\n,;|()[]{}@");
  if (plain.empty()) text_.FailHere();
  return token + Unescaped(plain);
}

double ClauseParser::NumberOf(std::string_view token) {
  const std::optional<double> number = resp::ParseDouble(token);
  if (!number) text_.Fail(Quoted(token) + " is no number");
  return number.value_or(0);
}

size_t ClauseParser::CountOf(std::string_view token, size_t most) {
  const std::optional<uint64_t> count = resp::ParseUnsigned(token);
  if (count && *count <= most) return *count;
  text_.Fail(Quoted(token) + " is no number from 0 to " + std::to_string(most));
  return 0;
}

Condition ClauseParser::Range(std::string_view field, std::string_view low, std::string_view high) {
  Count(1);
  const auto parse = [this](std::string_view token) {
    const bool is_excluded = token.starts_with('(');
    token.remove_prefix(is_excluded ? 1 : 0);
    return Bound{NumberOf(token), is_excluded, LargeIntegerIn(token)};
  };
  const std::array bounds{parse(low), parse(high)};
  bool is_empty = false;
  const auto included = [&is_empty](const Bound& bound, double inwards) {
    if (!bound.is_excluded || bound.integer) return bound.number;
    is_empty |= bound.number == inwards;
    return std::nextafter(bound.number, inwards);
  };
  const double least = included(bounds[0], HUGE_VAL);
  const double most = included(bounds[1], -HUGE_VAL);
  const std::optional<FieldId> id = Need(field, FieldType::kNumeric);
  if (!id || is_empty) return {};
  query_.ranges.push_back(bounds);
  return {.op = Condition::Op::kRange,
          .clause = query_.ranges.size() - 1,
          .field = *id,
          .low = least,
          .high = most};
}

Condition ClauseParser::Filter(const FieldFilter& filter) {
  return OfTokens(filter.field, {filter.words.begin(), filter.words.end()});
}

std::optional<Condition> ClauseParser::Comparison(std::string_view field) {
  if (text_.Take(">=")) return Range(field, Token(), "inf");
  if (text_.Take("<=")) return Range(field, "-inf", Token());
  if (text_.Take(">")) return Range(field, "(" + Token(), "inf");
  if (text_.Take("<")) return Range(field, "-inf", "(" + Token());
  const bool differs = text_.Take("!=");
  if (!differs && !text_.Take("==")) return std::nullopt;
  const std::string number = Token();
  Condition equal = Range(field, number, number);
  return differs ? Condition{.op = Condition::Op::kNot, .operands = {std::move(equal)}} : equal;
}

Condition ClauseParser::Circle(std::string_view field, const std::vector<std::string>& tokens) {
  constexpr std::pair<std::string_view, double> kUnits[] = {
      {"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}};
  Count(1);
  const Position centre{NumberOf(tokens[0]), NumberOf(tokens[1])};
  const double radius = NumberOf(tokens[2]);
  if (std::abs(centre.longitude) > 180 || std::abs(centre.latitude) > 90 || radius < 0)
    text_.Fail("the centre or the radius of a circle is out of range");
  const std::optional<FieldId> id = Need(field, FieldType::kGeo);
  for (const auto& [unit, metres] : kUnits) {
    if (!resp::EqualsIgnoreCase(tokens[3], unit)) continue;
    if (!id) return {};
    return {.op = Condition::Op::kCircle, .field = *id, .high = radius * metres, .centre = centre};
  }
  text_.Fail("the unit " + Quoted(tokens[3]) + " is none of m, km, mi and ft");
  return {};
}

Condition ClauseParser::Bracket(std::string_view field) {
  if (options_.dialect > 1 && text_.Take("VECTOR_RANGE")) {
    const double radius = NumberOf(Token());
    const size_t clause = AddVector(field, TakeVector(), radius);
    if (!text_.ok()) return {};
    if (radius < 0 &&
        schema_.fields[query_.vectors[clause].field].vector.metric != Metric::kInnerProduct)
      text_.Fail("the radius is negative");
    text_.Expect("]");
    return {.op = Condition::Op::kVector, .clause = clause};
  }
  std::vector<std::string> tokens;
  while (text_.ok() && tokens.size() <= kTokensOfCircle && !text_.Take("]")) {
    tokens.push_back(Token());
    text_.Take(",");
  }
  return OfTokens(field, tokens);
}

Condition ClauseParser::OfTokens(std::string_view field, const std::vector<std::string>& tokens) {
  if (tokens.size() == 1 || tokens.size() == 2) return Range(field, tokens.front(), tokens.back());
  if (tokens.size() == kTokensOfCircle) return Circle(field, tokens);
  text_.Fail("brackets need a range, or a longitude, a latitude, a radius and a unit");
  return {};
}

// ---- vectors and attributes ---------------------------------------------------------------------

std::string_view ClauseParser::TakeVector() {
  text_.Expect("$");
  return text_.Parameter();
}

// After an error, the result is no clause.
size_t ClauseParser::AddVector(std::string_view field, std::string_view bytes, double radius) {
  const std::optional<FieldId> id = Find(field, FieldType::kVector);
  if (!id) text_.Fail(Quoted(field) + " is no vector field");
  if (query_.vectors.size() == kMaxVectorClauses)
    text_.Fail("a query has at most " + std::to_string(kMaxVectorClauses) + " vectors");
  if (!text_.ok()) return 0;
  const VectorType& type = schema_.fields[*id].vector;
  VectorClause clause{.field = *id, .vector = {}, .radius = radius, .name = {}};
  if (bytes.size() != BytesOf(type)) {
    text_.Fail("the query's vector has " + std::to_string(bytes.size()) + " bytes, but " +
               Quoted(field) + " needs " + std::to_string(BytesOf(type)));
  } else if (!DecodeVector(type, bytes, clause.vector)) {
    text_.Fail("the query's vector has an element that is not finite, or is too large");
  }
  query_.vectors.push_back(std::move(clause));
  return query_.vectors.size() - 1;
}

void ClauseParser::SetVectorAttribute(size_t clause, std::string_view name,
                                      const std::string& value) {
  const auto is = [name](std::string_view other) { return resp::EqualsIgnoreCase(name, other); };
  if (std::ranges::any_of(kVectorTuning, is)) return;
  if (!is("AS") && !is("YIELD_DISTANCE_AS")) return text_.Fail("unknown attribute " + Quoted(name));
  if (schema_.Find(value) || query_.FindDistance(value))
    return text_.Fail("the name " + Quoted(value) + " is already in use");
  query_.vectors[clause].name = value;
}

void ClauseParser::Nearest() {
  text_.Expect("KNN");
  const size_t count = CountOf(Token(), kMaxResults);
  text_.Expect("@");
  const std::string field = text_.Word();
  const size_t clause = AddVector(field, TakeVector(), HUGE_VAL);
  if (!text_.ok()) return;
  query_.nearest = {count, clause};
  while (text_.ok() && !text_.Take("]")) {
    const std::string name = text_.Word();
    SetVectorAttribute(clause, name, Token());
  }
  if (text_.Take("=>")) {
    Condition as_range{.op = Condition::Op::kVector, .clause = clause};
    text_.Expect("{");
    Attributes(as_range);
  }
  if (query_.vectors[clause].name.empty()) query_.vectors[clause].name = "__" + field + "_score";
}

std::optional<Condition> ClauseParser::Similar(const Similarity& similarity) {
  if (query_.nearest) text_.Fail("the FILTER of VSIM must not have KNN");
  const size_t clause = AddVector(similarity.field, similarity.bytes, similarity.radius);
  query_.nearest = {similarity.count, clause};
  if (similarity.radius == HUGE_VAL) return std::nullopt;
  return Condition{.op = Condition::Op::kVector, .clause = clause};
}

void ClauseParser::Attributes(Condition& condition) {
  constexpr double kMaxFactor = 1e9;
  while (text_.ok() && !text_.Take("}")) {
    text_.Expect("$");
    const std::string name = text_.Word();
    text_.Expect(":");
    const std::string value = Token();
    text_.Take(";");
    if (!text_.ok()) return;
    const auto is = [&name](std::string_view other) { return resp::EqualsIgnoreCase(name, other); };
    if (is("weight")) {
      condition.weight = NumberOf(value);
      if (condition.weight < 0 || condition.weight > kMaxFactor)
        text_.Fail("$weight is out of range");
    } else if (is("slop")) {
      condition.proximity.slop = CountOf(value, UINT32_MAX);
    } else if (is("inorder")) {
      condition.proximity.is_ordered = resp::EqualsIgnoreCase(value, "true");
    } else if (condition.op == Condition::Op::kVector) {
      SetVectorAttribute(condition.clause, name, value);
    } else if (!is("phonetic") || !resp::EqualsIgnoreCase(value, "false")) {
      text_.Fail("unknown or unsupported attribute " + Quoted(name));
    }
  }
}

}  // namespace kvorum::store::search
