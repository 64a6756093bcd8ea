// SPDX-License-Identifier: Apache-2.0
//
// The command of the log by which shards exchange stamped changes (store/keyspace/stamped_items.h).
// Only nodes send it.
//
//   merge-shared changes [hashes]
//
// It merges `changes`. With `hashes`, it replies with this shard's clocks, and its changes of those
// kinds whose hash differs.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/keyspace/stamped_items.h"

namespace kvorum::store {

class Keyspace;

[[nodiscard]] std::vector<std::string> MergeCommand(const SharedChanges& changes,
                                                    std::optional<SharedHashes> hashes = {});
// Nothing: the reply is an error.
[[nodiscard]] std::optional<SharedChanges> ChangesInReply(std::string_view reply);

// Stamps all users, libraries, settings and indexes at the first split. So a shard that is restored
// from an older backup gets their present values.
void StampAll(Keyspace& keyspace);

}  // namespace kvorum::store
