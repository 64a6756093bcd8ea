// SPDX-License-Identifier: Apache-2.0
//
// Makes the first state of a restored cluster (docs/decisions/0027-restores.md). It forgets all
// that the source knew of the outside: other shards, an open split, the source of an import, the
// stream for replicas and the timeline. These stand before the keys in a snapshot, so no key is
// loaded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "disk/restore.h"
#include "server/tool/snapshot_head.h"

namespace kvorum::server {

// A shard of a new layout, whose other shards are restored from the same source.
struct NewPlace {
  raft::Group group;
  disk::Seeds seeds;
};

struct RestoreTarget {
  uint64_t cluster_id = 0;
  bool names_cluster = false;  // with --cluster-id; otherwise no other shard can have that id
  raft::Configuration::Ids members;
  std::optional<Branch> branch{};  // --shard
  std::optional<SlotSet> slots{};  // the source has the keys of exactly these
  std::optional<NewPlace> place{};
};

// Whether a backup file has other shards or an import. A damaged one may.
[[nodiscard]] bool KnowsOutside(disk::Files& files, const std::string& path);
Result<disk::MadeState> MakeCleanBreak(const RestoreSource& source, const RestoreTarget& target);

}  // namespace kvorum::server
