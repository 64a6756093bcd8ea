// SPDX-License-Identifier: Apache-2.0
//
// A new cluster of one node, from what is left of another one: a copy of a snapshot file, or the
// data directory of a node that is not running. From a directory the new node gets everything that
// the old one had on its disk, so also entries that may never have been committed.
//
// The new cluster has an id of its own. So members of the old one that still live, or come back,
// have nothing to do with it.
//
// Several nodes can begin with the same snapshot file, as in etcd: each is told the same members
// and the same id. Neither is taken from the backup, or a rehearsal would talk to production.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "disk/files.h"
#include "disk/identity.h"
#include "disk/seeds.h"
#include "raft/types.h"

namespace kvorum::disk {

struct Restored {
  uint64_t cluster_id = 0;
  Index index;  // the last entry that the new node has
};

// A state that the caller has made of the source, in place of the source's own files.
struct MadeState {
  Index index;
  // Appends the next bytes of its snapshot. False: they are the last ones.
  std::function<Result<bool>(std::string&)> next;
  raft::Group group{};
  Seeds seeds{};
  std::map<NodeId, std::string>
      addresses{};  // of the members; none: their configurations have them
};

class SnapshotStore;
// `next` is as in MadeState.
Status WriteSnapshot(SnapshotStore& store, const raft::SnapshotMeta& meta,
                     const std::function<Result<bool>(std::string&)>& next);

// Nothing: the source's files are copied as they are.
using MakeState = std::function<Result<std::optional<MadeState>>()>;

// `source` is only read. `target` must be missing, empty, or left by a restore that did not finish.
// The target is locked, and marked from the first step to the last, so that no node starts on a
// part of it. `voters`: the members that begin together; none: this node alone.
Result<Restored> Restore(Files& files, const std::string& source, const std::string& target,
                         const Identity& identity, raft::Configuration::Ids voters = {},
                         const MakeState& make = nullptr);

}  // namespace kvorum::disk
