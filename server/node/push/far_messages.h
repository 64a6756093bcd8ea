// SPDX-License-Identifier: Apache-2.0
//
// Sends what an entry publishes to the nodes of other shards, which do not apply that entry:
// messages of scripts, and keyspace notifications for nodes with proxy-all-events.
//
// The node that has proposed the entry sends them, even if it no longer leads. So each is sent
// once, and is lost only if that node or a link fails.
#pragma once

#include <deque>
#include <set>
#include <vector>

#include "server/node/cluster/group_map.h"

namespace kvorum::server {

// The node's thread.
class FarMessages {
 public:
  FarMessages(Surroundings& around, const GroupMap& groups) : around_(around), groups_(groups) {}

  // Call it when the leader changes.
  void FollowLeadership();
  // Call these while the entry `message.seen` is applied.
  void SendMessage(const Published& message);
  void SendEvent(const Published& event);
  // For an event that no entry has caused.
  void SendToListeners(Published event);
  // Call it once a turn.
  void FollowSplit();
  [[nodiscard]] bool has_listeners() const { return !groups_.event_listeners().empty(); }

 private:
  [[nodiscard]] bool HasProposed(Index index) const;
  void Send(NodeId to, const Published& message);

  Surroundings& around_;
  const GroupMap& groups_;
  std::deque<Term> led_;  // the last terms in which this process has led
  // During a split, the nodes of the new shard get no entries. If it fails, they get them all. So
  // their messages wait for its outcome.
  std::vector<NodeId> founders_;
  std::vector<Published> withheld_;
  size_t withheld_bytes_ = 0;
};

}  // namespace kvorum::server
