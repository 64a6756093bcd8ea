// SPDX-License-Identifier: Apache-2.0
#include "server/node/node.h"

#include <algorithm>
#include <utility>

#include "server/config/cluster_nodes.h"
#include "store/command/families.h"

namespace kvorum::server {
namespace {

replica::Options MemberOptions(const Config& config, uint64_t start, uint64_t seed) {
  replica::Options options;
  options.raft.id = config.node_id;
  options.raft.bootstrap = BootstrapOf(config);
  options.raft.election_timeout_us = Micros{config.election_timeout_ms} * 1000;
  options.raft.election_timeout_most_us = Micros{ElectionTimeoutMostMs(config)} * 1000;
  options.raft.heartbeat_us = Micros{config.heartbeat_interval_ms} * 1000;
  options.raft.lease_us = Micros{config.lease_duration_ms} * 1000;
  options.raft.clock_drift_percent = static_cast<int>(config.clock_drift_percent);
  options.raft.priority = static_cast<uint8_t>(config.leader_priority);
  options.raft.seed = seed;
  options.life = start;
  options.lease_reads = config.lease_reads;
  options.snapshot_log_bytes = config.snapshot_log_bytes;
  options.snapshot_log_percent = config.snapshot_log_percentage;
  options.snapshot_log_entries = config.snapshot_log_entries;
  options.snapshot_rate = config.snapshot_rate;
  options.keep_log_bytes = config.keep_log_bytes;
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
           Now now)
    : Surroundings(config, machine, member_, seams),
      snapshots_(snapshots),
      background_(seams.background),
      index_(AllCommands(seams.commands)),
      stats_(*this, now.boot_us),
      sessions_(*this, stats_.count()),
      reads_(*this, stats_, sessions_, notifications_, access_, blocked_, replies_, inner_,
             budget_),
      batches_(*this, stats_, sessions_, replies_, room_, sink_, seed),
      groups_(*this),
      group_teller_(*this, groups_, batches_),
      neighbours_(*this, groups_),
      feature_(*this, now.boot_us),
      settings_(*this, batches_),
      save_points_(*this, now.boot_us),
      uses_(*this, neighbours_),
      room_(*this, batches_, uses_),
      guests_(*this, sessions_, access_, [this](Session& session) { Closed(&session); }),
      notifications_(*this, neighbours_, sessions_),
      access_(*this, index_, stats_, sessions_, notifications_.monitors(), restart),
      user_file_(*this, sessions_),
      importer_(*this, sessions_, batches_, room_, seams.source),
      replicas_(*this, sessions_, snapshots, seams.background),
      watch_(*this),
      blocked_(*this, sessions_, notifications_.watchers(), reads_),
      replies_(*this, sessions_, blocked_),
      carried_(*this, stats_, sessions_, notifications_, replies_),
      carrier_(*this, carried_, start),
      waits_(*this, sessions_, replies_),
      farewell_(*this, sessions_, neighbours_, blocked_),
      inner_(*this, index_, stats_, notifications_, access_),
      sink_(*this, stats_, sessions_, notifications_, replies_, reads_, inner_),
      router_(*this, *this, stats_, sessions_, access_, neighbours_, room_, carrier_, blocked_,
              replies_, reads_, batches_, farewell_, budget_,
              [this](Session& session) { input_.ProcessBacklog(session); }),
      relay_(*this, stats_, sessions_, groups_, replies_, carried_, carrier_),
      relay_host_(
          *this, sessions_, access_, blocked_, [this](Session& session) { InputEnded(&session); },
          [this](Session& session) { Closed(&session); }),
      every_group_(*this, sessions_, groups_, waits_,
                   [this](Session& session) { Closed(&session); }),
      slots_(*this, stats_, groups_, neighbours_, guests_, blocked_, relay_, every_group_, router_),
      parting_(*this, sessions_, groups_, guests_, notifications_, blocked_, replies_, carrier_),
      dispatcher_(*this, index_, stats_, sessions_, neighbours_, room_, notifications_, pause_,
                  access_, reads_, importer_, router_, slots_),
      input_(*this, stats_, sessions_, replies_, router_, dispatcher_, budget_),
      member_(MemberOptions(config, start, seed), std::move(restart), machine, snapshots,
              {seams.disk, *this, seams.background, *this, seams.stopwatch}, now) {
  for (const std::span<const store::CommandRow> family : store::LogOnlyFamilies()) {
    for (const store::CommandRow& row : family) stats_.AddCommand(row);
  }
  for (const store::CommandRow* row : index_.rows()) {
    stats_.AddCommand(*row);
    for (const store::CommandRow& subcommand : row->subcommands()) stats_.AddCommand(subcommand);
  }
  member_.SetFeatureCan(feature_.Can());
  groups_.FollowLog();
  neighbours_.Look();
}

Node::~Node() = default;

// ---- a turn -----------------------------------------------------------------------------------

// An older reading of the clock is ignored.
void Node::TellTime(Now time) {
  if (time.boot_us >= member_.now().boot_us) member_.BeginTurn(time);
}

void Node::BeginTurn(Now time) {
  TellTime(time);
  batches_.BeginTurn();
  room_.BeginTurn();
  sessions_.memory().SetLimit(room_.ClientsLimit());
  if (batches_.log_has_room()) {
    room_.ClientsGoOn();
    replies_.Resume(Stall::kRoom);
  }
  replies_.Resume(Stall::kPeer);
}

void Node::EndTurn(Now time) {
  TellTime(time);
  sessions_.ResumeExpired();
  if (now().boot_us >= pause_.until()) EndPause();
  input_.ProcessSessions();
  machine().changes().Listen(notifications_.listens() || !blocked_.empty(),
                             /*messages=*/HasGroups());
  batches_.ProposeOpen();
  settings_.Found();
  group_teller_.NoteInLog();
  const bool awaited = importer_.AwaitsLog();
  importer_.Tend();
  if (awaited && !importer_.AwaitsLog()) router_.EntryApplied();
  room_.EvictIfFull();
  room_.TellShortOfMemory();
  if (draining()) {
    save_points_.SaveForStop();
  } else {
    save_points_.SaveIfDue();
  }
  stats_.Sample();
  carrier_.Send();
  relay_.Send();
  feature_.Tell();
  uses_.TellIfDue();
  blocked_.EndExpired();
  member_.EndTurn();
  parting_.FollowLog();
  reads_.Serve();
  carrier_.Expire(Micros{config().indoubt_timeout_ms} * 1000);
  if (member_.disk_room().IsStale()) room_.LookAtMachine();
  waits_.Check();
  // The leader's address may be known now, or this node may have been removed.
  if (neighbours_.Look()) {
    replies_.Resume(Stall::kParked);
    if (!neighbours_.Retired().empty()) farewell_.SendAway();
  }
  user_file_.TellIfDue();
  replicas_.Tend(neighbours_.Retired());
  notifications_.Deliver();
  guests_.SendReplies();
  TendGroups();
  sessions_.FreeClosed();
}

void Node::TendGroups() {
  slots_.NoticeScripts();
  if (group_teller_.Tell(draining())) {
    relay_.GiveUpSilent();
    replies_.Resume(Stall::kParked);
  }
  every_group_.CloseFinished();
  if (draining()) relay_host_.Drain();
  relay_host_.SendReplies();
}

Micros Node::NextWakeup() const {
  return std::min({member_.NextWakeup(), sessions_.NextExpiry(), feature_.NextTelling(),
                   carrier_.NextExpiry(Micros{config().indoubt_timeout_ms} * 1000),
                   blocked_.NextDeadline(), waits_.NextDeadline(), pause_.until(),
                   group_teller_.NextTelling()});
}

// ---- sessions ---------------------------------------------------------------------------------

Session* Node::Open(PortKind kind, Source source) {
  Session& session = sessions_.Open(source, kind);
  access_.Welcome(session);
  return &session;
}

void Node::Touch(Session* session) {
  sessions_.memory().Count(*session);
  sessions_.EvictIfOverLimit();
  if (session->HasWork()) sessions_.MarkDirty(*session);
}

void Node::InputEnded(Session* session) {
  session->input_ended = true;
  HungUp(session);
  sessions_.MarkDirty(*session);
}

void Node::HungUp(Session* session) {
  session->hung_up = true;
  if (session->blocked != nullptr) blocked_.ClientLeft(*session);
  relay_.HungUp(*session);
}

void Node::Closed(Session* session) {
  if (session->closed) return;
  session->closed = true;
  notifications_.Forget(*session);
  if (session->blocked != nullptr) blocked_.Forget(*session);
  relay_.Forget(*session);
  farewell_.PayRedirect(*session);
  if (IsOwnClient(session->source)) stats_.count().connections.Add(-1);
  if (IsBoundToTerm(session->source)) guests_.Forget(*session);
  if (session->kind == PortKind::kProxy || session->open.forwards > 0) carrier_.Forget(*session);
  sessions_.Forget(*session);
}

void Node::EndPause() {
  pause_.End();
  replies_.Resume(Stall::kPaused);
}

// ---- peers --------------------------------------------------------------------------------------

bool Node::OnPeer(NodeId from, PeerMessage message, Now arrived, Branch branch) {
  TellTime(arrived);
  if (std::holds_alternative<raft::Message>(message)) groups_.AdoptIfNew(branch);
  if (branch != groups_.branch()) parting_.HeardOf(branch);
  const bool own_group = branch == groups_.branch();
  if (auto* reply = std::get_if<ForwardReply>(&message)) {
    carrier_.OnReply(from, std::move(*reply));
  } else if (auto* published = std::get_if<Published>(&message)) {
    if (!own_group) published->seen = Index();
    notifications_.pubsub().Publish(std::move(*published));
  } else if (const auto* ports = std::get_if<TlsPorts>(&message)) {
    neighbours_.AnnouncedTls(from, *ports);
  } else if (const auto* busy = std::get_if<Busy>(&message)) {
    member_.PeerBusy(from, busy->term, busy->commit);
    groups_.Heard(from);
  } else if (const auto* news = std::get_if<GroupNews>(&message)) {
    for (const store::GroupRecord& record : news->records) parting_.HeardOf(record.branch);
    if (groups_.OnNews(from, branch, *news)) replies_.Resume(Stall::kParked);
  } else if (auto* relayed = std::get_if<Relayed>(&message)) {
    relay_host_.OnCommands(from, std::move(relayed->forward));
  } else if (const auto* left = std::get_if<RelayLeft>(&message)) {
    relay_host_.OnLeft(from, *left);
  } else if (auto* replies = std::get_if<RelayReplies>(&message)) {
    relay_.OnReplies(from, std::move(*replies));
  } else if (own_group) {
    return OnMember(from, std::move(message));
  }
  return true;
}

// Terms and indexes of these messages mean nothing in another group's log.
bool Node::OnMember(NodeId from, PeerMessage message) {
  if (auto* raft = std::get_if<raft::Message>(&message)) {
    return member_.Receive(from, std::move(*raft));
  }
  if (auto* forward = std::get_if<Forward>(&message)) {
    guests_.OnForward(from, std::move(*forward));
  } else if (auto* digest = std::get_if<StateDigest>(&message)) {
    watch_.OnDigest(from, *digest);
  } else if (auto* ability = std::get_if<FeatureAbility>(&message)) {
    member_.PeerCan(from, ability->level);
  } else if (auto* uses = std::get_if<KeyUses>(&message)) {
    uses_.OnKeyUses(from, *uses);
  } else if (const auto* close = std::get_if<ForwardClose>(&message)) {
    guests_.OnClose(from, close->client);
  }
  return true;
}

Busy Node::WhenBusy() const {
  const raft::Core& core = member_.core();
  const bool understood = machine().feature_level() >= store::kCorrectedLevel;
  return understood && core.IsLeader() ? Busy{core.term(), core.commit()} : Busy{};
}

void Node::OnLinkReset(NodeId peer) {
  member_.PeerLost(peer);
  carrier_.OnLinkReset(peer);
  guests_.OnLinkReset(peer);
  group_teller_.OnLinkReset(peer);
  relay_.OnLinkReset(peer);
  relay_host_.OnLinkReset(peer);
}

// ---- what the member tells ----------------------------------------------------------------------

void Node::EntryApplied(Index index) {
  watch_.EntryApplied(index);
  if (archive() != nullptr) archive()->Add(member_.core().log().At(index));
  access_.EntryApplied();
  router_.EntryApplied();
  reads_.EntryApplied();
  if (!machine().changes().wanted()) return;
  notifications_.EntryApplied();
  notifications_.DisconnectIfDropped();
  for (store::Change& change : machine().changes().Take()) {
    notifications_.OnChange(change, index);
    if (change.message) continue;
    blocked_.OnChange(change);
  }
}

void Node::StateReplaced() {
  notifications_.StateReplaced();  // before any reply from the new state
  access_.Follow();
  router_.EntryApplied();
  reads_.StateReplaced();
  carrier_.StateReplaced();
  watch_.Forget();
  blocked_.TryAll();
}

void Node::LeadershipChanged() {
  const raft::Core& core = member_.core();
  carrier_.OnLeadership(core.leader(), core.term());
  if (core.leader() != NodeId()) {
    notifications_.TellSwitch(std::exchange(last_leader_, core.leader()), core.leader());
    for (const auto& [id, session] : sessions_.all()) session->parked_at = 0;
  }
  replies_.Resume(Stall::kParked);
  blocked_.Redirect();
  replies_.Resume(Stall::kOverdue);
  if (!core.IsLeader()) guests_.Dismiss();
  if (core.IsLeader()) relay_host_.Elected();
  std::string line = "term " + std::to_string(core.term().value());
  if (core.leader() == NodeId()) {
    line += ", no leader known";
  } else if (core.IsLeader()) {
    line += member_.Serves()        ? ", this node leads and serves"
            : core.IsTransferring() ? ", this node is transferring leadership"
                                    : ", this node was elected";
  } else {
    line += ", node " + std::to_string(core.leader().value()) + " leads";
  }
  host().Log(Host::Level::kNotice, line);
}

bool Node::Drained() const {
  return farewell_.IsOver() && relay_host_.Drained() && save_points_.SavedForStop() &&
         batches_.empty() && reads_.empty() && carrier_.pending() + relay_.pending() == 0 &&
         !sessions_.has_dirty();
}

}  // namespace kvorum::server
