// SPDX-License-Identifier: Apache-2.0
#include "replica/hand_over.h"

#include <string>
#include <utility>

#include "replica/limits.h"

namespace kvorum::replica {

namespace {

// A leader tries to hand over once in so many election timeouts at most.
constexpr Micros kHandOverEvery = 10;
// After sickness a member announces priority 0 for this long.
constexpr Micros kConvalescenceUs = 60'000'000;
// The thread's processor time is read so many times in a heartbeat interval at most.
constexpr Micros kWorkedPerHeartbeat = 8;

}  // namespace

void HandOver::TurnBegins() {
  const bool convalescent = member_.now.boot_us < sick_until_ && !member_.core.IsLeader();
  member_.core.SetPriority(convalescent ? 0 : member_.options.raft.priority);
  if (member_.core.IsLeader()) {
    health_.TurnBegins(member_.now.boot_us, member_.core.NextWakeup(),
                       member_.core.election_timeout_us(), WorkedSinceLastAsked());
  } else {
    health_.Forgive();
  }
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
  outrun_since_.reset();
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
  for (const NodeId id : member_.core.voters()) {
    const raft::Progress* progress = member_.core.ProgressOf(id);
    if (progress == nullptr || !member_.Hears(*progress) || member_.core.IsBusy(id)) continue;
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

// After a stall of all disks, as on shared storage, one of them is the first to finish.
bool HandOver::DiskIsOutrun() {
  const Micros now = member_.now.boot_us;
  const Micros timeout = member_.core.election_timeout_us();
  if (health_.disk_waits(now) == 0 || WellFollower(LeaderHealth::Sickness::kDisk) == NodeId()) {
    outrun_since_.reset();
    return false;
  }
  outrun_since_ = outrun_since_.value_or(now);
  return now - *outrun_since_ >= timeout / 2;
}

void HandOver::BeginIfSick() {
  const bool outrun = DiskIsOutrun();
  if (member_.now.boot_us < hand_over_from_) return;
  const LeaderHealth::Sickness sickness =
      health_.Judge(member_.now.boot_us, member_.core.election_timeout_us());
  if (sickness == LeaderHealth::Sickness::kNone) return;
  if (sickness == LeaderHealth::Sickness::kDisk && !outrun) return;
  const NodeId target = WellFollower(sickness);
  if (target == NodeId() || !Begin(target, NameOf(sickness))) return;
  // A hand-over pauses service. If no follower is better off, do not try again soon.
  hand_over_from_ = member_.now.boot_us + kHandOverEvery * member_.core.election_timeout_us();
  sick_until_ = member_.now.boot_us + kConvalescenceUs;
  health_.Forgive();
  (sickness == LeaderHealth::Sickness::kDisk ? member_.stats.handed_over_disk
                                             : member_.stats.handed_over_loop)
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

// Hands over to the voter with the highest priority, if it keeps up. Not soon after an election: a
// preferred node that comes and goes would interrupt service each time.
void HandOver::BeginIfWished() {
  if (member_.now.boot_us < wished_from_) return;
  NodeId best;
  uint8_t most = member_.core.options().priority;
  for (const NodeId id : member_.core.voters()) {
    const raft::Progress* progress = member_.core.ProgressOf(id);
    if (progress == nullptr || progress->priority() <= most) continue;
    if (progress->state() != raft::Progress::State::kReplicate || !member_.Hears(*progress) ||
        member_.core.IsBusy(id) || member_.Lags(*progress)) {
      continue;
    }
    best = id;
    most = progress->priority();
  }
  if (best == NodeId() || !Begin(best, "priority")) return;
  wished_from_ = member_.now.boot_us + kHandOverEvery * member_.core.election_timeout_us();
  member_.stats.handed_over_wish.Add();
}

}  // namespace kvorum::replica
