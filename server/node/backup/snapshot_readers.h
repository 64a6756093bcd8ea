// SPDX-License-Identifier: Apache-2.0
//
// Backups and Redis replicas read a snapshot part by part. It stays on the disk while they do, also
// if newer ones replace it.
#pragma once

#include <map>

#include "disk/snapshot_store.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class SnapshotReaders {
 public:
  SnapshotReaders(Surroundings& around, disk::SnapshotStore& snapshots,
                  replica::Background& background)
      : around_(around), snapshots_(snapshots), background_(background) {}

  // Keeps this snapshot for a minute from now.
  void Keep(Index snapshot);
  // Once a turn.
  void Tend();

 private:
  void TellStore();

  Surroundings& around_;
  disk::SnapshotStore& snapshots_;
  replica::Background& background_;
  std::map<Index, Micros> kept_until_;
};

}  // namespace kvorum::server
