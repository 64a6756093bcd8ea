// SPDX-License-Identifier: Apache-2.0
//
// The words of a text. Only queries depend on them, never a write, so nodes may have different
// versions of the libraries for stems and case.
#pragma once

#include <memory>
#include <string>
#include <string_view>

struct sb_stemmer;

namespace kvorum::store::search {

// Letters, digits, '_' and all bytes beyond ASCII.
constexpr bool IsWordByte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         static_cast<unsigned char>(c) >= 0x80;
}
constexpr bool IsSpace(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
[[nodiscard]] std::string_view Trimmed(std::string_view text);

// Removes the word at the front of `text`, which may be empty, and sets `word` to it. A backslash
// makes the next byte a part of the word.
void TakeWord(std::string_view& text, std::string& word);
// Skips to the next word and takes it, in lower case. False: there is none.
bool NextWord(std::string_view& text, std::string& word);

// Bytes that are no UTF-8 stay as they are.
void ToLowerCase(std::string& text);
void ToUpperCase(std::string& text);

// For a name in lower case. The list does not come from the library, because it is replicated.
[[nodiscard]] bool IsLanguage(std::string_view name);

class Stemmer {
 public:
  explicit Stemmer(const std::string& language);

  // Valid until the next call, and as long as `word`.
  [[nodiscard]] std::string_view StemOf(std::string_view word) const;

 private:
  std::unique_ptr<sb_stemmer, void (*)(sb_stemmer*)> stemmer_;
};

}  // namespace kvorum::store::search
