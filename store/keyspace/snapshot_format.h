// SPDX-License-Identifier: Apache-2.0
//
// The bytes of a snapshot's records (docs/formats/snapshot-records.md):
//
//   stream  = header setting* recent scripts functions? loaded? short? users? group? import?
//             replication? hold? timeline? shared? edits? subscribers? migration? captures?
//             indexes? (record | part)* end
//   each    = kind u8, body length varint, body
//
// A string is one record. A collection is a record without a value, and one or more parts behind
// it. Strings may stand between them, other collections may not.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/time.h"
#include "store/keyspace/feature.h"
#include "store/keyspace/record.h"
#include "store/keyspace/settings.h"

namespace kvorum::store {

// Version 3 brought collections. Older ones were never released.
inline constexpr uint64_t kSnapshotVersion = 3;

// Append-only.
enum class SnapshotKind : uint8_t {
  kHeader = 1,
  kRecord = 2,
  kEnd = 3,
  kPart = 4,
  kLastPart = 5,
  kRecent = 6,
  kScripts = 7,
  kSetting = 8,
  kFunctions = 9,
  kShortOfMemory = 10,
  kUsers = 11,
  kImport = 12,
  kReplication = 13,
  kExpiryHold = 14,
  kGroup = 15,
  kLoadedScripts = 16,
  kTimeline = 17,
  kSharedChanges = 18,
  kEditHistory = 19,
  kSubscribers = 20,
  kMigration = 21,
  kCaptures = 22,
  kIndexes = 23,
};

struct SnapshotHeader {
  UnixMs log_time = 0;
  uint32_t databases = 0;
  FeatureLevel level = kFirstFeatureLevel;
};

void AppendSnapshotHeader(std::string& out, const SnapshotHeader& header);
// One frame for each setting that was ever set.
void AppendSnapshotSettings(std::string& out, const Settings& settings);
// A collection is written without its content.
void AppendSnapshotRecord(std::string& out, uint8_t database, const Record& record);
// Appends the record up to its value, and returns the value, which must follow directly. The view
// points into `record` or `digits`.
std::string_view AppendSnapshotRecordHead(std::string& out, uint8_t database, const Record& record,
                                          Digits& digits);
// Appends the next part of a collection: see Collection::Save.
uint64_t AppendSnapshotPart(std::string& out, const Collection& content, uint64_t from,
                            size_t budget);
void AppendSnapshotEnd(std::string& out, uint64_t records);

// Appends other state of the keyspace: anything with Save(std::string&).
template <class State>
void AppendSnapshotState(std::string& out, SnapshotKind kind, const State& state) {
  std::string body;
  state.Save(body);
  PutU8(out, static_cast<uint8_t>(kind));
  PutString(out, body);
}

// Whether the header, of whatever version, needs a higher level than `known`. Ok: it does not, or
// it is malformed.
Status DemandOf(std::string_view header, FeatureLevel known);

// These read a body. False: malformed.
bool ReadSnapshotHeader(std::string_view body, SnapshotHeader& header);
// The parts of a record, as views into the body.
struct SnapshotRecord {
  uint8_t database = 0;
  Type type = Type::kString;
  std::string_view key;
  Record::Value value;
  std::optional<UnixMs> deadline;
};
// `max_string_bytes` limits the value.
bool ReadSnapshotRecord(std::string_view body, size_t max_string_bytes, SnapshotRecord& record);
bool ReadSnapshotSetting(std::string_view body, Settings& settings);
// Replaces `settings` by the frames of AppendSnapshotSettings.
bool ReadSnapshotSettings(std::string_view frames, Settings& settings);
bool ReadSnapshotEnd(std::string_view body, uint64_t& records);

}  // namespace kvorum::store
