// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/auto_members.h"

#include <algorithm>
#include <limits>
#include <string>
#include <variant>

#include "server/config/cluster_nodes.h"
#include "server/config/limits.h"

namespace kvorum::server {
namespace {

constexpr Micros kMemberStepEveryUs = 100'000;
// A new member that hears no leader for so long may have been removed before it knew any member.
constexpr Micros kUnwelcomedUs = 60'000'000;

}  // namespace

bool AutoMembers::IsExtra(NodeId id) const {
  const std::optional<NodeAddress> place = neighbours_.PlaceOf(id);
  if (place) return !HasPeer(around_.config().cluster_nodes, *place);
  // The member has not been seen since the cluster moved, and may be at any seed that is free.
  return neighbours_.FreeSeeds().empty();
}

bool AutoMembers::IsUnsplit() const {
  const Config& config = around_.config();
  if (config.shard_number == 1) return false;
  return std::ranges::none_of(around_.member().core().configuration().AllVoters(), [&](NodeId id) {
    const std::optional<NodeAddress> place = neighbours_.PlaceOf(id);
    return place && IsSeedOrExtra(config, *place);
  });
}

bool AutoMembers::MayVote() const {
  const raft::Core& core = around_.member().core();
  const auto votes = [&](const raft::Configuration& members) {
    return members.IsVoter(core.id()) || raft::Configuration::Has(members.joining, core.id());
  };
  return votes(core.configuration()) || votes(core.ConfigurationAt(core.commit()));
}

bool AutoMembers::WantsVote() const {
  const raft::Core& core = around_.member().core();
  return around_.config().auto_id && !around_.config().learner && !has_voted_ && !stopping_since_ &&
         core.configuration().IsLearner(core.id()) && !IsUnsplit();
}

bool AutoMembers::HoldsShutdown() const {
  return stopping_since_ && around_.now().boot_us - *stopping_since_ < kDemotionPatienceUs &&
         IsExtra(around_.config().node_id) && MayVote() && neighbours_.Retired().empty();
}

Micros AutoMembers::NextWakeup() const {
  return WantsVote() || HoldsShutdown() ? next_step_at_ : std::numeric_limits<Micros>::max();
}

void AutoMembers::Tend(bool caught_up, bool draining) {
  if (!around_.config().auto_id) return;
  const Micros now = around_.now().boot_us;
  const raft::Core& core = around_.member().core();
  if (draining && !stopping_since_) stopping_since_ = next_step_at_ = now;
  if (now < next_step_at_) return;
  next_step_at_ = now + kMemberStepEveryUs;
  if (core.leader() != NodeId()) led_at_ = now;
  // Until it has caught up, the node may not know of its own demotion.
  has_voted_ |= caught_up && raft::Configuration::Has(core.configuration().voters, core.id());
  if (WantsVote() || HoldsShutdown()) Wish(/*vote=*/!draining);
  if (draining || neighbours_.Yields()) return;
  if (core.IsLeader()) ForgetSilentExtra();
  StartAnewIfExcluded();
}

void AutoMembers::Wish(bool vote) {
  const raft::Core& core = around_.member().core();
  if (core.IsLeader()) return OnWish(core.id(), {vote});
  if (core.leader() != NodeId()) around_.wire().SendToPeer(core.leader(), VoteWish{vote});
}

// The core refuses what is not safe or not possible now, and the member asks again.
void AutoMembers::OnWish(NodeId from, VoteWish wish) {
  using Kind = raft::Change::Kind;
  if (wish.vote && !around_.member().space().MayPromote(from)) return;
  (void)around_.member().ProposeChange(
      {.kind = wish.vote ? Kind::kPromote : Kind::kDemote, .id = from});
}

void AutoMembers::ForgetSilentExtra() {
  const Micros patience = Micros{around_.config().forget_after_s} * 1'000'000;
  if (patience == 0) return;
  const raft::Core& core = around_.member().core();
  for (const NodeId id : core.configuration().Members()) {
    // A leader's count begins with its election.
    const raft::Progress* const progress = core.ProgressOf(id);
    if (progress == nullptr || around_.now().boot_us - progress->last_heard() < patience ||
        core.IsBusy(id) || !IsExtra(id)) {
      continue;
    }
    const raft::ChangeResult result =
        around_.member().ProposeChange({.kind = raft::Change::Kind::kRemove, .id = id});
    if (!std::holds_alternative<raft::Proposed>(result)) continue;
    around_.Happened({"forgets", core.term(), {{"node", id.value()}}});
    around_.host().Log(Host::Level::kNotice, "removing node " + std::to_string(id.value()) +
                                                 ", which was silent for cluster-forget-after");
    return;
  }
}

// A node that has entries which the others have lost keeps them for the operator.
void AutoMembers::StartAnewIfExcluded() {
  const raft::Core& core = around_.member().core();
  const bool unwelcomed =
      !core.configuration().Contains(core.id()) && around_.now().boot_us - led_at_ >= kUnwelcomedUs;
  if (starts_anew_ || core.lost_by_others() != Index() || !(neighbours_.Removed() || unwelcomed))
    return;
  starts_anew_ = true;
  around_.host().Log(Host::Level::kNotice, "this node is no member, and restarts to get a new id");
  around_.host().RestartAsNewNode();
}

}  // namespace kvorum::server
