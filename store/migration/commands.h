// SPDX-License-Identifier: Apache-2.0
//
// The commands of the log for slot migrations, and for the end of a shard.
//
//   cluster migrateslots job [job ...]     MigrationJob::Save; all are accepted, or none
//   cluster cancelslotmigrations
//   note-migration id state message        the source's leader on its current job
//   migration-piece head body              the target's leader
//   raft retire [branch]                   this shard, or another one that is lost
#pragma once

#include <optional>
#include <string_view>

#include "store/entry/envelope.h"
#include "store/keyspace/migration_state.h"
#include "store/migration/piece.h"

namespace kvorum::store {

// kvorum-tool knows this error by its beginning.
inline constexpr std::string_view kErrAnotherJob = "ERR another job";

// `state` is kWaiting, kFailed, or kCopying for a new run. It has no effect during a handover.
void AddJobNote(EnvelopeWriter& writer, uint64_t job, MigrationJob::State state,
                std::string_view message);
// A note without effect: the last piece has all changes up to that entry.
void AddEndOfExport(EnvelopeWriter& writer, uint64_t job, Index index);
[[nodiscard]] std::optional<Index> EndOfExportIn(std::string_view envelope);
void AddPiece(EnvelopeWriter& writer, const MigrationPiece& piece);

}  // namespace kvorum::store
