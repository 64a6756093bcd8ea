// SPDX-License-Identifier: Apache-2.0
//
// Whether a request for many keys finds all of them in one shard
// (docs/decisions/0046-complete-or-refused.md).
#pragma once

#include <algorithm>
#include <string_view>

#include "store/command/command.h"
#include "store/keyspace/group_state.h"

namespace kvorum::store {

class Database;

// Whether all keys that begin with `prefix` belong to the shard.
[[nodiscard]] bool OwnsPrefix(const GroupRecord& shard, std::string_view prefix);
[[nodiscard]] bool OwnsPrefixes(const GroupRecord& shard, const auto& prefixes) {
  return std::ranges::all_of(prefixes,
                             [&](std::string_view prefix) { return OwnsPrefix(shard, prefix); });
}

// Leaves out the keys of other shards that wait to be removed. `database` may be null.
[[nodiscard]] size_t OwnKeysIn(const Database* database, const GroupState& group);

// For a row with kFlagWholeDatabase: whether the shard has all slots, or the slot that the
// command's pattern names.
[[nodiscard]] bool OwnsAllKeysOf(const GroupRecord& shard, const CommandRow& row, Argv argv);

}  // namespace kvorum::store
