// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/type_row.h"

namespace kvorum::store {

extern const TypeRow kStreamType;

std::span<const CommandRow> StreamCommands();             // streams.cc
std::span<const CommandRow> StreamReadCommands();         // stream_reads.cc
std::span<const CommandRow> ConsumerGroupCommands();      // consumer_groups.cc
std::span<const CommandRow> PendingEntryCommands();       // pending_entries.cc
std::span<const CommandRow> StreamInfoCommands();         // stream_info.cc
std::span<const CommandRow> StreamDeletionCommands();     // stream_deletions.cc
std::span<const CommandRow> StreamReleaseCommands();      // stream_release.cc
std::span<const CommandRow> StreamIdempotenceCommands();  // stream_idempotence.cc

// rdb_stream.cc
class StreamValue;
bool LoadRdb(RdbType type, RdbReader& in, StreamValue& stream);
std::unique_ptr<RdbValueWriter> WriteStreamRdb(const Collection& stream, const RdbPurpose& purpose);

}  // namespace kvorum::store
