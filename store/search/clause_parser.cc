// SPDX-License-Identifier: Apache-2.0
#include "store/search/clause_parser.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "store/search/limits.h"

namespace kvorum::store::search {
namespace {

using PatternKind = TermPattern::Kind;

// They tune approximate indexes, and change nothing in an exact one.
constexpr std::string_view kVectorTuning[] = {"EF_RUNTIME",
                                              "EPSILON",
                                              "HYBRID_POLICY",
                                              "BATCH_SIZE",
                                              "SEARCH_WINDOW_SIZE",
                                              "USE_SEARCH_HISTORY",
                                              "SEARCH_BUFFER_CAPACITY",
                                              "SHARD_K_RATIO"};

PatternKind KindOfStars(bool before, bool after) {
  if (before) return after ? PatternKind::kInfix : PatternKind::kSuffix;
  return after ? PatternKind::kPrefix : PatternKind::kExact;
}

FieldSet OnlyField(FieldId field) { return std::make_shared<const std::vector<FieldId>>(1, field); }

// Whether the last byte is this one, and is not escaped.
bool EndsWithPlain(std::string_view text, char last) {
  if (!text.ends_with(last)) return false;
  text.remove_suffix(1);
  return (text.size() - (text.find_last_not_of('\\') + 1)) % 2 == 0;
}

}  // namespace

std::optional<FieldId> ClauseParser::Find(std::string_view name, FieldType type) const {
  const std::optional<FieldId> id = schema_.Find(name);
  return id && schema_.fields[*id].type == type && schema_.fields[*id].is_indexed ? id
                                                                                  : std::nullopt;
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
  query_.terms.push_back(std::move(clause));
  return {.op = Condition::Op::kTerms, .clause = query_.terms.size() - 1};
}

// ---- words --------------------------------------------------------------------------------------

bool ClauseParser::IsAtWord() const {
  std::string_view rest = text_.rest();
  if (rest.starts_with('"') || rest.starts_with('%')) return true;
  if (options_.dialect > 1 && resp::EqualsIgnoreCase(rest.substr(0, 10), "ismissing("))
    return false;
  if (rest.starts_with('*')) rest.remove_prefix(1);
  if (rest.starts_with('$') && options_.dialect > 1) rest.remove_prefix(1);
  return !rest.empty() && (IsWordByte(rest.front()) || (rest.front() == '\\' && rest.size() > 1));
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

TermPattern ClauseParser::WordPattern() {
  if (options_.dialect > 1 && text_.rest().starts_with("w'") && text_.TakeHere("w'"))
    return Wildcard();
  constexpr size_t kMaxEdits = 3;
  TermPattern pattern;
  while (pattern.edits < kMaxEdits && text_.TakeHere("%")) ++pattern.edits;
  const bool star_before = pattern.edits == 0 && text_.TakeHere("*");
  const bool is_parameter = options_.dialect > 1 && text_.TakeHere("$");
  pattern.text = is_parameter ? std::string(text_.Parameter()) : text_.Word();
  // Each use of a parameter is a copy.
  if (is_parameter) Count(pattern.text.size() / kMaxPatternBytes);
  if (pattern.edits == 0) {
    pattern.kind = KindOfStars(star_before, text_.TakeHere("*"));
    return pattern;
  }
  pattern.kind = PatternKind::kFuzzy;
  text_.Expect(std::string(pattern.edits, '%'));
  if (pattern.text.size() > kMaxPatternBytes)
    text_.Fail("a fuzzy word has at most " + std::to_string(kMaxPatternBytes) + " bytes");
  return pattern;
}

std::optional<Condition> ClauseParser::Word(const FieldSet& fields) {
  Count(1);
  if (text_.TakeHere("\"")) {
    const std::string_view phrase = text_.Until("\"");
    text_.Expect("\"");
    return Phrase(phrase, fields);
  }
  TermPattern pattern = WordPattern();
  ToLowerCase(pattern.text);
  if (pattern.kind == PatternKind::kExact) {
    if (schema_.IsStopWord(pattern.text)) return std::nullopt;
    if (!options_.is_verbatim) pattern.kind = PatternKind::kStem;
  }
  return Terms({fields, {std::move(pattern)}, /*is_word=*/true});
}

void ClauseParser::NeedEmpty(const std::vector<FieldId>& fields) {
  const auto has_it = [this](FieldId id) { return schema_.fields[id].indexes_empty; };
  if (!fields.empty() && std::ranges::none_of(fields, has_it))
    text_.Fail("a search for the empty string needs a field with INDEXEMPTY");
}

Condition ClauseParser::Phrase(std::string_view text, const FieldSet& fields) {
  if (text.empty()) {
    NeedEmpty(*fields);
    return Terms({fields, {TermPattern()}});
  }
  Condition phrase{.op = Condition::Op::kAnd, .proximity = {.slop = 0, .is_ordered = true}};
  for (std::string word; text_.ok() && NextWord(text, word);) {
    if (schema_.IsStopWord(word)) continue;
    if (!phrase.operands.empty()) Count(1);
    phrase.operands.push_back(Terms({fields, {{PatternKind::kExact, word}}, /*is_word=*/true}));
  }
  if (phrase.operands.size() == 1) return std::move(phrase.operands.front());
  return phrase.operands.empty() ? Condition() : std::move(phrase);
}

// ---- tags ---------------------------------------------------------------------------------------

TermPattern ClauseParser::TagPattern() {
  if (text_.Take("\"")) {
    TermPattern pattern{PatternKind::kExact, Unescaped(text_.Until("\""))};
    text_.Expect("\"");
    return pattern;
  }
  if (options_.dialect > 1 && text_.rest().starts_with("w'") && text_.TakeHere("w'"))
    return Wildcard();
  const bool star_before = text_.TakeHere("*");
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
  const std::optional<FieldId> id = Find(field, FieldType::kTag);
  std::vector<TermPattern> patterns;
  do {
    Count(1);
    TermPattern& pattern = patterns.emplace_back(TagPattern());
    if (id && !schema_.fields[*id].is_case_sensitive) ToLowerCase(pattern.text);
    if (id && pattern.kind == PatternKind::kExact && pattern.text.empty()) NeedEmpty({*id});
  } while (text_.Take("|"));
  text_.Expect("}");
  return id ? Terms({OnlyField(*id), std::move(patterns)}) : Condition();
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
  bool is_empty = false;
  const auto bound = [&](std::string_view token, double inwards) {
    if (!token.starts_with('(')) return NumberOf(token);
    const double excluded = NumberOf(token.substr(1));
    is_empty |= excluded == inwards;
    return std::nextafter(excluded, inwards);
  };
  const double least = bound(low, HUGE_VAL);
  const double most = bound(high, -HUGE_VAL);
  const std::optional<FieldId> id = Find(field, FieldType::kNumeric);
  if (!id || is_empty) return {};
  return {.op = Condition::Op::kRange, .field = *id, .low = least, .high = most};
}

Condition ClauseParser::Filter(const NumericFilter& filter) {
  return Range(filter.field, filter.low, filter.high);
}

std::optional<Condition> ClauseParser::Comparison(std::string_view field) {
  if (text_.Take(">=")) return Range(field, Token(), "inf");
  if (text_.Take("<=")) return Range(field, "-inf", Token());
  if (text_.Take(">")) return Range(field, "(" + Token(), "inf");
  if (text_.Take("<")) return Range(field, "-inf", "(" + Token());
  const bool is_negated = text_.Take("!=");
  if (!is_negated && !text_.Take("==")) return std::nullopt;
  const std::string number = Token();
  Condition equal = Range(field, number, number);
  return is_negated ? Condition{.op = Condition::Op::kNot, .operands = {std::move(equal)}} : equal;
}

Condition ClauseParser::Circle(std::string_view field, const std::vector<std::string>& tokens) {
  constexpr std::pair<std::string_view, double> kUnits[] = {
      {"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}};
  Count(1);
  const Position centre{NumberOf(tokens[0]), NumberOf(tokens[1])};
  const double radius = NumberOf(tokens[2]);
  if (std::abs(centre.longitude) > 180 || std::abs(centre.latitude) > 90 || radius < 0)
    text_.Fail("the centre or the radius of a circle is out of range");
  const std::optional<FieldId> id = Find(field, FieldType::kGeo);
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
    const size_t clause = AddVector(field, radius);
    if (!text_.ok()) return {};
    if (radius < 0 &&
        schema_.fields[query_.vectors[clause].field].vector.metric != Metric::kInnerProduct)
      text_.Fail("the radius is negative");
    text_.Expect("]");
    return {.op = Condition::Op::kVector, .clause = clause};
  }
  constexpr size_t kTokensOfCircle = 4;
  std::vector<std::string> tokens;
  while (text_.ok() && tokens.size() <= kTokensOfCircle && !text_.Take("]")) {
    tokens.push_back(Token());
    text_.Take(",");
  }
  if (tokens.size() == 1 || tokens.size() == 2) return Range(field, tokens.front(), tokens.back());
  if (tokens.size() == kTokensOfCircle) return Circle(field, tokens);
  text_.Fail("brackets need a range, or a longitude, a latitude, a radius and a unit");
  return {};
}

// ---- vectors and attributes ---------------------------------------------------------------------

// The parameter with the vector comes next. After an error, the result is no clause.
size_t ClauseParser::AddVector(std::string_view field, double radius) {
  text_.Expect("$");
  const std::string_view bytes = text_.Parameter();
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
  const size_t clause = AddVector(field, HUGE_VAL);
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
