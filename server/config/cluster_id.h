// SPDX-License-Identifier: Apache-2.0
//
// The id of a cluster, and the node names that are derived from it.
#pragma once

#include <cstdint>
#include <string>

#include "server/config/config.h"

namespace kvorum::server {

// The id of the cluster: the directive, or a number computed from the members' ids.
uint64_t ClusterIdOf(const Config& config);
// A node's name in Redis Cluster's form, 40 hex digits. It is the same on every node.
std::string ClusterNodeName(uint64_t cluster_id, NodeId node);

}  // namespace kvorum::server
