// SPDX-License-Identifier: Apache-2.0
//
// Since when each session has waited for each cause. A timer runs until its own cause ends, also
// while the session is idle. So the requests behind one that has timed out fail at once, and the
// next outage gets its full time again.
#pragma once

#include <compare>
#include <cstdint>
#include <map>

#include "server/node/session/session.h"

namespace kvorum::server {

struct ParkCause {
  enum class Kind : uint8_t {
    kLeader,  // this shard has none that serves this node
    kEntry,   // this node must apply an entry first
    kSlot,    // no shard serves the slot
    kShard,   // another shard has no relay host, or has not confirmed a fence
  };
  Kind kind = Kind::kLeader;
  Branch shard = Branch();  // kShard

  friend auto operator<=>(const ParkCause&, const ParkCause&) = default;
};

class ParkTimers {
 public:
  // Starts the timer unless it runs, and returns when it was started.
  Micros Start(const Session& session, uint64_t sequence, ParkCause cause, Micros now) {
    const auto [it, is_new] = timers_[cause].try_emplace(&session);
    Timer& timer = it->second;
    const bool restarts = is_new || (timer.ended && timer.sequence != sequence);
    timer = {restarts ? now : timer.since, sequence};
    return timer.since;
  }
  // A request that still waits keeps its timer, so a cause that comes and goes cannot hold it for
  // ever.
  template <class HasEnded>
  void StopIf(const HasEnded& has_ended) {
    for (auto it = timers_.begin(); it != timers_.end();) {
      auto& [cause, timers] = *it;
      if (has_ended(cause)) {
        for (auto& [session, timer] : timers) timer.ended = true;
        std::erase_if(timers, [](const auto& one) {
          return !one.first->backlog.Contains(one.second.sequence);
        });
      }
      it = timers.empty() ? timers_.erase(it) : std::next(it);
    }
  }
  void Forget(const Session& session) {
    for (auto& [cause, timers] : timers_) timers.erase(&session);
  }

 private:
  struct Timer {
    Micros since = 0;
    uint64_t sequence = 0;  // of the newest request that has waited
    bool ended = false;
  };

  std::map<ParkCause, std::map<const Session*, Timer>> timers_;
};

}  // namespace kvorum::server
