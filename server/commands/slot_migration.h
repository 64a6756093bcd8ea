// SPDX-License-Identifier: Apache-2.0
//
// This node's view of slot migrations, for RAFT INFO, the status page and the metrics.
#pragma once

#include <cstddef>
#include <string>

namespace kvorum::server {

class Node;

struct MigrationStatus {
  size_t open_jobs = 0;
  bool waits = false;       // for the other shard
  bool has_failed = false;  // a job of the newest command, within the last hour
  std::string text;         // one line; empty: there is nothing to tell
};

// The node's thread.
[[nodiscard]] MigrationStatus MigrationStatusOf(const Node& node);

}  // namespace kvorum::server
