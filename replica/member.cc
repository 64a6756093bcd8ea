// SPDX-License-Identifier: Apache-2.0
#include "replica/member.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "replica/limits.h"
#include "store/entry/envelope.h"

namespace kvorum::replica {

Member::Member(const Options& options, raft::Restart restart, store::Machine& machine,
               disk::SnapshotStore& snapshots, const Seams& seams, Now now)
    : options_(options),
      machine_(machine),
      seams_(seams),
      core_(options.raft, std::move(restart), now.boot_us),
      now_(now),
      answer_clock_(now.boot_us, options.raft.heartbeat_us),
      health_(options.raft.heartbeat_us),
      disk_room_(machine, snapshots, seams.background),
      cut_(context_, snapshots, disk_room_, limits_),
      restore_(context_,
               [this] {
                 cut_.Restored();
                 NoticeFeature();
               }),
      streams_(
          snapshots, seams.background, seams.transport, options_.snapshot_rate,
          [this](NodeId peer, Index index, bool installed) {
            core_.SnapshotDelivered(peer, index, installed);
            context_.Tell("snapshot-sent", {{"to", peer.value()},
                                            {"index", index.value()},
                                            {"result", installed ? "installed" : "failed"}});
          },
          [this](Index index) { cut_.Suspect(index); }),
      inbox_(snapshots, seams.background,
             {.progress =
                  [this](NodeId from, Index index, uint64_t received) {
                    answer_clock_.Progressed();
                    seams_.transport.Send(
                        from, raft::InstallSnapshotReply{core_.term(), index, received, false});
                  },
              .complete =
                  [this](NodeId from, const raft::SnapshotMeta& meta,
                         std::shared_ptr<disk::SnapshotReader> reader) {
                    restore_.Received(from, meta, std::move(reader));
                    after_turn_.push_back(
                        {from, raft::InstallSnapshotReply{core_.term(), meta.index, 0, true}});
                  }}),
      owed_(core_.MayVote() ? Index() : core_.vote_barrier()),
      saved_to_(core_.log().last_index()),
      seen_feature_(machine.feature_level()) {
  KV_CHECK(machine_.applied() == core_.applied());
}

Member::~Member() = default;

void Member::BeginTurn(Now now) {
  time_.CompareClocks(now);
  now_ = now;
  machine_.TellTime(now.boot_us);
  answer_clock_.TurnBegins(now.boot_us);
  core_.SetTimes(now.wall_ms, KnowsTime() ? log_time() : 0);
  lag_.TurnBegins();
  hand_over_.TurnBegins();
  core_.Tick(now.boot_us);
}

void Member::EndTurn() {
  retention_.Evict();
  if (Leads() && KnowsFeatureLevel()) features_.ProposeIfDue(log_time());
  divider_.DecideIfDue();
  ProposePulse();
  space_.Tend();
  majority_room_.Tend();
  if (replays() && core_.IsReadyLeader()) hand_over_.BeginIfReplayIsLong();
  if (Leads()) hand_over_.BeginIfSick();
  if (Leads()) hand_over_.BeginIfWished();
  reads_.AnswerFollowers();
  CarryOut();
  if (reads_.AskLeader(time_.overdue_met())) time_.set_overdue_met(false);
  TellThatItIsBusy();
  if (core_.IsLeader()) lag_.TellFollowers();
  // Other members need not wait while this one applies entries.
  seams_.transport.SendNow();
  const Micros applied_us = ApplyCommitted();
  log_reads_.ReadAhead();
  log_reads_.StartCopy();
  if (std::exchange(seen_commit_, core_.commit()) != core_.commit()) answer_clock_.Progressed();
  proposals_.LoseExpired();
  time_.KeepTime(applied_term_ == core_.term());
  NoticeLeadership();
  reads_.Serve();
  reads_.TurnEnds();
  MeasureLag();
  streams_.Tick(now_.boot_us, core_.election_timeout_us());
  TendLog();
  cut_.ContinueSnapshot(applied_us);
  if (!machine_.Housekeep(kHousekeepKeysPerTurn)) restore_.MemoryFreed();
}

void Member::ProposePulse() {
  using Pulses = TimeKeeper::Pulses;
  if (!machine_.meets_minimum()) return time_.AllowPulses(Pulses::kNone);
  if (disk_room_.exhausted()) {
    time_.AllowPulses(FitsIntoLogFiles(context_, 0) ? Pulses::kForReads : Pulses::kNone);
  } else {
    time_.AllowPulses(space_.shard() == Space::kNone ? Pulses::kForReads : Pulses::kAll);
  }
  if (proposals_.empty()) time_.ProposePulse(cut_.NeedsEntry());
}

bool Member::WantsTurn() const {
  const bool backlog =
      !restoring() && !halted_ && !machine_.ReclaimsFirst() && log_reads_.NextToApply() != nullptr;
  const std::optional<Micros> housekeep_at = machine_.HousekeepAt();
  return backlog || (housekeep_at && *housekeep_at <= now_.boot_us) || taker().WantsTurn() ||
         divider_.WantsTurn() || (cut_.WantsTurn() && !restoring());
}

Micros Member::NextWakeup() const {
  Micros next = std::min({core_.NextWakeup(), streams_.NextWakeup(), cut_.NextWakeup(),
                          hand_over_.NextWakeup(), log_reads_.NextCopyAt()});
  if (const std::optional<Micros> end = proposals_.Expiry()) {
    next = std::min(next, answer_clock_.WakeFor(*end));
  }
  next = std::min(next, machine_.HousekeepAt().value_or(next));
  if (const std::optional<Micros> again = reads_.AskAgainAt()) next = std::min(next, *again);
  if (const std::optional<Micros> pulse = time_.PulseDueAt()) {
    next = std::min(next, std::max(*pulse, now_.boot_us + 1'000));
  }
  return next;
}

bool Member::Receive(NodeId from, raft::Message message) {
  if (!core_.MakesSense(message)) return false;
  Heed(from, std::move(message));
  return true;
}

void Member::LookAtDisk(uint64_t min_free, std::function<void()> seen) {
  const raft::Log& log = core_.log();
  disk_room_.Look(
      {.min_free = min_free,
       .snapshot_runs = taker().running(),
       .snapshot_failed = taker().last_failed(),
       .now = now_.boot_us,
       .logged = seams_.disk.stored().Size(core_.snapshot().index, log.last_index()).payload,
       .unsaved = log.BytesAfter(log.durable_index()),
       .log_bytes = seams_.disk.FileBytes(),
       .wanted_budget = WantedBudget(options_.log, FactsOfLog())},
      [this, seen = std::move(seen)] {
        tend_at_ = 0;
        seen();
      });
}

LogFacts Member::FactsOfLog() const {
  return {.data_bytes = machine_.StoredBytes(),
          .disk_budget = disk_room_.log_budget(),
          .disk_is_short = disk_room_.is_short()};
}

void Member::TendLog() {
  // The size of a half-loaded state says nothing about the log that it will need.
  if (restoring() && !disk_room_.is_short()) return;
  // Turns that only serve reads skip this part.
  const std::array state{core_.applied(), core_.log().durable_index(), core_.snapshot().index};
  if (std::exchange(tended_, state) != state || now_.boot_us >= tend_at_) {
    tend_at_ = now_.boot_us + options_.raft.heartbeat_us;
    limits_ = LimitsOf(options_.log, FactsOfLog());
    cut_.MeasureLog();
    retention_.Compact(log_reads_.damaged());
    if (streams_.Sends(core_.snapshot().index)) cut_.SnapshotIsBeingSent();
    // The log no longer continues a snapshot that is older than its base.
    streams_.EndOlderThan(std::max(core_.log().base_index(), cut_.FirstWorthSending()));
    // This member has caught up from a log, so no leader will send the rest.
    if (inbox_.index() <= core_.commit() && !inbox_.writes()) inbox_.Clear();
  }
  if (!restoring()) cut_.MaybeTakeSnapshot(log_reads_.damaged());
}

LogOnDisk Member::stored_log() const {
  const Index base = retention_.disk_base();
  const Index last = core_.log().last_index();
  return {base, last - base, seams_.disk.stored().Size(base, last).payload, cut_.log_bytes()};
}

void Member::Heed(NodeId from, raft::Message message) {
  // For the leader, the message is lost.
  if (const auto* append = std::get_if<raft::Append>(&message); append && !gate_.Takes(*append))
    return;
  if (const auto* query = std::get_if<raft::SpaceQuery>(&message))
    return gate_.Answer(from, *query);
  if (const auto* report = std::get_if<raft::SpaceReport>(&message)) {
    majority_room_.OnReport(from, *report);
    return space_.OnReport(from, *report);
  }
  if (auto* piece = std::get_if<raft::InstallSnapshot>(&message))
    return HeedPiece(from, std::move(*piece));
  if (const auto* ask = std::get_if<raft::ReadIndex>(&message)) {
    reads_.FollowerAsks(from, *ask);
    if (ask->overdue) MetOverdue();
    return;
  }
  if (const auto* reply = std::get_if<raft::ReadIndexReply>(&message)) {
    if (reply->id != ReadId()) return reads_.LeaderAnswers(from, *reply);
    core_.LearnCommit(from, reply->term, reply->index);
    if (reply->term == core_.term()) lag_.LeaderHasApplied(reply->index);
    return;
  }
  core_.Step(from, message);
  if (const auto* beat = std::get_if<raft::Heartbeat>(&message)) {
    time_.Heard(from, *beat);
    reads_.NoteRequest();
  }
  if (std::holds_alternative<raft::HeartbeatReply>(message)) {
    streams_.Heard(from);
    reads_.NoteConfirmation();
  }
  if (const auto* reply = std::get_if<raft::InstallSnapshotReply>(&message)) {
    if (core_.IsLeader()) streams_.OnReply(from, *reply, now_.boot_us);
  }
}

void Member::HeedPiece(NodeId from, raft::InstallSnapshot piece) {
  if (!core_.AcceptSnapshotPiece(from, piece)) return;
  if (piece.meta.index <= core_.commit()) {
    after_turn_.push_back(
        {from, raft::InstallSnapshotReply{core_.term(), piece.meta.index, piece.total, true}});
    return;
  }
  reads_.LoseAll();  // they would wait for the whole transfer
  // The leader has given up an earlier snapshot, so its part goes in any case.
  if (piece.meta.index > inbox_.index() && !gate_.TakesSnapshot(piece.total)) return inbox_.Clear();
  inbox_.Add(from, std::move(piece));
}

void Member::PeerBusy(NodeId peer, Term term, Index commit) {
  core_.PeerBusy(peer);
  if (core_.leader() == peer || (core_.IsLeader() && core_.configuration().IsVoter(peer))) {
    answer_clock_.PeerIsBusy();
  }
  if (commit != Index()) LearnCommit(peer, term, commit);
}

// Indexes and terms behind the cut mean something else from now on.
bool Member::Found(Branch branch) {
  if (!core_.Found(branch)) return false;
  durable_.clear();
  after_turn_.clear();
  lag_.Forget();
  reads_.LoseAll();
  return true;
}

void Member::Persisted(BatchNumber number) {
  persisted_ = std::max(persisted_, number);
  health_.Persisted(number);
  core_.Persisted(number);
  while (!durable_.empty() && durable_.front().after <= persisted_) {
    raft::Outgoing& outgoing = durable_.front().outgoing;
    seams_.transport.Send(outgoing.to, std::move(outgoing.message));
    durable_.pop_front();
  }
}

ReadStart Member::StartRead(NodeId origin) {
  if (!KnowsTime()) return ReadElsewhere{};
  if (core_.IsLeader()) return reads_.StartAtLeader(origin);
  // A node that takes no entries may not reach the leader's read point for long.
  if (core_.leader() == NodeId() || unheard_ || !AppliesEntries()) return ReadElsewhere{};
  return reads_.StartAtFollower();
}

bool Member::AppliesEntries() const {
  return !takes_snapshot() && !gate_.FallsBehind() && !replays() && !lag_.is_severe();
}

bool Member::KeepsUp() const {
  return core_.IsLeader() || (AppliesEntries() && !lag_.delays_reads() && core_.MatchesLeader() &&
                              core_.commit() - machine_.applied() <= kApplyEntriesPerTurn);
}

void Member::MeasureLag() {
  const Micros disk_waits = health_.disk_waits(now_.boot_us);
  const bool has_backlog = restoring() || machine_.applied() < core_.commit();
  if (has_backlog && disk_waits < kRecoveredLagUs) {
    lag_.TurnEnds(LagCause::kCpu);
  } else if (core_.log().durable_index() < core_.log().last_index() || has_backlog ||
             inbox_.writes() || gate_.IsClosed()) {
    lag_.TurnEnds(LagCause::kDisk);
  } else {
    lag_.TurnEnds(LagCause::kNetwork);
  }
  if (lag_.is_severe()) reads_.LoseAll();
}

// A leader counts what is on a member's disk (4.2.1). But a member that is promoted or made leader
// while it still loads a snapshot would keep all clients waiting. So it says that it is busy.
void Member::TellThatItIsBusy() {
  const bool busy = restoring() || replays() || lacks_memory_ || lag_.delays_reads() ||
                    core_.commit() - machine_.applied() > kApplyEntriesPerTurn;
  if (!busy || core_.IsLeader() || core_.leader() == NodeId()) return;
  if (now_.boot_us - told_busy_at_ < options_.raft.heartbeat_us) return;
  told_busy_at_ = now_.boot_us;
  seams_.transport.Send(core_.leader(), raft::InstallSnapshotReply{.term = core_.term()});
}

// ---- the feature level ------------------------------------------------------------------------

void Member::PeerCan(NodeId peer, store::FeatureLevel level) {
  if (core_.IsLeader()) features_.Told(peer, level);
}

void Member::NoticeFeature() {
  if (machine_.feature_level() == seen_feature_) return;
  seen_feature_ = machine_.feature_level();
  context_.Tell("feature-level",
                {{"level", uint64_t{seen_feature_}}, {"index", machine_.applied().value()}});
  if (!core_.IsLeader()) return;
  // Followers may be holding requests for this entry, and should not wait for a heartbeat.
  for (const NodeId id : core_.configuration().Members()) {
    if (id != core_.id())
      seams_.transport.Send(
          id, raft::ReadIndexReply{.term = core_.term(), .index = machine_.applied()});
  }
}

// ---- what the core decided --------------------------------------------------------------------

void Member::CarryOut() {
  core_.Take(output_);
  const BatchNumber number = output_.save.number;
  for (raft::Outgoing& outgoing : output_.send_now) {
    seams_.transport.Send(outgoing.to, std::move(outgoing.message));
  }
  if (!output_.save.empty()) {
    // The followers' path is the longer one, and the WAL's thread may take this thread's CPU.
    if (!output_.send_now.empty()) seams_.transport.SendNow();
    NoticeSave(output_.save);
    seams_.disk.Save(std::move(output_.save));
  }
  for (std::vector<raft::Outgoing>* list : {&output_.send_durable, &after_turn_}) {
    for (raft::Outgoing& outgoing : *list) {
      if (number <= persisted_) {
        seams_.transport.Send(outgoing.to, std::move(outgoing.message));
      } else {
        durable_.push_back({number, std::move(outgoing)});
      }
    }
  }
  after_turn_.clear();
  if (output_.restore) BeginRestore(*output_.restore);
  for (const raft::Output::Read& read : output_.reads) reads_.MajorityAnswers(read);
  for (const raft::Fetch& fetch : output_.fetches) log_reads_.Fetch(fetch);
  for (const NodeId peer : output_.snapshots) {
    context_.Tell("snapshot-sending",
                  {{"to", peer.value()}, {"index", core_.snapshot().index.value()}});
    streams_.Start(peer, core_.term(), core_.snapshot(), now_.boot_us);
  }
  if (!core_.MayVote() && core_.vote_barrier() > owed_) {
    owed_ = core_.vote_barrier();
    seams_.disk.Owes(core_.vote_barrier());
    context_.Tell("lost-what-it-had", {{"index", owed_.value()}});
  } else if (core_.MayVote() && owed_ != Index()) {
    owed_ = Index();
    seams_.disk.CaughtUp();
    context_.Tell("votes-again", {{"index", core_.commit().value()}});
  }
}

void Member::NoticeSave(const raft::Save& save) {
  size_t bytes = 0;
  for (const raft::Entry& entry : save.entries) bytes += entry.payload.size();
  health_.Saving(save.number, now_.boot_us, bytes);
  disk_room_.Wrote(bytes);
  // A batch that does not fit into its segment also uses up the rest of that file.
  disk_room_.Wrote(std::min<uint64_t>(bytes, seams_.disk.stored().segment_bytes()));
  if (save.hard_state && save.hard_state->vote == core_.id()) {
    context_.Tell("campaigns", {{"last_index", core_.log().last_index().value()}});
  } else if (save.hard_state && save.hard_state->vote != NodeId()) {
    context_.Tell("votes", {{"for", save.hard_state->vote.value()}});
  }
  if (save.reset_to) saved_to_ = save.reset_to->index;
  if (save.entries.empty()) return;
  if (save.entries.front().index <= saved_to_) {
    context_.Tell("log-truncated", {{"from", save.entries.front().index.value()},
                                    {"last_index", saved_to_.value()}});
  }
  saved_to_ = save.entries.back().index;
}

void Member::BeginRestore(const raft::SnapshotMeta& meta) {
  proposals_.LoseUpTo(meta);
  reads_.LoseAll();
  seams_.clients.StateReplaced();
  cut_.RestoreBegins();
  disk_room_.OffersEnded();
  restore_.Begin(meta);
}

// ---- applying ---------------------------------------------------------------------------------

Micros Member::ApplyCommitted() {
  if (restoring()) return 0;
  if (halted_ || machine_.ReclaimsFirst()) return 0;
  size_t bytes = 0;
  size_t entries = 0;
  const Micros other_work_us =
      now_.boot_us - std::exchange(backlog_left_at_, {}).value_or(now_.boot_us);
  const auto budget_us =
      static_cast<uint64_t>(std::clamp(2 * other_work_us, kLeastApplyUsPerTurn, kApplyUsPerTurn));
  const uint64_t before_us = stats_.apply_us.SumUs();
  while (bytes < kApplyBytesPerTurn && entries < kApplyEntriesPerTurn &&
         stats_.apply_us.SumUs() - before_us < budget_us) {
    reads_.Serve();  // some reads must not see the entries after their read point
    const raft::Entry* const entry = log_reads_.NextToApply();
    if (entry == nullptr || !ApplyEntry(*entry)) break;
    bytes += entry->payload.size();
    ++entries;
    if (machine_.NeedsMeasuring()) break;
  }
  if (entries == 0) return 0;
  cut_.EntriesApplied();
  core_.Applied(machine_.applied());
  const auto took = static_cast<Micros>(stats_.apply_us.SumUs() - before_us);
  if (machine_.applied() < core_.commit()) backlog_left_at_ = now_.boot_us + took;
  return took;
}

// False: this release must not execute the entry, nor any behind it.
bool Member::ApplyEntry(const raft::Entry& entry) {
  if (entry.type == raft::EntryType::kBatch) {
    if (const Status demand = machine_.DemandOf(entry.payload.view()); !demand.ok()) {
      halted_ = true;
      seams_.clients.Halt(demand);
      return false;
    }
  }
  proposals_.LoseDisplacedBy(entry);
  if (entry.term > applied_term_) {
    applied_term_ = entry.term;
    seams_.clients.TermApplied(entry.term);
  }
  const Micros started = seams_.stopwatch.Read();
  const std::optional<ProposalId> ours = proposals_.TakeCommitted(entry.index);
  if (entry.type != raft::EntryType::kBatch) {
    KV_CHECK(!ours);
    ApplyWithoutCommands(machine_, entry);
  } else if (ours) {
    machine_.Apply(entry.index, entry.payload.view(), seams_.clients.Applying(*ours));
    seams_.clients.Applied(*ours);
  } else {
    machine_.Apply(entry.index, entry.payload.view(), seams_.clients.ApplyingForeign());
  }
  NoticeFeature();
  seams_.clients.EntryApplied(entry);
  stats_.entries_applied.Add();
  stats_.apply_us.Observe(seams_.stopwatch.Read() - started);
  return true;
}

void Member::NoticeLeadership() {
  const bool serves = Serves();
  if (core_.term() == seen_term_ && core_.leader() == seen_leader_ && serves == seen_serves_)
    return;
  const bool reads_died = !core_.IsLeader() || core_.term() != seen_term_;
  if (core_.leader() == NodeId()) {
    if (seen_leader_ != NodeId()) context_.Tell("leader-lost", {{"leader", seen_leader_.value()}});
  } else if (core_.leader() != seen_leader_ || core_.term() != seen_term_) {
    if (core_.IsLeader()) {
      hand_over_.Elected();
      disk_room_.OffersEnded();
      context_.Tell("elected", {{"last_index", core_.log().last_index().value()}});
    } else {
      context_.Tell("follows", {{"leader", core_.leader().value()}});
    }
  }
  if (serves && !seen_serves_) context_.Tell("serves", {{"commit", core_.commit().value()}});
  seen_term_ = core_.term();
  seen_leader_ = core_.leader();
  seen_serves_ = serves;
  if (!core_.IsLeader()) streams_.Clear();
  if (reads_died) {
    features_.Abandon();
    time_.ForgetPulse();
    reads_.LoseAll();
  }
  seams_.clients.LeadershipChanged();
}

}  // namespace kvorum::replica
