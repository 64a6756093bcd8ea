// SPDX-License-Identifier: Apache-2.0
//
// A snapshot file as a replica gets it: "$length", then an RDB file.
//
// The snapshot is read twice. The first pass finds the length, any damage, and the oldest form that
// holds the data. So no temporary file is needed, and a replica never gets half of a bad copy.
#pragma once

#include <memory>
#include <string>

#include "disk/snapshot_store.h"
#include "store/keys/rdb_writer.h"
#include "store/keyspace/snapshot_reader.h"

namespace kvorum::server {

// The thread that owns the snapshot files.
class RdbCopy {
 public:
  RdbCopy(raft::SnapshotMeta snapshot, store::RdbForm form, bool with_keys)
      : snapshot_(std::move(snapshot)), form_(form), with_keys_(with_keys) {}

  // Does a few milliseconds of work, and appends bytes, if there are any yet. False: the last ones.
  Result<bool> Step(disk::SnapshotStore& snapshots, std::string& out);
  // About how many bytes a step appends. It grows with the copy, so that a small one needs little
  // memory and a large one few steps. Not while a step runs.
  [[nodiscard]] size_t StepBytes() const;
  // Any thread.
  [[nodiscard]] Index index() const { return snapshot_.index; }

 private:
  // Only one key is in memory at a time.
  struct Pass {
    Pass(std::unique_ptr<disk::SnapshotReader> from, store::RdbForm form, bool with_keys);
    // Replaces `out`. False: the last bytes.
    Result<bool> Next(std::string& out);

    std::unique_ptr<disk::SnapshotReader> file;
    std::string chunk;
    store::ChangeFeed feed;
    store::SnapshotReader records;
    store::RdbWriter writer;  // shares collections of `records`
  };

  raft::SnapshotMeta snapshot_;
  store::RdbForm form_;
  bool with_keys_;
  bool measured_ = false;
  uint64_t length_ = 0;
  std::unique_ptr<Pass> pass_;
};

}  // namespace kvorum::server
