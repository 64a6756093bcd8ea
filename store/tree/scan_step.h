// SPDX-License-Identifier: Apache-2.0
//
// How far one call of HSCAN, SSCAN or ZSCAN goes in a collection that is ordered by hash.
#pragma once

#include <cstddef>
#include <cstdint>

namespace kvorum::store {

struct ScanStep {
  size_t count = 0;
  unsigned dropped_bits = 0;  // a cursor lacks so many of a hash's lowest bits

  // Whether the step ends before the element with `hash`, after `seen` elements up to `last`.
  // Elements that a cursor cannot tell apart belong to one step.
  [[nodiscard]] bool EndsBefore(uint64_t hash, size_t seen, uint64_t last) const {
    return seen >= count && hash >> dropped_bits != last >> dropped_bits;
  }
};

}  // namespace kvorum::store
