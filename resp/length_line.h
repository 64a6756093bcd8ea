// SPDX-License-Identifier: Apache-2.0
//
// The line before an array or a bulk string, in the form that all clients write.
#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum::resp {

// Enough for any length that fits a buffer, and too few to overflow.
inline constexpr size_t kMostLengthDigits = 9;

// Removes "<kind><length>\r\n" from the front. False: the line is unfinished, unusual or wrong.
inline bool TakeLengthLine(std::string_view& in, char kind, size_t& length) {
  if (in.size() < 4 || in[0] != kind) return false;
  // Most lengths have one or two digits.
  const size_t first = static_cast<unsigned char>(in[1]) - size_t{'0'};
  if (first <= 9 && in.substr(2, 2) == "\r\n") {
    length = first;
    in.remove_prefix(4);
    return true;
  }
  const size_t second = static_cast<unsigned char>(in[2]) - size_t{'0'};
  if (first - 1 <= 8 && second <= 9 && in.size() > 4 && in.substr(3, 2) == "\r\n") {
    length = first * 10 + second;
    in.remove_prefix(5);
    return true;
  }
  length = 0;
  size_t at = 1;
  for (; at <= kMostLengthDigits && at < in.size() && in[at] >= '0' && in[at] <= '9'; ++at) {
    length = length * 10 + static_cast<size_t>(in[at] - '0');
  }
  if (at == 1 || (at > 2 && in[1] == '0')) return false;
  if (at + 2 > in.size() || in[at] != '\r' || in[at + 1] != '\n') return false;
  in.remove_prefix(at + 2);
  return true;
}

}  // namespace kvorum::resp
