// SPDX-License-Identifier: Apache-2.0
//
// Checks what must be true of the whole cluster, after every turn of every node. raft/invariants.h
// checks what must be true of one member, and tests/check what clients may see.
//
//   election safety      one leader in a term, and one vote per member and term, across restarts;
//                        a vote, the own one included, is on disk before it counts
//   log matching         entries of one index and term are equal, with equal predecessors
//   leader completeness  a new leader has every entry that is committed
//   state machine safety the same term is applied at an index everywhere; equal states at equal
//                        indexes
//   durability           committed entries are on the platters of a majority, by our own account;
//                        only entries of the leader's own term are committed by counting
//   feature level        raised by a log only when every member of the configuration in force there
//                        can do it; no committed command needs a higher level than that in force
//   knowledge            everything that a leader believes of a peer was said by it in this term
//   divisions            one watcher for each group; slots are given only when the cut is on the
//                        platters of all founders; no committed command has a key of a closed slot
//   migrations           slots are adopted only where they were given
//   leases               a read by lease is within the lease, and no member votes before the end of
//                        all leases that it has answered: in true time, which no node can read
//
// A client would notice most of these faults only if it came at the worst moment. Here it is enough
// that the moment was possible.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "raft/core.h"
#include "server/node/context/peer_message.h"
#include "store/command/command.h"
#include "store/command/index.h"
#include "store/keyspace/feature.h"
#include "tests/check/witness.h"
#include "tests/sim/report.h"

namespace kvorum::sim {

class World;
class SimNode;

class Watcher {
 public:
  explicit Watcher(World& world);
  // For a new group. Its log is that of `parent` up to the cut.
  Watcher(const Watcher& parent, Index cut);
  // The node has changed its group.
  void TakeOver(NodeId node, Watcher& from);

  // ---- events -----------------------------------------------------------------------------------
  void Booted(SimNode& node, const raft::Restart& restart);
  void Crashed(NodeId node);
  void Synced(NodeId node, const std::vector<raft::Save>& saves);
  void Sent(NodeId from, NodeId to, const server::PeerMessage& message);
  void Delivered(NodeId from, NodeId to, const server::PeerMessage& message);
  void TurnEnded(SimNode& node);

  // ---- what was seen ----------------------------------------------------------------------------
  [[nodiscard]] const check::CommittedLog& log() const { return log_; }
  [[nodiscard]] Index committed() const { return committed_; }
  [[nodiscard]] Index CommittedAt(Micros time) const;
  // Whether any node has proposed another configuration.
  [[nodiscard]] bool membership_changed() const { return membership_changed_; }
  // The newest configuration that is known to be committed, and all later ones that a node, dead or
  // alive, may have. Empty: still the first one.
  [[nodiscard]] std::vector<raft::Configuration> ConfigurationsInUse() const;
  // The disk was damaged on purpose, so the node's copies do not count from now on.
  void Damaged(NodeId node) { damaged_->insert(node); }
  [[nodiscard]] bool IsDamaged(NodeId node) const { return damaged_->contains(node); }
  void Hit(Mark mark);

 private:
  // The watcher's notes on one life of a node.
  struct Life {
    std::map<Index, Term> terms;
    Index applied;
    raft::RoleKind role = raft::RoleKind::kFollower;
    Term term;
    uint64_t proposals_failed = 0;
    uint64_t indoubt = 0;
    uint64_t reads_by_quorum = 0;
    uint64_t reads_by_lease = 0;
    Index commit;
    Index vote_barrier;
    raft::HardState ballot;                // the last term and vote that were checked
    std::map<NodeId, Round> rounds_heard;  // as leader: the newest answers that have arrived
    std::map<std::pair<NodeId, Term>, Micros> long_leases;  // as leader: their ends, in true time
    NodeId snapshot_from;
    Index configuration;
    Index lease_configuration;  // in force when leases were last checked
    Round lease_round;          // as leader: the newest round that a quorum has answered
    Micros alone_until = 0;     // the end of the lease that it gave itself as the only voter
    bool transferring = false;
  };
  // Messages between a member and the leader of a term.
  struct Said {
    Round heard;
    Round round;
    Index match;
  };
  // When the rounds of a term were sent, in true time.
  struct Rounds {
    NodeId leader;
    std::map<Round, Micros> sent_at;
    std::map<Round, Micros> stamps;  // Heartbeat::sent_at
  };
  // The content of the disk, across lives.
  struct Platter {
    Index base;
    std::map<Index, Term> terms;
    [[nodiscard]] bool Holds(Index index, Term term) const;
  };

  void SeeLog(SimNode& node, Life& life, const raft::Core& core);
  void SeeEntry(NodeId node, const raft::Entry& entry, Term prev_term);
  void SeeRaise(NodeId node, const raft::Core& core, const raft::Entry& entry);
  void SeeRelease(const SimNode& node, Index applied);
  void ExpectKnown(const check::LogCommand& command, Index index);
  void SeeRole(SimNode& node, Life& life, const raft::Core& core);
  void SeeLeader(NodeId node, const raft::Core& core);
  void SeeCommit(NodeId node, const raft::Core& core);
  void SeeDecision(const raft::Core& core, const raft::Entry& entry);
  void ExpectNothingBehindCut(NodeId from, NodeId to, const raft::Message& message);
  void SeeSlots(const raft::Entry& entry);
  void SeeAdoption(const SlotSet& slots, Index index);
  void SeeApplied(SimNode& node, Life& life);
  void SeeCounters(SimNode& node, Life& life);
  [[nodiscard]] bool OnQuorum(const raft::Core& core, Index index) const;
  void SeeCommitRule(SimNode& node, const Life& life, const raft::Core& core);
  void SeeKnowledge(NodeId node, const raft::Core& core);
  void SeeLease(SimNode& node, Life& life, const raft::Core& core);
  void SeeVote(SimNode& node, Life& life, const raft::Core& core);
  void SentFromDisk(NodeId from, const raft::Core& core, const raft::Append& append);
  void SentRound(NodeId leader, Term term, Round round);
  void Answered(NodeId from, NodeId to, Term term, Round round, Index match);
  void ExpectFree(NodeId voter, Term term);
  void ExpectNoBarrier(NodeId voter);
  [[nodiscard]] Micros EndOfLongLease(const raft::HeartbeatReply& reply);
  // How long a lease of this node lasts in true time.
  [[nodiscard]] Micros LeaseOf(NodeId leader) const;
  void Voted(NodeId voter, Term term, NodeId candidate);
  void ExpectDurable(NodeId voter, Term term, NodeId candidate);
  void Record(const raft::Entry& entry);

  World& world_;
  std::map<NodeId, Life> lives_;
  std::map<NodeId, Platter> platters_;
  std::map<NodeId, raft::HardState> hard_states_;       // on their disks
  std::map<std::pair<Index, Term>, uint64_t> entries_;  // hash, with the predecessor's term
  std::map<std::pair<Index, Term>, uint32_t> marks_;
  std::map<Term, NodeId> leaders_;
  std::map<std::pair<NodeId, Term>, NodeId> votes_;
  std::set<std::pair<NodeId, Term>> transfers_;
  std::map<Term, Rounds> rounds_;
  std::map<std::pair<NodeId, Term>, Said> said_;
  std::map<NodeId, Index> installed_;  // the newest snapshot that it has said to hold
  std::map<std::pair<NodeId, Term>, Micros>
      bound_until_;  // the end of the leases that it has answered
  std::map<Index, Term> committed_terms_;
  std::map<Index, Term> committed_in_;  // the term of the first node that knew it
  Index committed_;
  std::map<Micros, Index> committed_at_{{-1, Index()}};
  std::map<Term, Index> exported_to_;  // the last entry that this leader's export has seen
  std::map<std::pair<Index, Term>, raft::Configuration> configurations_;
  Index committed_configuration_;
  raft::Group group_;  // as of committed_
  bool membership_changed_ = false;
  std::map<Index, uint64_t> digests_;
  check::CommittedLog log_;
  store::CommandIndex commands_;
  store::FeatureLevel level_ = store::kFirstFeatureLevel;  // behind the last entry of log_
  Index applied_by_old_;
  Index applied_by_new_;
  // The same for all groups.
  std::shared_ptr<std::set<NodeId>> damaged_ = std::make_shared<std::set<NodeId>>();
  Micros leader_lost_at_ = 0;
};

}  // namespace kvorum::sim
