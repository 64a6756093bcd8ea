// SPDX-License-Identifier: Apache-2.0
#include "server/node/session/session.h"

#include "server/node/session/blocked_command.h"
#include "server/node/session/client_tracking.h"

namespace kvorum::server {

Session::Session() = default;
Session::~Session() = default;

std::string& Session::ReplyBuffer() { return blocked == nullptr ? output : blocked->reply; }

OwnedRequest Own(const Request& request) {
  return {.argv = {request.argv.begin(), request.argv.end()},
          .database = request.database,
          .protocol = request.protocol,
          .mute = request.mute,
          .sequence = request.sequence,
          .form = request.form};
}

}  // namespace kvorum::server
