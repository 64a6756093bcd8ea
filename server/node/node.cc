// SPDX-License-Identifier: Apache-2.0
#include "server/node/node.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/rng.h"
#include "server/config/cluster_nodes.h"
#include "server/node/node_parts.h"
#include "store/command/families.h"
#include "store/keyspace/key_events.h"

namespace kvorum::server {
namespace {

replica::Options MemberOptions(const Config& config, const StartupResult& startup, uint64_t start,
                               uint64_t seed) {
  replica::Options options;
  options.raft.id = config.node_id;
  if (!startup.learns_members) options.raft.bootstrap = BootstrapOf(config, startup.began_alone);
  options.raft.election_timeout_us = Micros{config.election_timeout_ms} * 1000;
  options.raft.election_timeout_most_us = Micros{ElectionTimeoutMostMs(config)} * 1000;
  options.raft.heartbeat_us = Micros{config.heartbeat_interval_ms} * 1000;
  options.raft.lease_us = Micros{config.lease_duration_ms} * 1000;
  options.raft.lease_most_us = Micros{config.lease_most_ms} * 1000;
  options.raft.clock_drift_percent = static_cast<int>(config.clock_drift_percent);
  options.raft.priority = static_cast<uint8_t>(config.leader_priority);
  options.raft.seed = seed;
  options.life = start;
  options.lease_reads = config.lease_reads;
  options.log = {.snapshot_bytes = config.snapshot_log_bytes,
                 .snapshot_percent = config.snapshot_log_percentage,
                 .snapshot_entries = config.snapshot_log_entries,
                 .keep_bytes = config.keep_log_bytes,
                 .memory_bytes = config.log_memory_bytes,
                 .entries_is_default = config.snapshot_log_entries_is_default,
                 .keep_is_default = config.keep_log_is_default};
  options.snapshot_rate = config.snapshot_rate;
  options.indoubt_timeout_us = Micros{config.indoubt_timeout_ms} * 1000;
  options.division_timeout_us = Micros{config.division_timeout_ms} * 1000;
  return options;
}

}  // namespace

store::CommandIndex AllCommands(CommandFamilies local) {
  store::CommandIndex index = store::StoreIndex();
  for (const std::span<const store::CommandRow> family : local) index.Add(family);
  return index;
}

Node::Node(Config& config, raft::Restart restart, store::Machine& machine,
           disk::SnapshotStore& snapshots, const NodeSeams& seams, uint64_t start, uint64_t seed,
           Now now, StartupResult result)
    : Surroundings(config, machine, member_, seams, std::move(result), now.boot_us),
      snapshots_(snapshots),
      background_(seams.background),
      undo_(seams.undo),
      parts_(std::make_unique<Parts>(*this, restart, snapshots, seams, start, seed, now)),
      member_(MemberOptions(config, startup(), start, seed), std::move(restart), machine, snapshots,
              {seams.disk, *this, seams.background, *this, seams.stopwatch}, now) {
  for (const std::span<const store::CommandRow> family : store::LogOnlyFamilies()) {
    for (const store::CommandRow& row : family) parts_->stats.AddCommand(row);
  }
  for (const store::CommandRow* row : parts_->index.rows()) {
    parts_->stats.AddCommand(*row);
    for (const store::CommandRow& subcommand : row->subcommands())
      parts_->stats.AddCommand(subcommand);
  }
  machine.SeedReads(Rng(Rng(seed).Next() + start).Next());
  machine.ListenToCommands([this](std::span<const store::Change> changes, uint32_t commands) {
    if (!parts_->blocked.has_readers()) return;
    parts_->reads.RunBlocked(changes, commands);
    parts_->sink.RestartTime();
  });
  member_.SetFeatureCan(parts_->feature.Can());
  parts_->stats.FollowStore(/*counts=*/false);
  parts_->groups.FollowLog();
  parts_->addresses.Start();
  parts_->notifications.Start();
  parts_->neighbours.Look();
}

Node::~Node() = default;

// ---- a turn -----------------------------------------------------------------------------------

// An older reading of the clock is ignored. True: the process was paused since the last reading.
bool Node::TellTime(Now time) {
  machine().SetCatchingUp(!caught_up());
  if (time.boot_us < member_.now().boot_us) return false;
  const bool paused = parts_->abandoned.NoticePause(time);
  member_.BeginTurn(time);
  return paused;
}

// Raft may learn of a leader with any message, and requests must not be routed to it before this.
void Node::FollowLeadership() {
  LeaderWatch& leader = parts_->leader;
  const NodeId before = leader.last_leader();
  const bool was_unheard = member_.unheard();
  if (leader.Look()) {
    parts_->abandoned.DelayAll();
    if (!parts_->neighbours.IsShardClosed())
      parts_->notifications.TellSwitch(before, leader.last_leader());
  }
  if (member_.unheard() != was_unheard) {
    parts_->reads.Lost();
    parts_->carrier.OnLeadership(NodeId(), member_.core().term());
    parts_->replies.Resume(Stall::kParked);
  }
  if (leader.EndStepDown()) parts_->replies.Resume(Stall::kPaused);
  parts_->sessions.SetParkTimeout(leader.ParkTimeout());
}

void Node::PeerRefuses(NodeId peer) {
  member_.PeerUnreachable(peer);
  parts_->liveness.Refused(peer);
}

void Node::BeginTurn(Now time) {
  TellTime(time);
  parts_->batches.BeginTurn();
  parts_->waiter_queues.BeginTurn();
  Tracking& tracking = parts_->notifications.tracking();
  parts_->room.BeginTurn(parts_->sessions.memory().bytes() + tracking.bytes());
  tracking.SetMostBytes(parts_->room.TrackingLimit());
  parts_->sessions.FollowData();
  parts_->sessions.memory().SetProcessLimit(config().machine_memory);
  parts_->sessions.memory().SetLimit(parts_->room.clients_limit(), parts_->room.available(),
                                     parts_->relay_host.BytesInLinks());
  if (parts_->batches.log_has_room()) {
    parts_->room.ClientsGoOn();
    parts_->replies.Resume(Stall::kRoom);
  }
  parts_->replies.Resume(Stall::kPeer);
  parts_->replies.Resume(Stall::kSoon);
}

void Node::EndTurn(Now time) {
  const bool paused = TellTime(time);
  const Micros began = stopwatch().Read();
  FollowLeadership();
  if (parts_->rivals.Tend()) parts_->farewell.SendAway();
  parts_->farewell.DismissIfStale();
  parts_->sessions.ResumeExpired();
  if (now().boot_us >= parts_->pause.until()) EndPause();
  parts_->blocked.FollowLink();
  parts_->batches.TimeCommits();
  // After a pause within this turn, the sockets are read first: their clients may have closed.
  if (!paused) parts_->input.ProcessSessions();
  parts_->stats.FollowStore(/*counts=*/true);
  const bool has_shard_record = ownership().HasShardRecord();
  parts_->waiter_queues.SendCalls();
  machine().changes().Listen(
      parts_->notifications.listens() || !parts_->blocked.empty() || !parts_->waiter_queues.empty(),
      /*messages=*/has_shard_record);
  parts_->batches.ProposeOpen();
  parts_->settings.Found(parts_->file_edits.MayApplySoon());
  parts_->gossip.NoteInLog();
  parts_->fences.Propose();
  if (has_shard_record) parts_->slot_sender.Tend();
  if (has_shard_record) parts_->slot_receiver.Propose();
  const bool awaited = parts_->importer.AwaitsLog();
  parts_->importer.Tend();
  if (awaited && !parts_->importer.AwaitsLog()) parts_->router.EntryApplied();
  parts_->room.EvictIfFull();
  parts_->room.TellShortOfMemory();
  if (draining()) parts_->save_points.SaveForStop();
  parts_->waiter_link.Send();
  parts_->carrier.Send();
  if (parts_->pause.until() != Pause::kNever) parts_->relay.RecallPops();
  parts_->relay.Send();
  parts_->feature.Tell();
  parts_->blocked.EndExpired();
  parts_->catch_up.Look(parts_->leader.cut_off());
  if (ownership().KnowsRemoteNodes()) parts_->health.Probe();
  parts_->auto_members.Tend(caught_up(), draining());
  parts_->search.Tend();
  if (now().boot_us >= periodic_at_) RunPeriodicTasks();
  parts_->own_address.TellIfDue();
  const bool served = member_.Serves();
  member_.EndTurn();
  // After a pause, a sole voter stops serving and serves again within one turn.
  if (!served && member_.Serves()) parts_->replies.Resume(Stall::kParked);
  parts_->save_points.TellIfRunning();
  parts_->ownership_changes.FollowLog();
  if (has_shard_record) parts_->slot_receiver.Acknowledge();
  parts_->carrier.Expire(Micros{config().indoubt_timeout_ms} * 1000);
  parts_->reads.Serve();
  parts_->stats.FollowStore(/*counts=*/true);
  if (member_.disk_room().IsStale()) parts_->room.LookAtMachine();
  parts_->waits.Check();
  TendPeers();
  parts_->file_edits.Tend();
  parts_->replicas.Tend(parts_->neighbours.Retired());
  parts_->notifications.Deliver(caught_up());
  parts_->waiter_link.Send();
  parts_->guests.SendReplies();
  parts_->commit_notices.Tend(parts_->blocked.has_readers() ||
                              parts_->notifications.tracking().clients() > 0 ||
                              parts_->notifications.pubsub().clients() > 0);
  TendGroups();
  parts_->sessions.EndTurn();
  if (!parts_->stats.has_replies() && parts_->batches.empty()) return;
  const Micros took = stopwatch().Read() - began;
  parts_->batches.EndTurn(took);
  if (parts_->stats.has_replies()) parts_->stats.EndTurn(now().boot_us + took);
}

// These have much longer periods of their own, and no request waits for them. Asking each of them
// in every turn would cost a cache miss.
void Node::RunPeriodicTasks() {
  constexpr Micros kPeriodicUs = 2'000;
  periodic_at_ = now().boot_us + kPeriodicUs;
  if (!draining()) parts_->save_points.SaveIfDue();
  parts_->stats.Sample();
  parts_->liveness.ReportIfDue();
  parts_->uses.TellIfDue(caught_up(), parts_->room.guard().lasting_overhead());
  parts_->warm_up.Tend(caught_up());
  parts_->rejoin.Tend();
  parts_->link_check.Tend();
  parts_->snapshot_readers.Tend();
  parts_->risks.Tend();
  parts_->key_holds.Tend();
  parts_->feature.ShareHoldIfDue();
  if (parts_->feature.WatchConversion(parts_->catch_up.AwaitsConversion()))
    parts_->replies.Resume(Stall::kParked);
  parts_->backup_time.Tend();
  parts_->moved_hint.Look();
}

void Node::TendPeers() {
  for (const NodeReport& report : parts_->survey.TakeReports()) {
    parts_->addresses.OnReport(report);
    parts_->rivals.OnReport(report);
  }
  parts_->addresses.Tend();
  if (parts_->notifications.subscribers().Tend()) parts_->replies.Resume(Stall::kCounts);
  // The leader's address may be known now, or this node may have been removed.
  if (parts_->neighbours.Look()) {
    parts_->replies.Resume(Stall::kParked);
    if (!parts_->neighbours.Retired().empty()) parts_->farewell.SendAway();
  }
}

void Node::TendGroups() {
  parts_->slots.NoticeScripts();
  parts_->slots.NoticeSplit();
  parts_->slots.StopParkTimers();
  if (parts_->gossip.Tell(draining(), parts_->notifications.WantsFarEvents())) FollowHosts();
  parts_->fences.Confirm();
  parts_->lanes.Collect();
  parts_->repair.Tend();
  parts_->key_transfers.Tend();
  if (parts_->scripts.Tend()) parts_->replies.Resume(Stall::kSoon);
  parts_->inner_clients.CloseReleased();
  if (draining()) parts_->relay_host.Drain();
  parts_->relay_host.SendReplies();
}

void Node::FollowHosts() {
  parts_->relay.Tend();
  parts_->replies.Resume(Stall::kParked);
}

Micros Node::NextWakeup() const {
  return std::min(
      {member_.NextWakeup(), parts_->sessions.NextExpiry(), parts_->feature.NextTelling(),
       parts_->carrier.NextExpiry(Micros{config().indoubt_timeout_ms} * 1000),
       parts_->blocked.NextDeadline(), parts_->waiter_queues.NextDeadline(),
       parts_->waits.NextDeadline(), parts_->pause.until(), parts_->leader.step_down_until(),
       parts_->gossip.NextTelling(), parts_->auto_members.NextWakeup(), parts_->search.NextWakeup(),
       parts_->batches.HeldUntil(), parts_->notifications.NextWakeup(),
       parts_->slot_sender.NextWakeup(), parts_->audit.NextWakeup(),
       parts_->sessions.scheduler().NextWakeup(), parts_->room.NextWakeup(),
       parts_->warm_up.is_sending() ? periodic_at_ : std::numeric_limits<Micros>::max()});
}

// ---- sessions ---------------------------------------------------------------------------------

Session* Node::Open(PortKind kind, Source source) {
  Session& session = parts_->sessions.Open(source, kind);
  parts_->access.Welcome(session);
  return &session;
}

void Node::Touch(Session* session) {
  parts_->stats.count().input_peak.Note(session->input.size());
  parts_->sessions.memory().Count(*session);
  parts_->sessions.EvictIfOverLimit();
  parts_->abandoned.Touch(*session);
  session->throttled = parts_->sessions.memory().IsShort();
  if (session->HasWork() || session->queue.holds_reply()) parts_->sessions.MarkDirty(*session);
}

void Node::InputEnded(Session* session) {
  session->input_ended = true;
  HungUp(session);
  parts_->sessions.MarkDirty(*session);
}

void Node::HungUp(Session* session) {
  const bool is_news = !session->hung_up;
  if (parts_->abandoned.HungUp(*session, parts_->relay.pending())) {
    parts_->carrier.Abandon(*session);
    parts_->relay.Abandon(*session);
  } else if (is_news && session->account.may_have_timed_out) {
    parts_->carrier.Deprioritize(*session);
  }
  if (session->blocked != nullptr) parts_->blocked.ClientLeft(*session);
  parts_->relay.HungUp(*session);
  parts_->lanes.ForEachLane(*session, [this](Session& lane) { HungUp(&lane); });
}

void Node::Broken(Session* session) {
  HungUp(session);
  if (!AbandonedRequests::Broken(*session)) return;
  parts_->carrier.Abandon(*session);
  parts_->relay.Abandon(*session);
}

void Node::SocketsDrained() { parts_->abandoned.SocketsDrained(); }
bool Node::AwaitsDrainedSockets() const { return parts_->abandoned.AwaitsDrain(); }

void Node::Closed(Session* session) {
  if (session->closed()) return;
  parts_->sessions.Close(*session, Closing::kDone);
  parts_->audit.RecordDisconnect(*session);
  parts_->notifications.Forget(*session);
  if (session->blocked != nullptr) parts_->blocked.Forget(*session);
  if (session->queue.holds_reply()) parts_->replies.Advance(*session);
  parts_->relay.Forget(*session);
  parts_->lanes.Forget(*session);
  parts_->farewell.PayRedirect(*session);
  if (IsOwnClient(session->source)) parts_->stats.count().connections.Add(-1);
  if (IsBoundToTerm(session->source)) parts_->guests.Forget(*session);
  parts_->carrier.Forget(*session);
}

void Node::EndPause() {
  parts_->pause.End();
  parts_->replies.Resume(Stall::kPaused);
}

// ---- what the member tells ----------------------------------------------------------------------

void Node::Warn(std::string_view text) { host().Log(Host::Level::kWarning, text); }

void Node::EntryApplied(const raft::Entry& entry) {
  const Index index = entry.index;
  // A leader has not replayed an entry of its own term.
  parts_->stats.FollowStore(member_.core().IsLeader() && member_.KnowsFeatureLevel(), caught_up());
  parts_->watch.EntryApplied(index);
  if (machine().stats().flushes_at == index) parts_->flushes.OnFlushes(caught_up());
  if (archive() != nullptr) archive()->Add(entry);
  parts_->access.EntryApplied();
  parts_->key_holds.EntryApplied(entry);
  parts_->router.EntryApplied();
  parts_->reads.EntryApplied();
  parts_->notifications.FollowEntry(entry);
  if (!machine().changes().wanted()) return;
  parts_->notifications.EntryApplied();
  parts_->notifications.DisconnectIfDropped();
  for (store::Change& change : machine().changes().Take()) {
    parts_->notifications.OnChange(change, index);
    // A new consumer concerns none of the groups that wait for its stream.
    if (change.message || change.event == &store::events::kXgroupCreateconsumer) continue;
    parts_->blocked.OnChange(change);
    parts_->waiter_queues.OnChange(change);
  }
}

void Node::SnapshotBegins() {
  parts_->flushes.Save();
  if (undo_ != nullptr) undo_->SnapshotBegins();
}

void Node::StateReplaced() {
  parts_->stats.FollowStore(/*counts=*/false);
  parts_->notifications.StateReplaced();  // before any reply from the new state
  parts_->access.Follow();
  parts_->router.EntryApplied();
  parts_->reads.Lost();
  parts_->carrier.StateReplaced();
  parts_->watch.Forget();
  parts_->blocked.TryAll();
}

void Node::LeadershipChanged() {
  const raft::Core& core = member_.core();
  parts_->carrier.OnLeadership(core.leader(), core.term());
  FollowLeadership();
  parts_->replies.Resume(Stall::kParked);
  parts_->blocked.Redirect();
  parts_->key_holds.LeadershipChanged();
  parts_->replies.Resume(Stall::kOverdue);
  if (!core.IsLeader()) parts_->guests.Dismiss();
  if (core.IsLeader()) parts_->relay_host.Elected();
  parts_->notifications.far().FollowLeadership();
  parts_->subscriber_log.FollowLeadership();
  std::string line = "term " + std::to_string(core.term().value());
  if (core.leader() == NodeId()) {
    line += ", no leader known";
  } else if (core.IsLeader()) {
    line += member_.Serves()        ? ", this node is the leader and serves clients"
            : core.IsTransferring() ? ", this node is transferring leadership"
                                    : ", this node was elected";
  } else {
    line += ", node " + std::to_string(core.leader().value()) + " leads";
  }
  host().Log(Host::Level::kNotice, line);
}

bool Node::HasHandedOver() const {
  return parts_->farewell.IsOver() && !parts_->auto_members.HoldsShutdown() &&
         parts_->relay_host.Drained() && parts_->save_points.SavedForStop();
}

bool Node::Drained() const {
  return HasHandedOver() && parts_->batches.empty() && parts_->reads.empty() &&
         parts_->key_transfers.empty() && !parts_->notifications.outbox().IsSending() &&
         parts_->carrier.pending() + parts_->relay.pending() == 0 &&
         !parts_->sessions.has_dirty() && parts_->sessions.scheduler().empty();
}

bool Node::WantsTurn() const {
  return parts_->sessions.has_dirty() || parts_->reads.WantsTurn() || member_.WantsTurn() ||
         parts_->notifications.Due() || parts_->room.WantsTurn() || parts_->blocked.WantsTurn() ||
         parts_->waiter_queues.WantsTurn() || parts_->waiter_link.WantsTurn() ||
         parts_->batches.WantsTurn() || parts_->importer.WantsTurn() ||
         parts_->replicas.WantsTurn() || parts_->slot_sender.WantsTurn() ||
         parts_->slot_receiver.WantsTurn() || parts_->sessions.memory().WantsTurn() ||
         parts_->sessions.scheduler().WantsTurn(parts_->batches.TakesWaiting());
}

std::string_view Node::BrokenInvariant() const {
  return parts_->sessions.scheduler().BrokenInvariant(
      !parts_->batches.empty(), parts_->carrier.pending() + parts_->relay.pending() != 0);
}

void Node::BeginDrain() { parts_->farewell.BeginDrain(); }

const AutoMembers& Node::auto_members() const { return parts_->auto_members; }
FileEdits& Node::file_edits() { return parts_->file_edits; }

bool Node::IsWarmingUp() const { return parts_->warm_up.IsCopying(); }

bool Node::caught_up() const { return parts_->catch_up.done(); }

bool Node::draining() const { return parts_->farewell.draining(); }

bool Node::Unblock(Session& session, std::string_view reply) {
  return parts_->blocked.Unblock(session, reply) || parts_->relay.Unblock(session, reply) ||
         parts_->waits.Unblock(session, reply);
}

raft::ChangeResult Node::ProposeCut(const raft::Configuration::Ids& founders, SlotRange range) {
  parts_->batches.ProposeOpen();
  return member_.ProposeCut(founders, range);
}

store::ReplySink* Node::Applying(replica::ProposalId id) { return parts_->batches.Applying(id); }

void Node::Applied(replica::ProposalId id) { parts_->batches.Applied(id); }

void Node::Lost(replica::ProposalId id, replica::Loss loss) { parts_->batches.Lost(id, loss); }

store::ReplySink* Node::ApplyingForeign() { return parts_->carrier.Watch(); }

void Node::TermApplied(Term term) { parts_->carrier.TermApplied(term); }

void Node::ReadsReady(replica::ReadTicket up_to) {
  parts_->reads.Ready(up_to);
  parts_->catch_up.ReadsReady(up_to);
  parts_->health.ReadsReady(up_to);
}

void Node::ReadsLost() {
  parts_->reads.Lost();
  parts_->catch_up.ReadsLost();
  parts_->health.ReadsLost();
}

// ---- parts --------------------------------------------------------------------------------------

const store::CommandIndex& Node::commands() const { return parts_->index; }
Sessions& Node::sessions() { return parts_->sessions; }
const Sessions& Node::sessions() const { return parts_->sessions; }
Statistics& Node::stats() { return parts_->stats; }
const Statistics& Node::stats() const { return parts_->stats; }
RivalWatch& Node::rivals() { return parts_->rivals; }
const RivalWatch& Node::rivals() const { return parts_->rivals; }
AddressBook& Node::addresses() { return parts_->addresses; }
Neighbours& Node::neighbours() { return parts_->neighbours; }
const Neighbours& Node::neighbours() const { return parts_->neighbours; }
const LeaderWatch& Node::leader_watch() const { return parts_->leader; }
const Liveness& Node::liveness() const { return parts_->liveness; }
FeatureTeller& Node::feature() { return parts_->feature; }
const FeatureTeller& Node::feature() const { return parts_->feature; }
Room& Node::room() { return parts_->room; }
const Room& Node::room() const { return parts_->room; }
SavePoints& Node::save_points() { return parts_->save_points; }
Notifications& Node::notifications() { return parts_->notifications; }
const Notifications& Node::notifications() const { return parts_->notifications; }
const Carrier& Node::carrier() const { return parts_->carrier; }
const ConsistencyWatch& Node::watch() const { return parts_->watch; }
BlockedClients& Node::blocked() { return parts_->blocked; }
const BlockedClients& Node::blocked() const { return parts_->blocked; }
Access& Node::access() { return parts_->access; }
AuditLog& Node::audit() { return parts_->audit; }
const AuditLog& Node::audit() const { return parts_->audit; }
const Importer& Node::importer() const { return parts_->importer; }
const SlotSender& Node::slot_sender() const { return parts_->slot_sender; }
SnapshotReaders& Node::snapshot_readers() { return parts_->snapshot_readers; }
ReplicaLinks& Node::replicas() { return parts_->replicas; }
const ReplicaLinks& Node::replicas() const { return parts_->replicas; }
const FlushRecords& Node::flushes() const { return parts_->flushes; }
BackupTime& Node::backup_time() { return parts_->backup_time; }
const BackupTime& Node::backup_time() const { return parts_->backup_time; }
Reads& Node::reads() { return parts_->reads; }
InnerClients& Node::inner_clients() { return parts_->inner_clients; }
WaitList& Node::waits() { return parts_->waits; }
KeyTransfers& Node::key_transfers() { return parts_->key_transfers; }
ScriptHandover& Node::script_handover() { return parts_->script_handover; }
ClientSurvey& Node::client_survey() { return parts_->client_survey; }
CommitNotices& Node::commit_notices() { return parts_->commit_notices; }
Dispatcher& Node::dispatcher() { return parts_->dispatcher; }
Pause& Node::pause() { return parts_->pause; }
const SlotOwnership& Node::ownership() const { return parts_->ownership; }
const ShardMapCache& Node::groups() const { return parts_->groups; }
const ShardGossip& Node::gossip() const { return parts_->gossip; }
ShardSearch& Node::shard_search() { return parts_->search; }
const Rejoin& Node::rejoin() const { return parts_->rejoin; }
Batches& Node::batches() { return parts_->batches; }
SplitRisks& Node::split_risks() { return parts_->risks; }
SlotGate& Node::slots() { return parts_->slots; }

}  // namespace kvorum::server
