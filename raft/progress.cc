// SPDX-License-Identifier: Apache-2.0
#include "raft/progress.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/limits.h"

namespace kvorum::raft {

bool Progress::CanSend() const {
  if (checks_) return true;
  switch (state_) {
    case State::kProbe:
      return !probe_sent_;
    case State::kReplicate:
      return inflight_.size() < kMaxInflightMessages && inflight_bytes_ < kMaxInflightBytes;
    case State::kSnapshot:
      return false;
  }
  return false;
}

void Progress::Sent(Index last, size_t bytes, Micros now) {
  sent_at_ = now;
  if (std::exchange(checks_, false)) return;
  if (state_ == State::kProbe) {
    probe_sent_ = true;
    if (assumed_ != Index() && last > assumed_) first_probe_to_ = last;
    return;
  }
  KV_CHECK(state_ == State::kReplicate && last >= next_);
  next_ = last + 1;
  inflight_.push_back({last, bytes, now});
  inflight_bytes_ += bytes;
}

bool Progress::Acked(Index match, Round newest) {
  if (match <= match_ && state_ != State::kProbe) return false;
  checks_ = false;
  assumed_ = first_probe_to_ = Index();
  const bool news = match > match_;
  if (news) match_round_ = newest;
  match_ = std::max(match_, match);
  next_ = std::max(next_, match_ + 1);
  if (state_ == State::kProbe) {
    state_ = State::kReplicate;
    probe_sent_ = false;
    next_ = match_ + 1;
  } else if (state_ == State::kSnapshot && match_ >= snapshot_index_) {
    BecomeProbe();
  }
  while (!inflight_.empty() && inflight_.front().last <= match_) {
    inflight_bytes_ -= inflight_.front().bytes;
    inflight_.pop_front();
  }
  return news;
}

void Progress::BeatAnswered(Round round, Micros now) {
  if (timed_round_ == Round() || round < timed_round_) return;
  if (round == timed_round_) {
    round_trip_before_ = std::exchange(round_trip_, now - timed_at_);
    beat_.Observe(round_trip_);
  }
  timed_round_ = Round();
}

void Progress::MeasuredAppend(Index match, Micros now) {
  Micros sent = state_ == State::kProbe && probe_sent_ ? sent_at_ : 0;
  for (const Sending& sending : inflight_) {
    if (sending.last > match) break;
    sent = sending.at;
  }
  if (sent != 0) append_.Observe(now - sent);
}

bool Progress::Rejected(Index prev_index, Index next_try) {
  // A late reply: the follower has matched there since. But in state kReplicate it may have refused
  // the entries behind match_.
  if (prev_index < match_ || (prev_index == match_ && state_ != State::kReplicate)) return false;
  if (state_ == State::kSnapshot) return false;
  if (state_ == State::kProbe && prev_index != next_ - 1) return false;
  assumed_ = Index();
  BecomeProbe();
  next_ = std::max(match_ + 1, std::min(prev_index, next_try));
  return true;
}

void Progress::Forget(Index next) {
  lost_ = std::max(lost_, match_);
  match_ = Index();
  if (state_ == State::kSnapshot) return;  // the snapshot goes on
  BecomeProbe();
  next_ = next;
}

void Progress::CheckAfter(Micros patience, Micros now) {
  checks_ = (probe_sent_ || !inflight_.empty()) && now - sent_at_ >= patience;
  if (!checks_) return;
  // A rejection waits for no disk. So a follower that answers heartbeats has taken the probe, and
  // can apply more entries while its disk is slow.
  const Index last = std::exchange(first_probe_to_, Index());
  if (last == Index() || last_heard_ <= sent_at_) return;
  state_ = State::kReplicate;
  probe_sent_ = false;
  next_ = last + 1;
  inflight_.push_back({last, 0, sent_at_});
}

void Progress::BecomeProbe() {
  // A probe under way keeps its position: match_ may not be known yet.
  if (state_ != State::kProbe) next_ = std::max(match_, assumed_) + 1;
  first_probe_to_ = Index();
  state_ = State::kProbe;
  probe_sent_ = false;
  checks_ = false;
  inflight_.clear();
  inflight_bytes_ = 0;
}

void Progress::BecomeSnapshot(Index index) {
  BecomeProbe();
  state_ = State::kSnapshot;
  snapshot_index_ = index;
}

}  // namespace kvorum::raft
