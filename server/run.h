// SPDX-License-Identifier: Apache-2.0
//
// kvorum-server from start to end: configuration, recovery, threads and the event loop.
#pragma once

namespace kvorum::server {

// Returns the exit code.
int RunServer(int argc, char** argv);

}  // namespace kvorum::server
