// SPDX-License-Identifier: Apache-2.0
#include "replica/shard_space.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"

namespace kvorum::replica {
namespace {

// A follower that lacks no more is only a little slower than the others.
constexpr uint64_t kCloseBytes = 64 << 10;

// A rescue may fail, so it takes a small part of the time at most.
Micros RescueRest(const LogCut& cut) {
  constexpr Micros kLeastUs = 5'000'000;
  return std::max(kLeastUs, 10 * cut.SnapshotTakes());
}

}  // namespace

bool ShardSpace::IsFull(NodeId id) const {
  if (id == member_.core.id()) return disk_.full();
  const raft::Progress* const peer = member_.core.ProgressOf(id);
  return peer != nullptr && peer->fitness() == raft::Fitness::kFull && member_.Hears(*peer);
}

// A full voter would only make it harder to find a majority with space. A new member tells its
// fitness with its first answers.
bool ShardSpace::MayPromote(NodeId learner) const {
  if (shard_ != Space::kForAll) return true;
  const raft::Progress* const peer = member_.core.ProgressOf(learner);
  const bool has_told =
      peer != nullptr && peer->has_answered() && peer->fitness() != raft::Fitness::kUnknown;
  return !IsFull(learner) && has_told;
}

std::vector<NodeId> ShardSpace::FullVoters() const {
  std::vector<NodeId> ids = member_.core.voters();
  std::erase_if(ids, [this](NodeId id) { return !IsFull(id); });
  return ids;
}

Space ShardSpace::SpaceOf(NodeId id, Doubt doubt) const {
  const raft::Core& core = member_.core;
  if (id == core.id()) {
    return !disk_.full() ? Space::kForAll : disk_.exhausted() ? Space::kNone : Space::kForDeletions;
  }
  const raft::Progress* const peer = core.ProgressOf(id);
  if (peer == nullptr || !member_.Hears(*peer) ||
      peer->state() == raft::Progress::State::kSnapshot ||
      (!peer->has_answered() && doubt != Doubt::kHopes)) {
    return Space::kNone;
  }
  if (peer->fitness() != raft::Fitness::kFull) return Space::kForAll;
  const auto asked = asked_.find(id);
  if (asked == asked_.end() || !asked->second.report) {
    return doubt == Doubt::kHopes ? Space::kForDeletions : Space::kNone;
  }
  const Index has = LastIndexOf(id);
  const bool fits = has >= core.log().base_index() &&
                    member_.seams.disk.stored().Size(has, core.log().last_index()).disk <
                        asked->second.report->entry_bytes;
  return fits ? Space::kForDeletions : Space::kNone;
}

// Without a full voter, a missing majority is no matter of space.
void ShardSpace::Judge() {
  const raft::Configuration& members = member_.core.configuration();
  const auto is_full = [this](NodeId id) { return IsFull(id); };
  const bool has_full =
      member_.core.IsLeader() && (std::ranges::any_of(members.voters, is_full) ||
                                  std::ranges::any_of(members.old_voters, is_full));
  const auto of_majority = [&](Doubt doubt) {
    return has_full ? raft::QuorumValue(members, [&](NodeId id) { return SpaceOf(id, doubt); })
                    : Space::kForAll;
  };
  shard_ = of_majority(Doubt::kHopes);
  certain_ = of_majority(Doubt::kFears);
  is_undecided_ = of_majority(Doubt::kAwaits) != shard_;
}

// A follower that takes no entries answers no probe, so a new leader knows only its report.
Index ShardSpace::LastIndexOf(NodeId follower) const {
  const auto asked = asked_.find(follower);
  const bool has_reported = asked != asked_.end() && asked->second.report;
  return std::max(member_.core.ProgressOf(follower)->match(),
                  has_reported ? asked->second.report->last_index : Index());
}

bool ShardSpace::HasAllCommitted(NodeId id) const {
  return id == member_.core.id() || LastIndexOf(id) >= member_.core.commit();
}

// A voter that lags would spend its reserve on old entries. So it is needed only when an entry
// waits that the others cannot commit.
bool ShardSpace::IsNeeded(NodeId id, const Asked& asked) const {
  const raft::Core& core = member_.core;
  if (!core.configuration().IsVoter(id) || certain_ == Space::kForAll) return false;
  const bool is_close =
      LastIndexOf(id) >= core.log().base_index() &&
      member_.seams.disk.stored().Size(LastIndexOf(id), core.commit()).payload <= kCloseBytes;
  if (HasAllCommitted(id) || (asked.is_needed && is_close)) return true;
  const bool others_suffice = raft::QuorumValue(core.configuration(), [this](NodeId voter) {
    const Space space = SpaceOf(voter, Doubt::kHopes);
    return space == Space::kForAll || (space != Space::kNone && HasAllCommitted(voter));
  });
  const bool can_catch_up = is_close || LastIndexOf(id) < core.log().base_index() ||
                            SpaceOf(id, Doubt::kFears) != Space::kNone;
  return !others_suffice && !is_undecided_ && can_catch_up &&
         core.commit() < core.log().last_index();
}

void ShardSpace::OnReport(NodeId from, const raft::SpaceReport& report) {
  const auto asked = asked_.find(from);
  if (asked != asked_.end() && report.term == term_) asked->second.report = report;
}

void ShardSpace::Tend() {
  raft::Core& core = member_.core;
  if (std::exchange(term_, core.term()) != core.term() || !core.IsLeader()) asked_.clear();
  Judge();
  if (!core.IsLeader()) return;
  const raft::Configuration& members = core.configuration();
  std::erase_if(asked_, [&](const auto& one) { return !members.Contains(one.first); });
  for (const raft::Configuration::Ids* const ids :
       {&members.voters, &members.old_voters, &members.learners}) {
    for (const NodeId id : *ids) {
      const raft::Progress* const peer = core.ProgressOf(id);
      if (peer == nullptr) continue;
      // A member that has not applied the level of its release cannot say that it is full.
      if (peer->fitness() > raft::Fitness::kUnknown || !peer->has_answered()) {
        if (asked_.erase(id) != 0 || ids == &members.learners)
          core.Restrain(id, {.is_promoted = MayPromote(id)});
        continue;
      }
      Asked& asked = asked_[id];
      Ask(id, asked);
      const std::optional<uint64_t> size = disk_.newest_snapshot_bytes();
      const bool fits = !asked.report || (size && *size <= asked.report->snapshot_bytes);
      core.Restrain(id, {.gets_snapshot = fits, .is_promoted = MayPromote(id)});
      if (asked.report) Rescue(id, asked);
    }
  }
}

void ShardSpace::Ask(NodeId id, Asked& asked) {
  const bool is_needed = IsNeeded(id, asked);
  if (std::exchange(asked.is_needed, is_needed) == is_needed && member_.now.boot_us < asked.ask_at)
    return;
  asked.ask_at = member_.now.boot_us + member_.options.raft.heartbeat_us;
  member_.seams.transport.Send(id, raft::SpaceQuery{member_.core.term(), is_needed});
}

// The log up to a deletion may not fit on the member's disk, although the data after it does.
void ShardSpace::Rescue(NodeId id, Asked& asked) {
  raft::Core& core = member_.core;
  const Micros now = member_.now.boot_us;
  const raft::Progress& peer = *core.ProgressOf(id);
  streams_.EndIfTooLarge(id, asked.report->snapshot_bytes);
  const std::optional<uint64_t> size = disk_.newest_snapshot_bytes();
  uint64_t wanted = asked.report->wanted_snapshot_bytes;
  // A member that is offered nothing does not know that it is stuck.
  if (wanted == 0 && LastIndexOf(id) < core.log().base_index() &&
      size > asked.report->snapshot_bytes) {
    wanted = asked.report->snapshot_bytes;
  }
  if (wanted == 0 || !size || HasAllCommitted(id) || !member_.Hears(peer) ||
      peer.state() == raft::Progress::State::kSnapshot || now < asked.rescue_at) {
    return;
  }
  if (core.snapshot().index > LastIndexOf(id) && *size <= wanted) {
    asked.rescue_at = now + RescueRest(cut_);
    core.SendSnapshot(id);
  } else if (now >= snapshot_at_ && !cut_.taker().running() &&
             core.applied() > core.snapshot().index && disk_.NextSnapshotMayFitInto(wanted)) {
    snapshot_at_ = now + RescueRest(cut_);
    cut_.RequestSnapshot();
  }
}

}  // namespace kvorum::replica
