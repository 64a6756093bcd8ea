// SPDX-License-Identifier: Apache-2.0
//
// Splits JSON text (RFC 8259) into tokens, for cjson.decode. A zero byte ends the text. What it
// accepts, and the text and offset of each error, are replicated behaviour.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::store {

struct JsonToken {
  enum class Type : uint8_t { kMark, kString, kNumber, kTrue, kFalse, kNull, kEnd, kInvalid };

  Type type;
  size_t offset;
  // kMark: one of {}[]:, kString: the decoded bytes, until the next token. kInvalid: the reason.
  std::string_view text = {};
  double number = 0;

  [[nodiscard]] bool IsMark(char mark) const { return type == Type::kMark && text[0] == mark; }
};

class JsonScanner {
 public:
  // `c_numbers`: also accept a plus sign, leading zeros, hexadecimal numbers, "inf" and "nan".
  JsonScanner(std::string_view json, bool c_numbers) : json_(json), c_numbers_(c_numbers) {}

  JsonToken Next();
  // The end of the last token.
  [[nodiscard]] size_t offset() const { return at_; }

 private:
  [[nodiscard]] char Peek(size_t ahead = 0) const {
    return at_ + ahead < json_.size() ? json_[at_ + ahead] : '\0';
  }
  [[nodiscard]] JsonToken Invalid(std::string_view reason) const {
    return {JsonToken::Type::kInvalid, at_, reason};
  }
  JsonToken ScanNumber();
  JsonToken ScanString();
  bool ScanCodePoint();

  std::string_view json_;
  bool c_numbers_;
  size_t at_ = 0;
  std::string decoded_;
};

}  // namespace kvorum::store
