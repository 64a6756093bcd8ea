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

// Letters, digits, '_' and all bytes beyond ASCII. A run of them may have several words.
constexpr bool IsWordByte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         static_cast<unsigned char>(c) >= 0x80;
}
constexpr bool IsSpace(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
[[nodiscard]] std::string_view Trimmed(std::string_view text);

// Removes the run at the front of `text`, which may be empty. A backslash makes the next byte a
// part of it.
std::string_view TakeRun(std::string_view& text);
[[nodiscard]] std::string Unescaped(std::string_view text);
// Of the white space at the front, also Unicode's. 0: there is none.
[[nodiscard]] size_t SpaceBytesAt(std::string_view text);

// A word ends at punctuation, a symbol or a separator. But a run with a backslash is one word,
// because programs escape only ASCII to keep an identifier whole.
class WordReader {
 public:
  explicit WordReader(std::string_view text) : rest_(text) {}

  // Takes the next word, and folds it. False: there is none.
  bool Next(std::string& word);
  // Where that word stands in the text.
  [[nodiscard]] std::string_view written() const { return written_; }

 private:
  void TakeWordOfRun();

  std::string_view rest_;
  std::string_view run_;  // what is left of one without a backslash
  std::string_view written_;
};

// In all of these, bytes that are no UTF-8 stay as they are.
void ToLowerCase(std::string& text);
void ToUpperCase(std::string& text);
// To Unicode's form NFC.
void Compose(std::string& text);
// To the form in which texts match without case: composed, in lower case, and with one sigma.
void Fold(std::string& text);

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
