// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "server/config/config.h"
#include "server/startup/address_files.h"

namespace kvorum::server {

// A node of another cluster under this node's name (server/node/cluster/rival_watch.h).
struct Rival {
  NotedNode node;
  bool is_ready = false;
  std::optional<Micros> unresolved_since = {};
};

// The facts that start-up has learned from the data directory and from other nodes.
struct StartupResult {
  bool began_alone = false;     // the data began without the other nodes of cluster-nodes
  bool learns_members = false;  // cluster-nodes are not the first members
  Index users_known_at;         // a new member knows its shard's users once it has applied this
  Index users_changed_at = Index::Max();  // no later entry of the stored log changes users
  // After a restore without cluster-group lines: the nodes of other shards that the backup knew.
  std::vector<NodeAddress> backup_seeds;
  bool seeds_of_other_cluster = false;      // that backup has another cluster id
  std::vector<NotedNode> former_addresses;  // server/node/cluster/address_book.h
  std::vector<NotedNode> last_join;  // `join` at the last start that was no move; none or one
  std::vector<NotedNode> yields_to;  // as stored before this start
  std::vector<Rival> rivals;         // found during this start
};

}  // namespace kvorum::server
