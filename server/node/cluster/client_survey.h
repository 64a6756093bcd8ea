// SPDX-License-Identifier: Apache-2.0
//
// Runs CLIENT LIST or KILL at the other nodes of all shards, and for them. An operator needs these
// commands most in an outage, so nothing waits long for a node that does not answer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/node/cluster/liveness.h"
#include "server/node/context/surroundings.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/index.h"

namespace kvorum::server {

class Node;

// The node's thread.
class ClientSurvey {
 public:
  struct Answers {
    std::set<NodeId> missing;
    std::map<NodeId, std::string> replies;  // in RESP2
  };

  // `start` differs for each start of the node. `node` is only handed on, to the commands.
  ClientSurvey(Node& node, Surroundings& around, const store::CommandIndex& index,
               const ShardMapCache& groups, const Liveness& liveness, uint64_t start)
      : node_(node),
        around_(around),
        index_(index),
        groups_(groups),
        liveness_(liveness),
        last_id_(start) {}

  // The other nodes that are heard, and that understand the question.
  [[nodiscard]] std::set<NodeId> Others() const;
  // When the caller should do without the missing answers.
  [[nodiscard]] Micros Deadline() const;
  // The result fills up as long as the caller keeps it.
  [[nodiscard]] std::shared_ptr<const Answers> Ask(std::set<NodeId> nodes, store::Argv argv);

  void OnQuery(NodeId from, const ClientQuery& query);
  void OnAnswer(NodeId from, ClientAnswer answer);

 private:
  Node& node_;
  Surroundings& around_;
  const store::CommandIndex& index_;
  const ShardMapCache& groups_;
  const Liveness& liveness_;
  uint64_t last_id_;
  std::map<uint64_t, std::weak_ptr<Answers>> open_;
};

}  // namespace kvorum::server
