// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::store::json {

inline constexpr char32_t kLastCodePoint = 0x10FFFF;
inline constexpr char32_t kNoCodePoint = kLastCodePoint + 1;

// Removes the first character of a text that is not empty. kNoCodePoint: it is malformed, overlong
// or a surrogate.
inline char32_t TakeCodePoint(std::string_view& text) {
  const auto first = static_cast<uint8_t>(text.front());
  text.remove_prefix(1);
  if (first < 0x80) return first;
  const size_t more = first >= 0xF0 ? 3 : first >= 0xE0 ? 2 : 1;
  if (first < 0xC2 || first > 0xF4 || text.size() < more) return kNoCodePoint;
  char32_t point = first & (0x3FU >> more);
  for (const char byte : text.substr(0, more)) {
    if ((byte & 0xC0) != 0x80) return kNoCodePoint;
    point = point << 6 | (byte & 0x3FU);
  }
  text.remove_prefix(more);
  constexpr char32_t kLeast[] = {0, 0x80, 0x800, 0x10000};
  const bool is_surrogate = point >= 0xD800 && point <= 0xDFFF;
  return point < kLeast[more] || point > kLastCodePoint || is_surrogate ? kNoCodePoint : point;
}

inline bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    if (TakeCodePoint(text) == kNoCodePoint) return false;
  }
  return true;
}

inline void PutCodePoint(std::string& out, char32_t point) {
  if (point < 0x80) return out.push_back(static_cast<char>(point));
  const unsigned more = point >= 0x10000 ? 3 : point >= 0x800 ? 2 : 1;
  out.push_back(static_cast<char>((0xFF80U >> more) | point >> (6 * more)));
  for (unsigned left = more; left-- > 0;)
    out.push_back(static_cast<char>(0x80U | (point >> (6 * left) & 0x3FU)));
}

}  // namespace kvorum::store::json
