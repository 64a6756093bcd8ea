// SPDX-License-Identifier: Apache-2.0
//
// The subscribers of all nodes and shards: this node's own, and a copy of each other node's counts.
// A round of queries makes the copies exact (docs/decisions/0035-one-server.md).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/node/cluster/liveness.h"
#include "server/node/push/subscriber_feed.h"
#include "server/node/push/subscription_holds.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

// The node's thread.
class ClusterSubscribers final : public store::SubscriberView {
 public:
  // `start` is another number after each start of the node.
  ClusterSubscribers(Surroundings& around, const SlotOwnership& ownership,
                     const ShardMapCache& groups, const Liveness& liveness, Sessions& sessions,
                     PubSub& own, uint64_t start);

  // The last known counts.
  [[nodiscard]] uint64_t Subscribers(Subject subject, std::string_view name) const override;
  [[nodiscard]] std::vector<std::string_view> Names(Subject subject) const override;
  [[nodiscard]] uint64_t Receivers(std::string_view channel, bool shard) const override {
    return own_.Receivers(channel, shard) + ReceiversElsewhere(channel, shard);
  }
  [[nodiscard]] uint64_t ReceiversElsewhere(std::string_view channel, bool shard) const;
  [[nodiscard]] bool empty() const;
  // While it has a value, it gets all changes of these counts.
  [[nodiscard]] std::optional<ChangedCounts>& changes() { return changes_; }

  [[nodiscard]] SubscriptionHolds& holds() { return holds_; }

  // Whether this client sees the subscribers of other nodes.
  [[nodiscard]] bool AreShownTo(const Session& session) const;
  // Whether the counts have all subscriptions that were acknowledged before this request. With
  // kSoon, stall it as Stall::kCounts.
  enum class Exact : uint8_t { kYes, kSoon, kNo };
  [[nodiscard]] Exact MakeExact(Session& session, uint64_t sequence);
  static constexpr std::string_view kErrNotExact =
      "CLUSTERDOWN A node that may have subscribers does not answer";

  void OnQuery(NodeId from, const SubscriberQuery& query);
  // False: it is malformed.
  bool OnReport(NodeId from, SubscriberReport report);
  void OnLinkReset(NodeId peer);
  // Call it once a turn. True: stalled requests should ask again.
  bool Tend();
  [[nodiscard]] Micros NextWakeup() const;

 private:
  struct Copy {
    store::SubscriberCounts counts;
    Branch shard;
    uint64_t stream = 0;
    uint64_t next_sequence = 0;  // 0: the stream has not begun
    SubscriberReport answer;     // the newest
    std::optional<Micros> left_out_at;
  };

  void FollowMembers();
  void Ask(bool repeats);
  void Clear(Copy& copy);
  void Restart(Copy& copy);
  void Changed(Subject subject, std::string_view name, int64_t change) {
    if (changes_) changes_->Add(subject, name, change);
  }
  [[nodiscard]] bool IsGone(NodeId id, Branch shard, uint64_t round) const;
  bool Complete(uint64_t round);
  void CloseSubscribersOlderThan(uint64_t age_us);

  Surroundings& around_;
  const SlotOwnership& ownership_;
  const ShardMapCache& groups_;
  const Liveness& liveness_;
  Sessions& sessions_;
  const PubSub& own_;
  SubscriberFeed feed_;
  SubscriptionHolds holds_;
  std::map<NodeId, Copy> copies_;
  std::optional<ChangedCounts> changes_;
  uint64_t last_stream_;
  uint64_t asked_ = 0;  // the newest round
  uint64_t complete_ = 0;
  Micros tick_at_ = 0;
  bool wants_round_ = false;
  bool has_waiters_ = false;
  bool has_answers_ = false;   // in this turn
  bool is_relied_on_ = false;  // a PUBSUB has counted this node's subscribers
};

}  // namespace kvorum::server
