// SPDX-License-Identifier: Apache-2.0
#include "server/node/cluster/leader_watch.h"

#include <algorithm>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {
namespace {
constexpr Micros kRestartPatiences = 3;
}  // namespace

bool LeaderWatch::Look() {
  const raft::Core& core = around_.member().core();
  const Micros now = around_.now().boot_us;
  const NodeId leader = core.leader();
  // The leader may have been lost only now, after a pause of this process.
  if (leader != NodeId() || std::get<NodeId>(seen_) != NodeId()) led_at_ = now;
  const bool unheard = leader != NodeId() && liveness_.IsUnheardBy(leader);
  around_.member().SetUnheard(unheard);
  if (leader == NodeId()) {
    const Micros patience = std::max(Micros{around_.config().election_park_timeout_ms} * 1000,
                                     kOrdinaryElectionTimeouts * core.election_timeout_us());
    if (now - led_at_ >= patience) SetCutOff(true);
    // While the other processes are down, clients have nowhere to go. But a firewall may refuse
    // connections, too. And a process that is back needs a moment for the election.
    if (liveness_.MajorityRefuses()) refused_at_ = now;
    const bool awaits_restart = refused_at_ > led_at_ && now - refused_at_ < kDismissEveryUs &&
                                now - led_at_ < kRestartPatiences * patience;
    dismisses_ = cut_off_ && (dismisses_ || !awaits_restart);
  } else {
    SetCutOff(unheard);
    dismisses_ = unheard;
    const NodeId before = std::exchange(last_leader_, leader);
    // The election timeout follows the network's latency.
    if (before == core.id() && leader != before)
      step_down_until_ = now + core.election_timeout_us() / 2;
  }
  const std::tuple state(core.term(), leader, around_.member().Serves(), unheard);
  return std::exchange(seen_, state) != state;
}

bool LeaderWatch::EndStepDown() {
  if (around_.now().boot_us < step_down_until_) return false;
  step_down_until_ = kNever;
  return true;
}

NodeId LeaderWatch::GuessServingNode() const {
  raft::Configuration::Ids voters = around_.member().core().configuration().voters;
  std::erase_if(voters, [this](NodeId id) { return !liveness_.IsSilent(id); });
  if (voters.empty() || last_leader_ == NodeId()) return {};
  return voters[static_cast<size_t>(around_.now().boot_us / kDismissEveryUs) % voters.size()];
}

void LeaderWatch::SetCutOff(bool cut_off) {
  if (std::exchange(cut_off_, cut_off) == cut_off || !cut_off) return;
  around_.Happened({"cut-off", around_.member().core().term(), {}});
  around_.host().Log(Host::Level::kWarning,
                     "no leader within election-park-timeout: disconnecting clients, so that they "
                     "look for another node");
}

// Without a majority no election can succeed. The short wait that remains slows down clients that
// reconnect in a loop. A node that has just started may only be the first of its shard.
Micros LeaderWatch::ParkTimeout() const {
  const Micros timeout = Micros{around_.config().election_park_timeout_ms} * 1000;
  const bool hopeless = around_.member().unheard() ||
                        (cut_off_ && last_leader_ != NodeId() && !liveness_.HearsMajority());
  return hopeless ? std::min(timeout, kCutOffParkUs) : timeout;
}

}  // namespace kvorum::server
