// SPDX-License-Identifier: Apache-2.0
//
// Tells the leader's queues which clients of this node wait (server/node/execute/waiter_queues.h).
// While the link is up, the leader says when they are next. Otherwise this node's state does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "server/config/limits.h"
#include "server/node/context/surroundings.h"
#include "server/node/session/request.h"

namespace kvorum::server {

class WaiterQueues;

// The node's thread.
class WaiterLink {
 public:
  // `queues` are this node's, for when it leads.
  WaiterLink(Surroundings& around, WaiterQueues& queues) : around_(around), queues_(queues) {}

  [[nodiscard]] bool is_up() const { return leader_ != NodeId(); }
  // Call it once a turn. True: it has gone down, or is up again and knows no waiter.
  [[nodiscard]] bool Look();
  // The peer has forgotten the waiters, or a message to it may be lost.
  void Renew(NodeId peer) { must_renew_ |= peer == leader_; }
  // This node has held up the leader's writes. The link stays down for some time.
  void Rest() { rests_until_ = around_.now().boot_us + kRestUs; }

  // These do nothing while the link is down.
  void Waits(uint64_t client, const OwnedRequest& request) {
    Tell({client, request.database, request.argv});
  }
  void Left(uint64_t client) { Tell({client}); }
  // Before the turn's forwarded commands.
  void Send();
  [[nodiscard]] bool WantsTurn() const { return !news_.items.empty(); }

 private:
  static constexpr Micros kRestUs = 5'000'000;

  [[nodiscard]] NodeId UsableLeader() const;
  void Tell(Waiters::Item item);
  void Deliver();

  Surroundings& around_;
  WaiterQueues& queues_;
  NodeId leader_;  // 0: the link is down
  Waiters news_;   // not sent yet
  size_t bytes_ = 0;
  Micros rests_until_ = 0;
  bool must_renew_ = false;
};

}  // namespace kvorum::server
