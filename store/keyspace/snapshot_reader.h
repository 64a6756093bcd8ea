// SPDX-License-Identifier: Apache-2.0
//
// Builds a keyspace from the stream of a snapshot. Chunks may be cut anywhere, even inside a
// length. The stream is not trusted: a length is checked before memory is reserved, and memory
// grows only with the bytes that arrive. A large string is not buffered whole: once a substantial
// part of it has arrived, its record is allocated, and the rest is copied straight into it.
//
// One thread does all of this. A second one that reads and unpacks ahead makes a load no faster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "store/keyspace/keyspace.h"
#include "store/keyspace/snapshot_format.h"

namespace kvorum::store {

class SnapshotReader {
 public:
  SnapshotReader(const KeyHash& key_hash, ChangeFeed& feed, size_t max_string_bytes,
                 FeatureLevel level_known)
      : keyspace_(std::make_unique<Keyspace>(key_hash, feed)),
        max_string_bytes_(max_string_bytes),
        level_known_(level_known) {}

  SnapshotReader(const SnapshotReader&) = delete;
  SnapshotReader& operator=(const SnapshotReader&) = delete;
  ~SnapshotReader();

  // Each whole record goes to `visit`, and not into the keyspace. So only one is in memory.
  using Visit = std::function<void(uint8_t database, const Record& record)>;
  void Divert(Visit visit) { divert_ = std::move(visit); }

  // After an error all later calls fail, too. kCorrupt; or kInvalid: an unknown feature level.
  Status Chunk(std::string_view bytes);
  // The whole keyspace, if the stream ended as it should.
  Result<std::unique_ptr<Keyspace>> Finish();
  // Of the keys that have been loaded so far. Not valid after Finish.
  [[nodiscard]] size_t MemoryBytes() const { return keyspace_->MemoryBytes(); }
  // It comes before the first record. Not valid after Finish.
  [[nodiscard]] const GroupState& group() const { return keyspace_->group(); }

 private:
  enum class State : unsigned char { kHeader, kRecords, kEnded };

  // Removes whole frames from the front of `bytes`.
  Status TakeFrames(std::string_view& bytes);
  Status TakeFrame(uint8_t kind, std::string_view body);
  template <class Part>
  Status TakeState(Part& part, std::string_view body, std::string_view fault) {
    return state_ == State::kRecords && part.Load(body) ? Status::Ok() : Corrupt(fault);
  }
  Status TakeRecord(std::string_view body);
  // If pending_ is the beginning of a string, moves it into a new record of the final size.
  Status BeginLargeString();
  // Removes the next bytes of that string from the front of `bytes`.
  Status FillLargeString(std::string_view& bytes);
  Status TakePart(std::string_view body, bool last);
  Status Add(Database& database, Record* record);
  Status Corrupt(std::string_view what);

  std::unique_ptr<Keyspace> keyspace_;
  size_t max_string_bytes_;
  FeatureLevel level_known_;
  State state_ = State::kHeader;
  SnapshotHeader header_;
  // A collection whose parts are arriving. Its key is not in the keyspace yet.
  Record* open_ = nullptr;
  Database* open_in_ = nullptr;
  // A large string whose bytes are arriving, and the part of its value that they will fill.
  Record* large_ = nullptr;
  Database* large_in_ = nullptr;
  std::span<char> unfilled_;
  std::string pending_;     // an incomplete frame
  size_t frame_bytes_ = 0;  // the size that pending_ must reach before the next try; 0: not known
  uint64_t records_ = 0;
  uint64_t offset_ = 0;  // of the frame, for messages
  Status failed_;
  Visit divert_;
};

}  // namespace kvorum::store
