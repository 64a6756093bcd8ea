// SPDX-License-Identifier: Apache-2.0
//
// A real node closes a link on a message that it cannot decode. A simulated old release runs the
// current code, which accepts every message, so the simulator checks this level instead.
#pragma once

#include "server/node/context/peer_message.h"
#include "store/keyspace/feature.h"

namespace kvorum::sim {

// The lowest feature level, from the minimum on, that a release must support to decode the message
// (docs/formats/peer.md). The contents of log entries and snapshots are not examined: the log's own
// feature level covers them.
[[nodiscard]] store::FeatureLevel LowestLevelToDecode(const server::PeerMessage& message);

}  // namespace kvorum::sim
