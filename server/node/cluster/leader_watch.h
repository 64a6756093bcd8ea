// SPDX-License-Identifier: Apache-2.0
//
// The leadership of this node's shard over time, as far as clients are concerned.
//
//   election   no leader for a moment: commands wait, and the last leader is still named
//   cut off    no leader for election-park-timeout, or one that does not hear this node: the node
//              stops naming a leader, and lets its clients go (server/node/dispatch/farewell.h)
//   step-down  this node has led, and all nodes have just published +switch-master
//
// At +switch-master some Sentinel clients close their connections to the old leader, and resend
// what is unanswered. So during a step-down their writes wait here, until a close would have
// arrived.
#pragma once

#include <limits>
#include <tuple>

#include "server/node/cluster/liveness.h"

namespace kvorum::server {

// The node's thread.
class LeaderWatch {
 public:
  LeaderWatch(Surroundings& around, const Liveness& liveness, Micros now)
      : around_(around), liveness_(liveness), led_at_(now) {}

  // True: the term or the leader has changed since the last call, or whether this node serves or is
  // heard.
  bool Look();
  // True once, when the step-down's time is over.
  bool EndStepDown();

  // 0: none since the start.
  [[nodiscard]] NodeId last_leader() const { return last_leader_; }
  // The same, but 0 while this node is cut off.
  [[nodiscard]] NodeId NamedLeader() const { return cut_off_ ? NodeId() : last_leader_; }
  // For a node that reports itself as a replica: the last leader, unless that was this node.
  [[nodiscard]] NodeId Followed() const {
    return last_leader_ == around_.config().node_id ? NodeId() : last_leader_;
  }
  // For a node that is cut off: a voter that it does not hear, and that may be on the majority's
  // side. They take turns, because one may be down. 0: there is none.
  [[nodiscard]] NodeId GuessServingNode() const;
  [[nodiscard]] bool cut_off() const { return cut_off_; }
  // The node is cut off, and another one may serve its clients.
  [[nodiscard]] bool dismisses() const { return dismisses_; }
  [[nodiscard]] bool steps_down() const { return step_down_until_ != kNever; }
  [[nodiscard]] Micros step_down_until() const { return step_down_until_; }
  // How long a command may wait for a leader now.
  [[nodiscard]] Micros ParkTimeout() const;

 private:
  static constexpr Micros kNever = std::numeric_limits<Micros>::max();

  void SetCutOff(bool cut_off);

  Surroundings& around_;
  const Liveness& liveness_;
  std::tuple<Term, NodeId, bool, bool> seen_;
  NodeId last_leader_;
  Micros led_at_;          // when this node last knew a leader
  Micros refused_at_ = 0;  // when a majority last refused connections
  bool cut_off_ = false;
  bool dismisses_ = false;
  Micros step_down_until_ = kNever;
};

}  // namespace kvorum::server
