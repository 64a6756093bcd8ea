// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "store/json/node.h"
#include "store/json/parsed.h"
#include "store/json/scratch.h"

namespace kvorum::store::json {

// Appends the packed value of a JSON text (RFC 8259). An error is the whole reply.
[[nodiscard]] Parsed<> Parse(std::string_view text, std::string& out, Extent* extent = nullptr);
// The same within a limit. If that has failed, the caller replies with its own error.
[[nodiscard]] Parsed<> Parse(std::string_view text, std::string& out, Extent* extent,
                             Scratch& scratch);

}  // namespace kvorum::store::json
