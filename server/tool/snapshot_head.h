// SPDX-License-Identifier: Apache-2.0
//
// The frames of a snapshot that stand before its first key (docs/formats/snapshot-records.md). A
// restore changes them without loading a key.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "disk/files.h"
#include "store/keyspace/group_state.h"
#include "store/keyspace/import_state.h"
#include "store/keyspace/migration_state.h"
#include "store/keyspace/snapshot_format.h"

namespace kvorum::server {

struct RestoreSource {
  uint64_t cluster_id = 0;
  Index index;
  NodeId highest_node;  // as far as it is known
  // Appends the next bytes of the snapshot's records. False: they are the last ones.
  std::function<Result<bool>(std::string&)> next;
};

// A backup file, which is read as the result is.
Result<RestoreSource> SourceOfBackup(disk::Files& files, const std::string& path);

// The frames of a source, one at a time.
class FrameReader {
 public:
  struct Frame {
    store::SnapshotKind kind;
    std::string_view body;
    std::string_view bytes;  // all of it
  };

  explicit FrameReader(const RestoreSource& source) : next_(source.next) {}

  Result<store::SnapshotKind> PeekKind();
  // Valid until the next call.
  Result<Frame> Take();
  // As RestoreSource::next, for all that was not taken.
  Result<bool> AppendRest(std::string& out);

 private:
  Status ReadMore();

  std::function<Result<bool>(std::string&)> next_;
  std::string buffer_;
  size_t taken_ = 0;
  bool has_more_ = true;
};

struct SnapshotHead {
  store::SnapshotHeader header;
  store::GroupState group;
  store::ImportState import;
  store::MigrationState migration;
  // The other frames, without the stream for replicas and the timeline.
  std::vector<std::pair<store::SnapshotKind, std::string>> frames;

  static Result<SnapshotHead> Read(FrameReader& reader);
  // Removes the frames of that kind, and returns their bodies.
  std::vector<std::string> Extract(store::SnapshotKind kind);
  // The header and `frames`.
  void AppendTo(std::string& out) const;
};

}  // namespace kvorum::server
