// SPDX-License-Identifier: Apache-2.0
#include "store/streams/stream_type.h"

#include "store/streams/large_stream.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {
namespace {

constexpr CommandTable kStreamTables[] = {
    StreamCommands,     StreamReadCommands,     ConsumerGroupCommands, PendingEntryCommands,
    StreamInfoCommands, StreamDeletionCommands, StreamReleaseCommands, StreamIdempotenceCommands};
constexpr RdbType kStreamRdbTypes[] = {RdbType::kStreamListpacks, RdbType::kStreamListpacks2,
                                       RdbType::kStreamListpacks3, RdbType::kStreamWithProducers,
                                       RdbType::kStreamWithReleased};

CommandWords ReadStream(const std::string& key, int64_t /*size*/) {
  return {"XRANGE", key, "-", "+", "COUNT", std::to_string(ValueCheck::kMostElements - 1)};
}

}  // namespace

constinit const TypeRow kStreamType{
    .type = Type::kStream,
    .name = "stream",
    .commands = kStreamTables,
    .comparison = {"XLEN", ReadStream},
    .create = CreateValue<StreamValue>,
    .rdb_types = kStreamRdbTypes,
    .load_rdb = LoadValueWith<StreamValue, LoadRdb>,
    .write_rdb = WriteStreamRdb,
    .rebuild = RebuildStream,
    .can_rebuild = CanRebuildStream,
};

}  // namespace kvorum::store
