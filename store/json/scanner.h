// SPDX-License-Identifier: Apache-2.0
//
// Reads the tokens that JSON texts and paths share. It keeps its first error.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "store/json/plain_bytes.h"

namespace kvorum::store::json {

class Scanner {
 public:
  explicit Scanner(std::string_view text) : size_(text.size()), rest_(text) {}

  [[nodiscard]] std::string_view rest() const { return rest_; }
  // Zero at the end.
  [[nodiscard]] char Peek() const { return rest_.empty() ? '\0' : rest_.front(); }
  void Skip(size_t bytes) { rest_.remove_prefix(bytes); }
  // Goes back to an earlier rest().
  void Rewind(std::string_view rest) {
    if (ok()) rest_ = rest;
  }
  bool Take(char letter) {
    if (!rest_.starts_with(letter)) return false;
    Skip(1);
    return true;
  }
  bool Take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    Skip(word.size());
    return true;
  }
  void SkipBlanks() {
    while (Peek() == ' ' || Peek() == '\n' || Peek() == '\r' || Peek() == '\t') Skip(1);
  }
  size_t SkipDigits();

  // The content of the string that begins here with `quote`. It is a view into the text, or into
  // `room`, which stays empty if the string has no escapes.
  std::string_view String(char quote, std::string& room) {
    Skip(1);
    room.clear();
    const std::string_view plain(rest_.data(), CountPlainBytes<true>(rest_, quote));
    Skip(plain.size());
    return Take(quote) ? plain : RestOfString(plain.data(), quote, room);
  }
  // Packs a number, true, false or null.
  void Scalar(std::string& out);

  // `why` must outlive the scanner. The rest of the text is dropped.
  void Fail(std::string_view why);
  [[nodiscard]] bool ok() const { return fault_.empty(); }
  // "at byte 7: expected a value".
  [[nodiscard]] std::string Fault() const;

 private:
  // The content from `plain` to here needs no change.
  std::string_view RestOfString(const char* plain, char quote, std::string& room);
  void TakeEscape(char quote, std::string& out);
  char32_t TakeHex();
  void PackNumber(std::string& out);

  size_t size_;
  std::string_view rest_;
  std::string_view fault_;
  size_t fault_at_ = 0;
};

}  // namespace kvorum::store::json
