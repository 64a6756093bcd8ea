// SPDX-License-Identifier: Apache-2.0
#include "replica/lag.h"

#include <algorithm>
#include <string>
#include <utility>

#include "replica/limits.h"

namespace kvorum::replica {

void Lag::TurnBegins() {
  const Micros now = member_.now.boot_us;
  const Micros heartbeat = member_.options.raft.heartbeat_us;
  // All members may have been paused, so one gap alone must not make the lag severe.
  const Micros passed = std::min(now - std::exchange(turned_at_, now), kRecoveredLagUs);
  if (notices_.empty()) return;
  if (now - worked_at_ >= heartbeat / 4) {
    worked_at_ = now;
    const Micros before = std::exchange(worked_us_, member_.seams.stopwatch.Worked());
    if (worked_us_ - before >= heartbeat) return;
  }
  clock_ += passed;
  Micros& waited = waited_us_[static_cast<size_t>(awaited_)];
  waited += passed;
  if (waited < kRecoveredLagUs) return;
  for (Micros& one : waited_us_) one /= 2;
}

void Lag::TellFollowers() {
  const raft::Core& core = member_.core;
  if (member_.now.boot_us < tell_at_) return;
  tell_at_ = member_.now.boot_us + member_.options.raft.heartbeat_us;
  const bool is_news = std::exchange(told_, core.applied()) != core.applied();
  for (const NodeId id : core.configuration().Members()) {
    const raft::Progress* const peer = core.ProgressOf(id);
    if (peer != nullptr && member_.Hears(*peer) &&
        (is_news || peer->match() < told_ || core.IsBusy(id)))
      member_.seams.transport.Send(id, raft::ReadIndexReply{.term = core.term(), .index = told_});
  }
}

void Lag::LeaderHasApplied(Index index) {
  // A new leader may have applied less.
  for (auto it = notices_.rbegin(); it != notices_.rend() && it->index > index; ++it)
    it->index = index;
  if (!notices_.empty() && notices_.back().index == index) return;
  // A long lag needs less precision, which bounds the memory.
  constexpr Micros kPrecision = 256;
  if (notices_.empty() || clock_ - notices_.back().at >= us() / kPrecision)
    notices_.push_back({index, clock_});
}

void Lag::TurnEnds(LagCause awaited) {
  const raft::Core& core = member_.core;
  const Index applied = member_.machine.applied();
  const Index done = core.IsLeader() ? Index::Max() : std::min(applied, core.log().durable_index());
  while (!notices_.empty() && notices_.front().index <= done) notices_.pop_front();
  awaited_ = awaited;
  MeasureBacklog();

  if (is_severe_ != (us() >= (is_severe_ ? kRecoveredLagUs : kSevereLagUs))) {
    is_severe_ = !is_severe_;
    const std::string why(NameOf(cause()));
    member_.Tell(is_severe_ ? "lagging" : "lag-ended", {{"cause", why}});
    if (is_severe_)
      member_.seams.clients.Warn(
          "this node lags behind its shard, and is not ready: disconnecting clients that wait or "
          "listen. Cause: " +
          why);
  }
  const auto unapplied = std::ranges::upper_bound(notices_, applied, {}, &Notice::index);
  const Micros patience = core.election_timeout_us() / (delays_reads_ ? 4 : 1);
  delays_reads_ = is_severe_ || (unapplied != notices_.end() && clock_ - unapplied->at >= patience);
}

void Lag::MeasureBacklog() {
  const Index applied = member_.machine.applied();
  const Index commit = member_.core.commit();
  const Micros now = member_.now.boot_us;
  if (applied >= commit) {
    sample_ = {};
    has_backlog_ = false;
  } else if (applied >= sample_.index) {
    sample_ = {commit, now};
  } else if (now - sample_.at >= kApplyUsPerTurn) {
    has_backlog_ = true;
  }
}

LagCause Lag::cause() const {
  return static_cast<LagCause>(std::ranges::max_element(waited_us_) - waited_us_.begin());
}

}  // namespace kvorum::replica
