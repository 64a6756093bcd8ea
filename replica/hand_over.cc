// SPDX-License-Identifier: Apache-2.0
#include "replica/hand_over.h"

#include <algorithm>
#include <string>
#include <utility>

#include "replica/limits.h"

namespace kvorum::replica {

namespace {

// A leader tries to hand over once in so many election timeouts at most.
constexpr Micros kHandOverEvery = 10;
// After sickness a member announces priority 0 for this long.
constexpr Micros kConvalescenceUs = 60'000'000;
// Equal disks fill up together, and a member that has just started has not measured its own. In
// this time, the followers have measured and have told.
constexpr Micros kFullDiskPatienceUs = 600'000;
// The thread's processor time is read so many times in a heartbeat interval at most.
constexpr Micros kWorkedPerHeartbeat = 8;

}  // namespace

// A leader's slowness needs the stronger evidence of LeaderHealth.
raft::Fitness HandOver::JudgeFitness() {
  const bool is_slow =
      IsStarved() || member_.now.boot_us < sick_until_ || !member_.machine.meets_minimum();
  if (disk_.full()) return raft::Fitness::kFull;
  return is_slow && !member_.core.IsLeader() ? raft::Fitness::kSlow : raft::Fitness::kFit;
}

void HandOver::TurnBegins() {
  const bool is_fuller = member_.core.IsLeader() && disk_.full() &&
                         space_.CertainOf(member_.core.id()) < space_.certain();
  if (!is_fuller) had_room_at_ = member_.now.boot_us;
  const raft::Fitness fitness = JudgeFitness();
  member_.core.SetPriority(fitness == raft::Fitness::kFit ? member_.options.raft.priority : 0,
                           fitness);
  if (member_.core.IsLeader()) {
    health_.TurnBegins(member_.now.boot_us, member_.core.NextWakeup(),
                       member_.core.election_timeout_us(), WorkedSinceLastAsked());
  } else {
    health_.Forgive();
  }
}

// More sensitive than a leader's test, so that leadership stays where all are throttled alike.
bool HandOver::IsStarved() {
  const Micros now = member_.now.boot_us;
  const Micros heartbeat = member_.options.raft.heartbeat_us;
  const Micros late = now - std::exchange(due_, now + heartbeat + heartbeat / 8);
  starved_us_ = std::clamp<Micros>(starved_us_ - (now - std::exchange(turned_at_, now)) / 8, 0,
                                   4 * heartbeat);
  if (late > heartbeat / 8) starved_us_ += std::min(late, heartbeat);
  return starved_us_ > heartbeat;
}

// The thread's processor time since the last reading. It is read rarely enough to cost nothing, and
// often enough to show one long turn.
Micros HandOver::WorkedSinceLastAsked() {
  if (member_.now.boot_us - worked_asked_at_ <
      member_.options.raft.heartbeat_us / kWorkedPerHeartbeat)
    return 0;
  worked_asked_at_ = member_.now.boot_us;
  const Micros before = std::exchange(worked_us_, member_.seams.stopwatch.Worked());
  return worked_us_ - before;
}

void HandOver::Elected() {
  race_.reset();
  wished_from_ = member_.now.boot_us + kHandOverEvery * member_.core.election_timeout_us();
}

bool HandOver::Begin(NodeId target, std::string_view why) {
  const bool begun = !member_.core.IsTransferring();
  if (!member_.core.TransferLeadership(target)) return false;
  if (begun) member_.Tell("hands-over", {{"why", std::string(why)}});
  return true;
}

// The most advanced follower that is not known to be sick in the same way; 0: there is none.
NodeId HandOver::WellFollower(LeaderHealth::Sickness sickness) const {
  NodeId best;
  Index best_match;
  if (space_.certain() == Space::kNone) return best;
  for (const NodeId id : member_.core.voters()) {
    const raft::Progress* progress = member_.core.ProgressOf(id);
    if (progress == nullptr || !member_.Hears(*progress) || member_.core.IsBusy(id)) continue;
    if (progress->fitness() == raft::Fitness::kFull) continue;
    if (sickness == LeaderHealth::Sickness::kLoop && progress->fitness() != raft::Fitness::kFit)
      continue;
    // Its disk must have saved more than this leader's disk.
    if (sickness == LeaderHealth::Sickness::kDisk &&
        progress->match() <= member_.core.log().durable_index()) {
      continue;
    }
    if (best != NodeId() && progress->match() <= best_match) continue;
    best = id;
    best_match = progress->match();
  }
  return best;
}

// After a stall of all disks, as on shared storage, one of them is the first to finish. And if
// commits need this disk, they need it under any leader.
bool HandOver::DiskIsOutrun() {
  const Micros now = member_.now.boot_us;
  const raft::Core& core = member_.core;
  if (!race_ || core.log().durable_index() >= race_->goal) {
    race_ = Race{core.log().last_index(), now, std::nullopt};
    return false;
  }
  if (core.commit() < race_->goal) return false;
  const Micros won_at = race_->committed_at.value_or(now);
  race_->committed_at = won_at;
  return now - won_at >= std::max(core.election_timeout_us() / 2, won_at - race_->began);
}

void HandOver::BeginIfSick() {
  const bool outrun = DiskIsOutrun();
  if (member_.now.boot_us < hand_over_from_) return;
  const LeaderHealth::Sickness sickness =
      health_.Judge(member_.now.boot_us, member_.core.election_timeout_us());
  if (sickness == LeaderHealth::Sickness::kNone) return;
  if (sickness == LeaderHealth::Sickness::kDisk && !outrun) return;
  BeginAsSick(sickness);
}

// A hand-over pauses service. If no follower is better off, do not try again soon.
void HandOver::SteppedAside() {
  hand_over_from_ = member_.now.boot_us + kHandOverEvery * member_.core.election_timeout_us();
  sick_until_ = member_.now.boot_us + kConvalescenceUs;
}

void HandOver::BeginAsSick(LeaderHealth::Sickness sickness) {
  const NodeId target = WellFollower(sickness);
  if (target == NodeId() || !Begin(target, NameOf(sickness))) return;
  // The queued entries may need seconds to cross the link. Their commands go to the next leader.
  if (sickness == LeaderHealth::Sickness::kLink) member_.core.HurryTransfer();
  SteppedAside();
  health_.Forgive();
  (sickness == LeaderHealth::Sickness::kDisk   ? member_.stats.handed_over_disk
   : sickness == LeaderHealth::Sickness::kLoop ? member_.stats.handed_over_loop
                                               : member_.stats.handed_over_link)
      .Add();
}

void HandOver::BeginIfReplayIsLong() {
  const raft::Core& core = member_.core;
  if (member_.now.boot_us < hand_over_from_ || core.IsTransferring() ||
      member_.seams.disk.stored().Size(core.applied(), core.commit()).disk < kLongReplayBytes)
    return;
  const NodeId target = WellFollower(LeaderHealth::Sickness::kNone);
  if (target == NodeId() || core.ProgressOf(target)->match() < core.commit() ||
      !Begin(target, "replay"))
    return;
  hand_over_from_ = member_.now.boot_us + kHandOverEvery * core.election_timeout_us();
}

// Hands over to the voter with the highest rank, if it keeps up. For its priority alone, not soon
// after an election: a preferred node that comes and goes would interrupt service each time. For
// lack of space, only if the shard can store more kinds of writes than this leader.
void HandOver::BeginIfWished() {
  const bool is_full = disk_.full();
  const Micros from =
      is_full ? std::max(hand_over_from_, had_room_at_ + kFullDiskPatienceUs) : wished_from_;
  if (member_.now.boot_us < from) return;
  const Space shard = space_.certain();
  if (shard <= (is_full ? space_.CertainOf(member_.core.id()) : Space::kNone)) return;
  NodeId best;
  std::pair most(raft::Fitness::kFit,
                 member_.machine.meets_minimum() ? member_.options.raft.priority : uint8_t{0});
  for (const NodeId id : member_.core.voters()) {
    const raft::Progress* progress = member_.core.ProgressOf(id);
    // A follower of unknown fitness may be full, too.
    if (progress == nullptr || progress->fitness() == raft::Fitness::kUnknown) continue;
    const std::pair rank(progress->fitness(), progress->priority());
    const bool takes_any = is_full && best == NodeId();
    if ((rank <= most && !takes_any) || space_.CertainOf(id) < shard) continue;
    if (progress->state() != raft::Progress::State::kReplicate || !member_.Hears(*progress) ||
        member_.core.IsBusy(id) || member_.Lags(*progress)) {
      continue;
    }
    best = id;
    most = rank;
  }
  if (best == NodeId() || !Begin(best, is_full ? "full" : "priority")) return;
  if (is_full) SteppedAside();
  wished_from_ = member_.now.boot_us + kHandOverEvery * member_.core.election_timeout_us();
  (is_full ? member_.stats.handed_over_full : member_.stats.handed_over_wish).Add();
}

}  // namespace kvorum::replica
