// SPDX-License-Identifier: Apache-2.0
#include "server/node/node.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "server/config/cluster_nodes.h"
#include "server/node/acl/access.h"
#include "server/node/backup/backup_time.h"
#include "server/node/backup/flush_records.h"
#include "server/node/backup/snapshot_readers.h"
#include "server/node/capacity/room.h"
#include "server/node/capacity/save_points.h"
#include "server/node/capacity/use_exchange.h"
#include "server/node/cluster/auto_members.h"
#include "server/node/cluster/catch_up.h"
#include "server/node/cluster/consistency_watch.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/cluster/group_settings.h"
#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/link_check.h"
#include "server/node/cluster/liveness.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/cluster/own_address.h"
#include "server/node/context/turn_budget.h"
#include "server/node/cross_shard/fences.h"
#include "server/node/cross_shard/lanes.h"
#include "server/node/cross_shard/metadata_sync.h"
#include "server/node/cross_shard/relay.h"
#include "server/node/cross_shard/relay_host.h"
#include "server/node/cross_shard/shard_broadcast.h"
#include "server/node/dispatch/abandoned.h"
#include "server/node/dispatch/dispatcher.h"
#include "server/node/dispatch/farewell.h"
#include "server/node/dispatch/input.h"
#include "server/node/dispatch/ownership_changes.h"
#include "server/node/dispatch/router.h"
#include "server/node/dispatch/slot_gate.h"
#include "server/node/edits/file_edits.h"
#include "server/node/execute/batch_sink.h"
#include "server/node/execute/batches.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/execute/inner_counts.h"
#include "server/node/execute/reads.h"
#include "server/node/execute/replies.h"
#include "server/node/execute/wait_list.h"
#include "server/node/forward/carrier.h"
#include "server/node/forward/guests.h"
#include "server/node/migration/slot_receiver.h"
#include "server/node/migration/slot_sender.h"
#include "server/node/push/notifications.h"
#include "server/node/redis_sync/importer.h"
#include "server/node/redis_sync/replica_links.h"
#include "server/node/session/inner_clients.h"
#include "server/node/session/moved_hint.h"
#include "server/node/session/pause.h"
#include "server/node/session/sessions.h"
#include "server/node/session/split_risks.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/host_health.h"
#include "server/node/topology/rejoin.h"
#include "server/node/topology/shard_gossip.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/shard_search.h"
#include "server/node/topology/slot_ownership.h"
#include "store/command/families.h"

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
                 .percent_is_default = config.snapshot_log_percentage_is_default,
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

// The parts keep references to each other, and use none of them in their constructors.
struct Node::Parts {
  Parts(Node& node, const raft::Restart& restart, disk::SnapshotStore& snapshots,
        const NodeSeams& seams, uint64_t start, uint64_t seed, Now now)
      : index(AllCommands(seams.commands)),
        stats(node, now.boot_us),
        groups(node),
        ownership(node, groups),
        sessions(node, stats.count(), [&node](Session& session) { node.HungUp(&session); }),
        inner_clients(node, sessions, [&node](Session& session) { node.Closed(&session); }),
        risks(node, ownership, stats, sessions),
        reads(node, ownership, stats, sessions, notifications, access, blocked, replies, inner,
              budget),
        batches(node, stats, replies, room, sink, subscriber_log, seed),
        health(node),
        gossip(node, groups, health, batches),
        search(node, groups, now.boot_us),
        rejoin(node, groups, search),
        survey(node),
        addresses(node, groups, survey),
        rivals(node, ownership, addresses, survey),
        own_address(node, addresses),
        neighbours(node, groups, search, addresses, rivals),
        liveness(node, groups, neighbours),
        leader(node, liveness, now.boot_us),
        link_check(node),
        catch_up(node),
        auto_members(node, neighbours, now.boot_us),
        feature(node, now.boot_us),
        settings(node, batches),
        file_edits(node, index, sessions, inner_clients, groups, catch_up),
        save_points(node, now.boot_us),
        uses(node, neighbours),
        room(node, batches, uses),
        guests(node, sessions, access, [&node](Session& session) { node.Closed(&session); }),
        notifications(node, ownership, neighbours, groups, liveness, sessions, start),
        subscriber_log(node, notifications.subscribers()),
        access(node, index, stats, sessions, notifications.monitors(), restart,
               seams.disk.stored()),
        importer(node, sessions, batches, room, seams.source),
        slot_sender(node, groups, batches, room, ~seed),
        slot_receiver(node, groups, batches, room),
        snapshot_readers(node, snapshots, seams.background),
        flushes(node, seams.background),
        backup_time(node, stats.count().backup_at_ms, seams.background),
        moved_hint(node, stats.count()),
        replicas(node, sessions, snapshots, snapshot_readers, seams.background),
        watch(node),
        blocked(node, sessions, notifications.watchers(), replies),
        replies(node, ownership, stats, sessions, notifications, blocked,
                [this](Session& session, const Request& request, const store::CommandRow& row) {
                  return router.RunDeferred(session, request, row);
                }),
        carrier(node, stats, replies, reads, inner, start),
        waits(node, sessions, replies),
        farewell(node, sessions, neighbours, leader, blocked),
        abandoned(node, sessions),
        inner(node, index, stats, notifications, access, risks),
        sink(node, stats, replies, reads, inner),
        router(node, node, ownership, stats, sessions, access, neighbours, leader, room, carrier,
               blocked, replies, reads, batches, farewell, budget,
               [this](Session& session) { input.ProcessBacklog(session); }),
        relay(node, stats, sessions, groups, replies, carrier),
        relay_host(
            node, sessions, access, blocked, gossip,
            [&node](Session& session) { node.InputEnded(&session); },
            [&node](Session& session) { node.Closed(&session); }),
        fences(node, ownership, batches),
        lanes(node, ownership, sessions, replies, inner_clients),
        broadcast(node, sessions, groups, gossip, waits, inner_clients),
        repair(node, ownership, groups, inner_clients),
        slots(node, ownership, stats, sessions, groups, neighbours, blocked, risks,
              {guests, carrier, relay, relay_host, fences, lanes, broadcast}, router),
        ownership_changes(node, ownership, sessions, groups, guests, notifications, blocked,
                          replies, reads, carrier),
        dispatcher(node, index, sessions, neighbours, room, notifications, pause, access, reads,
                   importer, abandoned, feature, file_edits, router, slots),
        input(node, stats, sessions, replies, router, dispatcher, budget) {}

  store::CommandIndex index;
  Statistics stats;
  ShardMapCache groups;
  SlotOwnership ownership;
  Sessions sessions;
  InnerClients inner_clients;
  SplitRisks risks;
  Reads reads;
  Batches batches;
  HostHealth health;
  ShardGossip gossip;
  ShardSearch search;
  Rejoin rejoin;
  PeerSurvey survey;
  AddressBook addresses;
  RivalWatch rivals;
  OwnAddress own_address;
  Neighbours neighbours;
  Liveness liveness;
  LeaderWatch leader;
  LinkCheck link_check;
  CatchUp catch_up;
  AutoMembers auto_members;
  FeatureTeller feature;
  GroupSettings settings;
  FileEdits file_edits;
  SavePoints save_points;
  UseExchange uses;
  Room room;
  Guests guests;
  Notifications notifications;
  SubscriberLog subscriber_log;
  Access access;
  Importer importer;
  SlotSender slot_sender;
  SlotReceiver slot_receiver;
  SnapshotReaders snapshot_readers;
  FlushRecords flushes;
  BackupTime backup_time;
  MovedHint moved_hint;
  ReplicaLinks replicas;
  ConsistencyWatch watch;
  BlockedClients blocked;
  Replies replies;
  Carrier carrier;
  WaitList waits;
  Farewell farewell;
  AbandonedRequests abandoned;
  InnerCounts inner;
  BatchSink sink;
  Pause pause;
  TurnBudget budget;
  Router router;
  Relay relay;
  RelayHost relay_host;
  Fences fences;
  Lanes lanes;
  ShardBroadcast broadcast;
  SharedRepair repair;
  SlotGate slots;
  OwnershipChanges ownership_changes;
  Dispatcher dispatcher;
  Input input;
};

Node::Node(Config& config, raft::Restart restart, store::Machine& machine,
           disk::SnapshotStore& snapshots, const NodeSeams& seams, uint64_t start, uint64_t seed,
           Now now, StartupResult result)
    : Surroundings(config, machine, member_, seams, std::move(result)),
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
  member_.SetFeatureCan(parts_->feature.Can());
  parts_->stats.FollowStore(/*counts=*/false);
  parts_->groups.FollowLog();
  parts_->addresses.Start();
  parts_->neighbours.Look();
}

Node::~Node() = default;

// ---- a turn -----------------------------------------------------------------------------------

// An older reading of the clock is ignored. True: the process was paused since the last reading.
bool Node::TellTime(Now time) {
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
  parts_->room.BeginTurn();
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
  // After a pause within this turn, the sockets are read first: their clients may have closed.
  if (!paused) parts_->input.ProcessSessions();
  parts_->stats.FollowStore(/*counts=*/true);
  const bool has_shard_record = ownership().HasShardRecord();
  machine().changes().Listen(parts_->notifications.listens() || !parts_->blocked.empty(),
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
  parts_->notifications.Deliver();
  parts_->guests.SendReplies();
  TendGroups();
  parts_->sessions.FreeClosed();
  if (parts_->stats.has_replies())
    parts_->stats.EndTurn(now().boot_us + stopwatch().Read() - began);
}

// These have much longer periods of their own, and no request waits for them. Asking each of them
// in every turn would cost a cache miss.
void Node::RunPeriodicTasks() {
  constexpr Micros kPeriodicUs = 2'000;
  periodic_at_ = now().boot_us + kPeriodicUs;
  if (!draining()) parts_->save_points.SaveIfDue();
  parts_->stats.Sample();
  parts_->liveness.ReportIfDue();
  parts_->uses.TellIfDue();
  parts_->rejoin.Tend();
  parts_->link_check.Tend();
  parts_->snapshot_readers.Tend();
  parts_->risks.Tend();
  parts_->feature.ShareHoldIfDue();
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
  const bool wants_events =
      config().proxy_all_events && parts_->notifications.pubsub().event_subscriptions() > 0;
  if (parts_->gossip.Tell(draining(), wants_events)) FollowHosts();
  parts_->fences.Confirm();
  parts_->lanes.Collect();
  parts_->repair.Tend();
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
       parts_->blocked.NextDeadline(), parts_->waits.NextDeadline(), parts_->pause.until(),
       parts_->leader.step_down_until(), parts_->gossip.NextTelling(),
       parts_->auto_members.NextWakeup(), parts_->search.NextWakeup(), parts_->batches.HeldUntil(),
       parts_->notifications.subscribers().NextWakeup(), parts_->slot_sender.NextWakeup()});
}

// ---- sessions ---------------------------------------------------------------------------------

Session* Node::Open(PortKind kind, Source source) {
  Session& session = parts_->sessions.Open(source, kind);
  parts_->access.Welcome(session);
  return &session;
}

void Node::Touch(Session* session) {
  parts_->sessions.memory().Count(*session);
  parts_->sessions.EvictIfOverLimit();
  session->throttled = parts_->sessions.memory().IsShort();
  if (session->HasWork() || session->queue.holds_reply()) parts_->sessions.MarkDirty(*session);
}

void Node::InputEnded(Session* session) {
  session->input_ended = true;
  HungUp(session);
  parts_->sessions.MarkDirty(*session);
}

void Node::HungUp(Session* session) {
  session->hung_up = true;
  parts_->abandoned.HungUp(*session);
  if (session->blocked != nullptr) parts_->blocked.ClientLeft(*session);
  parts_->relay.HungUp(*session);
  parts_->lanes.ForEachLane(*session, [this](Session& lane) { HungUp(&lane); });
}

void Node::SocketsDrained() { parts_->abandoned.SocketsDrained(); }
bool Node::AwaitsDrainedSockets() const { return parts_->abandoned.AwaitsDrain(); }

void Node::Closed(Session* session) {
  if (session->closed()) return;
  parts_->sessions.Close(*session, Closing::kDone);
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

// ---- peers --------------------------------------------------------------------------------------

// One handler for each kind of message, so that a kind without one does not compile.
struct Node::PeerHandlers {
  Node& node;
  Parts& parts;
  NodeId from;
  Branch branch;
  // Terms and indexes of some messages mean nothing in another group's log.
  bool own_group;
  bool plausible = true;

  void operator()(raft::Message& message) {
    if (own_group) plausible = node.member_.Receive(from, std::move(message));
  }
  void operator()(Forward& forward) {
    if (own_group) parts.guests.OnForward(from, std::move(forward));
  }
  void operator()(const ForwardClose& close) {
    if (own_group) parts.guests.OnClose(from, close.client);
  }
  void operator()(const StateDigest& digest) {
    if (own_group) parts.watch.OnDigest(from, digest);
  }
  void operator()(const FeatureAbility& ability) {
    if (own_group) node.member_.PeerCan(from, ability.level);
    const bool is_member = own_group && node.member_.core().configuration().Contains(from);
    if (is_member) parts.feature.OnAbility(from, ability.level);
    if (std::min(ability.level, node.machine().options().level_known) < store::kRejoinLevel) return;
    parts.groups.SetReports(from, true);
    if (!is_member) parts.search.OnQuestion(from, branch);
  }
  void operator()(const UpgradeHold& hold) {
    if (own_group) (void)parts.feature.SetHold(hold);  // the sender repeats it
  }
  void operator()(const LastBackup& report) { parts.backup_time.OnReport(report); }
  void operator()(SlotPiece& piece) { parts.slot_receiver.OnPiece(from, std::move(piece)); }
  void operator()(const SlotAck& ack) { parts.slot_sender.OnAck(ack); }
  void operator()(const KeyUses& uses) {
    if (own_group) parts.uses.OnKeyUses(from, uses);
  }
  void operator()(SilentNodes& report) {
    if (own_group) parts.liveness.OnReport(from, std::move(report));
  }
  void operator()(const SnapshotNotice& /*notice*/) {
    if (own_group) node.member_.PeerTakesSnapshot();
  }
  void operator()(const LinkProbe& probe) {
    if (own_group) parts.link_check.OnProbe(from, probe);
  }
  void operator()(const VoteWish& wish) {
    if (own_group) parts.auto_members.OnWish(from, wish);
  }
  void operator()(ForwardReply& reply) { parts.carrier.OnReply(from, std::move(reply)); }
  void operator()(Published& published) {
    if (!own_group) published.seen = Index();
    parts.notifications.pubsub().Publish(std::move(published));
  }
  void operator()(const SubscriberQuery& query) {
    parts.notifications.subscribers().OnQuery(from, query);
  }
  void operator()(SubscriberReport& report) {
    plausible = parts.notifications.subscribers().OnReport(from, std::move(report));
  }
  void operator()(EntryMessage& arrived) {
    if (auto message = parts.notifications.far().Receive(from, branch, std::move(arrived)))
      parts.notifications.pubsub().Publish(std::move(*message));
  }
  void operator()(const NewAddress& address) {
    if (own_group) parts.own_address.OnNewAddress(from, address);
  }
  void operator()(const RivalAddress& rival) {
    if (const auto address = ParseAddress(NodeId(), rival.text)) parts.rivals.Suspect({*address});
  }
  void operator()(const ShardMap& map) {
    parts.groups.SetReports(from, true);
    parts.search.OnAnswer(from, branch, map);
  }
  void operator()(SplitRiskReport& report) {
    if (own_group) parts.risks.OnReport(from, std::move(report));
  }
  void operator()(const Fence& fence) {
    const bool is_answer = fence.done && fence.asker == node.config().node_id;
    is_answer ? parts.relay.OnFenced(fence) : parts.fences.OnFence(from, fence);
  }
  void operator()(const TlsPorts& ports) {
    parts.neighbours.AnnouncedTls(from, ports);
    parts.search.OnLink(from);
  }
  void operator()(const Busy& busy) {
    node.member_.PeerBusy(from, busy.term, busy.commit);
    parts.groups.Heard(from);
  }
  void operator()(const OnBranch& /*on*/) {}  // the link has noted it
  void operator()(const GroupNews& news) {
    if (!parts.search.OnNews(from, branch, news)) return;
    if (news.records.empty()) parts.gossip.TellStranger(from);
    for (const store::GroupRecord& record : news.records)
      parts.ownership_changes.HeardOf(record.branch);
    if (parts.groups.OnNews(from, branch, news)) node.FollowHosts();
  }
  void operator()(Relayed& relayed) {
    parts.relay_host.OnCommands(from, std::move(relayed.forward));
  }
  void operator()(const RelayLeft& left) { parts.relay_host.OnLeft(from, left); }
  void operator()(RelayReplies& replies) { parts.relay.OnReplies(from, std::move(replies)); }
};

bool Node::OnPeer(NodeId from, PeerMessage message, Now arrived, Branch branch) {
  TellTime(arrived);
  parts_->liveness.Heard(from);
  if (std::holds_alternative<raft::Message>(message)) parts_->groups.AdoptIfNew(branch);
  if (branch != parts_->groups.branch()) parts_->ownership_changes.HeardOf(branch);
  PeerHandlers handlers{*this, *parts_, from, branch, branch == parts_->groups.branch()};
  if (handlers.own_group) parts_->fences.Heard(from);
  std::visit(handlers, message);
  return handlers.plausible;
}

Busy Node::WhenBusy() const {
  const raft::Core& core = member_.core();
  const bool understood = machine().feature_level() >= store::kCorrectedLevel;
  return understood && core.IsLeader() ? Busy{core.term(), core.commit()} : Busy{};
}

void Node::OnLinkReset(NodeId peer) {
  member_.PeerLost(peer);
  parts_->carrier.OnLinkReset(peer);
  parts_->guests.OnLinkReset(peer);
  parts_->gossip.OnLinkReset(peer);
  parts_->relay.OnLinkReset(peer);
  parts_->relay_host.OnLinkReset(peer);
  parts_->notifications.subscribers().OnLinkReset(peer);
}

// ---- what the member tells ----------------------------------------------------------------------

void Node::Warn(std::string_view text) { host().Log(Host::Level::kWarning, text); }

void Node::EntryApplied(const raft::Entry& entry) {
  const Index index = entry.index;
  // A leader has not replayed an entry of its own term.
  parts_->stats.FollowStore(member_.core().IsLeader() && member_.KnowsFeatureLevel());
  parts_->watch.EntryApplied(index);
  if (machine().stats().flushes_at == index) parts_->flushes.OnFlushes(caught_up());
  if (archive() != nullptr) archive()->Add(entry);
  parts_->access.EntryApplied();
  parts_->router.EntryApplied();
  parts_->reads.EntryApplied();
  if (!machine().changes().wanted()) return;
  parts_->notifications.EntryApplied();
  parts_->notifications.DisconnectIfDropped();
  for (store::Change& change : machine().changes().Take()) {
    parts_->notifications.OnChange(change, index);
    if (change.message) continue;
    parts_->blocked.OnChange(change);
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

bool Node::Drained() const {
  return parts_->farewell.IsOver() && !parts_->auto_members.HoldsShutdown() &&
         parts_->relay_host.Drained() && parts_->save_points.SavedForStop() &&
         parts_->batches.empty() && parts_->reads.empty() &&
         parts_->carrier.pending() + parts_->relay.pending() == 0 && !parts_->sessions.has_dirty();
}

bool Node::WantsTurn() const {
  return parts_->sessions.has_dirty() || parts_->reads.WantsTurn() || member_.WantsTurn() ||
         parts_->notifications.Due() || parts_->room.WantsTurn() || parts_->blocked.WantsTurn() ||
         parts_->batches.WantsTurn() || parts_->importer.WantsTurn() ||
         parts_->replicas.WantsTurn() || parts_->slot_sender.WantsTurn();
}

void Node::BeginDrain() { parts_->farewell.BeginDrain(); }

const AutoMembers& Node::auto_members() const { return parts_->auto_members; }
FileEdits& Node::file_edits() { return parts_->file_edits; }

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
Notifications& Node::notifications() { return parts_->notifications; }
const Notifications& Node::notifications() const { return parts_->notifications; }
const Carrier& Node::carrier() const { return parts_->carrier; }
const ConsistencyWatch& Node::watch() const { return parts_->watch; }
BlockedClients& Node::blocked() { return parts_->blocked; }
const BlockedClients& Node::blocked() const { return parts_->blocked; }
Access& Node::access() { return parts_->access; }
const Importer& Node::importer() const { return parts_->importer; }
const SlotSender& Node::slot_sender() const { return parts_->slot_sender; }
SnapshotReaders& Node::snapshot_readers() { return parts_->snapshot_readers; }
ReplicaLinks& Node::replicas() { return parts_->replicas; }
const ReplicaLinks& Node::replicas() const { return parts_->replicas; }
const FlushRecords& Node::flushes() const { return parts_->flushes; }
BackupTime& Node::backup_time() { return parts_->backup_time; }
const BackupTime& Node::backup_time() const { return parts_->backup_time; }
Reads& Node::reads() { return parts_->reads; }
WaitList& Node::waits() { return parts_->waits; }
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
