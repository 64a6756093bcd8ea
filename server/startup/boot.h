// SPDX-License-Identifier: Apache-2.0
//
// Makes a node from a data directory: lock, identity, log, newest snapshot, state. If going on
// could lose or invent data, it refuses and says why.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "disk/acquaintances.h"
#include "disk/files.h"
#include "disk/snapshot_store.h"
#include "disk/wal.h"
#include "raft/core.h"
#include "server/config/config.h"
#include "server/config/machine_memory.h"
#include "store/machine.h"

namespace kvorum::server {

struct Booted {
  std::unique_ptr<disk::Lock> lock;
  std::optional<disk::Acquaintances> acquaintances;
  std::unique_ptr<disk::Wal> wal;
  std::unique_ptr<disk::SnapshotStore> snapshots;
  std::unique_ptr<store::Machine> machine;
  raft::Restart restart;
  Index users_changed_at;  // see StartupResult
  std::string note;        // the findings of recovery, for people; or empty
  bool fresh = false;      // first start
};

using OnLoadProgress = std::function<void(const LoadProgress&)>;

// `files` begins at the data directory. Slow, because it reads everything. `random` becomes the
// incarnation of a new directory; not 0. Calls `loaded` now and then while it loads a snapshot.
Result<Booted> Boot(
    disk::Files& files, const Config& config, uint64_t random,
    const OnLoadProgress& loaded = [](const LoadProgress&) {});

// These facts decide how a node goes on when it has loaded its data.
struct StartFacts {
  bool returning = false;      // its directory had an identity before this start
  bool joins = false;          // `join` is given
  bool names_others = false;   // it does not join, and cluster-nodes has other nodes
  bool other_cluster = false;  // the directory is not of the cluster that cluster-nodes would begin
  bool knows_members = false;  // the log or the snapshot names them
  bool has_entries = false;
  bool alone = false;  // it is the only voter of its data
};

enum class StartStep : uint8_t {
  kServe,
  kJoinAgain,     // it was killed before it heard who the members are
  kAskOthers,     // the same, but only cluster-nodes says where to join
  kAwaitJoiners,  // the others must be empty, and will join it
  kRefuse,        // a wrong cluster-nodes could make it begin a second cluster
};
StartStep DecideStart(const StartFacts& facts);

}  // namespace kvorum::server
