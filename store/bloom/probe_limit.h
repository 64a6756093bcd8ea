// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "store/bloom/layout.h"
#include "store/command/call.h"

namespace kvorum::store::bloom {

inline constexpr std::string_view kErrNoFilter = "ERR not found";

// Charges the most bits that the items can touch. False: they are too many, and the error was
// written.
[[nodiscard]] inline bool ChargeProbes(Call& call, size_t items, std::span<const Layer> layers) {
  uint64_t hashes = 0;
  for (const Layer& layer : layers) hashes += layer.hashes;
  if (items * hashes > kMaxProbes) {
    call.reply.Error("ERR too many items for a filter with so many layers: send fewer at once");
    return false;
  }
  call.Charge(price::Walks(items * hashes));
  return true;
}

}  // namespace kvorum::store::bloom
