// SPDX-License-Identifier: Apache-2.0
//
// Follows the masters of a Redis Cluster that share slots with this shard, each on a thread of its
// own, and merges their pieces into one import. Their keys are disjoint, so any order will do.
//
// A link that breaks goes on by PSYNC, also at the master's successor, while the others keep
// running. If one master needs a full sync or is flushed, all begin again: the log cannot delete
// the keys of one. A resharding fails the import, because two streams have no common order.
#pragma once

#include "base/slots.h"
#include "server/config/config.h"
#include "server/import/piece_writer.h"
#include "store/keyspace/import_state.h"

namespace kvorum::server {

// Goes on where `from` ends, or with new copies. The last piece is kLinkLost or kFailure.
void FollowCluster(const Config& config, const store::ImportState& from, const SlotSet& slots,
                   PieceSink& sink);

}  // namespace kvorum::server
