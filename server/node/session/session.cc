// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/session.h"

#include "server/node/session/blocked_command.h"
#include "server/node/session/client_tracking.h"

namespace kvorum::server {

Session::Session() = default;
Session::~Session() = default;

}  // namespace kvorum::server
