// SPDX-License-Identifier: Apache-2.0
#include "store/lua/json_scanner.h"

#include <charconv>
#include <cmath>
#include <optional>
#include <utility>

#include "resp/format.h"

namespace kvorum::store {
namespace {

constexpr std::pair<std::string_view, JsonToken::Type> kJsonWords[] = {
    {"true", JsonToken::Type::kTrue},
    {"false", JsonToken::Type::kFalse},
    {"null", JsonToken::Type::kNull}};

bool StartsWithDigit(std::string_view text) {
  return !text.empty() && text[0] >= '0' && text[0] <= '9';
}

bool StartsWithAnyCase(std::string_view text, std::string_view prefix) {
  return resp::EqualsIgnoreCase(text.substr(0, prefix.size()), prefix);
}

// Whether the text begins like a number of C that is not one of JSON.
bool StartsLikeCNumber(std::string_view text) {
  const std::string_view magnitude = text.substr(text.starts_with('-') ? 1 : 0);
  return text.starts_with('+') ||
         (magnitude.starts_with('0') && StartsWithDigit(magnitude.substr(1))) ||
         StartsWithAnyCase(magnitude, "0x") || StartsWithAnyCase(magnitude, "inf") ||
         StartsWithAnyCase(magnitude, "nan");
}

// For a number outside the range of a double. The exponent decides, unless there is none.
double InfinityOrZero(std::string_view number) {
  const size_t exponent = number.find_first_of("eEpP");
  const bool huge = exponent != std::string_view::npos
                        ? !number.substr(exponent + 1).starts_with('-')
                        : number.find_first_not_of("0.") < number.find('.');
  return huge ? HUGE_VAL : 0;
}

constexpr size_t kCodeUnitBytes = 6;

// The UTF-16 code unit of "\uXXXX" at the front of the text.
std::optional<uint32_t> CodeUnitAt(std::string_view text) {
  if (text.size() < kCodeUnitBytes || !text.starts_with("\\u")) return std::nullopt;
  const char* const end = text.data() + kCodeUnitBytes;
  uint32_t unit = 0;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

void AppendAsUtf8(uint32_t code, std::string& out) {
  const int trailing = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr uint32_t kLeadBits[] = {0x00, 0xC0, 0xE0, 0xF0};
  out += static_cast<char>(kLeadBits[trailing] | code >> (6 * trailing));
  for (int shift = 6 * (trailing - 1); shift >= 0; shift -= 6) {
    out += static_cast<char>(0x80 | (code >> shift & 0x3F));
  }
}

}  // namespace

JsonToken JsonScanner::Next() {
  while (Peek() == ' ' || Peek() == '\n' || Peek() == '\t' || Peek() == '\r') ++at_;
  const std::string_view rest = json_.substr(at_);
  switch (Peek()) {
    case '\0':
      return {JsonToken::Type::kEnd, at_};
    case '"':
      return ScanString();
    case '{':
    case '}':
    case '[':
    case ']':
    case ':':
    case ',':
      return {JsonToken::Type::kMark, at_++, rest.substr(0, 1)};
    default:
      break;
  }
  for (const auto& [word, type] : kJsonWords) {
    if (rest.starts_with(word)) return {type, std::exchange(at_, at_ + word.size())};
  }
  const bool like_json = rest.starts_with('-') || StartsWithDigit(rest);
  if (StartsLikeCNumber(rest) ? c_numbers_ : like_json) return ScanNumber();
  return Invalid(like_json ? "invalid number" : "invalid token");
}

// Takes the longest number, as strtod does. So "0x" without digits is a zero, followed by "x".
JsonToken JsonScanner::ScanNumber() {
  const bool negative = Peek() == '-';
  const std::string_view magnitude = json_.substr(at_ + (negative || Peek() == '+' ? 1 : 0));
  const bool hex = StartsWithAnyCase(magnitude, "0x");
  const std::string_view digits = magnitude.substr(hex ? 2 : 0);
  double value = 0;
  const char* end = digits.data();
  if (!digits.starts_with('-')) {
    const auto [stop, error] =
        std::from_chars(digits.data(), digits.data() + digits.size(), value,
                        hex ? std::chars_format::hex : std::chars_format::general);
    if (error == std::errc::result_out_of_range) value = InfinityOrZero({digits.data(), stop});
    if (error != std::errc::invalid_argument) end = stop;
  }
  if (end == digits.data()) {
    if (!hex) return Invalid("invalid number");
    end = magnitude.data() + 1;
  }
  return {.type = JsonToken::Type::kNumber,
          .offset = std::exchange(at_, end - json_.data()),
          .number = negative ? -value : value};
}

JsonToken JsonScanner::ScanString() {
  constexpr std::string_view kEscapes = "\"\\/bfnrt";
  constexpr std::string_view kEscaped = "\"\\/\b\f\n\r\t";
  const size_t quote = at_++;
  decoded_.clear();
  for (;;) {
    const size_t plain = at_;
    while (Peek() != '"' && Peek() != '\\' && Peek() != '\0') ++at_;
    decoded_.append(json_.substr(plain, at_ - plain));
    if (Peek() == '\0') return Invalid("unexpected end of string");
    if (Peek() == '"') break;
    if (const size_t escape = kEscapes.find(Peek(1)); escape != std::string_view::npos) {
      decoded_ += kEscaped[escape];
      at_ += 2;
    } else if (Peek(1) != 'u') {
      return Invalid("invalid escape code");
    } else if (!ScanCodePoint()) {
      return Invalid("invalid unicode escape code");
    }
  }
  ++at_;
  return {JsonToken::Type::kString, quote, decoded_};
}

// One code unit, or a surrogate pair. It consumes nothing if there is neither.
bool JsonScanner::ScanCodePoint() {
  constexpr uint32_t kHigh = 0xD800;
  constexpr uint32_t kLow = 0xDC00;
  constexpr uint32_t kSurrogates = 0x400;  // of each kind
  const std::optional<uint32_t> first = CodeUnitAt(json_.substr(at_));
  if (!first || *first - kLow < kSurrogates) return false;
  uint32_t code = *first;
  if (code - kHigh < kSurrogates) {
    const std::optional<uint32_t> second = CodeUnitAt(json_.substr(at_ + kCodeUnitBytes));
    if (!second || *second - kLow >= kSurrogates) return false;
    code = 0x10000 + (code - kHigh) * kSurrogates + (*second - kLow);
    at_ += kCodeUnitBytes;
  }
  at_ += kCodeUnitBytes;
  AppendAsUtf8(code, decoded_);
  return true;
}

}  // namespace kvorum::store
