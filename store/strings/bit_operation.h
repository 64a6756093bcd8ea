// SPDX-License-Identifier: Apache-2.0
//
// The arithmetic of BITOP.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace kvorum::store {

// The last four are Redis 8.2's. DIFF, DIFF1 and ANDOR compare the first key with all others.
enum class BitOperation : uint8_t { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndor, kOne };

// Writes all of `out`. There is at least one source. A shorter one counts as filled with zeroes.
void CombineBits(BitOperation operation, std::span<const std::string_view> sources,
                 std::span<char> out);

}  // namespace kvorum::store
