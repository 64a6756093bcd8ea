// SPDX-License-Identifier: Apache-2.0
//
// Commands whose reply comes later: when enough followers have a write (WAIT), another node leads
// (RAFT TRANSFER), or a change of members is committed (RAFT ADD). Nothing else of their client
// runs meanwhile.
//
// Commands that wait for a key (BLPOP) work differently: they are executed again and again, see
// server/node/execute/blocked_clients.h.
#pragma once

#include <cstdint>
#include <functional>

#include <vector>
#include "base/time.h"
#include "resp/reply.h"
#include "server/node/execute/replies.h"
#include "server/node/session/local_call.h"
#include "server/node/session/session.h"

namespace kvorum::server {

struct Wait {
  enum class Answer : uint8_t {
    kNotYet,
    kReplied,
    kElsewhere,  // this node can no longer tell, so the command is decided again
  };
  // Called once a turn. `last`: the time is over or the client is gone, so kNotYet is not allowed.
  using Check = std::function<Answer(resp::Reply& reply, bool last)>;

  Session* session = nullptr;
  OwnedRequest request;
  Micros deadline = 0;  // 0: none
  Check check;
};

// The node's thread.
class WaitList {
 public:
  WaitList(Surroundings& around, Sessions& sessions, Replies& replies)
      : around_(around), sessions_(sessions), replies_(replies) {}

  // The reply comes when `check` writes one.
  void Begin(store::LocalCall& call, Micros deadline, Wait::Check check);
  void Begin(Session& session, OwnedRequest request, Micros deadline, Wait::Check check);
  // Once a turn.
  void Check();
  // Ends the wait as its deadline would, or with `reply` if that is an error. False: the session
  // does not wait.
  bool Unblock(Session& session, std::string_view reply);
  [[nodiscard]] Micros NextDeadline() const;  // the greatest Micros: none

 private:
  Surroundings& around_;
  Sessions& sessions_;
  Replies& replies_;
  std::vector<Wait> waits_;
};

}  // namespace kvorum::server
