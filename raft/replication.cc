// SPDX-License-Identifier: Apache-2.0
//
// Replication: the leader's log reaches the other members' disks, and the leader learns it.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/core.h"
#include "raft/limits.h"
#include "raft/quorum.h"

namespace kvorum::raft {
namespace {

// Followers hear of a new commit index after this time if no entry tells them sooner.
constexpr Micros kCommitNoticeUs = 5'000;
// An election timeout is ten times as long as a message and its answer need (thesis 3.9).
constexpr Micros kTimeoutRoundTrips = 10;

}  // namespace

// ---- follower -----------------------------------------------------------------------------------

void Core::OnAppend(NodeId from, const Append& m) {
  if (m.term < hard_state_.term) {  // a deposed leader must learn it (3.3)
    SendNow(from, AppendReply{.term = hard_state_.term});
    return;
  }
  if (HeardFromLeader(from, m.term)) AppendEntries(m);
}

void Core::AppendEntries(const Append& m) {
  // The entries before this log are committed, and so equal everywhere: start behind them.
  Index prev = m.prev_index;
  Term prev_term = m.prev_term;
  uint32_t prev_mark = m.prev_mark;
  size_t skip = 0;
  while (prev < log_.base_index() && skip < m.entries.size()) {
    prev = m.entries[skip].index;
    prev_term = m.entries[skip].term;
    prev_mark = MarkOf(m.entries[skip]);
    ++skip;
  }
  AppendReply reply{.term = hard_state_.term, .round = m.round};
  if (prev < log_.base_index()) {
    reply.ok = true;
    reply.match = log_.base_index();
    SendDurable(std::get<Follower>(role_).leader, reply);
    return;
  }
  if (!log_.Has(prev, prev_term, prev_mark)) {
    if (WasCommitted(prev)) return KeepOutOf(prev);
    RejectAppend(m.prev_index, log_.LastPossibleMatch(prev - 1, prev_term), m.round);
    return;
  }
  Index match = prev;
  for (size_t i = skip; i < m.entries.size(); ++i) {
    const Entry& entry = m.entries[i];
    match = entry.index;
    if (log_.Has(entry.index, entry.term, MarkOf(entry))) continue;
    if (WasCommitted(entry.index)) return KeepOutOf(entry.index);
    if (entry.index <= log_.last_index()) {
      TruncateFrom(entry.index);
    }
    log_.Append(entry);
    NoteEntry(entry);
  }
  auto& follower = std::get<Follower>(role_);
  follower.matched = std::max(follower.matched, match);
  follower.leader_commit = std::max(follower.leader_commit, m.commit);
  CommitTo(std::min(follower.leader_commit, match));
  reply.ok = true;
  reply.match = follower.matched;
  SendDurable(follower.leader, reply);
}

bool Core::WasCommitted(Index index) const {
  return index >= log_.base_index() && index <= log_.last_index() &&
         index <= std::max(commit_, committed_before_);
}

// Raft does not lose what a majority has. But when one directory was replaced by an old copy and
// another member was away, the two can elect a leader without a committed entry. This member may
// have the last copy of it.
void Core::KeepOutOf(Index lost) {
  lost_by_others_ = lost;
  BecomeFollower(hard_state_.term, NodeId());
}

void Core::LearnCommit(NodeId from, Term term, Index index) {
  auto* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || term != hard_state_.term || follower->leader != from) return;
  follower->leader_commit = std::max(follower->leader_commit, index);
  CommitTo(std::min(index, follower->matched));
}

bool Core::MatchesLeader() const {
  const auto* follower = std::get_if<Follower>(&role_);
  return follower != nullptr && follower->matched != Index() &&
         follower->matched >= follower->leader_commit;
}

void Core::RejectAppend(Index prev, Index hint, Round round) {
  SendNow(std::get<Follower>(role_).leader, AppendReply{.term = hard_state_.term,
                                                        .round = round,
                                                        .prev_index = prev,
                                                        .hint_index = hint,
                                                        .hint_term = log_.TermAt(hint)});
}

void Core::OnHeartbeat(NodeId from, const Heartbeat& m) {
  Micros lease_until = 0;
  if (m.term >= hard_state_.term) {
    SetTimeout(m.timeout_us);
    if (!HeardFromLeader(from, m.term)) return;
    lease_until = GrantLease(m);
    CommitTo(std::min(m.commit, log_.last_index()));
    // The leader speaks of entries that it believes to be here. Without new entries it would not
    // find out that they are missing.
    if (m.commit > log_.last_index()) RejectAppend(m.commit, log_.last_index(), m.round);
  }
  // Rounds begin anew with each term, so the number of an older term means nothing in this one.
  const Round round = m.term < hard_state_.term ? Round() : m.round;
  SendNow(from, HeartbeatReply{hard_state_.term, round, options_.priority, wall_ms_, lease_until,
                               options_.fitness});
}

void Core::OnMatchLost(NodeId from, const MatchLost& m) {
  const auto* follower = std::get_if<Follower>(&role_);
  if (m.term != hard_state_.term || follower == nullptr || follower->leader != from) return;
  if (m.index > log_.durable_index()) vote_barrier_ = std::max(vote_barrier_, m.index);
}

bool Core::AcceptSnapshotPiece(NodeId from, const InstallSnapshot& piece) {
  if (from == options_.id || lost_by_others_ != Index()) return false;
  if (piece.term < hard_state_.term) {
    SendNow(from, InstallSnapshotReply{.term = hard_state_.term, .index = piece.meta.index});
    return false;
  }
  if (!HeardFromLeader(from, piece.term)) return false;
  const raft::SnapshotMeta& meta = piece.meta;
  if (!log_.Matches(meta.index, meta.term) && WasCommitted(meta.index)) KeepOutOf(meta.index);
  return lost_by_others_ == Index();
}

bool Core::SnapshotReceived(const SnapshotMeta& meta) {
  if (meta.index <= commit_) return false;
  if (log_.Matches(meta.index, meta.term)) {  // the entries are here: only their commit is news
    CommitTo(meta.index);
    return false;
  }
  if (std::get_if<Follower>(&role_) == nullptr) BecomeFollower(hard_state_.term, NodeId());
  log_.Reset(meta.index, meta.term);
  commit_ = meta.index;
  applied_ = meta.index;
  snapshot_ = meta;
  configurations_ = {{meta.index, meta.configuration}};
  reset_to_ = meta;
  restore_ = meta;
  return true;
}

void Core::CommitTo(Index index) {
  KV_CHECK(index <= log_.last_index());
  while (commit_ < index) {
    ++commit_;
    if (IsLeader()) uncommitted_bytes_ -= log_.At(commit_).payload.size();
  }
}

// ---- leader -------------------------------------------------------------------------------------

Core::Peer* Core::FindPeer(NodeId id) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return nullptr;
  for (Peer& p : leader->peers) {
    if (p.id == id) return &p;
  }
  return nullptr;
}

bool Core::IsReadyLeader() const {
  const auto* leader = std::get_if<Leader>(&role_);
  return leader != nullptr && commit_ >= leader->term_start;
}

void Core::TickLeader(Leader& leader) {
  // CheckQuorum (6.2): a leader steps down when no majority has spoken to it for a timeout.
  const Micros heard =
      Agreed(leader, now_, [](const Progress& progress) { return progress.last_heard(); });
  if (now_ - heard > timeout_us_ && now_ >= listens_until_) {
    BecomeFollower(hard_state_.term, NodeId());
    return;
  }
  if (leader.transfer && now_ >= leader.transfer->deadline) leader.transfer.reset();
  for (Peer& p : leader.peers) p.progress.CheckAfter(2 * options_.heartbeat_us, now_);
  if (now_ >= HeartbeatsDue(leader)) leader.round_wanted = true;
  TickMembership(leader);
}

void Core::OnAppendReply(NodeId from, const AppendReply& m) {
  if (m.term > hard_state_.term) {
    BecomeFollower(m.term, NodeId());
    return;
  }
  Peer* peer = FindPeer(from);
  if (peer == nullptr || m.term < hard_state_.term) return;
  auto& leader = std::get<Leader>(role_);
  peer->progress.Heard(now_);
  peer->progress.AckRound(std::min(m.round, leader.round));
  AdvanceRounds(leader);
  if (m.ok) {
    if (m.match > log_.last_index()) return;  // no follower of this log can say so
    peer->progress.MeasuredAppend(m.match, now_);
    // While commits wait for the target anyway, waiting for it costs the clients nothing more.
    if (leader.transfer && leader.transfer->target == from &&
        m.match > std::max(commit_, peer->progress.match()))
      leader.transfer->deadline = now_ + timeout_us_;
    if (peer->progress.Acked(m.match, leader.round)) MaybeCommit();
    return;
  }
  const Index agreed =
      log_.LastPossibleMatch(std::max(m.hint_index, log_.base_index()), m.hint_term);
  // This message was sent when the follower had acknowledged more than it has now. So the follower
  // has lost it since.
  if (m.hint_index < peer->progress.match() && m.round > peer->progress.match_round()) {
    stats_.matches_lost.Add();
    peer->progress.Forget(m.hint_index + 1);
    leader.round_wanted = true;  // the heartbeats tell the follower (MatchLost)
    return;
  }
  // If the follower's log ends before this one begins, the follower gets a snapshot.
  peer->progress.Rejected(m.prev_index,
                          (m.hint_index < log_.base_index() ? m.hint_index : agreed) + 1);
}

void Core::OnHeartbeatReply(NodeId from, const HeartbeatReply& m) {
  if (m.term > hard_state_.term) {
    BecomeFollower(m.term, NodeId());
    return;
  }
  Peer* peer = FindPeer(from);
  if (peer == nullptr || m.term < hard_state_.term) return;
  auto& leader = std::get<Leader>(role_);
  peer->progress.Heard(now_);
  peer->progress.Wishes(m.priority, m.fitness);
  peer->progress.ToldWall(m.round, m.wall_ms, now_);
  peer->progress.BeatAnswered(m.round, now_);
  if (m.round > leader.lease_floor) peer->lease_until = std::max(peer->lease_until, m.lease_until);
  peer->progress.AckRound(std::min(m.round, leader.round));
  AdvanceRounds(leader);
}

// 3.6.2: only an entry of the leader's own term is committed by counting copies. Earlier entries
// are committed with it. The leader's own copy counts when it is durable, and if the leader is a
// voter. This may end leadership.
void Core::MaybeCommit() {
  auto& leader = std::get<Leader>(role_);
  const Index agreed = Agreed(leader, log_.durable_index(),
                              [](const Progress& progress) { return progress.match(); });
  if (agreed <= commit_ || log_.TermAt(agreed) != hard_state_.term) return;
  CommitTo(agreed);
  for (PendingRead& read : leader.reads) {
    if (read.index == Index() && commit_ >= leader.term_start) read.index = commit_;
  }
  AdvanceChange();
}

void Core::SnapshotDelivered(NodeId peer, Index index, bool installed) {
  Peer* p = FindPeer(peer);
  if (p == nullptr || p->progress.state() != Progress::State::kSnapshot ||
      p->progress.snapshot_index() != index) {
    return;
  }
  if (installed && index <= log_.last_index()) {
    if (p->progress.Acked(index, std::get<Leader>(role_).round)) MaybeCommit();
  } else {
    p->progress.BecomeProbe();
  }
}

void Core::Restrain(NodeId peer, Restraint restraint) {
  if (Peer* const p = FindPeer(peer)) p->restraint = restraint;
}

void Core::SendSnapshot(NodeId peer) {
  Peer* const p = FindPeer(peer);
  if (p == nullptr || p->progress.state() == Progress::State::kSnapshot ||
      snapshot_.index <= p->progress.match()) {
    return;
  }
  p->progress.BecomeProbe();
  p->wants_snapshot = true;
}

void Core::OnInstallSnapshotReply(NodeId from, const InstallSnapshotReply& m) {
  if (m.term > hard_state_.term) BecomeFollower(m.term, NodeId());
  if (m.term != hard_state_.term || m.index != Index()) return;
  if (Peer* const peer = FindPeer(from)) peer->busy_until = now_ + kBusyTimeouts * timeout_us_;
}

Round Core::StampRound(Leader& leader) {
  ++leader.round;
  leader.open_rounds.push_back({leader.round, now_});
  // A forgotten sending time costs no more than a lease that no majority confirmed for a long time.
  if (leader.open_rounds.size() > kMaxOpenRounds) leader.open_rounds.pop_front();
  return leader.round;
}

bool Core::NeedsSnapshot(const Peer& peer) const {
  const Index prev = peer.progress.next() - 1;
  // An empty member loads a snapshot faster than it replays a long log.
  const bool is_empty = prev == Index() && log_.evicted_index() != Index() &&
                        snapshot_.index != Index() && snapshot_.index <= LastIndexFor(peer.id);
  return prev < log_.base_index() || is_empty;
}

bool Core::HasAppendFor(const Peer& peer) const {
  const Progress& progress = peer.progress;
  const bool waits_for_disk = now_ < peer.backlog.fetch_at && progress.next() > log_.base_index() &&
                              progress.next() <= log_.evicted_index();
  return progress.CanSend() && !waits_for_disk &&
         (progress.checks() || progress.state() == Progress::State::kProbe ||
          progress.next() <= LastIndexFor(peer.id));
}

void Core::Fetched(const Fetch& fetch, std::vector<Entry> entries) {
  Peer* const peer = FindPeer(fetch.peer);
  if (peer == nullptr || fetch.term != hard_state_.term) return;
  const bool failed = entries.empty() && fetch.first > log_.base_index();
  peer->backlog.fetch_at = failed ? now_ + timeout_us_ : 0;
  peer->backlog.entries = std::move(entries);
}

// Completes an append whose next entry is evicted. False: a read must come first. A probe carries
// no entries, so a follower that is away costs one small read, for the mark.
bool Core::FillFromDisk(Peer& peer, Index limit, Append& append, Output& out) const {
  Backlog& backlog = peer.backlog;
  const auto fetch = [&](Index first, Index last) {
    backlog.fetch_at = kNever;
    out.fetches.push_back({peer.id, hard_state_.term, first, last});
    return false;
  };
  const auto remember = [&](const Entry& entry) {
    backlog.marked = entry.index;
    backlog.mark = MarkOf(entry);
  };
  const Index prev = append.prev_index;
  std::vector<Entry> entries = std::exchange(backlog.entries, {});
  if (!entries.empty() && entries.front().index == prev) remember(entries.front());
  if (backlog.marked == prev) {
    append.prev_mark = backlog.mark;
  } else if (prev > log_.base_index()) {
    return fetch(prev, prev);
  }
  if (peer.progress.checks() || peer.progress.state() == Progress::State::kProbe) return true;
  // A reply may have moved the follower's position during the read.
  if (entries.empty() || entries.front().index != prev + 1)
    return fetch(prev + 1, std::min({limit, log_.evicted_index(), prev + kMaxAppendEntries}));
  remember(entries.back());
  append.entries = std::move(entries);
  return true;
}

void Core::SendAppends(Leader& leader, Peer& peer, Output& out) {
  Progress& progress = peer.progress;
  const Index limit = LastIndexFor(peer.id);
  while (HasAppendFor(peer)) {
    const bool probe = progress.state() == Progress::State::kProbe;
    const Index prev = progress.next() - 1;
    if (std::exchange(peer.wants_snapshot, false) || NeedsSnapshot(peer)) {
      if (IsAway(progress) || snapshot_.index > limit || !peer.restraint.gets_snapshot) {
        progress.BecomeProbe();
        progress.Sent(prev, 0, now_);  // look again when a probe would be due
        return;
      }
      progress.BecomeSnapshot(snapshot_.index);
      out.snapshots.push_back(peer.id);
      return;
    }
    Append append{.term = hard_state_.term,
                  .prev_index = prev,
                  .prev_term = log_.TermAt(prev),
                  .commit = commit_,
                  .round = leader.round,
                  .prev_mark = log_.MarkAt(prev)};
    // A member that does not answer gets probes without entries.
    const bool silent = now_ - progress.last_heard() > 2 * options_.heartbeat_us;
    if (prev < log_.evicted_index()) {
      if (!FillFromDisk(peer, limit, append, out)) return;
    } else if (!progress.checks() && !(probe && silent) && prev < limit) {
      const size_t most = std::min<size_t>(kMaxAppendEntries, limit - prev);
      log_.Slice(progress.next(), most, kMaxAppendBytes, append.entries);
    }
    size_t bytes = 0;
    for (const Entry& entry : append.entries) bytes += entry.payload.size();
    const Index last = prev + append.entries.size();
    progress.Sent(last, bytes, now_);
    progress.ToldCommit(std::min(commit_, last));
    out.send_now.push_back({peer.id, std::move(append)});
  }
}

void Core::SetTimeout(Micros wanted) {
  const Micros least = options_.election_timeout_us;
  timeout_us_ = std::clamp(wanted, least, std::max(least, options_.election_timeout_most_us));
}

// How long the fastest majority needs at most. 0: too few members that answer were measured.
Micros Core::MajorityBound(const Leader& leader, const RoundTrip& (Progress::*trip)() const) const {
  const Micros bound = -Agreed<Micros>(leader, 0, [&](const Progress& peer) {
    return -((peer.*trip)().known() && !IsAway(peer) ? (peer.*trip)().bound() : kNever);
  });
  return bound == kNever ? 0 : bound;
}

// The next election may need a member outside that majority. So its distance counts, but not its
// pauses.
void Core::MeasureTimeout(const Leader& leader) {
  Micros beats = MajorityBound(leader, &Progress::beat);
  for (const Peer& p : leader.peers) {
    if (IsAway(p.progress)) continue;
    beats =
        std::max(beats, std::min(p.progress.beat().bound(), 2 * p.progress.steady_round_trip()));
  }
  const auto measured = [](const Peer& p) { return p.progress.beat().known(); };
  // The timeout of the leader before is the best guess.
  if (std::ranges::none_of(leader.peers, measured)) return;
  SetTimeout(kTimeoutRoundTrips * std::max(beats, MajorityBound(leader, &Progress::append)));
}

void Core::SendHeartbeats(Leader& leader, Output& out) {
  MeasureTimeout(leader);
  MeasureLease(leader);
  leader.asked_at = now_;
  leader.heartbeat_at = now_ + options_.heartbeat_us;
  for (Peer& p : leader.peers) {
    p.progress.BeatSent(leader.round, now_);
    SendHeartbeat(leader, p, out);
  }
  for (PendingRead& read : leader.reads) read.ask_all_at = kNever;
}

Micros Core::HeartbeatsDue(const Leader& leader) {
  const Micros due = std::min(leader.heartbeat_at, leader.notice_at);
  return leader.reads.empty() ? due : std::min(due, leader.reads.front().ask_all_at);
}

void Core::SendHeartbeat(const Leader& leader, Peer& peer, Output& out) const {
  const Index commit = std::min(commit_, peer.progress.match());
  peer.progress.ToldCommit(commit);
  Heartbeat beat{hard_state_.term, commit, leader.round, timeout_us_, log_ms_};
  if (lease_us_ > options_.lease_us) {
    beat.lease_us = lease_us_;
    beat.sent_at = now_;
  }
  out.send_now.push_back({peer.id, beat});
  if (peer.progress.lost() != Index()) {
    out.send_now.push_back({peer.id, MatchLost{hard_state_.term, peer.progress.lost()}});
  }
}

void Core::TakeLeader(Leader& leader, Output& out) {
  ContinueTransfer(leader, out);
  const bool unsent_reads = !leader.reads.empty() && leader.reads.back().round == Round();
  const bool heartbeats = std::exchange(leader.round_wanted, false);
  const bool appends =
      std::ranges::any_of(leader.peers, [this](const Peer& p) { return HasAppendFor(p); });
  if (heartbeats || unsent_reads || appends) StampRound(leader);
  for (PendingRead& read : leader.reads) {
    if (read.round == Round()) read.round = leader.round;
  }
  for (Peer& p : leader.peers) {
    SendAppends(leader, p, out);
    p.backlog.entries.clear();
  }
  if (heartbeats || (unsent_reads && !AskFew(leader, out))) SendHeartbeats(leader, out);
  // The next entries carry the commit index, too.
  const bool all_told = std::ranges::all_of(leader.peers, [this](const Peer& p) {
    return p.progress.told_commit() >= std::min(commit_, p.progress.match());
  });
  leader.notice_at = all_told ? kNever : std::min(leader.notice_at, now_ + kCommitNoticeUs);
  AdvanceRounds(leader);
  ResolveReads(leader, out);
}

}  // namespace kvorum::raft
