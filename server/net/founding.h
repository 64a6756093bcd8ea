// SPDX-License-Identifier: Apache-2.0
//
// Asks the other nodes of cluster-nodes what they are, before this one begins
// (server/startup/founding.h). This blocks, and runs before the loop.
#pragma once

#include "base/status.h"
#include "server/config/config.h"
#include "server/net/loading_door.h"
#include "server/startup/auto_id.h"
#include "server/startup/founding.h"

namespace kvorum::server {

// Waits until this node may begin, and answers the others at the door meanwhile. kBegin or kJoin;
// an error if the start is refused.
// `incarnation`: this node's, or 0 if it has none yet.
Result<Founding> AwaitOthers(const Config& config, bool has_data, uint64_t incarnation,
                             LoadingDoor& door);

// The same for `node-id auto`: returns when `auto_id` is done, or the disk has failed.
Status AwaitId(const Config& config, AutoId& auto_id, LoadingDoor& door);

}  // namespace kvorum::server
