// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "store/json/scratch.h"

namespace kvorum::store::json {

// Appends the packed value of a document as Redis 8.8 stores it: CBOR (RFC 8949) with definite
// lengths, and the little-endian typed arrays of RFC 8746. False: it is malformed, no JSON value,
// or `out` has outgrown `most_bytes`.
[[nodiscard]] bool ParseCbor(std::string_view bytes, uint64_t most_bytes, std::string& out,
                             Scratch& scratch);

}  // namespace kvorum::store::json
