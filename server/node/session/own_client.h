// SPDX-License-Identifier: Apache-2.0
//
// A client inside the node. So a follower's own command reaches the leader like any other.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class OwnClient {
 public:
  OwnClient(Surroundings& around, Sessions& sessions) : around_(around), sessions_(sessions) {
    session_.source = Source::kOwnCommands;
    session_.kind = PortKind::kProxy;
    session_.authenticated = true;
    Sessions::NeverFlush(session_);
  }

  // A leader is known, and this node has applied the client's last command.
  [[nodiscard]] bool IsReady() const {
    return !session_.Owed() && !session_.HasWork() &&
           around_.machine().applied() >= session_.last_write &&
           around_.member().core().leader() != NodeId();
  }
  [[nodiscard]] std::string TakeReply() {
    if (session_.output.starts_with('+')) send_at_ = 0;
    return std::exchange(session_.output, {});
  }
  // Does nothing within a second after a command that has failed.
  void SendIfDue(std::vector<std::string> argv, store::Opcode form = store::kNoOpcode) {
    if (around_.now().boot_us < send_at_) return;
    send_at_ = around_.now().boot_us + kAgainUs;
    sessions_.PutBack(
        session_, {.argv = std::move(argv), .sequence = ++session_.last_sequence, .form = form});
  }

 private:
  static constexpr Micros kAgainUs = 1'000'000;

  Surroundings& around_;
  Sessions& sessions_;
  Session session_;
  Micros send_at_ = 0;
};

}  // namespace kvorum::server
