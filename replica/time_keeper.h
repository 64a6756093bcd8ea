// SPDX-License-Identifier: Apache-2.0
//
// Keeps the log's time on one member (replica/log_clock.h has the arithmetic). A follower takes it
// from heartbeats. A leader compares it with the wall clocks of a majority, names clocks that are
// wrong, and proposes time pulses, so that keys expire while nobody writes.
#pragma once

#include <optional>
#include <vector>

#include "replica/context.h"
#include "replica/log_clock.h"

namespace kvorum::replica {

class TimeKeeper {
 public:
  explicit TimeKeeper(const Context& member) : member_(member) {}

  // Call it before the member takes `now` as the time of its turn.
  void CompareClocks(Now now);
  // Call it after the core has seen the heartbeat.
  void Heard(NodeId from, const raft::Heartbeat& beat);
  // Once a turn. `term_applied`: an entry of the present term is applied.
  void KeepTime(bool term_applied);

  // Each pulse takes space on the disks. Without space, keys expire only for a read that meets
  // them.
  enum class Pulses : uint8_t { kAll, kForReads, kNone };
  void AllowPulses(Pulses pulses) { pulses_ = pulses; }
  // Proposes a pulse if one is due, or if the caller `needs_entry`.
  void ProposePulse(bool needs_entry);
  [[nodiscard]] std::optional<Micros> PulseDueAt() const;
  // The leader or the term has changed, so the last pulse may never be committed.
  void ForgetPulse() { pulse_ = Index(); }
  // A read has met an expired key, and the pulse for it is neither proposed nor asked for.
  [[nodiscard]] bool overdue_met() const { return overdue_met_; }
  void set_overdue_met(bool met) { overdue_met_ = met; }

  // replica/member.h describes these three.
  [[nodiscard]] bool KnowsTime() const {
    return clock_.known() && (time_checked_ || !member_.core.IsLeader());
  }
  [[nodiscard]] UnixMs log_time() const {
    return clock_.known() ? clock_.At(member_.now.boot_us) : member_.machine.log_time();
  }
  [[nodiscard]] UnixMs wall_ahead_ms() const {
    return clock_.known() ? member_.now.wall_ms - log_time() : 0;
  }

 private:
  void NameWrongClocks();

  Context member_;
  LogClock clock_;
  bool time_checked_ = false;  // this leader has compared the log's time with a majority's clocks
  // When the log's time was last corrected. Before the first correction: when this member last did
  // not lead.
  Micros kept_time_at_ = 0;
  std::vector<NodeId> wrong_clocks_;  // members whose wrong clock was reported
  Index pulse_;                       // the newest time pulse proposed
  Micros pulsed_at_ = 0;              // when
  Pulses pulses_ = Pulses::kAll;
  bool overdue_met_ = false;  // by a read, since the last pulse
};

}  // namespace kvorum::replica
