// SPDX-License-Identifier: Apache-2.0
//
// What running nodes do for `node-id auto` (server/startup/auto_id.h). Each step is an ordinary
// membership change. An extra is a member whose address is not in cluster-nodes.
//
// - An extra gives up its vote when it stops, and every node asks for its vote when it starts.
// - The leader removes extras that stay away.
// - A node that was removed starts again as a new one.
// - A seed of a later shard stays a learner of the shard before it, until RAFT SPLIT.
#pragma once

#include <optional>

#include "server/node/cluster/neighbours.h"

namespace kvorum::server {

// The node's thread.
class AutoMembers {
 public:
  AutoMembers(Surroundings& around, const Neighbours& neighbours, Micros now)
      : around_(around), neighbours_(neighbours), led_at_(now) {}

  // Call it once a turn.
  void Tend(bool caught_up, bool draining);
  void OnWish(NodeId from, VoteWish wish);

  // This node has a shard-number above 1, and the voters that it knows are of an earlier shard.
  [[nodiscard]] bool IsUnsplit() const;
  // This node has started as a learner, and asks to be promoted.
  [[nodiscard]] bool WantsVote() const;
  // This node stops, and should wait a little more for its demotion.
  [[nodiscard]] bool HoldsShutdown() const;
  [[nodiscard]] Micros NextWakeup() const;

 private:
  [[nodiscard]] bool IsExtra(NodeId id) const;
  // Whether this node votes, or may soon, as far as it knows.
  [[nodiscard]] bool MayVote() const;
  void Wish(bool vote);
  void ForgetSilentExtra();
  void StartAnewIfExcluded();

  Surroundings& around_;
  const Neighbours& neighbours_;
  Micros led_at_;  // when a leader was last known
  Micros next_step_at_ = 0;
  std::optional<Micros> stopping_since_;
  bool has_voted_ = false;  // since the start. An operator's later demotion then stands
  bool starts_anew_ = false;
};

}  // namespace kvorum::server
