// SPDX-License-Identifier: Apache-2.0
//
// Streams this node's subscriber counts to the nodes that have asked for them: first all, then
// their changes (docs/decisions/0035-one-server.md).
#pragma once

#include <limits>
#include <map>
#include <optional>
#include <vector>

#include "server/node/cluster/liveness.h"
#include "server/node/context/surroundings.h"
#include "server/node/push/changed_counts.h"
#include "server/node/push/pubsub.h"

namespace kvorum::server {

// The node's thread.
class SubscriberFeed {
 public:
  SubscriberFeed(Surroundings& around, const Liveness& liveness, const PubSub& pubsub)
      : around_(around), liveness_(liveness), pubsub_(pubsub) {}

  void Changed(Subject subject, std::string_view name, int64_t change) {
    if (!streams_.empty()) unsent_.Add(subject, name, change);
  }
  // True: it begins a new stream.
  bool OnQuery(NodeId from, const SubscriberQuery& query);
  void OnLinkReset(NodeId peer);
  void Forget(NodeId peer) { streams_.erase(peer); }

  // Call it once a turn.
  void Send();
  // The next Send does not wait for further changes.
  void Hurry() { quiet_until_ = 0; }
  // The nodes that get the changes.
  [[nodiscard]] std::vector<NodeId> Readers() const;
  [[nodiscard]] Micros NextWakeup() const {
    return unsent_.empty() ? std::numeric_limits<Micros>::max() : quiet_until_;
  }

 private:
  struct Stream {
    uint64_t id = 0;
    uint64_t unanswered = 0;  // a round
    uint64_t sequence = 0;
    std::optional<PubSub::Cursor> unlisted = PubSub::Cursor();
  };

  [[nodiscard]] bool MayGoOn(NodeId to, const Stream& stream) const;
  void SendChanges(const std::string& counts);
  void SendPart(NodeId to, Stream& stream);

  Surroundings& around_;
  const Liveness& liveness_;
  const PubSub& pubsub_;
  std::map<NodeId, Stream> streams_;
  ChangedCounts unsent_;
  Micros quiet_until_ = 0;
};

}  // namespace kvorum::server
