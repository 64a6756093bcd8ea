// SPDX-License-Identifier: Apache-2.0
//
// Whether this node has caught up with its shard: it has applied a read index of the leader since
// it started, received a snapshot or was cut off. The commit index in a heartbeat cannot show that,
// because the leader lowers it to what the follower has. Ordinary lag changes nothing.
#pragma once

#include <variant>

#include "server/node/context/surroundings.h"

namespace kvorum::server {

// The node's thread.
class CatchUp {
 public:
  explicit CatchUp(Surroundings& around) : around_(around) {}

  // Call it once a turn.
  void Look(bool cut_off) {
    replica::Member& member = around_.member();
    if (cut_off || member.takes_snapshot()) {
      done_ = false;
      ticket_ = 0;
    } else if (member.core().IsLeader()) {
      done_ |= member.KnowsFeatureLevel();
    } else if (!done_ && ticket_ == 0) {
      const replica::ReadStart start = member.StartRead();
      if (const auto* later = std::get_if<replica::ReadLater>(&start)) ticket_ = later->ticket;
    }
  }
  void ReadsReady(replica::ReadTicket up_to) { done_ |= ticket_ != 0 && ticket_ <= up_to; }
  void ReadsLost() { ticket_ = 0; }

  [[nodiscard]] bool done() const { return done_ && around_.machine().meets_minimum(); }
  // The shard itself is below the minimum, and not only this node's replay.
  [[nodiscard]] bool AwaitsConversion() const {
    return done_ && !around_.machine().meets_minimum();
  }

 private:
  Surroundings& around_;
  replica::ReadTicket ticket_ = 0;  // 0: no read index was asked for
  bool done_ = false;
};

}  // namespace kvorum::server
