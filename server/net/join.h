// SPDX-License-Identifier: Apache-2.0
//
// How a new node joins. It asks a member for the cluster's id, and the leader to be added
// (server/net/peer_question.h). This blocks, and runs before the loop.
#pragma once

#include <optional>
#include <vector>

#include "base/status.h"
#include "disk/files.h"
#include "raft/core.h"
#include "server/config/config.h"

namespace kvorum::server {

// Fills in config.cluster_id if it was not given: from the identity in the directory, or else, for
// a node that joins, from a member. `returning`: the directory has an identity.
Status LearnCluster(disk::Files& files, Config& config, bool* returning);

// Checks that this node and some member believe each other. Call it before RAFT ADD, which spends
// an id for good.
Status Knock(const Config& config);

// Sends RAFT ADD for this node. Follows a member's word to the leader, and tries again while the
// answer is "not now". If the id is a member already, that must be this node with this data
// directory (`incarnation`). Otherwise its disk was lost, and it must not take part under an id
// that may have voted. Older members cannot compare the directories, so there the node itself must
// know that it has asked before (`again`).
struct JoinAnswer {
  Status status;
  bool refused = false;  // for sure; otherwise the cluster may have taken it in
};
JoinAnswer AskToJoin(const Config& config, uint64_t incarnation, bool again);

// The index that a new member must apply before it knows its shard's users: 0 if there are none.
// Asks the leader behind `join`, or else `members`. Nothing: no running node has answered.
std::optional<Index> AskForUsersIndex(const Config& config,
                                      const std::vector<NodeAddress>& members);

}  // namespace kvorum::server
