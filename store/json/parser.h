// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "store/json/node.h"

namespace kvorum::store::json {

// Appends the packed value of a JSON text (RFC 8259). Returns the error reply, or "".
[[nodiscard]] std::string Parse(std::string_view text, std::string& out, Extent* extent = nullptr);

}  // namespace kvorum::store::json
