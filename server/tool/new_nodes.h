// SPDX-License-Identifier: Apache-2.0
//
// Gives new nodes their ids and files, and waits for them. A node joins by itself when the operator
// starts it, so the cluster does not change before that.
#pragma once

#include <string>
#include <vector>

#include "server/tool/cluster_job.h"
#include "server/tool/node_template.h"

namespace kvorum::server {

class NewNodes {
 public:
  // With `as_learners`, they stay learners.
  NewNodes(ClusterJob& job, std::vector<std::string> hosts, bool as_learners)
      : job_(job), hosts_(std::move(hosts)), as_learners_(as_learners) {}

  // Finds bad input before anything changes.
  Status Check(const ShardStatus& shard);
  // Chooses the ids and writes the files, which does not change the cluster. Call Check first.
  Status Prepare(const std::string& shard_id);
  // Says how to start the nodes, and waits for them. Call Prepare first.
  Status AddTo(const std::string& shard_id);
  // New nodes join through this member only if no other one runs.
  void SetLeaving(uint64_t id) { leaving_ = id; }

 private:
  Status Offer(const ShardStatus& shard, const std::string& host);
  [[nodiscard]] std::string MembershipLines(const NodeAddress& node,
                                            const NodeStatus& member) const;
  [[nodiscard]] bool IsReserved(const std::filesystem::path& folder, const ShardStatus& shard,
                                const NodeAddress& node) const;
  Status Progress(const std::string& shard_id, const std::string& host) const;

  ClusterJob& job_;
  std::vector<std::string> hosts_;
  bool as_learners_;
  std::optional<NodeTemplate> template_;  // with --files
  std::string instructions_;
  uint64_t leaving_ = 0;
  uint64_t highest_id_ = 0;
};

}  // namespace kvorum::server
