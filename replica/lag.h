// SPDX-License-Identifier: Apache-2.0
//
// How far a follower is behind, in time: for how long it has lacked an entry that the leader has
// applied. The leader applies only what a majority has, so members that are all slow alike have no
// lag. The time of this member's own long commands does not count.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string_view>

#include "replica/context.h"

namespace kvorum::replica {

enum class LagCause : uint8_t { kNetwork, kDisk, kCpu };
inline constexpr std::array<std::string_view, 3> kLagCauses = {"network", "disk", "cpu"};
constexpr std::string_view NameOf(LagCause cause) { return kLagCauses[static_cast<size_t>(cause)]; }

class Lag {
 public:
  explicit Lag(const Context& member) : member_(member), turned_at_(member.now.boot_us) {}

  void TurnBegins();
  // On a leader, once a turn. The notices overtake entries that queue on a link.
  void TellFollowers();
  void LeaderHasApplied(Index index);
  // Once a turn. `awaited`: what this member is waiting for now.
  void TurnEnds(LagCause awaited);
  // The indexes that were told mean something else from now on.
  void Forget() { notices_.clear(); }

  [[nodiscard]] Micros us() const { return notices_.empty() ? 0 : clock_ - notices_.front().at; }
  // What this member has lately waited for most.
  [[nodiscard]] LagCause cause() const;
  // The leader would answer a read much sooner.
  [[nodiscard]] bool delays_reads() const { return delays_reads_; }
  // Committed entries queue for this member's processor, and a read would wait for all of them.
  [[nodiscard]] bool has_backlog() const { return has_backlog_; }
  // From kSevereLagUs on, until it is below kRecoveredLagUs. Clients should use another node.
  [[nodiscard]] bool is_severe() const { return is_severe_; }

 private:
  struct Notice {
    Index index;
    Micros at;
  };

  void MeasureBacklog();

  Context member_;
  std::deque<Notice> notices_;  // of entries that are not applied or not durable here
  Micros clock_ = 0;
  Micros turned_at_;
  Micros worked_us_ = 0;  // the thread's processor time at worked_at_
  Micros worked_at_ = 0;
  LagCause awaited_ = LagCause::kNetwork;
  std::array<Micros, kLagCauses.size()> waited_us_{};
  Notice sample_{};  // a commit index, and when it was known here
  bool has_backlog_ = false;
  bool delays_reads_ = false;
  bool is_severe_ = false;
  Index told_;
  Micros tell_at_ = 0;
};

}  // namespace kvorum::replica
