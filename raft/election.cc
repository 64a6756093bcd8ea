// SPDX-License-Identifier: Apache-2.0
//
// Leadership: elections, pre-votes and the promise that makes leases safe.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/check.h"
#include "raft/core.h"
#include "raft/limits.h"
#include "raft/quorum.h"

namespace kvorum::raft {
namespace {

// When the leader falls silent, members ask for votes two such steps apart. A step is a tenth of an
// election timeout.
constexpr Micros kSilenceSteps = 10;

// Votes can be asked for, made durable and answered in a fifth of an election timeout.
constexpr Micros kAnswerParts = 5;

// A turn is late when it begins more than a quarter of an election timeout after its time.
constexpr Micros kLateParts = 4;

bool AddOnce(std::vector<NodeId>& list, NodeId id) {
  if (std::find(list.begin(), list.end(), id) != list.end()) return false;
  list.push_back(id);
  return true;
}

}  // namespace

Micros Core::RandomTimeout() { return timeout_us_ + rng_.Between(0, timeout_us_ - 1); }

// This member's rank among the voters that would follow `leader`. They all notice at the same time
// that the leader is gone, and two that ask for votes at once split them (3.4). So each waits by
// its rank.
Micros Core::Rank(NodeId leader) const {
  // Called for each append that is heard, so it copies nothing.
  const Configuration::Ids& voters = configuration().voters;
  const Configuration::Ids& old_voters = configuration().old_voters;
  const auto before = [&](NodeId id) { return id < options_.id && id != leader; };
  const auto only_before = [&](NodeId id) { return before(id) && !Configuration::Has(voters, id); };
  return std::count_if(voters.begin(), voters.end(), before) +
         std::count_if(old_voters.begin(), old_voters.end(), only_before);
}

Micros Core::PromiseUs(Micros lease_us) const {
  return lease_us + lease_us * options_.clock_drift_percent / 100;
}

// The longest lease that this member can have granted before its start (GrantLease).
Micros Core::FormerLeaseUs() const {
  return hard_state_.term == Term() ? options_.lease_us : LongestLeaseUs();
}

// Voters may campaign. So may a member that leaves by a configuration that is not known to be
// committed. Members without that configuration may need its vote and its log until then (4.2.2).
bool Core::MayCampaign() const {
  if (!MayVote()) return false;
  for (auto it = configurations_.rbegin(); it != configurations_.rend(); ++it) {
    if (it->configuration.IsVoter(options_.id)) return true;
    if (it->index <= commit_) break;
  }
  return false;
}

// A member that hears the leader does not help to depose it (thesis 4.2.3 and 9.6).
bool Core::LeaderSeemsAlive() const {
  if (IsLeader()) return true;
  const auto* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || follower->leader == NodeId() || follower->leader_lost) return false;
  return now_ - follower->alive_at < timeout_us_ || now_ < listens_until_;
}

// After a late turn, messages of other members still wait to be read. So their silence proves
// nothing before this member has listened for a while. A member that is late again and again is
// excused as long as it hears others in between. If it hears nobody, the excuse ends after a turn
// that left time for an answer.
void Core::NoticeLateness(Micros last_turn, Micros late) {
  if (late <= timeout_us_ / kLateParts) {
    late_ = late_ && now_ < listens_until_;
    return;
  }
  if (!std::exchange(late_, true) || AnybodyHeardAt() >= late_since_) late_since_ = now_;
  // A leader's messages to this member have arrived already. A leader needs answers, and the
  // members that it asks may be as busy as it was.
  const Micros patience = IsLeader() ? timeout_us_ : options_.heartbeat_us;
  if (last_turn < late_since_ + patience) listens_until_ = now_ + patience;
}

// When the leader was last heard. On the leader: when a majority was.
Micros Core::AnybodyHeardAt() const {
  if (const auto* follower = std::get_if<Follower>(&role_)) return follower->alive_at;
  const auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return std::numeric_limits<Micros>::min();
  return Agreed(*leader, now_, [](const Progress& progress) { return progress.last_heard(); });
}

void Core::BecomeFollower(Term term, NodeId leader) {
  KV_CHECK(term >= hard_state_.term);
  if (term > hard_state_.term) SetHardState(term, NodeId());
  role_ = Follower{
      .leader = leader, .heard_at = now_, .alive_at = now_, .deadline = now_ + RandomTimeout()};
  if (leader != NodeId()) stats_.leader_changes.Add();
}

void Core::TickFollower(Follower& follower) {
  if (now_ < follower.deadline) return;
  if (!MayCampaign()) {  // the leader is lost all the same: another candidate may ask for this vote
    BecomeFollower(hard_state_.term, NodeId());
    return;
  }
  if (now_ < listens_until_ && !follower.leader_lost) {
    follower.deadline = listens_until_;
    return;
  }
  if (now_ < promise_until_) {  // the promise also forbids this member to campaign
    follower.deadline = promise_until_;
    return;
  }
  StartElection(Campaign::kPreVote, follower.evidence_until);
}

// The election goes on only now that this member's term or vote is durable. The other disks may be
// as slow, and a voter may have to write twice: the term, and then its vote.
void Core::AllowForOtherDisks(Micros own_write_us) {
  if (leader() != NodeId()) return;
  auto* const follower = std::get_if<Follower>(&role_);
  Micros& deadline = follower != nullptr ? follower->deadline : std::get<Candidate>(role_).deadline;
  const Micros longest = std::max(timeout_us_, options_.election_timeout_most_us);
  const Micros wait = std::min(2 * own_write_us, longest);
  if (deadline < now_ + wait) deadline = now_ + wait + rng_.Between(0, wait);
}

void Core::StartElection(Campaign kind, Micros evidence_until) {
  // A member whose vote is still on its way to the disk would spoil the election that it supports.
  const bool abstains = now_ < abstains_until_ || hard_state_write_;
  if (!MayCampaign() || (kind == Campaign::kPreVote && abstains)) {
    BecomeFollower(hard_state_.term, NodeId());
    return;
  }
  const bool pre = kind == Campaign::kPreVote;
  Candidate candidate{.pre = pre, .evidence_until = evidence_until};
  candidate.deadline = now_ + RandomTimeout();
  if (now_ < evidence_until) {
    // On evidence the other members will also see it soon: ask again soon, for a limited time.
    // After a split vote, ask again as soon as the disks can have answered.
    const Micros stagger = options_.evidence_stagger_us;
    const Micros soon = pre ? stagger : std::max(4 * stagger, timeout_us_ / kAnswerParts);
    candidate.deadline = now_ + soon + rng_.Between(0, soon);
  }
  if (pre) {
    candidate.granted.push_back(options_.id);
  } else {
    stats_.elections_started.Add();
    SetHardState(hard_state_.term + 1, options_.id);
  }
  role_ = std::move(candidate);
  const Index last = log_.last_index();
  const Term last_term = log_.last_term();
  for (const NodeId voter : configuration().AllVoters()) {
    if (voter == options_.id) continue;
    if (pre) {
      SendNow(voter, PreVote{hard_state_.term + 1, last, last_term});
    } else {
      // The own vote must be durable before a voter answers (3.8).
      SendDurable(voter, Vote{hard_state_.term, last, last_term, kind == Campaign::kTransfer});
    }
  }
  CheckVotes();
}

void Core::CheckVotes() {
  const Candidate& candidate = std::get<Candidate>(role_);
  if (IsQuorum(configuration(), candidate.granted)) {
    if (!candidate.pre) {
      BecomeLeader();
    } else if (uncertain_tail_.MaySupport({log_.last_term(), log_.last_index()}, configuration(),
                                          now_)) {
      StartElection(Campaign::kVote, candidate.evidence_until);
    }
  } else if (IsBlocked(configuration(), candidate.refused) && now_ >= candidate.evidence_until) {
    BecomeFollower(hard_state_.term, NodeId());
  }
}

void Core::BecomeLeader() {
  Leader leader;
  SyncPeers(leader);
  leader.term_start = log_.last_index() + 1;
  leader.heartbeat_at = now_ + options_.heartbeat_us;
  leader.round_wanted = true;
  role_ = std::move(leader);
  uncertain_tail_ = {};
  uncommitted_bytes_ = log_.BytesAfter(commit_);
  stats_.elections_won.Add();
  stats_.leader_changes.Add();
  // A group that begins with a part of the slots says so in its first entry, because nodes that
  // join later have only the log.
  if (log_.last_index() == Index() && configuration().group.InUse())
    return AppendOwn(hard_state_.term, configuration());
  log_.Append({hard_state_.term, log_.last_index() + 1, EntryType::kNoop, Payload()});
}

void Core::OnPreVote(NodeId from, const PreVote& m) {
  // A leader that asks for the next term has stopped leading. If it restarted before a reconnect
  // was refused, this is the only evidence.
  if (m.term > hard_state_.term && from == leader()) PeerUnreachable(from);
  uncertain_tail_.NoteLog(from, {m.last_term, m.last_index}, now_);
  const bool grant = m.term > hard_state_.term && log_.IsUpToDate(m.last_index, m.last_term) &&
                     now_ >= promise_until_ && !LeaderSeemsAlive() && MayVote() &&
                     uncertain_tail_.MaySupport({m.last_term, m.last_index}, configuration(), now_);
  // Peers take term 0 for a malformed message, and close the link.
  if (!grant && hard_state_.term == Term()) return;
  SendNow(from, PreVoteReply{grant ? m.term : hard_state_.term, grant});
  if (grant) {
    YieldTo(from, m);
  } else if (!log_.IsUpToDate(m.last_index, m.last_term)) {
    ShowBetterLogTo(from);
  }
}

// After a reboot, `from` waits for a better log by the configured timeout, not by one that has
// grown (raft/uncertain_tail.h). So ask for votes at once, unless that could spoil an election.
void Core::ShowBetterLogTo(NodeId from) {
  const bool awaits_winner = hard_state_.vote != NodeId() && hard_state_.vote != options_.id &&
                             log_.last_term() < hard_state_.term;
  if (awaits_winner) return;
  const auto hurry = [this](Micros& deadline) {
    if (deadline > now_ + 2 * options_.election_timeout_us) deadline = now_;
  };
  if (auto* follower = std::get_if<Follower>(&role_);
      follower != nullptr && follower->leader == NodeId())
    hurry(follower->deadline);
  // A sender that has granted this pre-vote would only yield again, and might never be elected.
  if (auto* candidate = std::get_if<Candidate>(&role_);
      candidate != nullptr && candidate->pre && !candidate->yields &&
      std::ranges::count(candidate->granted, from) == 0)
    hurry(candidate->deadline);
}

// Where a round trip is longer than the wait between two ranks, both members would win their
// pre-votes and split the vote. So the one with the worse log, or else the higher id, gives the
// other the time to ask for its vote.
void Core::YieldTo(NodeId from, const PreVote& m) {
  const bool same_log = m.last_index == log_.last_index() && m.last_term == log_.last_term();
  if (same_log && from > options_.id) return;
  const Micros until = now_ + timeout_us_ / kAnswerParts;
  if (auto* follower = std::get_if<Follower>(&role_)) {
    follower->deadline = std::max(follower->deadline, until);
  } else if (auto& candidate = std::get<Candidate>(role_); candidate.pre) {
    candidate.yields = true;
    candidate.deadline = until;
  }
}

void Core::OnVote(NodeId from, const Vote& m) {
  // Check the promise before the term: a candidate must not even raise the term of a member that
  // still has a leader or has promised not to vote. Only an election that the leader wants is
  // different (4.2.3).
  const bool bound = now_ < promise_until_ || LeaderSeemsAlive();
  if (m.term > hard_state_.term && bound && !m.transfer) return;
  if (m.term > hard_state_.term) BecomeFollower(m.term, NodeId());
  const bool free = hard_state_.vote == NodeId() || hard_state_.vote == from;
  // A member that is still in its pre-vote may as well vote for another one.
  const auto* follower = std::get_if<Follower>(&role_);
  const auto* candidate = std::get_if<Candidate>(&role_);
  const bool idle = (follower != nullptr && follower->leader == NodeId()) ||
                    (candidate != nullptr && candidate->pre);
  const bool grant = m.term == hard_state_.term && free && idle && (m.transfer || !bound) &&
                     log_.IsUpToDate(m.last_index, m.last_term) && MayVote() &&
                     uncertain_tail_.MaySupport({m.last_term, m.last_index}, configuration(), now_);
  if (grant) {
    SetHardState(m.term, from);
    BecomeFollower(m.term, NodeId());
  }
  SendDurable(from, VoteReply{hard_state_.term, grant});
}

void Core::OnVoteReply(NodeId from, Term term, bool granted, bool pre) {
  if (term > hard_state_.term && !(pre && granted)) {
    BecomeFollower(term, NodeId());
    return;
  }
  auto* candidate = std::get_if<Candidate>(&role_);
  if (candidate == nullptr || candidate->pre != pre || candidate->yields) return;
  if (granted && term != hard_state_.term + (pre ? 1 : 0)) return;  // for an older campaign
  if (!granted && term < hard_state_.term && !pre) return;
  if (granted) uncertain_tail_.NoteLog(from, {log_.last_term(), log_.last_index()}, now_);
  AddOnce(granted ? candidate->granted : candidate->refused, from);
  CheckVotes();
}

void Core::PeerUnreachable(NodeId peer) {
  if (auto* leader = std::get_if<Leader>(&role_)) {
    for (Peer& p : leader->peers) {
      if (p.id == peer && p.progress.state() == Progress::State::kReplicate) {
        p.progress.BecomeProbe();
      }
    }
    return;
  }
  auto* follower = std::get_if<Follower>(&role_);
  if (follower == nullptr || follower->leader != peer || follower->leader_lost) return;
  follower->leader_lost = true;
  follower->evidence_until = now_ + timeout_us_;
  const Micros soon = std::max(now_, promise_until_) + Rank(peer) * options_.evidence_stagger_us +
                      rng_.Between(0, options_.evidence_stagger_us / 4);
  follower->deadline = std::min(follower->deadline, soon);
}

void Core::PeerBusy(NodeId peer) {
  if (Peer* const member = FindPeer(peer)) {
    member->progress.Heard(now_);
    member->busy_until = std::max(member->busy_until, now_ + kBusyTimeouts * timeout_us_);
    return;
  }
  auto* follower = std::get_if<Follower>(&role_);
  if (follower != nullptr && follower->leader == peer && !follower->leader_lost) {
    LeaderLives(*follower);
  }
}

// The leader lives, so the next election needs another whole timeout of silence. By rank, a member
// waits a little longer: then the others have missed the leader for a timeout, too.
void Core::LeaderLives(Follower& follower) {
  const Micros step = timeout_us_ / kSilenceSteps;
  const Micros rank = std::min(Rank(follower.leader), kSilenceSteps / 2 - 1);
  follower.alive_at = now_;
  follower.deadline = now_ + timeout_us_ + step * (1 + 2 * rank) + rng_.Between(0, step - 1);
}

bool Core::HeardFromLeader(NodeId from, Term term) {
  auto* follower = std::get_if<Follower>(&role_);
  if (term > hard_state_.term || follower == nullptr || follower->leader == NodeId()) {
    BecomeFollower(term, from);
    follower = &std::get<Follower>(role_);
  }
  if (follower->leader != from) return false;
  // Before its first commit, a leader may not know of all committed entries.
  if (uncertain_tail_.Matters(now_) && MatchesLeader() && log_.TermAt(commit_) == term)
    uncertain_tail_ = {};
  follower->heard_at = now_;
  follower->leader_lost = false;
  LeaderLives(*follower);
  promise_until_ = std::max(promise_until_, now_ + PromiseUs(options_.lease_us));
  return true;
}

bool Core::TransferLeadership(NodeId target) {
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr) return false;
  if (leader->transfer) return target == NodeId() || leader->transfer->target == target;
  const auto rank = [](const Peer& p) {
    return std::pair(p.progress.fitness() != Fitness::kFull, p.progress.match());
  };
  const Peer* best = nullptr;
  for (const Peer& p : leader->peers) {
    if (target != NodeId() && p.id != target) continue;
    if (!Configuration::Has(configuration().voters, p.id)) continue;
    const bool away = now_ - p.progress.last_heard() > timeout_us_ || now_ < p.busy_until;
    if (target == NodeId() && away) continue;
    if (best == nullptr || rank(p) > rank(*best)) best = &p;
  }
  if (best == nullptr) return false;
  leader->transfer = Transfer{best->id, now_ + timeout_us_};
  return true;
}

void Core::HurryTransfer() {
  // Enough for the target's attempt, and then for one of a voter with a longer log.
  constexpr Micros kAbstainedTimeouts = 4;
  auto* leader = std::get_if<Leader>(&role_);
  if (leader == nullptr || !leader->transfer) return;
  leader->transfer->hurried = true;
  abstains_until_ = now_ + kAbstainedTimeouts * timeout_us_;
}

void Core::ContinueTransfer(Leader& leader, Output& out) {
  if (!leader.transfer || leader.transfer->told) return;
  const Peer* target = FindPeer(leader.transfer->target);
  if (target == nullptr) return;
  const bool waits = !leader.transfer->hurried;
  if (waits && target->progress.match() != log_.last_index()) return;
  // Clients get their replies from this leader, before they hear of the next one. But its disk may
  // be the reason for the transfer, so it waits only for half of its time.
  if (waits && commit() != log_.last_index() && now_ < leader.transfer->deadline - timeout_us_ / 2)
    return;
  // From here on no read uses the lease: every promise excepts the target.
  leader.lease_released = true;
  leader.transfer->told = true;
  out.send_now.push_back({target->id, TimeoutNow{hard_state_.term}});
}

void Core::OnTimeoutNow(NodeId from, const TimeoutNow& m) {
  const auto* follower = std::get_if<Follower>(&role_);
  if (m.term != hard_state_.term || follower == nullptr || follower->leader != from) return;
  StartElection(Campaign::kTransfer, 0);
}

}  // namespace kvorum::raft
