// SPDX-License-Identifier: Apache-2.0
#include "resp/skip.h"

#include <algorithm>
#include <cstdint>

#include "resp/format.h"

namespace kvorum::resp {

size_t ReplyLength(std::string_view bytes) {
  constexpr std::string_view kLineEnd = "\r\n";
  size_t at = 0;
  for (uint64_t left = 1; left > 0; --left) {
    const size_t end = bytes.find(kLineEnd, at);
    if (end == std::string_view::npos) return bytes.size();
    const char type = bytes[at];
    const int64_t count = ParseInteger(bytes.substr(at + 1, end - at - 1)).value_or(-1);
    at = end + kLineEnd.size();
    if (count < 0) continue;
    if (type == '$' || type == '=') at += count + kLineEnd.size();
    if (type == '*' || type == '~' || type == '>') left += count;
    if (type == '%') left += 2 * count;
  }
  return std::min(at, bytes.size());
}

}  // namespace kvorum::resp
