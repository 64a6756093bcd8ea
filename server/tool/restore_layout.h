// SPDX-License-Identifier: Apache-2.0
//
// Derives a restored node's place from its configuration and the source. Each machine does this
// alone, so all must reach the same members and cluster id from what they have in common.
#pragma once

#include <map>
#include <string>

#include "raft/types.h"
#include "server/config/config.h"
#include "server/tool/arguments.h"

namespace kvorum::server {

struct RestoreLayout {
  std::string source;  // of this node's shard
  NodeId node;
  raft::Configuration::Ids members;
  std::map<NodeId, std::string> addresses{};  // none: the configurations have them
  uint64_t cluster_id = 0;                    // 0: a random one, for a node that the others join
  std::string history{};                      // this shard's, in an archive
};

// The first word of `arguments` is the source.
Result<RestoreLayout> DeriveLayout(const ToolArguments& arguments, const Config& config);

}  // namespace kvorum::server
