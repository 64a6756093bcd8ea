// SPDX-License-Identifier: Apache-2.0
#include "resp/format.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <system_error>
#include <utility>

namespace kvorum::resp {

std::optional<int64_t> ParseInteger(std::string_view text) {
  if (text.empty() || text.size() > kIntegerChars) return std::nullopt;
  const size_t digits = text[0] == '-' ? 1 : 0;
  if (digits == text.size()) return std::nullopt;
  // Each number has one text: only "0" begins with a zero.
  if (text[digits] == '0' && text.size() > 1) return std::nullopt;
  int64_t value = 0;
  const char* end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stopped != end) return std::nullopt;
  return value;
}

std::optional<uint64_t> ParseUnsigned(std::string_view text) {
  uint64_t value = 0;
  const char* end = text.data() + text.size();
  const auto [stopped, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stopped != end) return std::nullopt;
  return value;
}

std::optional<int64_t> ParseMemory(std::string_view text) {
  constexpr std::pair<std::string_view, uint64_t> kUnits[] = {
      {"", 1},           {"b", 1},
      {"k", 1000},       {"kb", uint64_t{1} << 10},
      {"m", 1'000'000},  {"mb", uint64_t{1} << 20},
      {"g", 1000000000}, {"gb", uint64_t{1} << 30}};
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::optional<uint64_t> number = ParseUnsigned(text.substr(0, digits));
  if (!number) return std::nullopt;
  for (const auto& [unit, factor] : kUnits) {
    if (!EqualsIgnoreCase(text.substr(digits), unit)) continue;
    if (*number > std::numeric_limits<int64_t>::max() / factor) return std::nullopt;
    return static_cast<int64_t>(*number * factor);
  }
  return std::nullopt;
}

std::optional<double> ParseDouble(std::string_view text) {
  if (!text.empty() && text[0] == '+') {
    text.remove_prefix(1);
    if (!text.empty() && text[0] == '-') return std::nullopt;
  }
  const char* end = text.data() + text.size();
  // Most scores are small integers, which are much faster to read.
  uint32_t whole = 0;
  if (std::from_chars(text.data(), end, whole) == std::from_chars_result{end, std::errc()})
    return whole;
  double value = 0;
  const auto [stopped, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stopped != end || std::isnan(value)) return std::nullopt;
  return value;
}

std::string_view FormatInteger(int64_t value, char* out) {
  const auto result = std::to_chars(out, out + kIntegerChars, value);
  return {out, static_cast<size_t>(result.ptr - out)};
}

std::string_view FormatUnsigned(uint64_t value, char* out) {
  const auto result = std::to_chars(out, out + kIntegerChars, value);
  return {out, static_cast<size_t>(result.ptr - out)};
}

namespace {

// Writes `digits` with the point behind number `point` of them. The point may also be before the
// first or behind the last digit.
char* PlaceDigits(std::string_view digits, int point, char* out) {
  const int size = static_cast<int>(digits.size());
  if (point >= size) {
    out = std::copy(digits.begin(), digits.end(), out);
    return std::fill_n(out, point - size, '0');
  }
  if (point <= 0) {
    *out++ = '0';
    *out++ = '.';
    out = std::fill_n(out, -point, '0');
    return std::copy(digits.begin(), digits.end(), out);
  }
  out = std::copy(digits.begin(), digits.begin() + point, out);
  *out++ = '.';
  return std::copy(digits.begin() + point, digits.end(), out);
}

}  // namespace

// In the form of Redis 7.2 (fpconv_dtoa): "0.00001", "1e-7", "4500000000000000", "1e+21".
std::string_view FormatDouble(double value, char* out, LongNumbers form) {
  if (std::isnan(value)) return "nan";
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  const double most_plain = form == LongNumbers::kExact ? 0x1p62 : 0x1p52;
  if (std::abs(value) <= most_plain && value == std::trunc(value)) {
    return value == 0 && std::signbit(value) ? "-0"
                                             : FormatInteger(static_cast<int64_t>(value), out);
  }
  char* at = out;
  if (value < 0) *at++ = '-';
  // "d.ddde-07"
  char text[kDoubleChars];
  const char* const end =
      std::to_chars(text, text + kDoubleChars, std::abs(value), std::chars_format::scientific).ptr;
  const char* const e = std::find(static_cast<const char*>(text), end, 'e');
  int exponent = 0;
  std::from_chars(e + (e[1] == '+' ? 2 : 1), end, exponent);
  const int distance = std::abs(exponent);
  const int digits = static_cast<int>(e - text) - (e - text > 1 ? 1 : 0);
  const int zeros = exponent - digits + 1;  // negative: places behind the point
  if (zeros >= 0 ? distance < digits + 7 : zeros > -7 || distance < 4) {
    text[1] = text[0];  // over the point, if there is one
    const char* const first = digits > 1 ? text + 1 : text;
    at = PlaceDigits({first, static_cast<size_t>(digits)}, exponent + 1, at);
  } else {
    at = std::copy(static_cast<const char*>(text), e + 1, at);
    *at++ = exponent < 0 ? '-' : '+';
    at = std::to_chars(at, out + kDoubleChars, distance).ptr;
  }
  return {out, static_cast<size_t>(at - out)};
}

}  // namespace kvorum::resp
