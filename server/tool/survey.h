// SPDX-License-Identifier: Apache-2.0
//
// Finds all shards and nodes through any node, and asks each how it is.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/slots.h"
#include "server/config/problems.h"
#include "server/tool/cluster_client.h"

namespace kvorum::server {

using ReplyFields = std::map<std::string, std::string>;
// Of a reply that is a map. Of an array of maps, it gives the first.
ReplyFields FieldsOf(const std::vector<std::string>& reply);

inline constexpr std::chrono::seconds kSurveyTimeout{3};

struct NodeStatus : NamedNode {
  std::string membership;  // as in RAFT NODES; empty: not known
  std::string role = "unknown";
  std::string version;          // empty: the node did not answer
  ReplyFields raft;             // its RAFT INFO
  std::optional<uint64_t> lag;  // entries behind the leader's commit index
  std::string problem;
  std::string info;  // its reply to INFO

  [[nodiscard]] bool Answers() const { return !version.empty(); }
  [[nodiscard]] bool Votes() const { return membership != "learner"; }
  [[nodiscard]] bool Has(Problem kind) const;
  // A field of `raft`. 0: it is missing.
  [[nodiscard]] uint64_t Number(const std::string& field) const;
  // A field of `info`. Empty: it is missing.
  [[nodiscard]] std::string Info(const std::string& field) const;
  [[nodiscard]] std::string Name() const { return "node " + std::to_string(id); }
};

struct ShardStatus {
  std::string id;
  std::string slots;
  std::vector<NodeStatus> nodes;  // by id
  std::string problem;

  // nullptr: none has answered.
  [[nodiscard]] const NodeStatus* Leader() const;
  [[nodiscard]] int Voters() const;
  [[nodiscard]] int FailuresTolerated() const;
  // The highest value of a field among the nodes.
  [[nodiscard]] uint64_t Highest(const std::string& field) const;
  [[nodiscard]] bool IsUpgradeHeld() const {
    return Highest("upgrade_hold") != 0 || Highest("feature_level_max") != 0;
  }
  [[nodiscard]] std::string Label() const { return ShardLabel(slots, id); }
  [[nodiscard]] std::string Name() const {
    return "shard " + id + (slots.empty() ? " (no slots)" : " (slots " + slots + ")");
  }
};

using ClusterStatus = std::vector<ShardStatus>;

// Begins at the first member that answers, as in ClusterClient::WithAnyNode.
Result<ClusterStatus> SurveyCluster(ClusterClient& cluster,
                                    std::span<const NamedNode> preferred = {});

}  // namespace kvorum::server
