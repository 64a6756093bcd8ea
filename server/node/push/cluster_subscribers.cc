// SPDX-License-Identifier: Apache-2.0
#include "server/node/push/cluster_subscribers.h"

#include <algorithm>

#include "base/rng.h"

namespace kvorum::server {

ClusterSubscribers::ClusterSubscribers(Surroundings& around, const SlotOwnership& ownership,
                                       const ShardMapCache& groups, const Liveness& liveness,
                                       Sessions& sessions, PubSub& own, uint64_t start)
    : around_(around),
      ownership_(ownership),
      groups_(groups),
      liveness_(liveness),
      sessions_(sessions),
      own_(own),
      feed_(around, liveness, own),
      holds_(around, groups, sessions, feed_, start),
      last_stream_(Rng(start).Next()) {
  own.Observe([this](Subject subject, std::string_view name, int64_t change) {
    feed_.Changed(subject, name, change);
    Changed(subject, name, change);
  });
}

uint64_t ClusterSubscribers::Subscribers(Subject subject, std::string_view name) const {
  uint64_t count = own_.Subscribers(subject, name);
  for (const auto& [id, copy] : copies_) count += copy.counts.Subscribers(subject, name);
  return count;
}

std::vector<std::string_view> ClusterSubscribers::Names(Subject subject) const {
  std::vector<std::string_view> names = own_.Names(subject);
  for (auto it = copies_.begin(); it != copies_.end(); ++it) {
    for (const std::string_view name : it->second.counts.Names(subject)) {
      const auto has_it = [&](const auto& one) {
        return one.second.counts.Subscribers(subject, name) > 0;
      };
      if (own_.Subscribers(subject, name) == 0 && std::none_of(copies_.begin(), it, has_it))
        names.push_back(name);
    }
  }
  return names;
}

uint64_t ClusterSubscribers::ReceiversElsewhere(std::string_view channel, bool shard) const {
  uint64_t count = 0;
  for (const auto& [id, copy] : copies_) count += copy.counts.Receivers(channel, shard);
  return count;
}

bool ClusterSubscribers::empty() const {
  return own_.clients() == 0 &&
         std::ranges::none_of(copies_, [](const auto& one) { return one.second.counts.exists(); });
}

// ---- exact counts -------------------------------------------------------------------------------

bool ClusterSubscribers::AreShownTo(const Session& session) const {
  return session.kind == PortKind::kProxy;
}

ClusterSubscribers::Exact ClusterSubscribers::MakeExact(Session& session, uint64_t sequence) {
  const Micros now = around_.member().answer_clock().Now();
  std::optional<Retries::Poll> poll = session.retries.PollOf(sequence);
  if (!poll) {
    poll = {asked_ + 1, now + Micros{around_.config().election_park_timeout_ms} * 1000};
    session.retries.SetPoll(sequence, *poll);
    is_relied_on_ = true;
    if (!std::exchange(wants_round_, true)) FollowMembers();
  }
  if (Complete(poll->round)) return Exact::kYes;
  // Even with a short timeout, there is time for a round trip.
  if (now >= poll->deadline + around_.member().core().election_timeout_us()) return Exact::kNo;
  has_waiters_ = true;
  return Exact::kSoon;
}

bool ClusterSubscribers::IsGone(NodeId id, Branch shard, uint64_t round) const {
  bool leader_agrees = false;
  if (shard == groups_.branch()) {
    if (std::ranges::count(liveness_.Absent(), id) == 0) return false;
    leader_agrees = around_.member().Serves();
  }
  for (const auto& [other, copy] : copies_) {
    if (copy.shard != shard || copy.answer.round < round) continue;
    if (std::ranges::count(copy.answer.absent, id) == 0) return false;
    leader_agrees |= copy.answer.leads;
  }
  return leader_agrees;
}

bool ClusterSubscribers::Complete(uint64_t round) {
  if (round <= complete_) return true;
  for (const auto& [id, copy] : copies_) {
    if (copy.answer.round < round && !IsGone(id, copy.shard, round)) return false;
  }
  for (auto& [id, copy] : copies_) {
    if (copy.answer.round >= round) continue;
    Restart(copy);
    copy.left_out_at = around_.now().boot_us;
  }
  complete_ = round;
  return true;
}

void ClusterSubscribers::CloseSubscribersOlderThan(uint64_t age_us) {
  if (own_.clients() == 0) return;
  for (const auto& [id, session] : sessions_.all()) {
    const auto age = static_cast<uint64_t>(around_.now().boot_us - session->opened_at);
    if (session->SubscriptionCount() > 0 && age >= age_us)
      sessions_.Close(*session, Closing::kAfterReplies);
  }
}

// ---- copies -------------------------------------------------------------------------------------

void ClusterSubscribers::Clear(Copy& copy) {
  copy.counts.ForEach([this](Subject subject, std::string_view name, uint64_t count) {
    Changed(subject, name, -static_cast<int64_t>(count));
  });
  copy.counts = {};
  copy.answer = {};
  copy.next_sequence = 0;
  complete_ = 0;
}

void ClusterSubscribers::Restart(Copy& copy) {
  Clear(copy);
  copy.stream = ++last_stream_;
}

void ClusterSubscribers::OnQuery(NodeId from, const SubscriberQuery& query) {
  is_relied_on_ |= query.round != 0;
  if (feed_.OnQuery(from, query) && query.left_out_us != 0)
    CloseSubscribersOlderThan(query.left_out_us);
}

bool ClusterSubscribers::OnReport(NodeId from, SubscriberReport report) {
  const auto found = copies_.find(from);
  if (found == copies_.end()) return true;
  Copy& copy = found->second;
  if (report.stream != copy.stream && copy.next_sequence == 0) return true;
  if (report.sequence == 0) Clear(copy);
  if (report.stream != copy.stream || report.sequence != copy.next_sequence++) {
    Restart(copy);
    return true;
  }
  copy.left_out_at.reset();
  const auto set = [&](Subject subject, std::string_view name, uint64_t count) {
    Changed(subject, name, static_cast<int64_t>(count - copy.counts.Set(subject, name, count)));
  };
  if (!store::ForEachCount(std::exchange(report.counts, {}), set)) return false;
  if (report.round == 0) return true;
  copy.answer = std::move(report);
  has_answers_ = true;
  return true;
}

void ClusterSubscribers::OnLinkReset(NodeId peer) {
  feed_.OnLinkReset(peer);
  holds_.OnLinkReset(peer);
  if (const auto found = copies_.find(peer); found != copies_.end()) Restart(found->second);
}

// In a split, the map has the nodes of the new shard only when its outcome is applied.
void ClusterSubscribers::FollowMembers() {
  std::map<NodeId, Branch> shards;
  for (const NodeId id : around_.member().core().configuration().Members())
    shards[id] = groups_.branch();
  for (const auto& [id, address] : ownership_.own_shard().members) shards[id] = groups_.branch();
  for (const auto& [id, far] : groups_.far_nodes()) {
    if (groups_.records().contains(far.branch)) shards[id] = far.branch;
  }
  shards.erase(around_.config().node_id);

  for (auto& [id, copy] : copies_) {
    if (shards.contains(id)) continue;
    Clear(copy);
    if (!around_.wire().IsConnected(id)) feed_.Forget(id);
  }
  std::erase_if(copies_, [&](const auto& one) { return !shards.contains(one.first); });
  for (const auto& [id, shard] : shards) {
    const auto [it, is_new] = copies_.try_emplace(id);
    Copy& copy = it->second;
    copy.shard = shard;
    const bool is_silent =
        shard == groups_.branch() ? liveness_.IsSilent(id) : !groups_.Reaches(id);
    if (is_new || (is_silent && copy.next_sequence != 0)) Restart(copy);
  }
}

// Queries are repeated, because they may be lost, and because the absent nodes change.
void ClusterSubscribers::Ask(bool repeats) {
  for (const auto& [id, copy] : copies_) {
    const bool is_due = copy.next_sequence == 0 ? repeats : has_waiters_;
    if (!is_due || !around_.wire().IsConnected(id)) continue;
    const Micros ago = copy.left_out_at ? around_.now().boot_us - *copy.left_out_at + 1 : 0;
    around_.wire().SendToPeer(id, SubscriberQuery{copy.stream, asked_, static_cast<uint64_t>(ago)});
  }
}

bool ClusterSubscribers::Tend() {
  constexpr Micros kTickUs = 100'000;
  feed_.Send();
  const bool released = holds_.Tend();
  const bool ticks = around_.now().boot_us >= tick_at_;
  if (ticks) {
    tick_at_ = around_.now().boot_us + kTickUs;
    FollowMembers();
    // The others may take this node for dead, if it is a firewall that refuses.
    if (is_relied_on_ && liveness_.MajorityRefuses()) CloseSubscribersOlderThan(0);
  }
  if (wants_round_) ++asked_;
  if (std::exchange(wants_round_, false) || ticks) Ask(ticks);
  const bool has_news = std::exchange(has_answers_, false) || ticks;
  return (has_news && std::exchange(has_waiters_, false)) || released;
}

Micros ClusterSubscribers::NextWakeup() const {
  const Micros next = std::min(feed_.NextWakeup(), holds_.NextWakeup());
  return has_waiters_ ? std::min(tick_at_, next) : next;
}

}  // namespace kvorum::server
