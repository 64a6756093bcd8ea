// SPDX-License-Identifier: Apache-2.0
#include "store/search/words.h"

#include <libstemmer.h>
#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "resp/format.h"

namespace kvorum::store::search {
namespace {

constexpr std::string_view kLanguages[] = {
    "arabic",  "armenian", "basque",     "catalan", "danish",    "dutch",      "english",
    "finnish", "french",   "german",     "greek",   "hindi",     "hungarian",  "indonesian",
    "irish",   "italian",  "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
    "russian", "serbian",  "spanish",    "swedish", "tamil",     "turkish",    "yiddish"};

// Composing takes quadratic time in the length of a sequence of marks.
constexpr size_t kMostMarksInARow = 30;

struct Character {
  int32_t code_point;  // negative: the byte is no UTF-8
  size_t bytes;

  [[nodiscard]] bool IsIn(utf8proc_category_t first, utf8proc_category_t last) const {
    const utf8proc_category_t category = utf8proc_category(code_point);
    return code_point >= 0 && category >= first && category <= last;
  }
  [[nodiscard]] bool IsMark() const { return IsIn(UTF8PROC_CATEGORY_MN, UTF8PROC_CATEGORY_ME); }
  [[nodiscard]] bool IsBlank() const {
    constexpr int32_t kZeroWidthSpace = 0x200B;
    constexpr int32_t kByteOrderMark = 0xFEFF;
    return IsIn(UTF8PROC_CATEGORY_ZS, UTF8PROC_CATEGORY_CC) || code_point == kZeroWidthSpace ||
           code_point == kByteOrderMark;
  }
  [[nodiscard]] bool EndsWord() const {
    return bytes > 1 && (IsIn(UTF8PROC_CATEGORY_PC, UTF8PROC_CATEGORY_SO) || IsBlank());
  }
  // An emoji's variation selector must not join the next word.
  [[nodiscard]] bool BeginsWord() const { return !EndsWord() && !IsMark() && !IsFormat(); }
  [[nodiscard]] bool IsFormat() const { return IsIn(UTF8PROC_CATEGORY_CF, UTF8PROC_CATEGORY_CF); }
  [[nodiscard]] bool MayCompose() const {
    constexpr int32_t kFirstMark = 0x300;
    if (code_point < kFirstMark) return false;
    const utf8proc_property_t& property = *utf8proc_get_property(code_point);
    return IsMark() || property.boundclass == UTF8PROC_BOUNDCLASS_V ||
           property.boundclass == UTF8PROC_BOUNDCLASS_T ||
           (property.decomp_type == 0 && property.decomp_seqindex != UINT16_MAX);
  }
};

// The text must not be empty.
Character CharacterAt(std::string_view text) {
  int32_t code_point = 0;
  const auto taken = utf8proc_iterate(reinterpret_cast<const uint8_t*>(text.data()),
                                      std::ssize(text), &code_point);
  return taken > 0 ? Character{code_point, static_cast<size_t>(taken)} : Character{-1, 1};
}

bool IsAsciiText(std::string_view text) {
  unsigned all_bits = 0;
  for (const char c : text) all_bits |= static_cast<unsigned char>(c);
  return all_bits < 0x80;
}

void MapCase(std::string& text, char (*of_ascii)(char), int32_t (*of_code_point)(int32_t)) {
  std::ranges::transform(text, text.begin(), of_ascii);
  if (IsAsciiText(text)) return;
  std::string mapped;
  for (std::string_view rest = text; !rest.empty();) {
    const Character next = CharacterAt(rest);
    if (next.bytes > 1) {
      std::array<uint8_t, 4> bytes{};
      const auto size = utf8proc_encode_char(of_code_point(next.code_point), bytes.data());
      mapped.append(bytes.begin(), bytes.begin() + size);
    } else {
      mapped.push_back(rest.front());
    }
    rest.remove_prefix(next.bytes);
  }
  text = std::move(mapped);
}

int32_t FoldCodePoint(int32_t code_point) {
  return code_point == U'ς' ? int32_t{U'σ'} : utf8proc_tolower(code_point);
}

}  // namespace

std::string_view Trimmed(std::string_view text) {
  while (!text.empty() && IsSpace(text.front())) text.remove_prefix(1);
  while (!text.empty() && IsSpace(text.back())) text.remove_suffix(1);
  return text;
}

std::string_view TakeRun(std::string_view& text) {
  size_t size = 0;
  for (; size < text.size(); ++size) {
    if (IsWordByte(text[size])) continue;
    if (text[size] != '\\' || size + 1 == text.size()) break;
    ++size;
  }
  return std::exchange(text, text.substr(size)).substr(0, size);
}

std::string Unescaped(std::string_view text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    plain.push_back(text[i]);
  }
  return plain;
}

size_t SpaceBytesAt(std::string_view text) {
  if (text.empty()) return 0;
  const Character first = CharacterAt(text);
  return (first.bytes > 1 ? first.IsBlank() : IsSpace(text.front())) ? first.bytes : 0;
}

bool WordReader::Next(std::string& word) {
  for (written_ = {}; written_.empty();) {
    if (!run_.empty()) {
      TakeWordOfRun();
      continue;
    }
    if (rest_.empty()) return false;
    const std::string_view run = TakeRun(rest_);
    if (run.empty()) {
      rest_.remove_prefix(1);
    } else {
      (IsAsciiText(run) || run.contains('\\') ? written_ : run_) = run;
    }
  }
  if (written_.contains('\\')) {
    word = Unescaped(written_);
  } else {
    word = written_;
  }
  Fold(word);
  return true;
}

void WordReader::TakeWordOfRun() {
  while (!run_.empty() && !CharacterAt(run_).BeginsWord())
    run_.remove_prefix(CharacterAt(run_).bytes);
  size_t seen = 0;
  size_t size = 0;  // without the invisible characters at the end, such as a mark of direction
  while (seen < run_.size()) {
    const Character next = CharacterAt(run_.substr(seen));
    if (next.EndsWord()) break;
    seen += next.bytes;
    if (!next.IsFormat()) size = seen;
  }
  written_ = std::exchange(run_, run_.substr(seen)).substr(0, size);
}

void ToLowerCase(std::string& text) { MapCase(text, resp::ToLower, utf8proc_tolower); }
void ToUpperCase(std::string& text) { MapCase(text, resp::ToUpper, utf8proc_toupper); }

void Compose(std::string& text) {
  if (IsAsciiText(text)) return;
  bool may_change = false;
  size_t marks = 0;
  for (std::string_view rest = text; !rest.empty();) {
    const Character next = CharacterAt(rest);
    marks = next.IsMark() ? marks + 1 : 0;
    if (next.code_point < 0 || marks > kMostMarksInARow) return;
    may_change |= next.MayCompose();
    rest.remove_prefix(next.bytes);
  }
  if (!may_change) return;
  uint8_t* bytes = nullptr;
  const auto size = utf8proc_map(reinterpret_cast<const uint8_t*>(text.data()), std::ssize(text),
                                 &bytes, UTF8PROC_COMPOSE);
  const std::unique_ptr<uint8_t, decltype(&std::free)> composed(bytes, std::free);
  if (size >= 0) text.assign(bytes, bytes + size);
}

void Fold(std::string& text) {
  Compose(text);
  MapCase(text, resp::ToLower, FoldCodePoint);
}

bool IsLanguage(std::string_view name) { return std::ranges::count(kLanguages, name) > 0; }

Stemmer::Stemmer(const std::string& language)
    : stemmer_(sb_stemmer_new(language.c_str(), "UTF_8"), sb_stemmer_delete) {}

std::string_view Stemmer::StemOf(std::string_view word) const {
  constexpr size_t kLongestWord = 64;
  if (stemmer_ == nullptr || word.empty() || word.size() > kLongestWord) return word;
  const sb_symbol* const stem =
      sb_stemmer_stem(stemmer_.get(), reinterpret_cast<const sb_symbol*>(word.data()),
                      static_cast<int>(word.size()));
  if (stem == nullptr) return word;
  return {reinterpret_cast<const char*>(stem),
          static_cast<size_t>(sb_stemmer_length(stemmer_.get()))};
}

}  // namespace kvorum::store::search
