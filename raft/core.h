// SPDX-License-Identifier: Apache-2.0
//
// One member of one Raft group, as a pure function of its inputs.
//
//                       election timeout, or evidence that the leader is dead
//   Follower --------------------------------------------------------> Candidate (pre-vote)
//      ^  ^                                                              |  majority would vote
//      |  |  leader of this or a newer term heard                        v
//      |  +--------------------------------------------------------- Candidate (vote)
//      |                                                                 |  majority voted
//      |      newer term seen, or no majority heard for a timeout        v
//      +-------------------------------------------------------------- Leader
//
// The contract. The owner calls Tick first in every turn, feeds any inputs, then calls Take once
// and carries out what it got, in this order:
//   1. hand `save` to the disk; report Persisted(save.number) when it is durable (cumulative),
//   2. send `send_now`; these may overtake the disk,
//   3. send `send_durable` once `save.number`, or the newest save before it, is durable,
//   4. replace the state machine when `restore` is set, then apply entries up to commit(),
//   5. answer `reads`, start streaming to `snapshots`, start the `fetches`.
//
// Membership (chapter 4). The newest configuration in the log is in force from the moment it is
// appended. A truncation brings the one before it back. Voters change through joint consensus, one
// change at a time; learners come and go in one step. Messages of strangers are answered, because
// the sender may belong to a newer configuration. A removed member does not campaign and cannot
// disturb: no member that hears a leader helps to depose it.
//
// The core calls nothing, holds no clock and no randomness of its own, and is used by one thread.
//
// Reads (docs/internals/architecture.md). RequestRead asks a majority (thesis 6.4), and
// ConfirmedRead needs no round where the reader and the leader are one. Neither trusts a clock.
//
// LeaseRead answers at once while the leader's lease holds. The lease is short and independent of
// the election timeout. It begins when the leader *sends* a round, and counts when a majority has
// answered that round. A member that answers a round makes a promise: it votes for nobody, itself
// included, until the lease has passed. It measures that time on its own clock, from the arrival of
// the round, stretched by the drift bound. Promises are in memory only, so a member that starts
// behaves as if it had just made its longest one.
//
// Every round gives a lease of Options::lease_us. If two round trips take longer, heartbeats ask
// for that much. Each answer says how much its promise covers, and the leader relies on no more.
//
// Elections on evidence. PeerUnreachable(leader) makes a follower start a pre-vote within
// milliseconds. Wrong evidence only makes an election start sooner; reads stay correct because of
// the promise alone. Only members that have lost the leader themselves grant a pre-vote.
#pragma once

#include <algorithm>
#include <deque>
#include <limits>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "base/stats.h"
#include "base/time.h"
#include "raft/configuration.h"
#include "raft/log.h"
#include "raft/messages.h"
#include "raft/progress.h"
#include "raft/quorum.h"
#include "raft/types.h"
#include "raft/uncertain_tail.h"

namespace kvorum::raft {

struct Options {
  NodeId id;
  // In force until the log or a snapshot has a newer one. Empty for a member that joins: a leader
  // will tell it.
  Configuration bootstrap;
  // A leader that is silent for this long, and a little longer by rank, is replaced by an election.
  // After a failed election the time is random, one to two times this. The timeout in force is
  // measured (Core::election_timeout_us) and stays between these two values. If the second is 0, it
  // is fixed.
  Micros election_timeout_us = 300'000;
  Micros election_timeout_most_us = 0;
  Micros heartbeat_us = 50'000;
  Micros lease_us = 10'000;
  Micros lease_most_us = 0;  // the longest lease that is asked for or granted, if above lease_us
  // The fastest member's clock may run faster than the slowest one's by so many percent. Promises
  // are longer than leases by as much.
  int clock_drift_percent = 50;
  Micros evidence_stagger_us = 4'000;   // between members that see the same evidence
  uint8_t priority = kDefaultPriority;  // Core::SetPriority
  Fitness fitness = Fitness::kUnknown;
  uint64_t seed = 1;
};

// The state that recovery read from the disk. The defaults describe a member that never ran.
struct Restart {
  HardState hard_state;
  Index base_index;  // the log starts after it
  Term base_term;
  EvictedEntries evicted;      // known to be committed
  std::vector<Entry> entries;  // the rest of the log
  SnapshotMeta snapshot;       // newest durable one; index 0 = none
  // The disk has less than this member once acknowledged. It neither votes nor campaigns until a
  // leader has brought its commit index to here.
  Index vote_barrier;
  // Entries up to here were committed, and clients may have been told so (Save::commit).
  Index committed;
  bool has_rebooted = false;  // see raft/uncertain_tail.h

  [[nodiscard]] Index last_index() const {
    return std::max(base_index, evicted.last) + entries.size();
  }
  [[nodiscard]] bool has_entries() const { return last_index() > base_index; }
};

enum class RoleKind : uint8_t { kFollower, kCandidate, kLeader };

enum class ProposeError : uint8_t { kNotLeader, kOverloaded };
struct Proposed {
  Term term;
  Index index;
};
using ProposeResult = std::variant<Proposed, ProposeError>;

// One change of the members.
struct Change {
  enum class Kind : uint8_t {
    kAdd,      // as a learner; it becomes a voter by itself when it keeps up
    kRemove,   // for good
    kPromote,  // a learner becomes a voter
    kDemote,   // a voter becomes a learner, and stays one
  };
  Kind kind = Kind::kAdd;
  NodeId id;
  std::string address;         // kAdd
  bool force = false;          // even if the new voters could not elect anybody now
  bool stays_learner = false;  // kAdd
};
enum class ChangeError : uint8_t {
  kNotLeader,
  kTransferring,
  kNotReady,      // no entry of this term is committed: the configuration may still be undone
  kInProgress,    // another change is not finished
  kMember,        // kAdd: the node is a member already
  kRemovedId,     // kAdd: removed ids and lower ones never come back
  kFarId,         // kAdd: the id is so high that its removal would leave hardly any ids
  kAddressTaken,  // kAdd: another member has this address
  kBadAddress,
  kTooMany,
  kNotMember,
  kNotVoter,    // kDemote
  kNotLearner,  // kPromote
  kLags,        // kPromote: the learner does not keep up
  kLastVoter,   // no voter would be left
  kQuorum,      // too few of the new voters are known to be alive
  kUnanswered,  // too few of them have answered this new leader, and the others still may
  kNotFounder,  // a division: a founder must be a learner that stays one
  kBadRange,    // a division: the group lacks the range, or would keep no slot or too many ranges
  kRejoins,     // a restored group does not have its place yet
};
using ChangeResult = std::variant<Proposed, ChangeError>;

// What a leader holds back from a member that has no space for it.
struct Restraint {
  bool gets_snapshot = true;  // if it needs one
  bool is_promoted = true;    // if it is joining, and keeps up
};

// A request to read evicted entries for a follower: `first`, and more if they fit into one append.
// Core::Fetched is the answer. A leader has at most one in flight for each follower.
struct Fetch {
  NodeId peer;
  Term term;
  Index first;
  Index last;
};

// One turn's results. The caller owns it and passes the same one each time.
struct Output {
  struct Read {
    ReadId id;    // answers every request up to it
    Index index;  // serve when applied
  };

  Save save;  // save.empty(): nothing to write
  std::vector<Outgoing> send_now;
  std::vector<Outgoing> send_durable;
  std::vector<Read> reads;
  std::vector<Fetch> fetches;
  std::vector<NodeId> snapshots;        // followers that need the newest snapshot
  std::optional<SnapshotMeta> restore;  // load this snapshot before applying anything
  void Clear();
};

class Core {
 public:
  // Counters the owner may read at any time, from any thread.
  struct Stats {
    Counter elections_started;
    Counter elections_won;
    Counter leader_changes;
    Counter matches_lost;  // a follower no longer had what it had acknowledged
  };

  Core(const Options& options, Restart restart, Micros now);

  // ---- inputs -------------------------------------------------------------------------------
  // The first input of each turn: the time of everything that happens in it. Time never goes back.
  void Tick(Micros now);
  void Step(NodeId from, const Message& message);
  // False: a term or index of the message is so far ahead of this member that it cannot be true.
  // Such a message must not be stepped, because a term that was believed once is never forgotten.
  [[nodiscard]] bool MakesSense(const Message& message) const;
  ProposeResult Propose(Payload batch);
  // The read point by lease: serve the read when applied() has reached it. Nothing: this member
  // does not lead, has no lease, or has committed no entry of this term yet.
  [[nodiscard]] std::optional<Index> LeaseRead();
  // The read point for reads that arrived at `reader` before it was last known to be in this term.
  // 0: at this member. Nothing: the two are no quorum, or this member is no ready leader.
  [[nodiscard]] std::optional<Index> ConfirmedRead(NodeId reader) const;
  // The read point by asking a majority. All requests of a turn share one id and one round.
  // Nothing: this member does not lead. Requests end with the role: after a change of role no
  // answer comes.
  std::optional<ReadId> RequestRead();
  void Persisted(BatchNumber number);
  void Applied(Index index);
  // A snapshot of this member's state is durable.
  void SnapshotSaved(const SnapshotMeta& meta);
  // The entries up to here, which are committed and durable, leave the memory.
  void Evict(Index up_to);
  // The entries up to here, which the newest snapshot covers, are no longer available.
  void Compact(Index up_to);
  // No entries: the read has failed, and is asked for again after an election timeout.
  void Fetched(const Fetch& fetch, std::vector<Entry> entries);
  // A link to `peer` was reset and could not be made again.
  void PeerUnreachable(NodeId peer);
  // The process of `peer` lives and is at one long command (server/net/busy_beat.h). That holds off
  // elections and counts for CheckQuorum. It renews no lease and no promise, and does not outweigh
  // evidence that the process is dead.
  void PeerBusy(NodeId peer);
  // Leader only. It lasts until the next call, or the end of the term.
  void Restrain(NodeId peer, Restraint restraint);
  // Leader only. The peer gets the newest snapshot, even if the log reaches back far enough.
  void SendSnapshot(NodeId peer);
  // The stream that Output::snapshots asked for has ended.
  void SnapshotDelivered(NodeId peer, Index index, bool installed);
  // Whether a piece of a snapshot is from the leader of this term. Like any message of the leader,
  // it renews the promise and postpones an election.
  bool AcceptSnapshotPiece(NodeId from, const InstallSnapshot& piece);
  // A whole snapshot was received, verified, and is durable. False: this member already has as
  // much.
  bool SnapshotReceived(const SnapshotMeta& meta);
  // Thesis 3.10. Target 0: the most advanced follower. False: this member does not lead, or no
  // follower can take over.
  bool TransferLeadership(NodeId target);
  // Lets the target of the open transfer campaign without the entries that it lacks. Uncommitted
  // ones may be lost, and another voter may win. This member stays out of that election.
  void HurryTransfer();
  // Thesis chapter 4. Proposes the first step. A change of voters goes through a joint
  // configuration; when that is committed, the leader of the day proposes the second step by
  // itself.
  ChangeResult ProposeChange(const Change& change);
  // Proposes a configuration with the same members: other addresses, the place of a restored
  // group, or the CUT or ADOPT of a slot migration.
  ChangeResult ProposeRevision(const Configuration& next);
  // A division (raft/division.cc). ProposeCut begins it, unless CutRefusal has a reason against
  // that. `founders` are sorted.
  [[nodiscard]] std::optional<ChangeError> CutRefusal(const Configuration::Ids& founders,
                                                      SlotRange range) const;
  ChangeResult ProposeCut(const Configuration::Ids& founders, SlotRange range);
  // This member leads, and the cut is committed. Only then may the next three be called.
  [[nodiscard]] bool MayDecideDivision() const;
  [[nodiscard]] bool FoundersHaveCut() const;
  void ProposeGive(uint64_t receiver_epoch = 0);
  void ProposeKeep();
  // The group of this branch exists. True: this member was waiting to found it, and is its voter
  // now.
  bool Found(Branch branch);
  // The node's clocks disagree about how much time has passed. Rounds that were sent before now
  // give no lease.
  void DropLease();
  // `from` leads that term and says that everything up to `index` is committed.
  void LearnCommit(NodeId from, Term term, Index index);
  // Whether this follower's log has all entries that it knows its leader to have committed.
  [[nodiscard]] bool MatchesLeader() const;
  // This member announces both to its leader. Elections ignore them.
  void SetPriority(uint8_t priority, Fitness fitness) {
    options_.priority = priority;
    options_.fitness = fitness;
  }
  // The times that heartbeats and their answers carry. The core does not use them.
  void SetTimes(UnixMs wall_ms, UnixMs log_ms) {
    wall_ms_ = wall_ms;
    log_ms_ = log_ms;
  }

  // ---- output -------------------------------------------------------------------------------
  void Take(Output& out);
  // When Tick must be called at the latest.
  [[nodiscard]] Micros NextWakeup() const;

  // ---- view ---------------------------------------------------------------------------------
  [[nodiscard]] NodeId id() const { return options_.id; }
  [[nodiscard]] Term term() const { return hard_state_.term; }
  [[nodiscard]] NodeId vote() const { return hard_state_.vote; }
  [[nodiscard]] RoleKind role() const { return static_cast<RoleKind>(role_.index()); }
  [[nodiscard]] bool IsLeader() const { return role() == RoleKind::kLeader; }
  // True once an entry of this term is committed: reads and clients may be served.
  [[nodiscard]] bool IsReadyLeader() const;
  [[nodiscard]] NodeId leader() const;  // 0 = unknown
  [[nodiscard]] Index commit() const { return commit_; }
  [[nodiscard]] Index applied() const { return applied_; }
  // The next entry to apply has left the memory.
  [[nodiscard]] bool replays() const { return applied_ < log_.evicted_index(); }
  // The highest commit index that this member has heard of or found out itself.
  [[nodiscard]] Index known_commit() const;
  // The time at which the leader was last heard. On the leader: now.
  [[nodiscard]] Micros heard_at() const;
  [[nodiscard]] const Log& log() const { return log_; }
  [[nodiscard]] const SnapshotMeta& snapshot() const { return snapshot_; }
  // The configuration in force: the newest in the log, committed or not.
  [[nodiscard]] const Configuration& configuration() const {
    return configurations_.back().configuration;
  }
  [[nodiscard]] const std::vector<NodeId>& voters() const { return configuration().voters; }
  [[nodiscard]] Index configuration_index() const { return configurations_.back().index; }
  // The configuration in force behind entry `index`, which is not older than the newest snapshot.
  [[nodiscard]] const Configuration& ConfigurationAt(Index index) const;
  // This member was removed, and never returns.
  [[nodiscard]] bool IsRemoved() const;
  // Leader only: the learner was fast in its last round, and has all that was there when the round
  // began (4.2.1).
  [[nodiscard]] bool KeepsUp(NodeId peer) const;
  // Leader only: this member said lately that it has not applied what it has.
  [[nodiscard]] bool IsBusy(NodeId peer) const;
  [[nodiscard]] bool IsTransferring() const;
  [[nodiscard]] bool MayVote() const {
    return commit_ >= vote_barrier_ && lost_by_others_ == Index();
  }
  // A leader's log lacks the entry that was committed here at this index, so a majority has lost
  // acknowledged writes. This member keeps its log, and takes part no more. 0: nothing is lost.
  [[nodiscard]] Index lost_by_others() const { return lost_by_others_; }
  // Restart::vote_barrier, or what a leader has said since (MatchLost).
  [[nodiscard]] Index vote_barrier() const { return vote_barrier_; }
  // Leader only: bytes that are proposed and not committed.
  [[nodiscard]] size_t uncommitted_bytes() const { return IsLeader() ? uncommitted_bytes_ : 0; }
  // Leader only. Has the members, and for a while those that were just removed, so that they hear
  // of it. nullptr for strangers and for the leader itself.
  [[nodiscard]] const Progress* ProgressOf(NodeId peer) const;
  [[nodiscard]] size_t progress_count() const;
  [[nodiscard]] const Stats& stats() const { return stats_; }
  [[nodiscard]] const Options& options() const { return options_; }
  // The lease that this member asks for as leader, or was last asked for.
  [[nodiscard]] Micros lease_us() const { return lease_us_; }
  // The election timeout in force. The leader measures round trips to its members, and how long
  // appends take until a majority has them on disk. It takes ten times what nearly all of them stay
  // below, and tells the others with heartbeats. An election that runs out of time doubles the
  // timeout. Leases and promises do not depend on it.
  [[nodiscard]] Micros election_timeout_us() const { return timeout_us_; }

 private:
  static constexpr Micros kNever = std::numeric_limits<Micros>::max();

  struct Follower {
    NodeId leader;  // 0 = none known
    Micros heard_at = 0;
    Micros alive_at = 0;        // the leader was heard, or was known to be busy
    Micros deadline = 0;        // start a pre-vote then
    bool leader_lost = false;   // evidence says the leader is dead
    Micros evidence_until = 0;  // repeat the pre-vote until then
    Index matched;              // this log equals the leader's up to here
    Index leader_commit;        // the commit index that this leader has told
  };
  struct Candidate {
    bool pre = true;
    Micros evidence_until = 0;  // started on evidence: retried soon until then
    Micros deadline = 0;        // give up and start again then
    std::vector<NodeId> granted;
    std::vector<NodeId> refused;
    bool yields = false;  // to another member's pre-vote: answers no longer count
  };
  struct HardStateWrite {
    BatchNumber batch;
    Micros began_at;
  };
  struct OpenRound {
    Round round;
    Micros sent_at;
  };
  struct PendingRead {
    ReadId id;
    Index index;                 // 0: not known before an entry of this term is committed
    Round round;                 // 0: not sent yet
    Micros ask_all_at = kNever;  // the other voters are asked then (AskFew)
  };
  struct Transfer {
    NodeId target;
    Micros deadline;
    bool told = false;
    bool hurried = false;
  };
  // The leader's reads of evicted entries for one follower.
  struct Backlog {
    Micros fetch_at = 0;         // no read before this time; kNever while one is in flight
    std::vector<Entry> entries;  // read in this turn
    Index marked;                // the newest entry that was read or sent, and its mark
    uint32_t mark = 0;
  };
  struct Peer {
    NodeId id;
    Progress progress;
    Micros leave_at = 0;  // it was removed: forget it then; 0: a member
    // A learner catches up in rounds. Each ends at the last index that the log had when it began
    // (4.2.1).
    Index round_target;
    Micros round_began = 0;
    bool keeps_up = false;
    Micros busy_until = 0;   // it has not applied what it has (InstallSnapshotReply)
    Micros lease_until = 0;  // HeartbeatReply::lease_until
    Backlog backlog = {};
    Restraint restraint = {};
    bool wants_snapshot = false;  // SendSnapshot
  };
  struct Leader {
    std::vector<Peer> peers;            // the other members, and those that were just removed
    Index term_start;                   // the no-op of this term
    Round round;                        // newest sent
    std::deque<OpenRound> open_rounds;  // those that no majority has answered yet
    Round quorum_round;
    Round lease_floor;                 // rounds up to this one give no lease (DropLease)
    std::optional<Micros> lease_from;  // sending time of the newest round a majority answered
    bool lease_released = false;
    Micros round_trip_us = 0;  // to a majority, on average
    Micros asked_at = 0;       // the newest heartbeats to all
    std::deque<PendingRead> reads;
    std::optional<Transfer> transfer;
    Micros heartbeat_at = 0;    // send the next one then
    Micros notice_at = kNever;  // or then: a follower has not been told of a commit
    bool round_wanted = false;  // send heartbeats in this turn
  };

  enum class Campaign : uint8_t { kPreVote, kVote, kTransfer };

  // election.cc
  void NoticeLateness(Micros last_turn, Micros late);
  [[nodiscard]] Micros AnybodyHeardAt() const;
  void LeaderLives(Follower& follower);
  void BecomeFollower(Term term, NodeId leader);
  void StartElection(Campaign kind, Micros evidence_until);
  void BecomeLeader();
  void CheckVotes();
  void TickFollower(Follower& follower);
  void OnPreVote(NodeId from, const PreVote& m);
  void OnVote(NodeId from, const Vote& m);
  void OnVoteReply(NodeId from, Term term, bool granted, bool pre);
  [[nodiscard]] bool LeaderSeemsAlive() const;
  [[nodiscard]] bool MayCampaign() const;
  [[nodiscard]] Micros RandomTimeout();
  [[nodiscard]] Micros Rank(NodeId leader) const;
  [[nodiscard]] Micros FormerLeaseUs() const;
  void YieldTo(NodeId from, const PreVote& m);
  void ShowBetterLogTo(NodeId from);
  [[nodiscard]] Micros PromiseUs(Micros lease_us) const;
  // False: this term has another leader that is alive. A disk has forgotten a vote.
  [[nodiscard]] bool HeardFromLeader(NodeId from, Term term);

  // replication.cc
  void OnAppend(NodeId from, const Append& m);
  void OnHeartbeat(NodeId from, const Heartbeat& m);
  void AppendEntries(const Append& m);
  // Whether this member's entry at this index was committed.
  [[nodiscard]] bool WasCommitted(Index index) const;
  void KeepOutOf(Index lost);
  // Tells the leader that its entry at `prev` is not here; `hint` is the last one that may match.
  void RejectAppend(Index prev, Index hint, Round round);
  void OnAppendReply(NodeId from, const AppendReply& m);
  void OnHeartbeatReply(NodeId from, const HeartbeatReply& m);
  void TickLeader(Leader& leader);
  void CommitTo(Index index);
  void MaybeCommit();
  // It may be dead for good.
  [[nodiscard]] bool IsAway(const Progress& peer) const {
    return now_ - peer.last_heard() > timeout_us_;
  }
  [[nodiscard]] bool NeedsSnapshot(const Peer& peer) const;
  [[nodiscard]] bool HasAppendFor(const Peer& peer) const;
  [[nodiscard]] bool FillFromDisk(Peer& peer, Index limit, Append& append, Output& out) const;
  void SendAppends(Leader& leader, Peer& peer, Output& out);
  void SendHeartbeats(Leader& leader, Output& out);
  void SendHeartbeat(const Leader& leader, Peer& peer, Output& out) const;
  [[nodiscard]] static Micros HeartbeatsDue(const Leader& leader);
  void SetTimeout(Micros wanted);
  [[nodiscard]] Micros MajorityBound(const Leader& leader,
                                     const RoundTrip& (Progress::*trip)() const) const;
  void MeasureTimeout(const Leader& leader);
  void TakeLeader(Leader& leader, Output& out);
  void ContinueTransfer(Leader& leader, Output& out);
  void OnTimeoutNow(NodeId from, const TimeoutNow& m);
  void OnMatchLost(NodeId from, const MatchLost& m);
  void OnInstallSnapshotReply(NodeId from, const InstallSnapshotReply& m);
  Round StampRound(Leader& leader);
  Peer* FindPeer(NodeId id);

  // membership.cc
  void AppendConfiguration(const Configuration& next);
  void AppendOwn(Term term, const Configuration& next);
  void NoteEntry(const Entry& entry);
  void TruncateFrom(Index index);
  void ForgetOldConfigurations();
  void SyncPeers(Leader& leader);
  [[nodiscard]] std::optional<ChangeError> ChangeRefusal() const;
  void AdvanceChange();
  void StepDownRemoved(const Leader& leader);
  void TickMembership(Leader& leader);
  [[nodiscard]] std::optional<ChangeError> Apply(const Change& change, Configuration& next) const;
  [[nodiscard]] std::optional<ChangeError> QuorumRefusal(const Configuration::Ids& voters) const;
  // The value that a quorum of the configuration has reached; `own` is this member's.
  template <class T, class Get>
  [[nodiscard]] T Agreed(const Leader& leader, T own, Get get) const {
    return QuorumValue(configuration(), [&](NodeId id) -> T {
      if (id == options_.id) return own;
      for (const Peer& p : leader.peers) {
        if (p.id == id) return get(p.progress);
      }
      return T();
    });
  }

  // division.cc
  [[nodiscard]] Index LastIndexFor(NodeId peer) const;

  // reads.cc
  void MeasureLease(Leader& leader);
  [[nodiscard]] Micros GrantLease(const Heartbeat& m);
  [[nodiscard]] Micros LongestLeaseUs() const {
    return std::max(options_.lease_us, options_.lease_most_us);
  }
  void AdvanceRounds(Leader& leader);
  void ResolveReads(Leader& leader, Output& out);
  [[nodiscard]] bool AskFew(Leader& leader, Output& out);

  void SetHardState(Term term, NodeId vote);
  void AllowForOtherDisks(Micros own_write_us);
  void SendNow(NodeId to, Message message);
  void SendDurable(NodeId to, Message message);

  friend class InvariantChecker;

  Options options_;
  Rng rng_;
  Micros timeout_us_;  // the election timeout in force
  Micros now_;
  Micros lease_us_ = options_.lease_us;
  UnixMs wall_ms_ = 0;
  UnixMs log_ms_ = 0;
  HardState hard_state_;
  bool hard_state_dirty_ = false;
  std::optional<HardStateWrite> hard_state_write_;  // until the newest hard state is durable
  Log log_;
  Index commit_;   // log_.evicted_index() <= commit_ <= last_index()
  Index applied_;  // applied_ <= commit_
  SnapshotMeta snapshot_;
  struct ConfigurationEntry {
    Index index;
    Configuration configuration;
  };
  // Ascending by index: those of the log, behind the one at the log's start. Never empty.
  std::vector<ConfigurationEntry> configurations_;
  Index vote_barrier_;
  Index committed_before_;  // Restart::committed
  Index lost_by_others_;
  Index commit_saved_;  // the newest Save::commit
  Micros commit_saved_at_ = 0;
  Micros former_promise_until_;  // the end of any promise from before the start
  Micros promise_until_;         // no vote before this time, whatever the role
  Micros abstains_until_ = 0;    // it starts no election by itself before this time
  UncertainTail uncertain_tail_;
  size_t uncommitted_bytes_ = 0;
  BatchNumber last_batch_;
  ReadId last_read_;
  std::optional<SnapshotMeta> reset_to_;  // waiting for Take
  std::optional<SnapshotMeta> restore_;
  std::vector<Outgoing> send_now_;
  std::vector<Outgoing> send_durable_;
  bool late_ = false;         // turns begin late
  Micros late_since_ = 0;     // since when, without a message from another member
  Micros listens_until_ = 0;  // other members' silence proves nothing before this time
  std::variant<Follower, Candidate, Leader> role_;  // in the order of RoleKind
  Stats stats_;
};

}  // namespace kvorum::raft
