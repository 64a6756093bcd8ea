// SPDX-License-Identifier: Apache-2.0
//
// The slots that a request uses. A node decides by them which group executes the request.
#pragma once

#include <optional>

#include "store/command/command.h"

namespace kvorum::store {

inline constexpr std::string_view kCrossSlot =
    "CROSSSLOT Keys in request don't hash to the same slot";

struct SlotUse {
  std::optional<uint16_t> slot;  // of the first key
  bool several = false;
  bool keyless_write = false;   // it may change what both groups of a division inherit
  bool whole_database = false;  // FLUSHALL, DBSIZE, SCAN ...

  void Add(std::string_view key);
  // A transaction counts with all its steps, its watched keys and its conditions.
  void Add(const CommandRow& row, Argv argv);
};

}  // namespace kvorum::store
