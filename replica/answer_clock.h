// SPDX-License-Identifier: Apache-2.0
//
// The time in which an answer could have come. Time-outs that mean "the leader fell, or a message
// is lost" run on this clock. While nodes execute a long command, nobody can answer, and nothing is
// lost. So this clock then runs slowly:
//
//   - between two turns of this node that lie far apart: answers waited in its sockets
//   - for a while after another node has said that it is at a long command (server/net/busy_beat.h)
//
// The clock does not stand still. Otherwise a client whose answer is lost would wait for ever on a
// group that is always busy.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/time.h"

namespace kvorum::replica {

class AnswerClock {
 public:
  // `wake_us`: a node that waits for an answer begins a turn at least so often.
  AnswerClock(Micros now, Micros wake_us) : turned_at_(now), wake_us_(wake_us) {}

  void TurnBegins(Micros now) {
    const Micros passed = now - turned_at_;
    const bool slow = now < busy_until_ || passed > kLateWakes * wake_us_;
    parts_ += slow ? passed : passed * kBusyParts;
    turned_at_ = now;
  }
  // Another node whose answer may be needed is at a long command.
  void PeerIsBusy() { busy_until_ = turned_at_ + kLateWakes * wake_us_; }

  // A commit or a piece of a snapshot has come. Answers that are still missing then only wait in a
  // queue.
  void Progressed() { progressed_at_ = Now(); }
  // The next commit may need so much longer for these bytes: a slow disk or link moves 1 MB/s.
  [[nodiscard]] static Micros TimeFor(size_t bytes) { return static_cast<Micros>(bytes); }
  [[nodiscard]] Micros progressed_at() const { return progressed_at_; }

  // What this clock shows at `boot_us`, a moment of this turn.
  [[nodiscard]] Micros At(Micros boot_us) const {
    return parts_ / kBusyParts + boot_us - turned_at_;
  }
  [[nodiscard]] Micros Now() const { return At(turned_at_); }
  // The boot time of the next turn for something that ends when this clock shows `end`.
  [[nodiscard]] Micros WakeFor(Micros end) const {
    return turned_at_ + std::clamp<Micros>(end - Now(), kShortestWakeUs, wake_us_);
  }

 private:
  static constexpr Micros kBusyParts = 32;  // while nodes are busy, it runs so many times slower
  static constexpr Micros kLateWakes = 2;
  static constexpr Micros kShortestWakeUs = 1'000;

  Micros turned_at_;
  Micros wake_us_;
  Micros parts_ = 0;  // 1/32 of a microsecond
  Micros progressed_at_ = 0;
  Micros busy_until_ = 0;
};

}  // namespace kvorum::replica
