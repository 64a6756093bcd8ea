// SPDX-License-Identifier: Apache-2.0
//
// Finds the shards that a cluster had at a recovery point. An archive may also hold later shards,
// and other clusters.
#pragma once

#include <string>
#include <vector>

#include "raft/types.h"
#include "server/tool/arguments.h"

namespace kvorum::server {

struct ArchivedShard {
  std::string history;
  Index last;                     // the last entry that is restored, at least in part
  raft::Configuration members{};  // at that entry, with the shard's slots
};

// The shards have each slot exactly once. Several need --before, because they share no log.
Result<std::vector<ArchivedShard>> FindArchivedShards(const std::string& dir,
                                                      const ToolArguments& arguments);

}  // namespace kvorum::server
