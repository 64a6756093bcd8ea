// SPDX-License-Identifier: Apache-2.0
//
// In a sharded cluster with node-id auto, a shard draws only ids that end in its number.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum::server {

inline constexpr uint64_t kIdsPerRound = 100;

// kvorum-tool scale recognizes by this error that another run has split the shard first.
inline constexpr std::string_view kErrNotLastShard =
    "ERR only the shard with the highest number can split, and the new one gets the next";

}  // namespace kvorum::server
