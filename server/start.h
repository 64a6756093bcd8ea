// SPDX-License-Identifier: Apache-2.0
//
// From a configuration to a node that can serve: may it begin, must it join, what is on its disk.
#pragma once

#include "base/status.h"
#include "disk/files.h"
#include "server/config/config.h"
#include "server/net/loading_door.h"
#include "server/startup/startup.h"
#include "server/tls_service.h"

namespace kvorum::server {

// Blocks for as long as the data take to load, or other nodes to answer. Clients get answers at the
// door meanwhile, and probes get theirs. Fills in what the cluster and the disk say of the
// configuration.
Result<Started> StartNode(disk::Files& files, Config& config, LoadingDoor& door,
                          const TlsService& tls);

}  // namespace kvorum::server
