// SPDX-License-Identifier: Apache-2.0
#include "store/search/patterns.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstring>
#include <numeric>

namespace kvorum::store::search {
namespace {

constexpr size_t kMostCharacterBytes = 4;

// Of the UTF-8 character at the front.
size_t CharacterBytes(std::string_view text) {
  size_t size = 1;
  while (size < std::min(text.size(), kMostCharacterBytes) && (text[size] & 0xC0) == 0x80) ++size;
  return size;
}

// After a mismatch, only the last star takes one more character.
bool HasWildcard(std::string_view term, std::string_view pattern) {
  std::optional<std::pair<std::string_view, std::string_view>> after_star;
  while (!term.empty()) {
    const size_t escape = pattern.size() > 1 && pattern.front() == '\\' ? 1 : 0;
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      after_star = {term, pattern};
    } else if (pattern.starts_with('?')) {
      pattern.remove_prefix(1);
      term.remove_prefix(CharacterBytes(term));
    } else if (!pattern.empty() && pattern[escape] == term.front()) {
      pattern.remove_prefix(escape + 1);
      term.remove_prefix(1);
    } else if (after_star) {
      after_star->first.remove_prefix(CharacterBytes(after_star->first));
      std::tie(term, pattern) = *after_star;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*') == std::string_view::npos;
}

using Characters = absl::InlinedVector<uint32_t, 32>;

Characters CharactersOf(std::string_view text) {
  Characters all;
  while (!text.empty()) {
    const size_t size = CharacterBytes(text);
    std::memcpy(&all.emplace_back(0), text.data(), size);
    text.remove_prefix(size);
  }
  return all;
}

bool MayBeWithinEdits(std::string_view term, const TermPattern& pattern) {
  const size_t slack = pattern.edits * kMostCharacterBytes;
  return term.size() <= pattern.text.size() + slack && pattern.text.size() <= term.size() + slack;
}

// Levenshtein's distance, row by row.
bool IsWithinEdits(std::string_view term, const TermPattern& pattern) {
  if (!MayBeWithinEdits(term, pattern)) return false;
  const Characters word = CharactersOf(pattern.text);
  Characters edits(word.size() + 1);
  std::iota(edits.begin(), edits.end(), 0);
  for (const uint32_t character : CharactersOf(term)) {
    uint32_t diagonal = edits[0]++;
    for (size_t i = 1; i < edits.size(); ++i) {
      const uint32_t replaced = diagonal + (word[i - 1] == character ? 0 : 1);
      diagonal = std::exchange(edits[i], std::min({replaced, edits[i] + 1, edits[i - 1] + 1}));
    }
    if (std::ranges::min(edits) > pattern.edits) return false;
  }
  return edits.back() <= pattern.edits;
}

}  // namespace

bool HasPattern(std::string_view term, const TermPattern& pattern) {
  const std::string& text = pattern.text;
  switch (pattern.kind) {
    case TermPattern::Kind::kPrefix:
      return term.starts_with(text);
    case TermPattern::Kind::kSuffix:
      return term.ends_with(text);
    case TermPattern::Kind::kInfix:
      return memmem(term.data(), term.size(), text.data(), text.size()) != nullptr;
    case TermPattern::Kind::kWildcard:
      return HasWildcard(term, text);
    case TermPattern::Kind::kFuzzy:
      return !term.empty() && IsWithinEdits(term, pattern);
    case TermPattern::Kind::kExact:
    case TermPattern::Kind::kStem:
      break;
  }
  return term == text;
}

Work WorkOfPattern(std::string_view term, const TermPattern& pattern) {
  const bool is_quadratic =
      pattern.kind == TermPattern::Kind::kWildcard ||
      (pattern.kind == TermPattern::Kind::kFuzzy && MayBeWithinEdits(term, pattern));
  return kMissWork / 2 + std::ssize(term) * (is_quadratic ? std::ssize(pattern.text) + 1 : 1);
}

std::string_view FixedPrefixOf(const TermPattern& pattern) {
  const std::string_view text = pattern.text;
  if (pattern.kind == TermPattern::Kind::kWildcard)
    return text.substr(0, text.find_first_of("*?\\"));
  return pattern.kind == TermPattern::Kind::kPrefix ? text : std::string_view();
}

}  // namespace kvorum::store::search
