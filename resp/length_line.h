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
  if (in.empty() || in[0] != kind) return false;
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
