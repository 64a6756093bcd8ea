// SPDX-License-Identifier: Apache-2.0
//
// Whether clients are served, and if not, why. /readyz, CLUSTER INFO, RAFT INFO, the metrics and
// the status page all show this one result.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/config/problems.h"
#include "server/node/node.h"

namespace kvorum::server {

struct Diagnosis {
  struct Finding {
    Problem problem;
    std::string detail;  // may be empty; never has text from a client

    [[nodiscard]] std::string Text() const;
  };

  std::vector<Finding> findings;  // the worst first

  [[nodiscard]] bool Has(Problem problem) const;
  // Full memory and disks do not count: they would take all nodes out of service together.
  [[nodiscard]] bool ready() const {
    return findings.empty() ||
           RowOf(findings.front().problem).impact != ProblemRow::Impact::kNotReady;
  }
};

// The node's thread.
[[nodiscard]] Diagnosis Diagnose(const Node& node);

// Whether this member of the node's shard is connected and sends messages.
[[nodiscard]] bool IsUp(const Node& node, NodeId member);
// The entries that this member lacks. Nothing: this node does not lead, or has not learned that
// yet.
[[nodiscard]] std::optional<uint64_t> LagOf(const Node& node, NodeId member);
// Whether this node leads, and sends a snapshot to the member.
[[nodiscard]] bool SendsSnapshotTo(const Node& node, NodeId member);

}  // namespace kvorum::server
