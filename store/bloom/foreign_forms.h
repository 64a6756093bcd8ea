// SPDX-License-Identifier: Apache-2.0
//
// The forms in which RedisBloom and valkey-bloom store filters. Neither reads the other's.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "store/bloom/filter.h"
#include "store/command/type_row.h"

namespace kvorum::store::bloom {

inline constexpr ModuleId kOfRedis("MBbloom--", 4);
inline constexpr ModuleId kOfValkey("bloomfltr", 1);

bool LoadFilter(RdbType type, RdbReader& in, Filter& filter);
std::unique_ptr<RdbValueWriter> WriteFilter(const Collection& filter, const RdbPurpose& purpose);

// --- BF.SCANDUMP and BF.LOADCHUNK, for Origin::kRedis. The header has cursor 1. A chunk of bits
// has 1 + the offset of its end.
[[nodiscard]] std::string ChunkHeader(const Filter& filter);
// False: it is malformed, or exceeds a limit.
[[nodiscard]] bool ReadChunkHeader(std::string_view header, Shape& shape,
                                   std::vector<Layer>& layers);
// Appends the chunk behind `cursor`, and returns its own. 0: there is none.
uint64_t NextChunk(const Filter& filter, uint64_t cursor, uint64_t most_bytes, std::string& out);

}  // namespace kvorum::store::bloom
