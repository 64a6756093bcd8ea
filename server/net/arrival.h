// SPDX-License-Identifier: Apache-2.0
//
// A client that has no session yet, on its way between threads.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/tls/channel.h"

namespace kvorum::server {

enum class PortKind : uint8_t;  // server/node/session/session.h

struct Arrival {
  int socket = -1;  // the receiver owns it
  PortKind kind{};
  std::unique_ptr<TlsChannel> tls = {};  // null: a plain client
  std::string input = {};                // what came with the end of the handshake
  uint8_t answered = 0;                  // so many commands of `input` have got their reply
};

}  // namespace kvorum::server
