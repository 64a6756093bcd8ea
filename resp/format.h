// SPDX-License-Identifier: Apache-2.0
//
// Numbers as Redis reads and writes them. They never depend on a locale, because the state
// machine's results depend on them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace kvorum::resp {

inline constexpr std::string_view kLineEnd = "\r\n";

// As strict as Redis's string2ll: an optional '-', no '+', no blanks, no leading zeroes, no "-0",
// nothing behind the number, and in the range of int64_t. So a text that parses is exactly the text
// that FormatInteger writes.
std::optional<int64_t> ParseInteger(std::string_view text);

// As ParseInteger, for uint64_t; leading zeros are allowed (SCAN cursors).
std::optional<uint64_t> ParseUnsigned(std::string_view text);

// Parses a number of bytes: "100", "64mb", "1G". k is 1000, kb is 1024. From 0 to the largest
// int64_t.
std::optional<int64_t> ParseMemory(std::string_view text);

// Parses the whole text as a finite or infinite double ("inf", "+inf", "-infinity" in any case). No
// NaN, blanks or hexadecimal.
std::optional<double> ParseDouble(std::string_view text);

inline constexpr size_t kIntegerChars = 20;  // "-9223372036854775808"
inline constexpr size_t kDoubleChars = 32;

// These write to `out`, which must have kIntegerChars or kDoubleChars, and return a view of it.
std::string_view FormatInteger(int64_t value, char* out);
std::string_view FormatUnsigned(uint64_t value, char* out);

// How FormatDouble writes whole numbers of more than 16 digits, up to 2^62.
enum class LongNumbers : uint8_t {
  kExact,    // "72057594037927936"
  kRounded,  // "72057594037927940"
};
// The shortest text that gives the same double when it is parsed; "inf", "-inf", "nan".
std::string_view FormatDouble(double value, char* out, LongNumbers form = LongNumbers::kExact);

// ASCII only, no locale.
constexpr char ToLower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; }
constexpr char ToUpper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c; }
constexpr bool EqualsIgnoreCase(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  for (size_t i = 0; i < a.size(); ++i) {
    if (ToLower(a[i]) != ToLower(b[i])) return false;
  }
  return true;
}

}  // namespace kvorum::resp
