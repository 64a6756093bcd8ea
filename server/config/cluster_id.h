// SPDX-License-Identifier: Apache-2.0
//
// The id of a cluster, and the node names that are derived from it.
#pragma once

#include <cstdint>

#include "base/node_name.h"
#include "server/config/config.h"

namespace kvorum::server {

// The id of the cluster: the directive, or a number computed from the members' ids.
uint64_t ClusterIdOf(const Config& config);

}  // namespace kvorum::server
