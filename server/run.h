// SPDX-License-Identifier: Apache-2.0
//
// kvorum-server from start to end: configuration, recovery, threads and the event loop.
#pragma once

#include "store/keyspace/feature.h"

namespace kvorum::server {

// Returns the exit code. `level_known` is the highest feature level that the node supports.
int RunServer(int argc, char** argv, store::FeatureLevel level_known);

}  // namespace kvorum::server
