// SPDX-License-Identifier: Apache-2.0
//
// The answers of server/node/topology/slot_ownership.h, as plain values.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace kvorum::server {

struct SlotOwner {
  enum class Kind : uint8_t {
    kLocal,
    kFrozen,  // this shard is gaining or losing the slot
    kRemote,
    kUnknown,
  };
  Kind kind = Kind::kLocal;
  Branch shard = Branch();  // kRemote
};

// Whether a command can run in all shards, and meet each slot once.
enum class Coverage : uint8_t {
  kComplete,
  kUnknown,  // the map lacks an owner or a feature level
};

}  // namespace kvorum::server
