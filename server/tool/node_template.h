// SPDX-License-Identifier: Apache-2.0
//
// The settings and secrets for a shard's new nodes. The running members outrank the directory of
// init, which describes the cluster's first day.
#pragma once

#include <string>

#include "server/tool/cluster_job.h"
#include "server/tool/node_files.h"

namespace kvorum::server {

class NodeTemplate {
 public:
  // The job has --files.
  explicit NodeTemplate(ClusterJob& job) : job_(job), dir_(job.arguments().Option("--files")) {}

  // Fails if a node with these files could not start or join. The shard has a leader.
  Status Load(const ShardStatus& shard);
  // Keeps an existing folder, which the operator may have edited. Returns the next steps.
  Result<std::string> Write(const NodeAddress& node, const std::string& membership,
                            const std::filesystem::path& folder) const;

 private:
  Status CheckExtraLines() const;
  Status CheckSecret(const NodeStatus& leader) const;
  void AdoptSettingsOf(const ShardStatus& shard);
  void AdoptPassword(BlockingClient& leader);
  void ChooseCa(const TlsChannel& leader);
  void AdoptBalancersOf(const TlsChannel& leader);
  [[nodiscard]] std::string AskForCertificate(const NodeAddress& node,
                                              const std::filesystem::path& folder) const;

  ClusterJob& job_;
  std::filesystem::path dir_;
  FileSet cluster_files_;
  NodeSettings settings_;
};

}  // namespace kvorum::server
