// SPDX-License-Identifier: Apache-2.0
#include "server/node/capacity/memory_guard.h"

#include <algorithm>
#include <string>

#include "server/node/capacity/headroom.h"

namespace kvorum::server {
namespace {

constexpr Micros kLookEveryUs = 10'000;
constexpr Micros kReadLimitEveryUs = 1'000'000;
// As shares of the limit: the distance between a cache and the capacity, the growth after which the
// allocator is purged again, what is worth waiting for, and what always stays free.
constexpr uint64_t kCacheMarginShare = 16;
constexpr uint64_t kPurgeShare = 128;
constexpr uint64_t kReclaimShare = 32;
constexpr uint64_t kLastShare = 20;

uint64_t Without(uint64_t bytes, uint64_t part) { return bytes - std::min(bytes, part); }

}  // namespace

void MemoryGuard::Look(uint64_t data, uint64_t buffers) {
  const Micros now = around_.now().boot_us;
  if (now < look_at_) return;
  look_at_ = now + kLookEveryUs;
  if (now >= read_limit_at_) {
    read_limit_at_ = now + kReadLimitEveryUs;
    FollowLimit();
  }
  data_ = data;
  const uint64_t reclaimable = around_.machine().ReclaimableBytes();
  uint64_t overhead = Measure(data + reclaimable + buffers);
  const uint64_t usable = UsableMemory({.machine = limit()});
  is_tight_ = resident_ > usable - limit() / kCacheMarginShare;
  // The allocator keeps freed memory for some seconds.
  if (is_tight_ && overhead > least_overhead_ + limit() / kPurgeShare) {
    around_.host().ReleaseFreedMemory();
    overhead = Measure(data + reclaimable + buffers);
    least_overhead_ = overhead;
  }
  least_overhead_ = is_tight_ ? std::min(least_overhead_, overhead) : 0;
  must_reclaim_ = resident_ > usable && reclaimable > limit() / kReclaimShare;
  capacity_ = resident_ == 0 ? store::kNoLimit : std::max<uint64_t>(Without(usable, overhead), 1);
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

uint64_t MemoryGuard::cache_capacity() const {
  return resident_ == 0 ? store::kNoLimit : Without(capacity_, limit() / kCacheMarginShare);
}

uint64_t MemoryGuard::SafeGrowth(uint64_t data) const {
  if (resident_ == 0) return store::kNoLimit;
  return Without(limit() - limit() / kLastShare, resident_ + Without(data, data_));
}

}  // namespace kvorum::server
