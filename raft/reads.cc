// SPDX-License-Identifier: Apache-2.0
//
// Linearizable reads: rounds that prove leadership, and the lease that remembers the proof.
#include <algorithm>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "raft/quorum.h"

namespace kvorum::raft {

std::optional<Index> Core::LeaseRead() {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || commit_ < leader->term_start || leader->lease_released) {
    return std::nullopt;
  }
  if (configuration().IsSoleVoter(options_.id)) return commit_;
  const bool holds_briefly =
      leader->lease_from.has_value() && now_ < *leader->lease_from + options_.lease_us;
  // Long promises end at different times, so they count only for the voters of this moment.
  const auto promised = [&](NodeId id) {
    const Peer* const peer = FindPeer(id);
    return id == options_.id ? kNever : peer != nullptr ? peer->lease_until : 0;
  };
  if (!holds_briefly && now_ >= QuorumValue(configuration(), promised)) return std::nullopt;
  // While clients read, the lease is renewed so early that the answers come before it runs out.
  // Only heartbeats renew a long one.
  Micros newest = leader->asked_at;
  if (holds_briefly && lease_us_ == options_.lease_us) {
    newest = leader->open_rounds.empty() ? *leader->lease_from : leader->open_rounds.back().sent_at;
  }
  const Micros slack = std::max(lease_us_ - leader->round_trip_us, lease_us_ / 2);
  if (now_ - newest >= slack / 2) leader->round_wanted = true;
  return commit_;
}

// A lease begins when its round is sent, so one round trip of it is over when it starts to count.
void Core::MeasureLease(Leader& leader) {
  leader.round_trip_us = -Agreed<Micros>(leader, 0, [this](const Progress& peer) {
    return -(peer.beat().known() && !IsAway(peer) ? peer.beat().mean() : kNever);
  });
  if (leader.round_trip_us == kNever) leader.round_trip_us = 0;
  lease_us_ = std::clamp(2 * leader.round_trip_us, options_.lease_us, LongestLeaseUs());
}

Micros Core::GrantLease(const Heartbeat& m) {
  lease_us_ = std::clamp(m.lease_us, options_.lease_us, LongestLeaseUs());
  // The next start must know that there may be such a promise. Until a member has entries on its
  // disk, it may come back without a term.
  if (m.lease_us == 0 || log_.durable_index() == Index()) return 0;
  promise_until_ = std::max(promise_until_, now_ + PromiseUs(lease_us_));
  return m.sent_at + lease_us_;
}

// A later leader needs the vote of one of the two, so none was elected when the reads arrived.
std::optional<Index> Core::ConfirmedRead(NodeId reader) const {
  const auto confirms = [&](NodeId id) { return id == options_.id || id == reader; };
  if (!IsReadyLeader() || !QuorumValue(configuration(), confirms)) return std::nullopt;
  return commit_;
}

// A read does not wait until the round under way has ended, to share the next one with others: that
// makes GET slower.
std::optional<ReadId> Core::RequestRead() {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return std::nullopt;
  const Index point = IsReadyLeader() ? commit_ : Index();
  if (!leader->reads.empty() && leader->reads.back().round == Round()) {
    leader->reads.back().index = point;
    return leader->reads.back().id;
  }
  ++last_read_;
  leader->reads.push_back({last_read_, point, Round()});
  return last_read_;
}

void Core::DropLease() {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return;
  leader->lease_floor = leader->round;
  leader->lease_from.reset();
  for (Peer& peer : leader->peers) peer.lease_until = 0;
}

// A round for reads alone goes to as few members as make a majority, because each answer wakes a
// process there and here. The members that answered last are asked, and the others only when nearly
// all answers would have come. False: that time is not known yet, or the voters are about to
// change.
bool Core::AskFew(Leader& leader, Output& out) {
  if (configuration().IsJoint()) return false;
  std::vector<Peer*> voters;
  for (Peer& p : leader.peers) {
    if (configuration().IsVoter(p.id)) voters.push_back(&p);
  }
  const size_t own = configuration().IsVoter(options_.id) ? 1 : 0;
  const size_t few = Majority(voters.size() + own) - own;
  std::ranges::sort(voters, [](const Peer* a, const Peer* b) {
    const Round newest = a->progress.acked_round();
    const Round other = b->progress.acked_round();
    if (newest != other) return newest > other;
    return std::pair(a->progress.beat().bound(), a->id) <
           std::pair(b->progress.beat().bound(), b->id);
  });
  voters.resize(few);
  if (std::ranges::any_of(voters, [](const Peer* p) { return !p->progress.beat().known(); }))
    return false;
  const Micros patience = MajorityBound(leader, &Progress::beat);
  for (Peer* p : voters) SendHeartbeat(leader, *p, out);
  for (PendingRead& read : leader.reads) {
    if (read.round == leader.round) read.ask_all_at = now_ + patience;
  }
  return true;
}

void Core::AdvanceRounds(Leader& leader) {
  const Round agreed =
      Agreed(leader, leader.round, [](const Progress& progress) { return progress.acked_round(); });
  leader.quorum_round = std::max(leader.quorum_round, agreed);
  while (!leader.open_rounds.empty() && leader.open_rounds.front().round <= leader.quorum_round) {
    const OpenRound& open = leader.open_rounds.front();
    if (open.round > leader.lease_floor) leader.lease_from = open.sent_at;
    leader.open_rounds.pop_front();
  }
}

void Core::ResolveReads(Leader& leader, Output& out) {
  while (!leader.reads.empty()) {
    const PendingRead& read = leader.reads.front();
    if (read.index == Index() || read.round == Round() || read.round > leader.quorum_round) return;
    out.reads.push_back({read.id, read.index});
    leader.reads.pop_front();
  }
}

}  // namespace kvorum::raft
