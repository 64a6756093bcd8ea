// SPDX-License-Identifier: Apache-2.0
//
// The clauses of a query that look for words.
//
// A compound is one token with several words, such as A-1001, ann\@example\.org or the value of a
// parameter. A document may have it as one escaped word or as its parts in a row, so both match.
// It is never stemmed, because it is usually an identifier.
#include <algorithm>
#include <utility>

#include "store/search/clause_parser.h"
#include "store/search/limits.h"

namespace kvorum::store::search {
namespace {

// The size of a phrase in single quotes at the front, with them. 0: there is none.
size_t SingleQuotedBytes(std::string_view text) {
  if (!text.starts_with('\'')) return 0;
  for (size_t at = 1; at < text.size(); at += text[at] == '\\' ? 2 : 1) {
    if (text[at] != '\'') continue;
    if (at + 1 == text.size() || !IsWordByte(text[at + 1])) return at + 1;
    if (!IsWordByte(text[at - 1])) break;  // it opens another phrase
  }
  return 0;
}

bool BeginsToken(std::string_view text) {
  return !text.empty() && SpaceBytesAt(text) == 0 &&
         (IsWordByte(text.front()) || (text.front() == '\\' && text.size() > 1));
}

std::string Folded(std::string text) {
  Fold(text);
  return text;
}

bool IsOneWord(const std::string& folded) {
  std::string first;
  return WordReader(folded).Next(first) && first == folded;
}

// One operand stands for itself.
Condition Combined(Condition::Op op, std::vector<Condition> operands) {
  if (operands.size() == 1) return std::move(operands.front());
  return operands.empty() ? Condition() : Condition{.op = op, .operands = std::move(operands)};
}

Condition AsPhrase(std::vector<Condition> words) {
  const bool has_several = words.size() > 1;
  Condition phrase = Combined(Condition::Op::kAnd, std::move(words));
  if (has_several) phrase.proximity = {.slop = 0, .is_ordered = true};
  return phrase;
}

}  // namespace

bool ClauseParser::IsAtWord() const {
  std::string_view rest = text_.rest();
  if (rest.starts_with('"') || rest.starts_with('%')) return true;
  if (rest.starts_with('\'')) return !text_.FollowsWord() && SingleQuotedBytes(rest) > 0;
  if (options_.dialect > 1 && resp::EqualsIgnoreCase(rest.substr(0, 10), "ismissing("))
    return false;
  if (rest.starts_with('*')) rest.remove_prefix(1);
  if (rest.starts_with('$') && options_.dialect > 1) rest.remove_prefix(1);
  return BeginsToken(rest);
}

std::optional<Condition> ClauseParser::Word(const FieldSet& fields) {
  Count(1);
  if (const std::optional<std::string_view> phrase = TakePhrase()) return Phrase(*phrase, fields);
  if (options_.dialect > 1 && text_.rest().starts_with("w'") && text_.TakeHere("w'"))
    return WordClause(Wildcard(), fields);
  if (text_.rest().starts_with('%')) return Fuzzy(fields);
  const bool star_before = text_.TakeHere("*");
  if (options_.dialect > 1 && text_.TakeHere("$")) return ParameterWord(star_before, fields);
  const std::string_view token = TakeToken();
  const bool star_after = text_.TakeHere("*");
  if (!star_before && !star_after) return Plain(token, fields);
  const std::string text = Folded(Unescaped(token));
  std::vector<TermPattern> parts;
  if (!token.contains('\\')) parts = PartsOf(text);
  if (parts.size() < 2)
    return WordClause({KindOfStars(star_before, star_after), parts.empty() ? text : parts[0].text},
                      fields);
  parts.front().kind = KindOfStars(star_before, false);
  parts.back().kind = KindOfStars(false, star_after);
  return InARow({fields, std::move(parts), text});
}

std::optional<std::string_view> ClauseParser::TakePhrase() {
  if (text_.TakeHere("\"")) {
    const std::string_view phrase = text_.Until("\"");
    text_.Expect("\"");
    return phrase;
  }
  const size_t bytes = SingleQuotedBytes(text_.rest());
  if (bytes == 0) return std::nullopt;
  const std::string_view phrase = text_.rest().substr(1, bytes - 2);
  text_.Skip(bytes);
  return phrase;
}

// A hyphen within it does not negate. Unicode's spaces end it, unless a backslash came before.
std::string_view ClauseParser::TakeToken() {
  const std::string_view rest = text_.rest();
  size_t size = 0;
  for (; size < rest.size(); ++size) {
    if (rest[size] == '\\' && size + 1 < rest.size()) {
      std::string_view behind = rest.substr(size);
      size += TakeRun(behind).size() - 1;
    } else if (!BeginsToken(rest.substr(rest[size] == '-' ? size + 1 : size))) {
      break;
    }
  }
  text_.Skip(size);
  return rest.substr(0, size);
}

Condition ClauseParser::WordClause(TermPattern pattern, const FieldSet& fields) {
  Fold(pattern.text);
  return Terms({fields, {std::move(pattern)}, TermClause::Kind::kWord});
}

Condition ClauseParser::Phrase(std::string_view text, const FieldSet& fields) {
  if (text.empty()) {
    NeedEmpty(*fields);
    return Terms({fields, {TermPattern()}});
  }
  if (std::string_view behind = text; TakeRun(behind).contains('\\') && behind.empty())
    return Compound(Folded(Unescaped(text)), fields);
  if (!text.contains('\\') && std::ranges::none_of(text, IsSpace)) {
    const std::string folded = Folded(std::string(text));
    if (std::vector<TermPattern> parts = PartsOf(folded); parts.size() > 1)
      return InARow({fields, std::move(parts), folded});
  }
  std::vector<Condition> words;
  WordReader reader(text);
  for (std::string word; text_.ok() && reader.Next(word);) {
    if (schema_.IsStopWord(word)) continue;
    if (!words.empty()) Count(1);
    words.push_back(WordClause({TermPattern::Kind::kExact, word}, fields));
  }
  return AsPhrase(std::move(words));
}

Condition ClauseParser::Fuzzy(const FieldSet& fields) {
  constexpr size_t kMaxEdits = 3;
  TermPattern pattern{.kind = TermPattern::Kind::kFuzzy, .text = {}};
  while (pattern.edits < kMaxEdits && text_.TakeHere("%")) ++pattern.edits;
  const bool is_parameter = options_.dialect > 1 && text_.TakeHere("$");
  pattern.text = is_parameter ? std::string(text_.Parameter()) : text_.Word();
  text_.Expect(std::string(pattern.edits, '%'));
  if (pattern.text.size() > kMaxPatternBytes)
    text_.Fail("a fuzzy word has at most " + std::to_string(kMaxPatternBytes) + " bytes");
  return WordClause(std::move(pattern), fields);
}

// Its value is never syntax, and is never left out.
Condition ClauseParser::ParameterWord(bool star_before, const FieldSet& fields) {
  const std::string_view value = text_.Parameter();
  // Each use of a parameter is a copy.
  Count(value.size() / kMaxPatternBytes);
  if (!text_.ok()) return {};
  const std::string text = Folded(std::string(value));
  const TermPattern::Kind kind = KindOfStars(star_before, text_.TakeHere("*"));
  if (kind != TermPattern::Kind::kExact || text.empty()) return WordClause({kind, text}, fields);
  if (IsOneWord(text)) return Plain(text, fields).value_or(Condition());
  return WithSynonyms(Compound(text, fields), text, fields);
}

std::optional<Condition> ClauseParser::Plain(std::string_view token, const FieldSet& fields) {
  std::string word;
  std::string more;
  WordReader reader(token);
  if (!reader.Next(word)) return std::nullopt;
  if (reader.Next(more) || (token.contains('\\') && !IsOneWord(word))) {
    const std::string text = Folded(Unescaped(token));
    return WithSynonyms(Compound(text, fields), text, fields);
  }
  if (schema_.IsStopWord(word)) return std::nullopt;
  const auto kind = options_.is_verbatim ? TermPattern::Kind::kExact : TermPattern::Kind::kStem;
  return WithSynonyms(WordClause({kind, word}, fields), word, fields);
}

// A backslash in the text is no escape.
std::vector<TermPattern> ClauseParser::PartsOf(const std::string& text) {
  std::string plain = text;
  std::ranges::replace(plain, '\\', ' ');
  std::vector<TermPattern> parts;
  WordReader reader(plain);
  for (std::string word; text_.ok() && reader.Next(word);) {
    if (!parts.empty()) Count(1);
    parts.push_back({TermPattern::Kind::kExact, word});
  }
  return parts;
}

Condition ClauseParser::InARow(Spelling spelling) {
  std::vector<Condition> words;
  for (const TermPattern& part : spelling.words) {
    // A pattern may stand for a stop word, too.
    if (!schema_.IsStopWord(part.text) || part.kind != TermPattern::Kind::kExact)
      words.push_back(WordClause(part, spelling.fields));
  }
  const bool is_complete = words.size() > 1 && words.size() == spelling.words.size();
  std::vector<Condition> both;
  if (!words.empty()) both.push_back(AsPhrase(std::move(words)));
  if (!is_complete) {
    if (spelling.words.size() == 1) spelling.words.clear();
    both.push_back({.op = Condition::Op::kSpelling, .clause = query_.spellings.size()});
    query_.spellings.push_back(std::move(spelling));
  }
  return Combined(Condition::Op::kAnd, std::move(both));
}

Condition ClauseParser::Compound(const std::string& text, const FieldSet& fields) {
  std::vector<Condition> forms;
  forms.push_back(
      Terms({fields, {{TermPattern::Kind::kExact, text}}, TermClause::Kind::kCompound}));
  if (std::vector<TermPattern> parts = PartsOf(text); !parts.empty())
    forms.push_back(InARow({fields, std::move(parts), text}));
  return Combined(Condition::Op::kOr, std::move(forms));
}

Condition ClauseParser::WithSynonyms(Condition own, const std::string& word,
                                     const FieldSet& fields) {
  const auto groups = schema_.groups_of.find(word);
  if (options_.is_verbatim || groups == schema_.groups_of.end()) return own;
  std::vector<Condition> any;
  any.push_back(std::move(own));
  for (const size_t group : groups->second) {
    for (const std::string& term : schema_.synonyms[group].terms) {
      Count(1 + term.size() / kMaxPatternBytes);
      if (!text_.ok()) return {};
      if (term == word) continue;
      if (!IsOneWord(term)) {
        any.push_back(Compound(term, fields));
      } else if (any.front().op == Condition::Op::kTerms) {
        // They share one rarity, so that a rare synonym does not outrank the word.
        query_.terms[any.front().clause].patterns.push_back({TermPattern::Kind::kStem, term});
      } else {
        any.push_back(WordClause({TermPattern::Kind::kStem, term}, fields));
      }
    }
  }
  return Combined(Condition::Op::kOr, std::move(any));
}

}  // namespace kvorum::store::search
