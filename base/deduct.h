// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <cstdint>

#include "base/check.h"

namespace kvorum {

// For a counter that must have counted what now leaves it. If it wrapped around, the limit that it
// serves would refuse everything, or nothing.
template <std::unsigned_integral Counter>
void Deduct(Counter& counter, uint64_t amount) {
  KV_CHECK_MSG(amount <= counter, "a counter has missed an addition");
  counter -= static_cast<Counter>(amount);
}

}  // namespace kvorum
