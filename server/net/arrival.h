// SPDX-License-Identifier: Apache-2.0
//
// A client that has no session yet, on its way between threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "server/tls/channel.h"

namespace kvorum::server {

enum class PortKind : uint8_t;  // server/node/session/session.h

struct Arrival {
  int socket = -1;  // the receiver owns it
  PortKind kind{};
  std::unique_ptr<TlsChannel> tls = {};     // null: a plain client
  std::string input = {};                   // what came with the end of the handshake
  uint8_t answered = 0;                     // so many commands of `input` have got their reply
  std::optional<std::string> claimed = {};  // ProxyHeader::client, if it has sent that header
};

// What a new connection must send before its requests, in this order.
struct Preamble {
  bool proxy_header = false;
  bool tls = false;

  [[nodiscard]] bool empty() const { return !proxy_header && !tls; }
};

}  // namespace kvorum::server
