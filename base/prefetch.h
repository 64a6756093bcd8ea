// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace kvorum {

// Asks the processor to fetch the cache line of `place`, without waiting. Any address is allowed.
//
// For g++ the builtin alone has no effect, so it drops calls of a function that only prefetches.
// The empty statement is an effect.
[[gnu::always_inline]] inline void PrefetchLine(const void* place) {
  __builtin_prefetch(place);
  asm volatile("");
}

}  // namespace kvorum
