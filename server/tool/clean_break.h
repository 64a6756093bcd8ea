// SPDX-License-Identifier: Apache-2.0
//
// Makes the first state of a restored cluster (docs/decisions/0027-restores.md). It forgets all
// that the source knew of the outside: other shards, an open split, the source of an import, the
// stream for replicas and the timeline. These stand before the keys in a snapshot, so no key is
// loaded.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "disk/restore.h"

namespace kvorum::server {

struct RestoreSource {
  uint64_t cluster_id = 0;
  Index index;
  NodeId highest_node;  // as far as it is known
  // Appends the next bytes of the snapshot's records. False: they are the last ones.
  std::function<Result<bool>(std::string&)> next;
};

struct RestoreTarget {
  uint64_t cluster_id = 0;
  bool names_cluster = false;  // with --cluster-id; otherwise no other shard can have that id
  raft::Configuration::Ids members;
  std::optional<Branch> branch{};  // --shard
};

// A backup file, which is read as the result is.
Result<RestoreSource> SourceOfBackup(disk::Files& files, const std::string& path);
// Whether a backup file has other shards or an import. A damaged one may.
[[nodiscard]] bool KnowsOutside(disk::Files& files, const std::string& path);
Result<disk::MadeState> MakeCleanBreak(RestoreSource source, const RestoreTarget& target);

}  // namespace kvorum::server
