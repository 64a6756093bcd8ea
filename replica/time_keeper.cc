// SPDX-License-Identifier: Apache-2.0
#include "replica/time_keeper.h"

#include <algorithm>
#include <cstdlib>

#include "replica/limits.h"
#include "store/entry/envelope.h"

namespace kvorum::replica {

namespace {

uint64_t AsMs(Micros us) { return static_cast<uint64_t>(std::abs(us)) / 1000; }

}  // namespace

// A suspended virtual machine may show its pause on one clock only. The lease may have run out
// meanwhile, and the log's time, which follows the boot clock, may be too early.
void TimeKeeper::CompareClocks(Now now) {
  const Micros boot_passed = now.boot_us - member_.now.boot_us;
  const Micros wall_passed = (now.wall_ms - member_.now.wall_ms) * 1000;
  const Micros differ = std::abs(wall_passed - boot_passed);
  if (differ <= kClockDisagreementUs) return;
  member_.core.DropLease();
  member_.stats.leases_dropped.Add();
  if (!member_.core.IsLeader()) return;
  member_.Tell("lease-dropped", {{"why", "clocks disagree"}});
  if (differ < kClockJumpUs) return;
  clock_.ForgetWalls(now.boot_us);
  time_checked_ = false;
  kept_time_at_ = now.boot_us;
}

void TimeKeeper::Heard(NodeId from, const raft::Heartbeat& beat) {
  const bool heard = member_.core.leader() == from && member_.core.term() == beat.term;
  if (heard && beat.log_ms != 0) clock_.Heard(beat.log_ms, member_.now.boot_us);
}

// A new leader compares the log's time with a majority's wall clocks before it serves. If it does
// not know that time, it takes it from the newest entry, when all entries before its term are
// applied.
void TimeKeeper::KeepTime(bool term_applied) {
  if (!member_.core.IsLeader()) {
    time_checked_ = false;
    kept_time_at_ = member_.now.boot_us;
    wrong_clocks_.clear();
    return;
  }
  const Micros passed = member_.now.boot_us - kept_time_at_;
  const bool known = clock_.known();
  if (time_checked_ && passed < member_.options.raft.heartbeat_us) return;
  if (!time_checked_) {
    const bool patient = passed < kWallToldHoldsUs;
    if (!known && !term_applied) return;
    if (!clock_.HearsEnough(member_.core, member_.now, patient)) return;
    if (!known) clock_.Set(member_.machine.log_time(), member_.now.boot_us);
  }
  kept_time_at_ = member_.now.boot_us;
  time_checked_ = true;
  const Micros moved = clock_.Correct(member_.core, member_.now);
  if (known && std::abs(moved) >= kWallWrongUs) {
    member_.Tell("time-jumps", {{moved > 0 ? "forward_ms" : "back_ms", AsMs(moved)}});
  }
  NameWrongClocks();
}

void TimeKeeper::NameWrongClocks() {
  for (const NodeId member : member_.core.configuration().Members()) {
    const std::optional<Micros> ahead = clock_.Ahead(member_.core, member, member_.now);
    if (!ahead) continue;
    const auto named = std::ranges::find(wrong_clocks_, member);
    if (named == wrong_clocks_.end() && std::abs(*ahead) >= kWallWrongUs) {
      wrong_clocks_.push_back(member);
      member_.Tell("clock-wrong", {{"node", member.value()},
                                   {*ahead > 0 ? "ahead_ms" : "behind_ms", AsMs(*ahead)}});
    } else if (named != wrong_clocks_.end() && std::abs(*ahead) <= kWallWrongUs / 2) {
      wrong_clocks_.erase(named);
      member_.Tell("clock-right", {{"node", member.value()}});
    }
  }
}

// When a key's deadline passes and nobody writes, an empty entry brings the log's time forward.
std::optional<Micros> TimeKeeper::PulseDueAt() const {
  const std::optional<UnixMs> deadline = member_.machine.next_deadline();
  if (!member_.core.IsReadyLeader() || !KnowsTime()) return std::nullopt;
  if (pulses_ == Pulses::kNone || (pulses_ == Pulses::kForReads && !overdue_met_))
    return std::nullopt;
  // Each entry removes some keys of another group.
  if (member_.machine.group().sweeps()) return member_.now.boot_us;
  if (!deadline) return std::nullopt;
  // The last entry had no room for all expired keys.
  if (*deadline <= member_.machine.log_time()) return member_.now.boot_us;
  const UnixMs away_ms = std::clamp<UnixMs>(*deadline - log_time(), 0, 3'600'000);
  const Micros passes = member_.now.boot_us + away_ms * 1000;
  return overdue_met_ ? passes : std::max(passes, pulsed_at_ + kPulseEveryUs);
}

void TimeKeeper::ProposePulse(bool needs_entry) {
  if (!member_.core.IsReadyLeader() || pulse_ > member_.machine.applied()) return;
  const std::optional<Micros> due = PulseDueAt();
  const bool expired = due && *due <= member_.now.boot_us;
  if (!expired && !needs_entry) return;
  const raft::ProposeResult result =
      member_.core.Propose(Payload(store::EnvelopeWriter().Finish(log_time(), 0)));
  if (const auto* at = std::get_if<raft::Proposed>(&result)) {
    pulse_ = at->index;
    pulsed_at_ = member_.now.boot_us;
    overdue_met_ = false;
    member_.stats.pulses_proposed.Add();
  }
}

}  // namespace kvorum::replica
