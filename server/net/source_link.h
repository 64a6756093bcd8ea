// SPDX-License-Identifier: Apache-2.0
//
// One connection to a Redis or Valkey, as its replica. The acknowledgements name only what a
// majority here has on disk. So WAIT at the source says that a write has arrived for good.
#pragma once

#include "server/config/config.h"
#include "server/import/piece_writer.h"
#include "server/net/blocking_client.h"
#include "store/keyspace/import_state.h"

namespace kvorum::server {

// Connects and logs in, as tls-replication and masterauth say.
Status EnterSource(const Config& config, const std::string& host, uint16_t port,
                   BlockingClient& client);

// Goes on where `from` ends, or with a new copy. The last piece is kLinkLost or kFailure.
void FollowSource(const Config& config, const store::ImportState& from, PieceSink& sink);

}  // namespace kvorum::server
