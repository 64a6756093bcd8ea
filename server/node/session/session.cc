// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/session.h"

#include "server/node/session/blocked_command.h"
#include "server/node/session/client_tracking.h"

namespace kvorum::server {

Session::Session() = default;
Session::~Session() = default;

bool Session::Waits() const {
  return (stall == Stall::kWait && (blocked == nullptr || blocked->waited)) || across.blocked;
}

bool Session::CountsAsBlocked() const {
  return (Waits() || stall == Stall::kPaused) && !remote.IsFenced() && !closed();
}

}  // namespace kvorum::server
