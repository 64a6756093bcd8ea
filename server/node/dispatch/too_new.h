// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "server/node/session/session.h"
#include "store/command/index.h"

namespace kvorum::server {

// For a command that does not exist yet. It begins with an older release's error, by which clients
// detect a missing command.
inline void ReplyTooNew(const store::CommandRow& row, const Request& request, resp::Reply& reply) {
  std::string line;
  resp::Reply unknown(&line, request.protocol);
  store::ReplyUnknownCommand(request.argv, unknown);
  reply.Error(line.substr(1, line.find('\r') - 1) + "(it needs feature level " +
              std::to_string(row.level) + ", and the upgrade is held or unfinished)");
}

}  // namespace kvorum::server
