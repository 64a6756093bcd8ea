// SPDX-License-Identifier: Apache-2.0
//
// Receives a snapshot file from the leader, piece by piece, into a temporary file. There is one
// file at a time. A piece of another snapshot replaces it, unless that piece is a late one of a
// snapshot that the leader itself has replaced. The file is verified and durable before anybody
// hears of it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/stats.h"
#include "disk/snapshot_store.h"
#include "raft/messages.h"
#include "replica/seams.h"

namespace kvorum::replica {

class SnapshotInbox {
 public:
  // `progress`: tell the leader how many contiguous bytes are here. After an error (damage, no
  // room) that is 0, and the transfer begins again. `complete`: the file is verified, durable and
  // in the store's list. `reader` is open already, because newer snapshots may remove the file's
  // name.
  struct Events {
    std::function<void(NodeId from, Index index, uint64_t received)> progress;
    std::function<void(NodeId from, const raft::SnapshotMeta& meta,
                       std::shared_ptr<disk::SnapshotReader> reader)>
        complete;
  };
  SnapshotInbox(disk::SnapshotStore& snapshots, Background& background, Events events);

  // Call it for a piece that the core has accepted. The bytes move to the background thread.
  void Add(NodeId from, raft::InstallSnapshot piece);
  // Gives up the snapshot that is arriving.
  void Clear();
  [[nodiscard]] bool receiving() const { return run_ != nullptr; }
  [[nodiscard]] bool writes() const { return run_ != nullptr && run_->queued > 0; }
  // Of the snapshot that is being received; 0: none is.
  [[nodiscard]] Index index() const { return run_ != nullptr ? run_->meta.index : Index(); }
  // Of the same snapshot: the size of its file, and how much of it is here.
  [[nodiscard]] uint64_t total() const { return run_ != nullptr ? run_->total : 0; }
  [[nodiscard]] uint64_t arrived() const { return run_ != nullptr ? run_->arrived : 0; }
  [[nodiscard]] const Counter& bytes_received() const { return bytes_received_; }

 private:
  struct Run {
    Term term;  // of the leader that sends it
    raft::SnapshotMeta meta;
    uint64_t total = 0;
    uint64_t arrived = 0;
    size_t queued = 0;                                 // pieces on their way to the file
    std::unique_ptr<disk::SnapshotReceiver> receiver;  // background jobs only
    std::shared_ptr<disk::SnapshotReader> reader;      // once it is complete
    bool complete = false;
    Status status;
  };

  void WritePiece(NodeId from, const std::shared_ptr<Run>& run, raft::InstallSnapshot piece);

  disk::SnapshotStore& snapshots_;
  Background& background_;
  Events events_;
  std::shared_ptr<Run> run_;
  Counter bytes_received_;
};

}  // namespace kvorum::replica
