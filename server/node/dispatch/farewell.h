// SPDX-License-Identifier: Apache-2.0
//
// How a node parts from its clients: when it stops, is cut off, lags, or was removed.
#pragma once

#include <cstddef>

#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class Farewell {
 public:
  Farewell(Surroundings& around, Sessions& sessions, const Neighbours& neighbours,
           const LeaderWatch& leader, BlockedClients& blocked)
      : around_(around),
        sessions_(sessions),
        neighbours_(neighbours),
        leader_(leader),
        blocked_(blocked) {}

  // The node stops. Hands leadership on if a follower can take it. Idempotent.
  void BeginDrain();
  [[nodiscard]] bool draining() const { return draining_; }
  void PayRedirect(Session& session);
  // The hand-over has ended. Recent clients were told where to go, or a short time has passed.
  [[nodiscard]] bool IsOver() const;
  void SendAway();
  // Call it once a turn.
  void DismissIfStale();
  // The session's command has got CLUSTERDOWN.
  void Refused(Session& session);

 private:
  Surroundings& around_;
  Sessions& sessions_;
  const Neighbours& neighbours_;
  const LeaderWatch& leader_;
  BlockedClients& blocked_;
  bool draining_ = false;
  bool dismisses_ = false;     // as LeaderWatch said at the last look
  size_t redirects_owed_ = 0;  // sessions
  Micros redirect_until_ = 0;  // they are waited for until then
  Micros dismiss_at_ = 0;      // 0: this node is not cut off, and does not lag
};

}  // namespace kvorum::server
