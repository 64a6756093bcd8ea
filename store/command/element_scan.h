// SPDX-License-Identifier: Apache-2.0
//
// Common parts of HSCAN, SSCAN and ZSCAN. The cursor is read before the key is looked up, and the
// options after it, as in Redis. So for a missing key the reply is empty, whatever the options are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "resp/reply.h"
#include "store/command/command.h"
#include "store/command/cursor.h"
#include "store/keyspace/glob.h"
#include "store/keyspace/limits.h"
#include "store/tree/scan_step.h"

namespace kvorum::store {

struct ElementScan {
  explicit ElementScan(FeatureLevel level) : format(level) {}

  CursorFormat format;
  uint64_t cursor = 0;
  ScanStep step{kScanCount, format.dropped_bits()};
  std::optional<Glob> match;
  bool values = true;  // false: NOVALUES or NOSCORES
  size_t seen = 0;
  size_t seen_bytes = 0;

  // False: the error was written.
  bool ParseCursor(std::string_view text, resp::Reply& reply);
  // Reads the options from argv[from] on.
  // COUNT is a hint, so it is lowered to what the command may hold.
  bool ParseOptions(Call& call, size_t from, Type type);

  [[nodiscard]] bool Matches(std::string_view name) {
    ++seen;
    seen_bytes += name.size();
    return !match.has_value() || match->Matches(name);
  }
  // For Call::Charge: the price of the elements that Matches has seen.
  [[nodiscard]] uint64_t Price() const;
  // Writes the next cursor and the header of the elements. The caller writes the elements.
  void ReplyHeader(resp::Reply& reply, uint64_t next, size_t elements) const;
};

}  // namespace kvorum::store
