// SPDX-License-Identifier: Apache-2.0
//
// Runs a command with store::Scope::kAllClients at the other nodes of all shards, and for them. An
// operator needs these commands most in an outage, so nothing waits long for a node that does not
// answer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/node/cluster/liveness.h"
#include "server/node/context/surroundings.h"
#include "server/node/topology/slot_ownership.h"
#include "store/command/index.h"

namespace kvorum::server {

class Node;

// The node's thread.
class ClientSurvey {
 public:
  struct Answers {
    std::set<NodeId> awaited;
    std::set<NodeId> missed;                // without a reply so far, awaited or not
    bool misses_unknown = false;            // this node does not know all others
    std::map<NodeId, std::string> replies;  // in RESP2, and no errors
    // AskAllSinceNow: the nodes that have yet to tell their clock, and what they get then.
    std::set<NodeId> untimed;
    std::vector<std::string> argv;
  };

  // `start` differs for each start of the node. `node` is only handed on, to the commands.
  ClientSurvey(Node& node, Surroundings& around, const store::CommandIndex& index,
               const SlotOwnership& ownership, const ShardMapCache& groups,
               const Liveness& liveness, uint64_t start)
      : node_(node),
        around_(around),
        index_(index),
        ownership_(ownership),
        groups_(groups),
        liveness_(liveness),
        last_id_(start) {}

  // Whether this client's commands concern more than this node.
  [[nodiscard]] bool ReachesOthers(const Session& session) const;
  // Whether a command runs for another node's survey.
  [[nodiscard]] static bool IsAsker(const Session& session) {
    return session.source == Source::kOwnCommands;
  }
  // When the caller should do without the awaited answers.
  [[nodiscard]] Micros Deadline() const;

  // The result fills up as long as the caller keeps it. A silent node is asked too, because it may
  // only be paused, but it is not awaited.
  [[nodiscard]] std::shared_ptr<Answers> Ask(std::set<NodeId> nodes, store::Argv argv);
  [[nodiscard]] std::shared_ptr<Answers> AskAll(store::Argv argv);
  // For a command whose time counts from now, however late it arrives. Each node first tells its
  // boot clock, and then gets the command with that reading as a further argument.
  [[nodiscard]] std::shared_ptr<Answers> AskAllSinceNow(store::Argv argv);

  // The nodes that have yet to get such a command count as done. A later one has ended its effect.
  void WithdrawTimed();

  void OnQuery(NodeId from, const ClientQuery& query);
  void OnAnswer(NodeId from, ClientAnswer answer);

 private:
  [[nodiscard]] std::set<NodeId> Others() const;
  [[nodiscard]] bool KnowsAll() const;

  Node& node_;
  Surroundings& around_;
  const store::CommandIndex& index_;
  const SlotOwnership& ownership_;
  const ShardMapCache& groups_;
  const Liveness& liveness_;
  uint64_t last_id_;
  std::map<uint64_t, std::weak_ptr<Answers>> open_;
};

}  // namespace kvorum::server
