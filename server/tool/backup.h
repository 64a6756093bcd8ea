// SPDX-License-Identifier: Apache-2.0
//
// The parts that the backup of one shard and the backup of all shards share.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "server/tool/cluster_client.h"

namespace kvorum::server {

// For a sign of life. The snapshot itself may take any time.
inline constexpr std::chrono::seconds kBackupPatience{10};

struct BackupBytes {
  std::string file_size;
  std::string bytes;  // empty at the end
};
// Has the node take a snapshot, and returns its index and term. Any reply to `watcher` shows that
// the node is alive, also a refusal.
Result<std::vector<std::string>> AwaitSnapshot(BlockingClient& client, BlockingClient& watcher);

// `snapshot` is its index and term.
Result<BackupBytes> ReadBackupPart(BlockingClient& client, const std::vector<std::string>& snapshot,
                                   uint64_t offset);
// Only for the node's metric, so errors are ignored.
void ReportBackup(ClusterClient& cluster, const NamedNode& node);

Status BackUpAllShards(const ToolArguments& arguments, double rate);

}  // namespace kvorum::server
