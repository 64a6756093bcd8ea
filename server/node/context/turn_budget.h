// SPDX-License-Identifier: Apache-2.0
//
// Limits how long clients are served in one turn, and how much one session gets before the next.
// Heartbeats, the disk and new clients wait for the end of the turn. A command is never
// interrupted. A long one uses up the turn, and the rest of its pipeline waits for the next turn.
#pragma once

#include <cstddef>
#include <optional>

#include "base/time.h"
#include "server/config/limits.h"

namespace kvorum::server {

class TurnBudget {
 public:
  // `clock` is the stopwatch's time. It need not be read for every command.
  void BeginTurn(Micros clock) {
    turn_ = {clock, 0};
    clock_ = clock;
    BeginShare();
  }
  void BeginShare() {
    share_ = {clock_, 0};
    commands_ = 0;
    fresh_until_ = kStale;
  }
  void Command() { ++commands_; }
  void Worked(Micros clock) {
    clock_ = clock;
    fresh_until_ = commands_ + 2;
  }
  // The last reading, if no command of this share has run since. In a pipeline of reads, the end of
  // one is then the start of the next, which saves half of the readings.
  [[nodiscard]] std::optional<Micros> FreshClock() const {
    return commands_ < fresh_until_ ? std::optional(clock_) : std::nullopt;
  }
  void Replied(size_t bytes) {
    turn_.bytes += bytes;
    share_.bytes += bytes;
  }
  [[nodiscard]] bool TurnIsOver() const {
    return clock_ - turn_.from >= kTurnUs || turn_.bytes >= kTurnReplyBytes;
  }
  [[nodiscard]] bool ShareIsOver() const {
    return commands_ >= kCommandsPerTurn || clock_ - share_.from >= kShareUs ||
           share_.bytes >= kShareReplyBytes || TurnIsOver();
  }

 private:
  static constexpr size_t kStale = 0;

  struct Used {
    Micros from = 0;
    size_t bytes = 0;
  };
  Used turn_;
  Used share_;
  size_t commands_ = 0;          // in this share
  size_t fresh_until_ = kStale;  // as a value of commands_
  Micros clock_ = 0;             // the last reading
};

}  // namespace kvorum::server
