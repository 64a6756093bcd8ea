// SPDX-License-Identifier: Apache-2.0
//
// Derives a restored node's place from its configuration and the source. Each machine does this
// alone, so all must reach the same members and cluster id from what they have in common.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "raft/types.h"
#include "server/config/config.h"
#include "server/tool/arguments.h"
#include "server/tool/clean_break.h"
#include "server/tool/saved_cluster.h"

namespace kvorum::server {

struct RestoreLayout {
  NodeId node;
  std::vector<SavedShard> parts{};  // only one, unless the target has slots of its own
  RestoreTarget target{};           // cluster id 0: a random one, for a node that the others join
  std::map<NodeId, std::string> addresses{};  // none: the configurations have them
  std::string machines{};                     // a line for each shard
};

// The first word of `arguments` is the source.
Result<RestoreLayout> DeriveLayout(const ToolArguments& arguments, const Config& config);

}  // namespace kvorum::server
