// SPDX-License-Identifier: Apache-2.0
//
// Hashes of the replicated state, which replicas compare (server/node/cluster/consistency_watch.h).
#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::store {

// A part has about this many keys, and at most about this many bytes of their strings are hashed.
inline constexpr size_t kDigestKeys = 512;
inline constexpr size_t kDigestBytes = size_t{4} << 20;

// The hash of a part of the keys, and of all state that is not keys.
struct PartDigest {
  // The part's keys lie in these slots. Slot 0 follows the last one.
  uint32_t first_slot = 0;
  uint32_t slots = 0;
  uint64_t digest = 0;
};

}  // namespace kvorum::store
