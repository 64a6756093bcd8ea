// SPDX-License-Identifier: Apache-2.0
//
// In a sharded cluster with node-id auto, a shard draws only ids that end in its number.
#pragma once

#include <cstdint>

namespace kvorum::server {

inline constexpr uint64_t kIdsPerRound = 100;

}  // namespace kvorum::server
