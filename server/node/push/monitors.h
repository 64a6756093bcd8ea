// SPDX-License-Identifier: Apache-2.0
//
// MONITOR: clients that see the commands of this node's other clients, one line for each.
//
//   +1339518083.107412 [0 127.0.0.1:60866] "SET" "user:1" "a\x00b"
//   +1339518083.108530 [0 lua] "GET" "user:1"                        called by a script
//
// Passwords are hidden, and commands of administrators are not shown. A client that does not read
// its lines is closed at output-hard-limit, like any other.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/node/session/session.h"
#include "store/command/command.h"

namespace kvorum::server {

class Monitors {
 public:
  void Add(Session& session) { sessions_[session.id] = &session; }
  void Remove(const Session& session) { sessions_.erase(session.id); }
  [[nodiscard]] bool Has(const Session& session) const { return sessions_.contains(session.id); }
  [[nodiscard]] bool empty() const { return sessions_.empty(); }
  // By id.
  [[nodiscard]] const std::map<uint64_t, Session*>& sessions() const { return sessions_; }

  // `address` is the client's, or "lua". `at_us` counts from 1970.
  static std::string Line(int64_t at_us, uint8_t database, std::string_view address,
                          store::Argv argv);

 private:
  std::map<uint64_t, Session*> sessions_;
};

}  // namespace kvorum::server
