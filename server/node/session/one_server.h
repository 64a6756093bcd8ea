// SPDX-License-Identifier: Apache-2.0
//
// Which clients get an error instead of a result that covers only one of several shards
// (docs/decisions/0046-complete-or-refused.md).
#pragma once

#include <algorithm>
#include <string>

#include "server/node/context/surroundings.h"
#include "server/node/session/client_tracking.h"
#include "server/node/session/session.h"
#include "store/command/shard_scope.h"

namespace kvorum::server {

// For a client of this node.
inline bool ExpectsOneServer(const Config& config, const Session& session) {
  return session.IsStandalone() && config.proxy_role == ProxyRole::kStandalone &&
         config.proxy_all_events;
}

// Whether a BCAST client of this shard would miss invalidations.
inline bool TracksOtherShards(const ClientTracking& tracking, const store::GroupRecord& shard) {
  return !std::ranges::all_of(tracking.prefixes, [&](const std::string& prefix) {
    return store::OwnsPrefix(shard, prefix);
  });
}

}  // namespace kvorum::server
