// SPDX-License-Identifier: Apache-2.0
// Some editors put a byte order mark before the text of a file.
#pragma once

#include <string_view>

namespace kvorum::server {

inline std::string_view WithoutUtf8Mark(std::string_view text) {
  return text.starts_with("\xEF\xBB\xBF") ? text.substr(3) : text;
}

inline bool HasUtf16Mark(std::string_view text) {
  return text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF");
}

}  // namespace kvorum::server
