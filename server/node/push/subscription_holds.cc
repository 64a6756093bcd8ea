// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/subscription_holds.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

bool SubscriptionHolds::TryHold(Session& session) {
  if (session.output_held) return joining_.contains(session.id);
  if (!session.IsStandalone() || around_.config().IsAlone()) return true;
  session.output_held = true;
  joining_.insert(session.id);
  feed_.Hurry();
  return true;
}

// The question travels behind the changes, on the same link.
void SubscriptionHolds::BeginRound() {
  constexpr Micros kLeastPatienceUs = 250'000;
  constexpr Micros kMostPatienceUs = 1'000'000;
  const Micros patience =
      std::clamp(around_.member().core().election_timeout_us(), kLeastPatienceUs, kMostPatienceUs);
  Round& round = rounds_.emplace_back(++last_round_, around_.now().boot_us + patience,
                                      std::exchange(joining_, {}));
  for (const NodeId id : feed_.Readers()) {
    if (groups_.LevelAt(id) < store::kWholeClusterLevel) continue;
    around_.wire().SendToPeer(id, SubscriberSync{round.number});
    if (!late_.contains(id)) round.awaited.insert(id);
  }
}

void SubscriptionHolds::OnSync(NodeId from, const SubscriberSync& sync) {
  if (!sync.is_answer) return around_.wire().SendToPeer(from, SubscriberSync{sync.round, true});
  late_.erase(from);
  const auto round = std::ranges::find(rounds_, sync.round, &Round::number);
  if (round != rounds_.end()) round->awaited.erase(from);
}

void SubscriptionHolds::OnLinkReset(NodeId peer) {
  late_.erase(peer);
  for (Round& round : rounds_) round.awaited.erase(peer);
}

bool SubscriptionHolds::Tend() {
  if (!joining_.empty()) BeginRound();
  bool released = false;
  for (; !rounds_.empty(); rounds_.pop_front()) {
    const Round& round = rounds_.front();
    if (around_.now().boot_us >= round.deadline) late_.insert_range(round.awaited);
    if (!std::ranges::includes(late_, round.awaited)) break;
    for (const uint64_t id : round.sessions) {
      Session* const session = sessions_.FindClient(id);
      if (session == nullptr) continue;
      session->output_held = false;
      sessions_.MarkOutput(*session);
    }
    released = true;
  }
  return released;
}

}  // namespace kvorum::server
