// SPDX-License-Identifier: Apache-2.0
//
// One member of a group. It carries the decisions of the Raft core to disk, peers, state machine
// and waiting clients, in the only order that is correct.
//
//        Propose   StartRead            Receive   Persisted
//            \        |                    |        /
//   turn:   BeginTurn(now)  ... any number of inputs ...  EndTurn()
//                                                          |
//            core.Take -> 1 disk  2 peers now  3 peers when durable
//                         4 apply -> replies               5 reads  6 snapshots
//
// Everything that arrives in one turn becomes one save, one message for each peer, and one pass of
// applies. There is no thread, socket, file or clock here: the seams (replica/seams.h) have them.
// One thread calls everything.
//
// The member keeps the order of a turn. Its parts keep the rules: Proposals, ReadPoints,
// TimeKeeper, Lag, HandOver, Divider, LogCut, LogRetention, LogReads, Restore, ShardSpace,
// MajorityRoom and AppendGate.
#pragma once

#include <array>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <functional>
#include "base/ids.h"
#include "base/time.h"
#include "disk/snapshot_store.h"
#include "raft/core.h"
#include "replica/answer_clock.h"
#include "replica/append_gate.h"
#include "replica/context.h"
#include "replica/disk_room.h"
#include "replica/divider.h"
#include "replica/feature_poll.h"
#include "replica/hand_over.h"
#include "replica/lag.h"
#include "replica/leader_health.h"
#include "replica/limits.h"
#include "replica/log_cut.h"
#include "replica/log_reads.h"
#include "replica/log_retention.h"
#include "replica/majority_room.h"
#include "replica/proposals.h"
#include "replica/read_points.h"
#include "replica/restore.h"
#include "replica/seams.h"
#include "replica/shard_space.h"
#include "replica/snapshot_inbox.h"
#include "replica/snapshot_streams.h"
#include "replica/snapshot_taker.h"
#include "replica/time_keeper.h"
#include "store/machine.h"

namespace kvorum::replica {

// The log on the disk.
struct LogOnDisk {
  Index base;  // it begins after this index
  uint64_t entries = 0;
  uint64_t bytes = 0;           // of the payloads
  uint64_t since_snapshot = 0;  // LogCut::log_bytes
};

class Member {
 public:
  // `machine` is in the state of restart.snapshot.index. `snapshots` is only used through
  // seams.background. All of them outlive the member and its background jobs.
  Member(const Options& options, raft::Restart restart, store::Machine& machine,
         disk::SnapshotStore& snapshots, const Seams& seams, Now now);
  ~Member();
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  // ---- a turn -------------------------------------------------------------------------------
  void BeginTurn(Now now);
  void EndTurn();
  // There is work that needs no input: call another turn soon.
  [[nodiscard]] bool WantsTurn() const;
  // The boot time at which a turn is needed even without inputs.
  [[nodiscard]] Micros NextWakeup() const;

  // ---- inputs, inside a turn ----------------------------------------------------------------
  // False: the message cannot be true and was ignored (raft::Core::MakesSense).
  bool Receive(NodeId from, raft::Message message);
  void Persisted(BatchNumber number);
  // A member has told its feature level (replica/feature_poll.h); its link has broken.
  void PeerCan(NodeId peer, store::FeatureLevel level);
  void PeerLost(NodeId peer) {
    features_.Forget(peer);
    majority_room_.Forget(peer);
  }
  void PeerUnreachable(NodeId peer) { core_.PeerUnreachable(peer); }
  // A peer is at a long command. If it leads, it says up to which entry of its term the log is
  // committed. So all replicas execute the same long command at the same time.
  void PeerBusy(NodeId peer, Term term, Index commit);
  // Proposes a whole envelope (store/entry/envelope.h). After an error nothing was proposed.
  std::optional<raft::ProposeError> Propose(const Payload& envelope, ProposalId id) {
    return proposals_.Propose(envelope, id);
  }
  // Starts a linearizable read, on any member. A follower asks the leader for a read point (thesis
  // 6.4), once a turn for all reads, and serves them when it has applied that much.
  // `origin`: the follower that has forwarded the read to this leader, in the present term.
  ReadStart StartRead(NodeId origin = {});
  raft::ChangeResult ProposeChange(const raft::Change& change) {
    return core_.ProposeChange(change);
  }
  // See raft::Core for these three.
  raft::ChangeResult ProposeRevision(const raft::Configuration& next) {
    return core_.ProposeRevision(next);
  }
  raft::ChangeResult ProposeCut(const raft::Configuration::Ids& founders, SlotRange range) {
    return core_.ProposeCut(founders, range);
  }
  bool Found(Branch branch);
  // The end of a slot migration's cut. Those of a split are the Divider's.
  void ProposeGive(uint64_t receiver_epoch) { core_.ProposeGive(receiver_epoch); }
  void ProposeKeep() { core_.ProposeKeep(); }
  // `why` is for the event log.
  bool TransferLeadership(NodeId target, std::string_view why = "asked") {
    return hand_over_.Begin(target, why);
  }
  void HandOverForLink() { hand_over_.BeginAsSick(LeaderHealth::Sickness::kLink); }
  // A read has met a key whose deadline has passed. The leader then proposes a time pulse at once,
  // and the read waits for it. If the read said "gone" before, another read could still find the
  // key.
  void MetOverdue() { time_.set_overdue_met(true); }
  // Leader `from` has answered a command of that entry. So everything up to it is committed.
  void LearnCommit(NodeId from, Term term, Index index) {
    const raft::ReadIndexReply told{.term = term, .index = index};
    if (core_.MakesSense(told)) core_.LearnCommit(from, term, index);
  }
  // Takes a snapshot as soon as possible; no effect while one is running.
  void RequestSnapshot() { cut_.RequestSnapshot(); }
  void ConfirmSnapshot() { cut_.ConfirmSnapshot(); }
  [[nodiscard]] Micros SavedAt() const { return cut_.SavedAt(); }
  bool CancelSnapshot() { return cut_.CancelSnapshot(); }
  [[nodiscard]] bool AnnouncesSnapshot() const { return cut_.announces(); }
  void PeerTakesSnapshot() { cut_.PeerTakesSnapshot(); }
  [[nodiscard]] LogOnDisk stored_log() const;
  [[nodiscard]] const LogLimits& log_limits() const { return limits_; }
  // How long the entries behind the newest snapshot have taken here. A restart executes them again.
  [[nodiscard]] Micros WorkToRepeat() const { return cut_.WorkToRepeat(); }
  // An estimate of how long a snapshot will take.
  [[nodiscard]] Micros SnapshotTakes() const { return cut_.SnapshotTakes(); }
  // Measures the free room, a few times a second. Calls `seen` when it is known.
  void LookAtDisk(uint64_t min_free, std::function<void()> seen);

  // ---- settings, at any time ------------------------------------------------------------------
  // As in Options; for reads and proposals from now on.
  void SetLeaseReads(bool lease_reads) { options_.lease_reads = lease_reads; }
  void SetSnapshotRate(uint64_t rate) { options_.snapshot_rate = rate; }
  void SetPriority(uint8_t priority) { options_.raft.priority = priority; }
  void SetIndoubtTimeout(Micros timeout_us) { options_.indoubt_timeout_us = timeout_us; }

  // This machine is too small for the data. A learner that says so is not promoted.
  void SetLacksMemory(bool lacks) { lacks_memory_ = lacks; }
  // The leader says that it gets no messages from this member. So no read point would come.
  void SetUnheard(bool unheard) { unheard_ = unheard; }
  [[nodiscard]] bool unheard() const { return unheard_; }
  void SetMemoryForLog(size_t bytes) { memory_for_log_ = bytes; }
  void SetArchived(Index index) { retention_.SetArchived(index); }
  // Followers commit faster than this leader's disk writes, and the difference is in its memory.
  [[nodiscard]] bool LogFillsMemory() const {
    return core_.IsLeader() && core_.log().durable_index() < core_.commit() && LogExceedsMemory() &&
           core_.log().bytes() > memory_for_log_;
  }
  // Committed entries may be evicted in the next turn, even if they are not applied.
  [[nodiscard]] bool LogExceedsMemory() const {
    const raft::Log& log = core_.log();
    return log.bytes() + kEntryOverheadBytes * (log.last_index() - log.evicted_index()) >
           options_.log.memory_bytes;
  }
  void SetFeatureCan(store::FeatureLevel level) { options_.feature_can = level; }

  // ---- view ---------------------------------------------------------------------------------
  [[nodiscard]] const raft::Core& core() const { return core_; }
  [[nodiscard]] const MemberStats& stats() const { return stats_; }
  [[nodiscard]] Now now() const { return now_; }
  // This member is the leader, an entry of its term is committed, and it is not handing over.
  [[nodiscard]] bool Leads() const {
    return core_.IsReadyLeader() && !core_.IsTransferring() && KnowsTime();
  }
  // This member leads, and also serves reads and writes.
  [[nodiscard]] bool Serves() const { return Leads() && machine_.meets_minimum(); }
  // Reads here or at another member may be waiting for the end of this turn.
  [[nodiscard]] bool HasConfirmation() const { return reads_.has_confirmation(); }
  // Another member has readers, whose next confirmation would wait for a long turn.
  [[nodiscard]] bool IsAskedOften() const { return reads_.is_asked_often(); }
  [[nodiscard]] const Lag& lag() const { return lag_; }
  // This member will apply the leader's next entry soon, and not from a snapshot.
  [[nodiscard]] bool KeepsUp() const;
  // No snapshot, replay, full disk or severe lag keeps it from the leader's newest entries.
  [[nodiscard]] bool AppliesEntries() const;
  // False until this member has heard a leader. On a new leader: until it has compared the log's
  // time with enough wall clocks. Such a member serves nobody.
  [[nodiscard]] bool KnowsTime() const { return time_.KnowsTime(); }
  // For time-outs that mean "no answer will come".
  [[nodiscard]] const AnswerClock& answer_clock() const { return answer_clock_; }
  // The log's time now. Before it is known: the time of the newest entry applied.
  [[nodiscard]] UnixMs log_time() const { return time_.log_time(); }
  // How far this node's wall clock is ahead of the log's time.
  [[nodiscard]] UnixMs wall_ahead_ms() const { return time_.wall_ahead_ms(); }
  // Leader only: an entry of its term is applied. So the log hides no raise of the feature level
  // that an older leader proposed.
  [[nodiscard]] bool KnowsFeatureLevel() const { return applied_term_ == core_.term(); }
  // The level in force, or the one that this leader has proposed.
  [[nodiscard]] store::FeatureLevel FeatureDemanded() const { return features_.Demanded(); }
  // Leader only. Nothing: the member has not told it lately.
  [[nodiscard]] std::optional<store::FeatureLevel> FeatureOf(NodeId member) const {
    return features_.Of(member);
  }
  [[nodiscard]] size_t proposals_pending() const { return proposals_.size(); }
  // The last index that the machine has applied. While a snapshot is loaded, it is behind
  // core().applied().
  [[nodiscard]] Index applied() const { return machine_.applied(); }
  [[nodiscard]] const SnapshotTaker& taker() const { return cut_.taker(); }
  [[nodiscard]] bool restoring() const { return restore_.running(); }
  [[nodiscard]] double restored_share() const { return restore_.share(); }
  // The next entry to apply comes from the disk.
  [[nodiscard]] bool replays() const { return core_.replays(); }
  // This member receives or loads a snapshot of the leader.
  [[nodiscard]] bool takes_snapshot() const {
    return restoring() || inbox_.index() > core_.commit();
  }
  [[nodiscard]] const SnapshotInbox& inbox() const { return inbox_; }
  [[nodiscard]] BatchNumber persisted() const { return persisted_; }
  [[nodiscard]] const LeaderHealth& health() const { return health_; }
  // The leader holds back a large write, until its own disk and a majority have so much room.
  void WantDiskRoom(uint64_t bytes) {
    disk_room_.Want(bytes, now_.boot_us);
    majority_room_.Want(bytes);
  }
  [[nodiscard]] const DiskRoom& disk_room() const { return disk_room_; }
  [[nodiscard]] const ShardSpace& space() const { return space_; }
  [[nodiscard]] const MajorityRoom& majority_room() const { return majority_room_; }

 private:
  struct DurableMessage {
    BatchNumber after;
    raft::Outgoing outgoing;
  };

  void Heed(NodeId from, raft::Message message);
  void HeedPiece(NodeId from, raft::InstallSnapshot piece);
  void ProposePulse();
  void MeasureLag();
  void TellThatItIsBusy();
  void NoticeFeature();
  [[nodiscard]] LogFacts FactsOfLog() const;
  void TendLog();
  void CarryOut();
  void BeginRestore(const raft::SnapshotMeta& meta);
  // Returns how long the entries took.
  Micros ApplyCommitted();
  bool ApplyEntry(const raft::Entry& entry);
  void NoticeLeadership();
  void NoticeSave(const raft::Save& save);

  Options options_;
  store::Machine& machine_;
  Seams seams_;
  raft::Core core_;
  Now now_;
  MemberStats stats_;
  Context context_{options_, core_, machine_, seams_, now_, stats_};

  AnswerClock answer_clock_;
  LeaderHealth health_;
  DiskRoom disk_room_;
  Proposals proposals_{context_, answer_clock_};
  ReadPoints reads_{context_};
  TimeKeeper time_{context_};
  Lag lag_{context_};
  Divider divider_{context_};
  size_t memory_for_log_ = SIZE_MAX;
  LogLimits limits_ = LimitsOf(options_.log, FactsOfLog());
  LogRetention retention_{context_, limits_};
  LogReads log_reads_{context_};
  LogCut cut_;
  Restore restore_;
  SnapshotStreams streams_;
  SnapshotInbox inbox_;
  ShardSpace space_{context_, disk_room_, cut_, streams_};
  MajorityRoom majority_room_{context_};
  AppendGate gate_{context_, disk_room_, cut_};
  HandOver hand_over_{context_, health_, disk_room_, space_};

  // Between the core and the disk.
  raft::Output output_;
  BatchNumber persisted_;
  std::deque<DurableMessage> durable_;      // `after` ascends
  std::vector<raft::Outgoing> after_turn_;  // to be sent when this turn's save is durable
  Index owed_;                   // to be regained before a vote, as the disk knows it; 0: nothing
  Index saved_to_;               // the last index that the disk has or will have
  std::array<Index, 3> tended_;  // the applied, durable and snapshot index at the last TendLog
  Micros tend_at_ = 0;
  // If the last turn has left entries unapplied: when it would have ended without other work.
  std::optional<Micros> backlog_left_at_;

  // Applying.
  Index seen_commit_;
  Term applied_term_;        // of the newest entry applied in this life
  Micros told_busy_at_ = 0;  // the leader was last told then that this member is busy
  bool lacks_memory_ = false;
  bool unheard_ = false;
  bool halted_ = false;

  // The feature level.
  store::FeatureLevel seen_feature_;
  FeaturePoll features_{context_};

  // The last message to the clients.
  Term seen_term_;
  NodeId seen_leader_;
  bool seen_serves_ = false;
};

}  // namespace kvorum::replica
