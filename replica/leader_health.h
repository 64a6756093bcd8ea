// SPDX-License-Identifier: Apache-2.0
//
// Whether this leader is healthy enough to lead. A dead leader is replaced by an election, and one
// that hears no majority steps down (CheckQuorum, thesis 6.2). But a sick leader still sends
// heartbeats, so nobody votes against it, and all clients wait for it. The member sees two signs in
// itself:
//
//   disk   a save is not durable an election timeout after it was given to the disk
//   loop   turns begin late again and again. Lateness over half a heartbeat adds up, half an
//          election timeout at most for each turn, and a quarter of the passing time is taken
//          off. More than an election timeout is too much: one long pause is no sign, four
//          short ones are. A turn that is late because of a long command does not count.
//
// A slow link shows only in a comparison (server/node/cluster/link_check.h).
//
// A sick leader hands its leadership to a healthy follower, if there is one.
#pragma once

#include <deque>
#include <optional>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"

namespace kvorum::replica {

class LeaderHealth {
 public:
  enum class Sickness : uint8_t { kNone, kDisk, kLoop, kLink };

  explicit LeaderHealth(Micros heartbeat_us) : heartbeat_us_(heartbeat_us) {}

  // A turn begins, or continues, that was due at `due` (boot time). Each due time counts once.
  // `worked`: the processor time that the thread has used since the last call.
  void TurnBegins(Micros now, Micros due, Micros election_timeout_us, Micros worked = 0);
  // A large save gets the time that a slow disk needs for its bytes.
  void Saving(BatchNumber number, Micros now, size_t bytes = 0) {
    saves_.push_back({number, now + static_cast<Micros>(bytes / kSlowDiskBytesPerUs)});
  }
  void Persisted(BatchNumber number);

  [[nodiscard]] Sickness Judge(Micros now, Micros election_timeout_us) const;
  // How long the oldest unfinished save has taken so far. 0: there is none.
  [[nodiscard]] Micros disk_waits(Micros now) const;
  [[nodiscard]] Micros starved() const { return starved_us_; }
  // Forgets all lateness so far.
  void Forgive() { starved_us_ = 0; }

 private:
  static constexpr size_t kSlowDiskBytesPerUs = 20;  // 20 MB/s

  struct UnderWay {
    BatchNumber number;
    Micros at;
  };

  Micros heartbeat_us_;
  std::deque<UnderWay> saves_;  // number ascends
  Micros last_turn_ = 0;
  Micros last_due_ = 0;
  Micros starved_us_ = 0;
};

[[nodiscard]] std::string_view NameOf(LeaderHealth::Sickness sickness);

}  // namespace kvorum::replica
