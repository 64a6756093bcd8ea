// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "server/config/byte_order_mark.h"

namespace kvorum::server {

// The content of a file that an editor may have saved, without a byte order mark and with LF for
// CR LF. UTF-16 is an error, which names `path`.
inline Result<std::string> PlainText(std::string_view bytes, const std::string& path) {
  if (HasUtf16Mark(bytes))
    return Status(StatusCode::kInvalid, path + " is UTF-16 text: save the file as UTF-8");
  bytes = WithoutUtf8Mark(bytes);
  std::string text;
  for (; !bytes.empty(); bytes.remove_prefix(1)) {
    if (!bytes.starts_with("\r\n")) text += bytes.front();
  }
  return text;
}

}  // namespace kvorum::server
