// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "store/keyspace/settings.h"

namespace kvorum::store {

// In the order of the setting's choices.
enum class EvictionPolicy : uint8_t {
  kNoeviction,
  kAllkeysLru,
  kAllkeysLfu,
  kAllkeysRandom,
  kVolatileLru,
  kVolatileLfu,
  kVolatileRandom,
  kVolatileTtl,
};

inline EvictionPolicy PolicyOf(const Settings& settings) {
  return static_cast<EvictionPolicy>(settings.Get(Setting::kMaxmemoryPolicy));
}
// Whether the policy evicts only keys with a TTL.
inline bool NeedsDeadline(EvictionPolicy policy) { return policy >= EvictionPolicy::kVolatileLru; }
inline bool IsLru(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllkeysLru || policy == EvictionPolicy::kVolatileLru;
}
inline bool IsLfu(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllkeysLfu || policy == EvictionPolicy::kVolatileLfu;
}

}  // namespace kvorum::store
