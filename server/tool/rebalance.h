// SPDX-License-Identifier: Apache-2.0
//
// The work of kvorum-tool rebalance, as a step of another job.
#pragma once

#include <string>

#include "server/tool/cluster_job.h"

namespace kvorum::server {

// Gives all shards as many slots. With the id of a shard, it drains and retires that one instead.
// Nobody watches it, so it checks the target's memory again before each migration.
Status RebalanceUnattended(ClusterJob& job, const std::string& retiring = "");

}  // namespace kvorum::server
