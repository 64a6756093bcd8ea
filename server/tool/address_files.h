// SPDX-License-Identifier: Apache-2.0
//
// The files of init that list the nodes: env, haproxy.cfg and prometheus-targets.json.
#pragma once

#include <filesystem>
#include <span>
#include <string>
#include <vector>

#include "server/config/config.h"
#include "server/tool/cluster_job.h"

namespace kvorum::server {

// For nodes with the usual ports.
[[nodiscard]] std::string PrometheusTargetsFile(std::span<const NodeAddress> nodes);

// Empty: the file is missing, or lists none.
[[nodiscard]] std::vector<NodeAddress> NodesInEnvFile(const std::filesystem::path& dir);

// Writes the job's present members into the files of --files, without those of the shard `retired`.
// For a file that somebody has edited, it prints the lines instead.
void UpdateAddressFiles(ClusterJob& job, const std::string& retired = "");
// Prints which settings of the nodes do not fit the directory's haproxy.cfg.
void WarnOfBalancer(const std::filesystem::path& dir, ClusterClient& cluster,
                    const ClusterStatus& shards);

}  // namespace kvorum::server
