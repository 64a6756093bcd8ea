// SPDX-License-Identifier: Apache-2.0
//
// Downloads a node's undo data: a snapshot and the log behind it, as a small archive
// (server/commands/undo.cc). All this needs only the rights of a backup.
#pragma once

#include <string>
#include <vector>

#include "server/tool/cluster_client.h"

namespace kvorum::server {

// Puts the files that may have this log entry into `folder`. Without an entry: the log since the
// node's last snapshot. `rate` is in bytes per second.
Status FetchUndoData(ClusterClient& cluster, const NamedNode& node, std::optional<uint64_t> entry,
                     const std::string& folder, double rate);

// backup --recent-log
Status SaveRecentLog(const ToolArguments& arguments, double rate);

}  // namespace kvorum::server
