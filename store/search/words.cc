// SPDX-License-Identifier: Apache-2.0
#include "store/search/words.h"

#include <libstemmer.h>
#include <utf8proc.h>

#include <algorithm>
#include <array>

#include "resp/format.h"

namespace kvorum::store::search {
namespace {

constexpr std::string_view kLanguages[] = {
    "arabic",  "armenian", "basque",     "catalan", "danish",    "dutch",      "english",
    "finnish", "french",   "german",     "greek",   "hindi",     "hungarian",  "indonesian",
    "irish",   "italian",  "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
    "russian", "serbian",  "spanish",    "swedish", "tamil",     "turkish",    "yiddish"};

void MapCase(std::string& text, char (*of_ascii)(char), int32_t (*of_code_point)(int32_t)) {
  unsigned all_bits = 0;
  for (char& c : text) {
    all_bits |= static_cast<unsigned char>(c);
    c = of_ascii(c);
  }
  if (all_bits < 0x80) return;
  std::string mapped;
  for (std::string_view rest = text; !rest.empty();) {
    int32_t code_point = 0;
    const auto taken = utf8proc_iterate(reinterpret_cast<const uint8_t*>(rest.data()),
                                        std::ssize(rest), &code_point);
    if (taken > 1) {
      std::array<uint8_t, 4> bytes{};
      const auto size = utf8proc_encode_char(of_code_point(code_point), bytes.data());
      mapped.append(bytes.begin(), bytes.begin() + size);
    } else {
      mapped.push_back(rest.front());
    }
    rest.remove_prefix(taken > 1 ? static_cast<size_t>(taken) : 1);
  }
  text = std::move(mapped);
}

// The detour through upper case makes both Greek sigmas equal.
int32_t FoldCodePoint(int32_t code_point) { return utf8proc_tolower(utf8proc_toupper(code_point)); }

}  // namespace

std::string_view Trimmed(std::string_view text) {
  while (!text.empty() && IsSpace(text.front())) text.remove_prefix(1);
  while (!text.empty() && IsSpace(text.back())) text.remove_suffix(1);
  return text;
}

void TakeWord(std::string_view& text, std::string& word) {
  word.clear();
  for (;;) {
    const auto plain =
        static_cast<size_t>(std::ranges::find_if_not(text, IsWordByte) - text.begin());
    word.append(text.substr(0, plain));
    text.remove_prefix(plain);
    if (text.size() < 2 || text.front() != '\\') return;
    word.push_back(text[1]);
    text.remove_prefix(2);
  }
}

bool NextWord(std::string_view& text, std::string& word) {
  for (; !text.empty(); text.remove_prefix(1)) {
    if (!IsWordByte(text.front()) && (text.front() != '\\' || text.size() == 1)) continue;
    TakeWord(text, word);
    ToLowerCase(word);
    return true;
  }
  return false;
}

void ToLowerCase(std::string& text) { MapCase(text, resp::ToLower, FoldCodePoint); }
void ToUpperCase(std::string& text) { MapCase(text, resp::ToUpper, utf8proc_toupper); }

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
