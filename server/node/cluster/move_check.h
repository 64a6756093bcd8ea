// SPDX-License-Identifier: Apache-2.0
//
// A node with a fixed id may move without naming any node that stays. Its data and configuration
// then look exactly like those of a copy. So it asks at the recorded addresses, once after its
// start: a copy finds its original there, and a moved node finds only the nodes that stayed.
#pragma once

#include <cstdint>
#include <vector>

#include "server/node/cluster/peer_survey.h"

namespace kvorum::server {

// The node's thread.
class MoveCheck {
 public:
  enum class Outcome : uint8_t {
    kOpen,
    kMoved,    // the recorded addresses are those of this node's cluster
    kCopy,     // the original of a node in cluster-nodes runs
    kUnknown,  // nobody answers there, or other nodes have moved too
  };

  MoveCheck(Surroundings& around, PeerSurvey& survey);

  // `recorded` grows while the log is replayed.
  [[nodiscard]] Outcome Tend(const std::vector<NodeAddress>& recorded);
  // The report is from a member of a cluster with this node's cluster id.
  void OnReport(const NodeReport& report);
  void CalledBy(NodeId id);

 private:
  Surroundings& around_;
  PeerSurvey& survey_;
  Index committed_at_start_;
  size_t asked_ = 0;
  Micros decide_at_ = 0;
  bool found_itself_ = false;  // only the spelling of its address has changed
  bool found_original_ = false;
  bool found_other_ = false;
  bool has_company_ = false;  // a node outside cluster-nodes knows the new address
};

}  // namespace kvorum::server
