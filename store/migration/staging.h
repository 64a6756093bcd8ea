// SPDX-License-Identifier: Apache-2.0
//
// The target's end of a run. Its keys are *staged* in hidden databases, so commands, expiry and
// eviction do not see them. They are state, and in snapshots. A large value is a staged key from
// its first part on, and grows with each further one.
#pragma once

#include <string_view>

#include "store/keyspace/keyspace.h"
#include "store/migration/piece.h"

namespace kvorum::store {

// Why a shard can neither send nor receive slots now, or "". `expires`: Keyspace::expires.
[[nodiscard]] std::string_view MigrationObstacle(const GroupState& group,
                                                 const MigrationState& migration, bool expires);
// Why it does not begin this run now, or "". Both texts continue "the shard ...".
[[nodiscard]] std::string_view ArrivalObstacle(const GroupState& group,
                                               const MigrationState& migration, bool expires,
                                               const RunHeader& header);

// `body` replaces that of `piece`. A piece that cannot be applied ends its run as failed.
void ApplyMigrationPiece(Keyspace& keyspace, const MigrationPiece& piece, std::string_view body,
                         size_t max_string_bytes);

}  // namespace kvorum::store
