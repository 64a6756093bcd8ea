// SPDX-License-Identifier: Apache-2.0
//
// When a leader gives its leadership away (thesis 3.10), and to which follower. There are three
// reasons: somebody asks for it, the leader is sick (replica/leader_health.h), or another voter has
// a higher rank. Members rank first by their fitness, and then by their priority
// (docs/decisions/0048-fit-to-lead.md). A new leader serves nothing until it has committed an
// entry, so no automatic transfer begins unless a majority is known to have space for that.
#pragma once

#include <optional>
#include <string_view>

#include "replica/context.h"
#include "replica/disk_room.h"
#include "replica/leader_health.h"
#include "replica/shard_space.h"

namespace kvorum::replica {

class HandOver {
 public:
  HandOver(const Context& member, LeaderHealth& health, const DiskRoom& disk,
           const ShardSpace& space)
      : member_(member), health_(health), disk_(disk), space_(space) {}

  // Sets the rank that this member announces, and notes how late a leader's turn is.
  void TurnBegins();
  void Elected();
  // A follower wakes up then, even if it hears nothing, to see whether it is late.
  [[nodiscard]] Micros NextWakeup() const { return due_; }

  // `why` is for the event log. False: the core refuses.
  bool Begin(NodeId target, std::string_view why);
  // Once a turn, on a leader that serves.
  void BeginIfSick();
  void BeginIfWished();
  void BeginAsSick(LeaderHealth::Sickness sickness);
  // A member that has just started may win an election long before it can serve.
  void BeginIfReplayIsLong();

 private:
  // This leader's disk against the others', for all entries that the log had at its beginning.
  struct Race {
    Index goal;
    Micros began;
    std::optional<Micros> committed_at;
  };

  [[nodiscard]] raft::Fitness JudgeFitness();
  void SteppedAside();
  [[nodiscard]] bool DiskIsOutrun();
  [[nodiscard]] bool IsStarved();
  Micros WorkedSinceLastAsked();
  [[nodiscard]] NodeId WellFollower(LeaderHealth::Sickness sickness) const;

  Context member_;
  LeaderHealth& health_;
  const DiskRoom& disk_;
  const ShardSpace& space_;
  Micros had_room_at_ = member_.now.boot_us;
  Micros turned_at_ = member_.now.boot_us;
  Micros due_ = member_.now.boot_us;
  Micros starved_us_ = 0;  // as a follower
  Micros worked_us_ = 0;   // processor time of this thread, read at worked_asked_at_
  Micros worked_asked_at_ = 0;
  Micros hand_over_from_ = 0;  // a sick leader does not try to hand over before
  Micros wished_from_ = 0;     // a leader with a lower priority does not try to hand over before
  std::optional<Race> race_;
  Micros sick_until_ = 0;  // this member announces priority 0 until then
};

}  // namespace kvorum::replica
