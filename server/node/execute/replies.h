// SPDX-License-Identifier: Apache-2.0
//
// What follows when a session gets a reply, wherever it was made, and how many replies a session
// can take.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server/node/execute/blocked_clients.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class Replies {
 public:
  Replies(Surroundings& around, Sessions& sessions, BlockedClients& blocked)
      : around_(around), sessions_(sessions), blocked_(blocked) {}

  // The reply to this request stands whole in the session's ReplyBuffer. `logged`: it comes from
  // applying the request's log entry.
  void End(Session& session, uint64_t sequence, bool logged = false);
  void Release(Session& session, uint32_t OpenRequests::* count);
  // Lets the sessions go on that are stalled for this reason.
  void Resume(Stall why);

  [[nodiscard]] bool GoesOn(const Session& session) const;
  [[nodiscard]] bool MustWait(const Session& session, uint64_t sequence) const;
  [[nodiscard]] size_t Allowed(const Session& session) const;

 private:
  [[nodiscard]] bool TakesMore(const Session& session) const;

  Surroundings& around_;
  Sessions& sessions_;
  BlockedClients& blocked_;
};

}  // namespace kvorum::server
