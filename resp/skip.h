// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum::resp {

// The length of the first reply in `bytes`, with all its elements. `bytes` must come from Reply.
[[nodiscard]] size_t ReplyLength(std::string_view bytes);

}  // namespace kvorum::resp
