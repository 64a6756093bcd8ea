// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/memory_guard.h"

#include <algorithm>
#include <string>

#include "server/node/capacity/headroom.h"

namespace kvorum::server {
namespace {

constexpr Micros kLookEveryUs = 10'000;
constexpr Micros kSecondUs = 1'000'000;
// As shares of the limit: the distance between a cache and the capacity, the growth after which the
// process is measured or the allocator is purged again, what is worth waiting for, and what always
// stays free.
constexpr uint64_t kCacheMarginShare = 16;
constexpr uint64_t kLookShare = 64;
constexpr uint64_t kPurgeShare = 128;
constexpr uint64_t kReclaimShare = 32;
constexpr uint64_t kLastShare = 20;

uint64_t Without(uint64_t bytes, uint64_t part) { return bytes - std::min(bytes, part); }

}  // namespace

void MemoryGuard::Look(uint64_t data, uint64_t buffers, uint64_t hard) {
  const Micros now = around_.now().boot_us;
  if (now < look_at_ && hard == hard_ && !around_.machine().NeedsMeasuring()) return;
  look_at_ = now + kLookEveryUs;
  if (now >= next_second_at_) {
    next_second_at_ = now + kSecondUs;
    least_lately_ = {least_lately_[1], store::kNoLimit};
    FollowLimit();
  }
  data_ = data;
  hard_ = hard;
  const uint64_t overhead = LookAtProcess(buffers);
  measure_at_ =
      resident_ == 0 ? store::kNoLimit : around_.machine().HeapBytes() + limit() / kLookShare;
  NoteLasting(overhead);
  FindTightest(overhead);
}

uint64_t MemoryGuard::LookAtProcess(uint64_t buffers) {
  const uint64_t reclaimable = around_.machine().ReclaimableBytes();
  uint64_t overhead = Measure(data_ + reclaimable + buffers);
  const uint64_t usable = UsableMemory({.machine = limit()});
  is_tight_ = resident_ > usable - limit() / kCacheMarginShare;
  // The allocator keeps freed memory for some seconds.
  if (is_tight_ && overhead > least_overhead_ + limit() / kPurgeShare) {
    around_.host().ReleaseFreedMemory();
    overhead = Measure(data_ + reclaimable + buffers);
    least_overhead_ = overhead;
  }
  least_overhead_ = is_tight_ ? std::min(least_overhead_, overhead) : 0;
  must_reclaim_ = resident_ > usable && reclaimable > limit() / kReclaimShare;
  const bool is_critical = resident_ > limit() - limit() / kLastShare;
  if (is_critical && !has_warned_) {
    around_.host().Log(Host::Level::kWarning,
                       "this process uses " + std::to_string(resident_ >> 20) + " of its " +
                           std::to_string(limit() >> 20) + " MiB, with " +
                           std::to_string(data_ >> 20) +
                           " MiB of data so far, and may be killed: give it more memory");
  }
  has_warned_ = is_critical || (has_warned_ && is_tight_);
  return overhead;
}

// One node's script or burst of entries must not evict the data of a shard. Replicas may pack the
// same data differently, so the report refers to DataBytes.
void MemoryGuard::NoteLasting(uint64_t overhead) {
  if (resident_ == 0) return lasting_overhead_.reset();
  least_lately_[1] =
      std::min(least_lately_[1], Without(overhead, around_.member().core().log().bytes()));
  lasting_overhead_ = Without(std::ranges::min(least_lately_) + LogCacheBytes() + data_,
                              around_.machine().DataBytes());
}

// A follower judges itself as the leader does, so that both report the same problems.
void MemoryGuard::FindTightest(uint64_t overhead) {
  tightest_ = {};
  cache_capacity_ = store::kNoLimit;
  if (resident_ == 0) return;
  const uint64_t log_cache = LogCacheBytes();
  Consider(
      around_.config().node_id, limit(),
      around_.member().core().IsLeader() ? overhead : std::ranges::min(least_lately_) + log_cache);
  peers_.ForEachVoter([&](NodeId voter, const PeerMemory& peer) {
    if (around_.now().boot_us < peer.overhead_holds_until) {
      const uint64_t by_now =
          peer.overhead + std::max<int64_t>(CommonOverhead() - peer.own_common, 0);
      Consider(voter, peer.limit, Without(by_now + around_.machine().DataBytes(), data_));
    } else {
      Consider(voter, peer.limit, std::min(overhead, PlannedOverhead(peer.limit) + log_cache));
    }
  });
}

void MemoryGuard::Consider(NodeId node, uint64_t its_limit, uint64_t overhead) {
  if (hard_ > its_limit) return;
  const uint64_t capacity =
      std::max<uint64_t>(Without(UsableMemory({.machine = its_limit}), overhead), 1);
  if (capacity < tightest_.capacity) tightest_ = {node, its_limit, capacity};
  cache_capacity_ = std::min(cache_capacity_, Without(capacity, its_limit / kCacheMarginShare));
}

uint64_t MemoryGuard::Measure(uint64_t explained) {
  resident_ = limit() == 0 ? 0 : around_.host().ResidentBytes();
  return Without(resident_, explained);
}

void MemoryGuard::FollowLimit() {
  const uint64_t present = around_.host().MemoryLimit();
  if (present == 0 || present == limit()) return;
  if (present >> 20 != limit() >> 20) {
    around_.host().Log(Host::Level::kNotice, "the memory limit of this process has changed from " +
                                                 std::to_string(limit() >> 20) + " to " +
                                                 std::to_string(present >> 20) + " MiB");
  }
  around_.config().machine_memory = present;
}

uint64_t MemoryGuard::LogCacheBytes() const {
  return std::min<uint64_t>(around_.member().core().log().bytes(),
                            around_.config().log_memory_bytes);
}

int64_t MemoryGuard::CommonOverhead() const {
  const store::Machine& machine = around_.machine();
  return static_cast<int64_t>(LogCacheBytes() + machine.MemoryBytes() + machine.RoundingBytes()) -
         static_cast<int64_t>(machine.DataBytes());
}

uint64_t MemoryGuard::SafeGrowth(uint64_t data) const {
  if (resident_ == 0 || hard_ > limit()) return store::kNoLimit;
  return Without(limit() - limit() / kLastShare, resident_ + Without(data, data_));
}

}  // namespace kvorum::server
