// SPDX-License-Identifier: Apache-2.0
//
// Loads a snapshot that came from the leader into the machine. The background thread reads a chunk,
// the member's thread loads it, and so on. Turns go on between chunks, so the member keeps
// answering its leader. A newer snapshot ends the load of an older one.
//
// The old keys are freed first. Otherwise a follower whose data fill half of its memory would die.
// So the machine must not serve reads while the restore is running.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "disk/snapshot_store.h"
#include "replica/context.h"

namespace kvorum::replica {

class Restore {
 public:
  // `loaded` is called when the machine has the state of the snapshot.
  Restore(const Context& member, std::function<void()> loaded)
      : member_(member), loaded_(std::move(loaded)) {}

  // The whole file is here. If the core wants it, the core's next output asks for Begin.
  void Received(NodeId from, const raft::SnapshotMeta& meta,
                std::shared_ptr<disk::SnapshotReader> reader);
  void Begin(const raft::SnapshotMeta& meta);
  // Call it when the machine has nothing left to free. Starts the load that waits for this.
  void MemoryFreed();
  [[nodiscard]] bool running() const { return run_ != nullptr; }
  // How much of the file has been loaded.
  [[nodiscard]] double share() const { return run_ == nullptr ? 0 : run_->share; }

 private:
  struct Run {
    raft::SnapshotMeta meta;
    std::shared_ptr<disk::SnapshotReader> reader;  // read by background jobs only
    std::string chunk;
    double share = 0;
    bool more = true;
    bool loads = false;
    Status status;
  };

  void Continue(const std::shared_ptr<Run>& run);

  Context member_;
  std::function<void()> loaded_;
  std::shared_ptr<Run> run_;
  std::shared_ptr<disk::SnapshotReader> received_;  // the snapshot to restore in this turn
};

}  // namespace kvorum::replica
