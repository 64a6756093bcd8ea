// SPDX-License-Identifier: Apache-2.0
//
// A part of one node's knowledge about the uses of its keys, for a node that has lost its own
// (store/keyspace/use_copy.h).
#pragma once

#include <cstdint>
#include <vector>

#include "store/keyspace/limits.h"

namespace kvorum::store {

// The keys of each database, and then the fingerprints of store/keyspace/newcomers.h.
struct UseCursor {
  static constexpr uint8_t kFingerprints = kDatabases;

  uint8_t part = 0;
  uint32_t slot = 0;
  uint64_t offset = 0;  // a hash, or the number of a fingerprint

  [[nodiscard]] bool AtEnd() const { return part > kFingerprints; }
  friend bool operator==(const UseCursor&, const UseCursor&) = default;
};

// A moment in the past of a UseClock.
struct UseAge {
  uint64_t ticks = 0;
  uint64_t seconds = 0;
};

struct UsePage {
  struct Key {
    uint64_t place = 0;  // KeyPlace
    uint32_t use = 0;    // Use
  };

  UseCursor from;
  UseCursor next;
  uint64_t tick = 0;              // of the sender's clock
  uint64_t all_fingerprints = 0;  // the size of the sender's table
  std::vector<UseAge> history{};  // only in the first page
  std::vector<Key> keys{};
  std::vector<uint16_t> fingerprints{};
};

}  // namespace kvorum::store
