// SPDX-License-Identifier: Apache-2.0
//
// A leader's knowledge of one follower, and its limits for sending to it.
//
//              ack of what was probed
//      Probe --------------------------> Replicate     window of messages and bytes, no waiting
//        ^  <--------------------------      |
//        |     reject, dead process          |
//        |                                   | the log no longer reaches back to `next`
//        |     delivered or failed           v
//        +------------------------------- Snapshot      the replica streams; the core waits
//
// Silence does not mean loss: a link or a disk may only be slow. So entries are never repeated by a
// timer. The leader sends a check, which is an append without entries. It arrives behind those in
// flight, and the follower rejects it if any of them is missing.
#pragma once

#include <algorithm>
#include <deque>

#include "base/ids.h"
#include "base/time.h"
#include "raft/round_trip.h"

namespace kvorum::raft {

class Progress {
 public:
  enum class State : uint8_t { kProbe, kReplicate, kSnapshot };

  Progress(Index next, Micros now) : next_(next), assumed_(next - 1), last_heard_(now) {}

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] Index match() const { return match_; }
  [[nodiscard]] Index next() const { return next_; }
  // Messages of later rounds were sent after the acknowledgement of match().
  [[nodiscard]] Round match_round() const { return match_round_; }
  // The highest index that the follower acknowledged and then lost (Forget). 0: it has everything
  // again.
  [[nodiscard]] Index lost() const { return match_ < lost_ ? lost_ : Index(); }
  [[nodiscard]] Round acked_round() const { return acked_round_; }
  [[nodiscard]] Micros last_heard() const { return last_heard_; }
  // False: last_heard() is only the time at which this leader began to track the follower.
  [[nodiscard]] bool has_answered() const { return has_answered_; }
  [[nodiscard]] Index snapshot_index() const { return snapshot_index_; }
  // The follower is expected to need the entries after this index.
  [[nodiscard]] Index ContinuesAfter() const {
    if (state_ == State::kSnapshot) return snapshot_index_;
    return state_ == State::kProbe ? next_ - 1 : std::max(match_, assumed_);
  }
  [[nodiscard]] size_t inflight_messages() const { return inflight_.size(); }
  [[nodiscard]] size_t inflight_bytes() const { return inflight_bytes_; }
  [[nodiscard]] Index told_commit() const { return told_commit_; }
  [[nodiscard]] Micros round_trip() const { return round_trip_; }    // of the newest heartbeat
  [[nodiscard]] const RoundTrip& beat() const { return beat_; }      // of heartbeats
  [[nodiscard]] const RoundTrip& append() const { return append_; }  // until entries are durable

  // A round trip that a single pause of the follower does not lengthen.
  [[nodiscard]] Micros steady_round_trip() const {
    return std::min(round_trip_, round_trip_before_);
  }

  [[nodiscard]] uint8_t priority() const { return priority_; }
  [[nodiscard]] Fitness fitness() const { return priority_ > 0 ? Fitness::kFit : fitness_; }
  // The follower's wall clock at some moment between `from` and `to` of the leader's
  // boot clock.
  struct WallClock {
    UnixMs ms = 0;  // 0: it has not told
    Micros from = 0;
    Micros to = 0;
  };
  [[nodiscard]] const WallClock& wall() const { return wall_; }

  void Heard(Micros now) {
    last_heard_ = now;
    has_answered_ = true;
  }
  void Wishes(uint8_t priority, Fitness fitness) {
    priority_ = priority;
    fitness_ = fitness;
  }
  void ToldCommit(Index commit) { told_commit_ = commit; }
  // Echoes may come late, twice or out of order, so rounds only move forward.
  void AckRound(Round round) {
    if (round > acked_round_) acked_round_ = round;
  }
  // Measures one heartbeat at a time, until this one or a later one is answered: a round trip may
  // be longer than the time between two heartbeats.
  void BeatSent(Round round, Micros now) {
    if (timed_round_ != Round()) return;
    timed_round_ = round;
    timed_at_ = now;
  }
  void BeatAnswered(Round round, Micros now);
  // The wall clock came with the answer to that round's heartbeat. Call it before BeatAnswered.
  void ToldWall(Round round, UnixMs ms, Micros now) {
    if (ms != 0 && timed_round_ != Round() && round >= timed_round_) wall_ = {ms, timed_at_, now};
  }
  // Call it before Acked.
  void MeasuredAppend(Index match, Micros now);

  // Whether another AppendEntries may be sent.
  [[nodiscard]] bool CanSend() const;
  // An AppendEntries was sent, up to `last` (next - 1 for an empty one).
  void Sent(Index last, size_t bytes, Micros now);
  // Everything up to `match` is durable on the follower; `newest` is the round sent last. Returns
  // whether match() has grown.
  bool Acked(Index match, Round newest);
  // The follower has no entry like ours at `prev_index`. False: the reply is stale.
  bool Rejected(Index prev_index, Index next_try);
  // The follower has lost what it once had, so nothing is known of it any more. Only this lowers
  // match(). Entries that were committed with its help stay committed.
  void Forget(Index next);
  // Makes a check due if appends are unanswered, and none was sent for `patience`.
  void CheckAfter(Micros patience, Micros now);
  // The next append must have no entries.
  [[nodiscard]] bool checks() const { return checks_; }

  void BecomeProbe();
  void BecomeSnapshot(Index index);

 private:
  struct Sending {
    Index last;
    size_t bytes;
    Micros at;
  };

  State state_ = State::kProbe;
  bool probe_sent_ = false;
  bool checks_ = false;
  bool has_answered_ = false;
  Index match_;           // durable on the follower; only Forget lowers it
  Index lost_;            // highest match_ that was forgotten
  Index next_;            // first index to send; match_ < next_
  Index assumed_;         // where the first probe began, until an append is answered
  Index first_probe_to_;  // its last entry, until a check is due
  Index told_commit_;     // highest commit index sent
  Index snapshot_index_;  // kSnapshot: what is being delivered
  Round acked_round_;
  Round match_round_;
  Micros last_heard_;
  uint8_t priority_ = 0;  // 0 until it is told: then no leader prefers this follower
  Fitness fitness_ = Fitness::kUnknown;
  Micros sent_at_ = 0;  // of the newest append
  Round timed_round_;   // the heartbeat that is measured, or none
  Micros timed_at_ = 0;
  Micros round_trip_ = 0;
  Micros round_trip_before_ = 0;
  WallClock wall_;
  RoundTrip beat_;
  RoundTrip append_;
  std::deque<Sending> inflight_;  // kReplicate only
  size_t inflight_bytes_ = 0;     // sum over inflight_
};

}  // namespace kvorum::raft
