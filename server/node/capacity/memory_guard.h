// SPDX-License-Identifier: Apache-2.0
//
// Compares the real size of the process with its memory limit (docs/decisions/0038-memory.md). The
// formulas of server/node/capacity/headroom.h only estimate what is needed beside the data.
//
//   resident = data + reclaimable + buffers of clients + overhead
//
// Only the overhead takes room from the data. Compaction returns what is reclaimable, and evicting
// for it would empty the cache, because a hole does not shrink the process. Clients have their own
// limit.
#pragma once

#include <cstdint>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class MemoryGuard {
 public:
  explicit MemoryGuard(Surroundings& around) : around_(around) {}

  // Call it once a turn, with Room::AllocatedBytes and the bytes of the clients' buffers. It also
  // notices a changed limit.
  void Look(uint64_t data, uint64_t buffers);

  // How much data this process can hold. store::kNoLimit: its size or its limit is not known.
  [[nodiscard]] uint64_t capacity() const { return capacity_; }
  // A cache evicts above this size, which leaves room for the writes meanwhile.
  [[nodiscard]] uint64_t cache_capacity() const;
  // How much the process may grow from its present size, whatever that consists of.
  [[nodiscard]] uint64_t SafeGrowth(uint64_t data) const;
  // Memory that could be given back must not wait.
  [[nodiscard]] bool is_tight() const { return is_tight_; }
  // Entries should wait: little memory is left, and much of it could be given back.
  [[nodiscard]] bool must_reclaim() const { return must_reclaim_; }

 private:
  [[nodiscard]] uint64_t limit() const { return around_.config().machine_memory; }
  void FollowLimit();
  // Returns the overhead.
  uint64_t Measure(uint64_t explained);

  Surroundings& around_;
  Micros look_at_ = 0;
  Micros read_limit_at_ = 0;
  uint64_t resident_ = 0;        // at the last look; 0: not known
  uint64_t data_ = 0;            // the same
  uint64_t least_overhead_ = 0;  // since the allocator was last purged
  uint64_t capacity_ = store::kNoLimit;
  bool is_tight_ = false;
  bool must_reclaim_ = false;
};

}  // namespace kvorum::server
