// SPDX-License-Identifier: Apache-2.0
#include "store/json/scanner.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "store/json/limits.h"
#include "store/json/packed.h"
#include "store/json/plain_bytes.h"
#include "store/json/utf8.h"

namespace kvorum::store::json {
namespace {

// For a number beyond the range of doubles: whether it is too small, and not too large.
bool Underflows(std::string_view number) {
  const size_t e = std::min(number.find_first_of("eE"), number.size());
  int64_t exponent = 0;
  if (e < number.size()) {
    const char* const digits = number.data() + e + (number[e + 1] == '+' ? 2 : 1);
    std::from_chars(digits, number.data() + number.size(), exponent);
  }
  const auto point = static_cast<int64_t>(std::min(number.find('.'), e));
  return exponent + point - static_cast<int64_t>(number.find_first_of("123456789")) < 0;
}

}  // namespace

size_t Scanner::SkipDigits() {
  size_t count = 0;
  while (count < rest_.size() && rest_[count] >= '0' && rest_[count] <= '9') ++count;
  Skip(count);
  return count;
}

char32_t Scanner::TakeHex() {
  constexpr size_t kDigits = 4;
  uint32_t unit = 0;
  const char* const end = rest_.data() + std::min(kDigits, rest_.size());
  if (rest_.size() < kDigits || std::from_chars(rest_.data(), end, unit, 16).ptr != end) {
    Fail("expected four hexadecimal digits");
    return 0;
  }
  Skip(kDigits);
  return unit;
}

void Scanner::TakeEscape(char quote, std::string& out) {
  constexpr std::string_view kLetters = "\\/bfnrt";
  constexpr std::string_view kMeanings = "\\/\b\f\n\r\t";
  if (Take(quote)) return out.push_back(quote);
  if (const size_t letter = kLetters.find(Peek()); letter != std::string_view::npos) {
    Skip(1);
    return out.push_back(kMeanings[letter]);
  }
  if (!Take('u')) return Fail("unknown escape sequence");
  const char32_t high = TakeHex();
  if (high < 0xD800 || high > 0xDFFF) return PutCodePoint(out, high);
  const char32_t low = high < 0xDC00 && Take("\\u") ? TakeHex() : 0;
  if (low < 0xDC00 || low > 0xDFFF) return Fail("a surrogate without its partner");
  PutCodePoint(out, 0x10000 + ((high - 0xD800) << 10) + (low - 0xDC00));
}

[[gnu::noinline]] std::string_view Scanner::RestOfString(const char* plain, char quote,
                                                         std::string& room) {
  while (ok()) {
    Skip(CountPlainBytes<true>(rest_, quote));
    const std::string_view run(plain, rest_.data());
    if (Take(quote)) return room.empty() ? run : std::string_view(room.append(run));
    if (Take('\\')) {
      TakeEscape(quote, room.append(run));
      plain = rest_.data();
    } else if (static_cast<uint8_t>(Peek()) < ' ') {
      Fail(rest_.empty() ? "the string does not end" : "a control character in a string");
    } else if (TakeCodePoint(rest_) == kNoCodePoint) {
      Fail("invalid UTF-8");
    }
  }
  return {};
}

void Scanner::PackNumber(std::string& out) {
  const char* const begin = rest_.data();
  const bool is_negative = Take('-');
  if (!Take('0') && SkipDigits() == 0) return Fail("expected a value");
  const char* const whole_end = rest_.data();
  if (Take('.') && SkipDigits() == 0) return Fail("expected a digit");
  if (Take('e') || Take('E')) {
    if (!Take('+')) Take('-');
    const size_t digits = SkipDigits();
    if (digits == 0) return Fail("expected a digit");
    if (digits > kMaxExponentDigits) return Fail("an exponent has at most four digits");
  }
  const char* const end = rest_.data();
  const auto fits = [&](auto& number) {
    return std::from_chars(begin, end, number).ec == std::errc();
  };
  if (end == whole_end) {
    int64_t negative = 0;
    uint64_t positive = 0;
    if (is_negative && fits(negative) && negative != 0) return PackInteger(out, negative);
    if (!is_negative && fits(positive)) return PackUnsigned(out, positive);
  }
  double value = 0;
  if (fits(value)) return PackDouble(out, value);
  if (!Underflows({begin, end})) return Fail("number out of range");
  PackDouble(out, is_negative ? -0.0 : 0.0);
}

void Scanner::Scalar(std::string& out) {
  if (Peek() <= '9') return PackNumber(out);
  if (Take("true")) return PutTag(out, Tag::kTrue);
  if (Take("false")) return PutTag(out, Tag::kFalse);
  if (Take("null")) return PutTag(out, Tag::kNull);
  Fail("expected a value");
}

void Scanner::Fail(std::string_view why) {
  if (!ok()) return;
  fault_ = why;
  fault_at_ = size_ - rest_.size();
  Skip(rest_.size());
}

std::string Scanner::Fault() const {
  return "at byte " + std::to_string(fault_at_) + ": " + std::string(fault_);
}

}  // namespace kvorum::store::json
