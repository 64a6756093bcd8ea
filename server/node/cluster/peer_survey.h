// SPDX-License-Identifier: Apache-2.0
//
// Finds out which node runs at an address, with RAFT INFO and RAFT NODES on its peer port. Unlike
// a link, these questions change nothing there, so they may go to a node of another cluster.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/node/context/surroundings.h"
#include "server/startup/node_replies.h"

namespace kvorum::server {

struct NodeReport {
  enum class State : uint8_t {
    kSilent,
    kUnresolved,  // DNS says that the host does not exist
    kStarting,    // a node that is no member of any cluster yet
    kMember,
  };
  NodeAddress asked;
  State state = State::kSilent;
  // Of a member:
  uint64_t cluster_id = 0;
  bool is_ready = false;
  std::optional<NodeAddress> first_seed = {};  // with node-id auto; older releases do not tell
  NodeAddress self = {};                       // its id, and the address in its own configuration
  std::vector<MemberRow> members = {};
};

// The node's thread.
class PeerSurvey {
 public:
  explicit PeerSurvey(Surroundings& around) : around_(around) {}

  // Does nothing while a question to this address is open, or was answered within `interval`.
  void Ask(const NodeAddress& address, Micros interval);
  [[nodiscard]] std::vector<NodeReport> TakeReports() { return std::exchange(reports_, {}); }

 private:
  void OnInfo(const Answer& answer);
  void OnNodes(NodeReport report, const Answer& answer);
  void Finish(NodeReport report);

  Surroundings& around_;
  std::map<std::pair<std::string, uint16_t>, Micros> answered_at_;  // by host and peer port
  std::vector<NodeReport> reports_;
};

}  // namespace kvorum::server
