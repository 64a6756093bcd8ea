// SPDX-License-Identifier: Apache-2.0
//
// A client of a proxy port learns that it has subscribed or unsubscribed only when the other nodes
// count the change, so that a later PUBLISH has the right reply at any of them. The change itself
// takes effect at once. Only the client's output is held, so messages stay behind the reply.
//
// The changes of one turn share a round trip. A node that misses a round's deadline is not waited
// for again until it answers.
#pragma once

#include <deque>
#include <limits>
#include <set>

#include "server/node/push/subscriber_feed.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

// The node's thread.
class SubscriptionHolds {
 public:
  // `start` is another number after each start of the node.
  SubscriptionHolds(Surroundings& around, const ShardMapCache& groups, Sessions& sessions,
                    SubscriberFeed& feed, uint64_t start)
      : around_(around), groups_(groups), sessions_(sessions), feed_(feed), last_round_(start) {}

  // Call it before the change. False: an earlier round still holds the session. Stall it as
  // Stall::kCounts, because a steady flow of changes would otherwise hold its output for ever.
  [[nodiscard]] bool TryHold(Session& session);

  void OnSync(NodeId from, const SubscriberSync& sync);
  void OnLinkReset(NodeId peer);
  // Call it once a turn, after SubscriberFeed::Send. True: it has released sessions.
  bool Tend();
  [[nodiscard]] Micros NextWakeup() const {
    if (!joining_.empty()) return 0;
    return rounds_.empty() ? std::numeric_limits<Micros>::max() : rounds_.front().deadline;
  }

 private:
  struct Round {
    uint64_t number = 0;
    Micros deadline = 0;
    std::set<uint64_t> sessions;  // their ids
    std::set<NodeId> awaited{};
  };

  void BeginRound();

  Surroundings& around_;
  const ShardMapCache& groups_;
  Sessions& sessions_;
  SubscriberFeed& feed_;
  uint64_t last_round_;
  std::set<uint64_t> joining_;  // the sessions of the next round
  std::deque<Round> rounds_;
  std::set<NodeId> late_;
};

}  // namespace kvorum::server
