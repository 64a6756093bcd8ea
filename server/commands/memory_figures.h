// SPDX-License-Identifier: Apache-2.0
//
// Redis's figures about its allocator, for INFO and MEMORY STATS. Here they cover jemalloc and the
// keyspace's own heap together.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "metrics/process.h"
#include "store/machine.h"

namespace kvorum::server {

struct AllocatorFigures {
  std::string_view name;
  uint64_t allocated = 0;  // blocks in use
  uint64_t active = 0;     // the pages and slabs that hold them
  uint64_t resident = 0;   // those, and freed ones that are not returned yet

  static AllocatorFigures Of(const store::Machine& machine) {
    const metrics::AllocatorWaste waste = metrics::ReadAllocatorWaste();
    const uint64_t resident = metrics::AnonymousBytes();
    const uint64_t active = resident - std::min(resident, waste.in_freed_pages);
    const uint64_t holes = waste.in_used_pages + machine.ReclaimableBytes();
    return {waste.name, active - std::min(active, holes), active, resident};
  }
};

// 1 if there is no whole.
inline double RatioOf(uint64_t part, uint64_t whole) {
  return whole == 0 ? 1 : static_cast<double>(part) / static_cast<double>(whole);
}

}  // namespace kvorum::server
