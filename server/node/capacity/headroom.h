// SPDX-License-Identifier: Apache-2.0
//
// How much memory commands may still use (docs/limits.md). The leader writes the result into each
// entry, so this formula can change without a feature level.
#pragma once

#include <algorithm>
#include <cstdint>

#include "server/config/limits.h"
#include "store/command/bounds.h"

namespace kvorum::server {

// In bytes. For the first four, 0 means unknown, or not set.
struct MemoryFacts {
  uint64_t used = 0;
  uint64_t maxmemory = 0;
  uint64_t maxmemory_hard = 0;
  uint64_t machine = 0;
  uint64_t rounding = 0;  // the part of `used` that maxmemory does not count
  // As measured (server/node/capacity/memory_guard.h): the most data, and the most growth.
  uint64_t capacity = store::kNoLimit;
  uint64_t safe_growth = store::kNoLimit;
};

// A tenth of the memory is left for fragmentation.
inline uint64_t UsableMemory(const MemoryFacts& facts) { return facts.machine / 10 * 9; }

// An estimate of what a process needs beside its data: stacks, Lua, the Raft log.
inline uint64_t PlannedOverhead(uint64_t machine) {
  return std::min(uint64_t{256} << 20, machine / 8);
}

// The size that the data must not exceed, by the settings and by an estimate of the rest.
inline uint64_t PlannedCeiling(const MemoryFacts& facts) {
  constexpr uint64_t kSpareBytes = uint64_t{1} << 30;
  constexpr uint64_t kMostBytes = uint64_t{1} << 60;  // the sums below cannot overflow
  if (facts.maxmemory_hard != 0) return facts.maxmemory_hard;
  const uint64_t usable =
      facts.machine == 0 ? store::kNoLimit : UsableMemory(facts) - PlannedOverhead(facts.machine);
  if (facts.maxmemory == 0) return usable;
  const uint64_t maxmemory = std::min(facts.maxmemory, kMostBytes);
  return std::max(std::min(usable, 2 * std::max(maxmemory, facts.used) + kSpareBytes),
                  maxmemory + maxmemory / 4 + facts.rounding);
}

inline uint64_t MemoryCeiling(const MemoryFacts& facts) {
  return std::min(PlannedCeiling(facts), facts.capacity);
}

// Half of what is left below the ceiling. The other half is for copies, replies and snapshots.
inline uint64_t Headroom(const MemoryFacts& facts) {
  const uint64_t ceiling = MemoryCeiling(facts);
  if (ceiling == store::kNoLimit) return ceiling;
  return std::min(ceiling - std::min(ceiling, facts.used), facts.safe_growth) / 2;
}

// What the Raft log and the copies of a request may use.
inline uint64_t MemoryBesideData(const MemoryFacts& facts) {
  if (facts.machine == 0) return store::kNoLimit;
  const uint64_t usable = UsableMemory(facts);
  return usable - std::min(usable, facts.used);
}

// For the replies that an entry owes. It is what an idle node allows any reply, and fits into a
// message to another node.
inline uint64_t MostOwedBytes(const MemoryFacts& facts) {
  const uint64_t usual = std::max<uint64_t>(Headroom(facts) / 2, store::kLeastAllowanceBytes);
  return std::clamp<uint64_t>(std::min(usual, MemoryBesideData(facts) / 3), kAlwaysFitsBytes,
                              store::kMaxStringBytes);
}

}  // namespace kvorum::server
