// SPDX-License-Identifier: Apache-2.0
//
// Limits how long clients are served in one turn, by the clock and in bytes of replies. Heartbeats,
// the disk and new clients wait for the end of the turn. A command is never interrupted.
// server/node/scheduling/scheduler.h decides which sessions get that time.
#pragma once

#include <cstddef>

#include "base/time.h"
#include "server/config/limits.h"

namespace kvorum::server {

class TurnBudget {
 public:
  // `clock` is the stopwatch's time. It need not be read for every command.
  void BeginTurn(Micros clock) {
    turn_ = {clock, 0};
    Worked(clock);
    BeginShare();
  }
  void BeginShare() { share_bytes_ = 0; }
  void Worked(Micros clock) {
    clock_ = clock;
    untimed_ = 0;
  }
  // Call it for a command that was not timed. True: there were so many that Worked is due.
  [[nodiscard]] bool NeedsClock() { return ++untimed_ > kMostUntimed; }
  [[nodiscard]] Micros last_reading() const { return clock_; }
  void Replied(size_t bytes) {
    turn_.bytes += bytes;
    share_bytes_ += bytes;
  }
  [[nodiscard]] bool TurnIsOver() const {
    return clock_ - turn_.from >= kTurnUs || turn_.bytes >= kTurnReplyBytes;
  }
  [[nodiscard]] bool ShareIsOver() const {
    return share_bytes_ >= kShareReplyBytes || TurnIsOver();
  }

 private:
  static constexpr size_t kMostUntimed = 32;

  struct Used {
    Micros from = 0;
    size_t bytes = 0;
  };
  Used turn_;
  size_t share_bytes_ = 0;
  size_t untimed_ = 0;  // commands since the last reading
  Micros clock_ = 0;    // the last reading
};

}  // namespace kvorum::server
