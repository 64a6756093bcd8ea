// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "store/json/packed.h"

namespace kvorum::store::json {

// How many of the first bytes of `word` are neither `quote`, a backslash nor a control character.
// With kAsciiOnly, they are ASCII as well.
template <bool kAsciiOnly>
size_t PlainBytesIn(uint64_t word, char quote = '"') {
  constexpr uint64_t kOnes = 0x0101010101010101;
  constexpr uint64_t kHighBits = kOnes * 0x80;
  // The lowest high bit of the result marks the first byte below `bound`.
  const auto below = [](uint64_t bytes, uint64_t bound) {
    return (bytes - kOnes * bound) & ~bytes;
  };
  const uint64_t special = below(word, ' ') | below(word ^ (kOnes * '\\'), 1) |
                           below(word ^ (kOnes * static_cast<uint8_t>(quote)), 1) |
                           (kAsciiOnly ? word : 0);
  return static_cast<size_t>(std::countr_zero(special & kHighBits)) / 8;
}

// The same for the start of a text.
template <bool kAsciiOnly>
size_t CountPlainBytes(std::string_view text, char quote = '"') {
  size_t count = 0;
  for (; count + sizeof(uint64_t) <= text.size(); count += sizeof(uint64_t)) {
    const size_t plain = PlainBytesIn<kAsciiOnly>(FixedAt<uint64_t>(text.data() + count), quote);
    if (plain < sizeof(uint64_t)) return count + plain;
  }
  for (; count < text.size(); ++count) {
    const auto byte = static_cast<uint8_t>(text[count]);
    if (byte < ' ' || byte == '\\' || text[count] == quote || (kAsciiOnly && byte >= 0x80)) break;
  }
  return count;
}

}  // namespace kvorum::store::json
