// SPDX-License-Identifier: Apache-2.0
//
// A session's command that waits for a key (server/node/execute/blocked_clients.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "replica/seams.h"
#include "server/node/session/session.h"

namespace kvorum::server {

struct BlockedCommand {
  enum class State : uint8_t {
    kWaiting,
    kTrying,  // its command is under way
    kAsking,  // for a read point
  };

  const store::CommandRow* row = nullptr;
  OwnedRequest request;
  std::vector<store::WatchedKey> keys;
  std::optional<std::string> group;  // of XREADGROUP
  bool claims = false;               // it takes idle entries, too
  // EXEC with these watched keys. Between the last entry that this node has applied and EXEC, there
  // may be more changes than the log's state remembers. Then EXEC does not know whether a watched
  // key is among them (store::kForgotten). This node sees all changes: it catches up, looks, and
  // sends EXEC again.
  bool exec = false;
  int tries = 0;
  Micros deadline = 0;  // 0: none. Once its time is over: when to look whether it can be answered.
  Micros timed_out_at = 0;  // as replica/answer_clock.h shows it
  Micros look_at = 0;       // see BlockedClients::LookAgain
  uint64_t ticket = 0;      // a smaller one came first
  // Of its latest request for a read point.
  replica::ReadTicket read_ticket = 0;
  State state = State::kTrying;
  bool checks_types = false;  // its first read point has not come yet
  bool is_current = false;  // its last try has read this node's state, so all later states are new
  bool again = false;       // one of its keys got something while it tried
  bool waited = false;      // at least once, for an element or for a leader
  bool is_queued = false;   // it has a place at the leader, or gets one when the link is up
  bool given_up = false;    // it gets CLUSTERDOWN instead of another try
  std::string end;          // not empty: the reply if the command under way finds nothing
};

}  // namespace kvorum::server
