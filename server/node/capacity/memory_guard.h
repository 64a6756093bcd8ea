// SPDX-License-Identifier: Apache-2.0
//
// Compares the real size of each voter's process with its memory limit
// (docs/decisions/0038-memory.md). The formulas of server/node/capacity/headroom.h only estimate
// what is needed beside the data.
//
//   resident = data + reclaimable + buffers of clients + overhead
//
// Only the overhead takes room from the data. Compaction returns what is reclaimable, and evicting
// for it would empty the cache, because a hole does not shrink the process. Clients have their own
// limit.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "server/node/capacity/use_exchange.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class MemoryGuard {
 public:
  // The node that can hold the least data.
  struct Tightest {
    NodeId node;  // none: no process is measured or guarded
    uint64_t limit = 0;
    uint64_t capacity = store::kNoLimit;  // as Room::AllocatedBytes
  };

  MemoryGuard(Surroundings& around, const UseExchange& peers) : around_(around), peers_(peers) {}

  // Call it once a turn, with Room::AllocatedBytes, the bytes of the clients' buffers, and
  // maxmemory-hard. A node whose limit is below maxmemory-hard is not guarded.
  void Look(uint64_t data, uint64_t buffers, uint64_t hard);

  [[nodiscard]] const Tightest& tightest() const { return tightest_; }
  // A cache evicts above this size, which leaves room for the writes meanwhile.
  [[nodiscard]] uint64_t cache_capacity() const { return cache_capacity_; }
  // How much this process may grow from its present size, whatever that consists of.
  [[nodiscard]] uint64_t SafeGrowth(uint64_t data) const;
  // The part of a MemoryOverhead that grows alike on all members: the cache of the Raft log, and
  // what the data takes beyond its replicated size. Packed data may take less.
  [[nodiscard]] int64_t CommonOverhead() const;
  // For MemoryOverhead.
  [[nodiscard]] std::optional<uint64_t> lasting_overhead() const { return lasting_overhead_; }
  // Memory that could be given back must not wait.
  [[nodiscard]] bool is_tight() const { return is_tight_; }
  // Entries should wait: little memory is left, and much of it could be given back.
  [[nodiscard]] bool must_reclaim() const { return must_reclaim_; }
  // See store::LocalLimits.
  [[nodiscard]] uint64_t measure_at() const { return measure_at_; }

 private:
  // The Raft log in this node's memory, without a backlog.
  [[nodiscard]] uint64_t LogCacheBytes() const;
  [[nodiscard]] uint64_t limit() const { return around_.config().machine_memory; }
  void FollowLimit();
  // Both return the overhead.
  uint64_t Measure(uint64_t explained);
  uint64_t LookAtProcess(uint64_t buffers);
  void NoteLasting(uint64_t overhead);
  void FindTightest(uint64_t overhead);
  void Consider(NodeId node, uint64_t its_limit, uint64_t overhead);

  Surroundings& around_;
  const UseExchange& peers_;
  Micros look_at_ = 0;
  Micros next_second_at_ = 0;
  uint64_t resident_ = 0;        // at the last look; 0: not known
  uint64_t data_ = 0;            // the same
  uint64_t hard_ = 0;            // the same
  uint64_t least_overhead_ = 0;  // since the allocator was last purged
  // Without the Raft log: in the second before, and in this one.
  std::array<uint64_t, 2> least_lately_{store::kNoLimit, store::kNoLimit};
  std::optional<uint64_t> lasting_overhead_;
  uint64_t measure_at_ = store::kNoLimit;
  Tightest tightest_;
  uint64_t cache_capacity_ = store::kNoLimit;
  bool is_tight_ = false;
  bool has_warned_ = false;  // since it became tight
  bool must_reclaim_ = false;
};

}  // namespace kvorum::server
