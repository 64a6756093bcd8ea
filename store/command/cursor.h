// SPDX-License-Identifier: Apache-2.0
//
// The cursors of SCAN, HSCAN, SSCAN and ZSCAN. Each stands for a position of 63 bits: a hash, or a
// slot and a hash.
//
// Some clients keep a cursor as a double, and Lua prints only 14 digits of one. So a cursor has
// only the upper 45 bits of its position, behind a marker bit. Before kNewCommandsLevel it was the
// position itself. Such a cursor goes on working, unless it looks like a short one: that is true of
// 1 in 262,144 positions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "resp/format.h"
#include "resp/reply.h"
#include "store/keyspace/feature.h"

namespace kvorum::store {

class CursorFormat {
 public:
  static constexpr unsigned kKeptBits = 45;

  explicit CursorFormat(FeatureLevel level) : short_(level >= kNewCommandsLevel) {}

  [[nodiscard]] unsigned dropped_bits() const { return short_ ? 63 - kKeptBits : 0; }

  // The position. Accepts a sign, as strtoul does: -1 is the largest cursor. Nothing: not a number.
  [[nodiscard]] std::optional<uint64_t> Parse(std::string_view text) const {
    const bool sign = text.starts_with('-') || text.starts_with('+');
    const auto number = resp::ParseUnsigned(text.substr(sign ? 1 : 0));
    if (!number.has_value()) return std::nullopt;
    const uint64_t cursor = text.starts_with('-') ? 0 - *number : *number;
    return short_ && cursor >> kKeptBits == 1 ? (cursor - kMarker) << dropped_bits() : cursor;
  }

  // Begins the reply with the next cursor. Position 0 is the end.
  void Reply(resp::Reply& reply, uint64_t position) const {
    const bool marked = short_ && position != 0;
    char digits[resp::kIntegerChars];
    reply.Array(2);
    reply.Bulk(
        resp::FormatUnsigned(marked ? kMarker + (position >> dropped_bits()) : position, digits));
  }

 private:
  static constexpr uint64_t kMarker = uint64_t{1} << kKeptBits;

  bool short_;
};

}  // namespace kvorum::store
