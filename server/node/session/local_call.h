// SPDX-License-Identifier: Apache-2.0
//
// The context for the handler of a local command (store/command/command.h).
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "server/node/session/session.h"

namespace kvorum::server {

class Node;

// The next step of a local command when its handler has returned.
namespace next {

// The handler has written the reply.
struct Reply {
  bool unmute = false;  // send it in spite of CLIENT REPLY OFF
  Position position{};  // the state that it shows
};
// Another part of the node has the command now, and replies later.
struct Later {};
// The command cannot be answered yet, and runs again. Nothing was written.
struct Again {
  Stall why;
};
// The leader executes `argv` instead. With `logged_as`, that is a write of the log.
struct AtLeader {
  std::vector<std::string> argv;
  const store::CommandRow* logged_as = nullptr;
};
// This request is dispatched instead, and executed here or elsewhere.
struct Instead {
  OwnedRequest request;
};

}  // namespace next

using Next = std::variant<next::Reply, next::Later, next::Again, next::AtLeader, next::Instead>;

}  // namespace kvorum::server

namespace kvorum::store {

struct LocalCall {
  server::Node& node;
  server::Session& session;
  Argv argv;
  const CommandRow& row;
  resp::Reply& reply;
  const uint64_t sequence = 0;        // of the request
  const bool mute = false;            // CLIENT REPLY OFF or SKIP: the client gets no reply
  const bool in_transaction = false;  // so it must not wait
  server::Next next{};
};

}  // namespace kvorum::store
