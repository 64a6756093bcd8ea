// SPDX-License-Identifier: Apache-2.0
//
// Drives server/startup over real sockets. This blocks, and runs before the event loop.
#pragma once

#include "server/net/loading_door.h"
#include "server/net/peer_credentials.h"
#include "server/startup/startup.h"

namespace kvorum::server {

// Returns when `startup` is done or has failed. `door` tells clients what the node waits for.
Status RunStartup(Startup& startup, const PeerCredentials& credentials, LoadingDoor& door);

}  // namespace kvorum::server
