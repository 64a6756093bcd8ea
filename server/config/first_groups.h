// SPDX-License-Identifier: Apache-2.0
//
// A cluster that begins with several groups. All nodes have the same lines:
//
//   cluster-group 0-8191      1=a:6379@16379 2=b:6379@16379 3=c:6379@16379
//   cluster-group 8192-16383  4=d:6379@16379 5=e:6379@16379 6=f:6379@16379
//
// The slots and members count only for the first start. Later the logs know them, and the lines
// only give addresses.
#pragma once

#include <string>

#include "raft/group.h"
#include "server/config/config.h"
#include "server/config/directives.h"
#include "store/keyspace/group_state.h"

namespace kvorum::server {

// The functions of the directive's row.
[[nodiscard]] std::string SetFirstGroups(Config& config, Words lines);
[[nodiscard]] std::string GetFirstGroups(const Config& config);

// Checks the groups as a whole, and makes cluster-nodes of this node's group. Returns an error, or
// "".
[[nodiscard]] std::string ChooseOwnGroup(Config& config);

[[nodiscard]] store::GroupRecords FirstRecordsOf(const Config& config);
[[nodiscard]] raft::Group FirstGroupOf(const Config& config);

// "0-8191", or a single slot.
std::optional<SlotRange> ParseSlotRange(std::string_view text);

}  // namespace kvorum::server
