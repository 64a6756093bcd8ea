// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/slot.h"

#include <array>
#include <cstring>

#include "store/keyspace/limits.h"

namespace kvorum::store {

namespace {

constexpr size_t kSlice = 8;
using Tables = std::array<std::array<uint16_t, 256>, kSlice>;

// kTables[k][byte]: the effect of a byte after k more bytes. So eight bytes need eight independent
// look-ups (Kounavis and Berry, "A systematic approach to building high performance software-based
// CRC generators", 2005).
constexpr Tables MakeTables() {
  Tables tables{};
  for (unsigned byte = 0; byte < 256; ++byte) {
    unsigned crc = byte << 8;
    for (size_t k = 0; k < kSlice; ++k) {
      for (int bit = 0; bit < 8; ++bit) {
        crc = ((crc & 0x8000U) != 0 ? (crc << 1) ^ 0x1021U : crc << 1) & 0xFFFFU;
      }
      tables[k][byte] = static_cast<uint16_t>(crc);
    }
  }
  return tables;
}

constexpr Tables kTables = MakeTables();

// Also looks for '{', so that most keys are read once.
[[gnu::always_inline]] inline uint16_t CrcOf(std::string_view bytes, bool& has_brace) {
  constexpr uint64_t kEachByte = 0x0101010101010101ULL;
  unsigned crc = 0;
  const auto* at = reinterpret_cast<const uint8_t*>(bytes.data());
  // The odd bytes come first. The CRC begins as 0, so their look-ups are independent, too.
  for (size_t behind = bytes.size() % kSlice; behind-- > 0; ++at) {
    crc ^= kTables[behind][*at];
    has_brace |= *at == '{';
  }
  for (size_t slices = bytes.size() / kSlice; slices > 0; --slices, at += kSlice) {
    crc = kTables[7][at[0] ^ (crc >> 8)] ^ kTables[6][at[1] ^ (crc & 0xFFU)] ^ kTables[5][at[2]] ^
          kTables[4][at[3]] ^ kTables[3][at[4]] ^ kTables[2][at[5]] ^ kTables[1][at[6]] ^
          kTables[0][at[7]];
    uint64_t word = 0;
    std::memcpy(&word, at, kSlice);
    word ^= kEachByte * '{';  // a brace becomes a zero byte
    has_brace |= ((word - kEachByte) & ~word & (kEachByte << 7)) != 0;
  }
  return static_cast<uint16_t>(crc);
}

}  // namespace

uint16_t Crc16(std::string_view bytes) {
  bool has_brace = false;
  return CrcOf(bytes, has_brace);
}

std::string_view HashTag(std::string_view key) {
  const size_t open = key.find('{');
  if (open == std::string_view::npos) return key;
  const size_t close = key.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

uint16_t SlotOf(std::string_view key) {
  bool has_brace = key.starts_with('{');
  uint16_t crc = has_brace ? 0 : CrcOf(key, has_brace);
  if (has_brace) crc = Crc16(HashTag(key));
  return static_cast<uint16_t>(crc & (kSlots - 1));
}

}  // namespace kvorum::store
