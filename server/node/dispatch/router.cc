// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/router.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "server/node/cluster/feature_teller.h"
#include "server/node/dispatch/too_new.h"
#include "server/node/execute/command_timer.h"
#include "store/command/timeout.h"
#include "store/keyspace/slot.h"
#include "store/search/status.h"

namespace kvorum::server {

Verdict Router::Run(Session& session, const Request& request, const store::CommandRow& row) {
  if (replies_.WaitsForLink(session, request, row) && session.blocked == nullptr)
    return sessions_.Stalled(session, Stall::kPeer);
  switch (row.route) {
    case store::Route::kLocal:
      return RunLocal(session, request, row);
    case store::Route::kRead:
      return RunRead(session, request, row);
    case store::Route::kWrite:
      break;
  }
  if (IsStaleScript(session, request, row)) return RunStaleScript(session, request, row);
  const bool may_only_read = row.changes_nothing != nullptr || store::IsScript(row);
  if (!may_only_read || !MayTryAsRead(session, request)) return RunWrite(session, request, row);
  if (store::IsScript(row)) return RunScript(session, request, row);
  const auto tried =
      reads_.IsWorthTrying(request, row) ? TryAsRead(session, request, row) : std::nullopt;
  return tried ? *tried : RunWrite(session, request, row);
}

Verdict Router::RunScript(Session& session, const Request& request, const store::CommandRow& row) {
  const ScriptHints::Key script = reads_.HintKey(request, row);
  if (!session.retries.AwaitsScript(request.sequence) &&
      reads_.NeedsCaching(session, request, row, script))
    scripts_.Load(session, request);
  if (row.opcode == store::Opcode::kEval && scripts_.IsLoading(session, request))
    return sessions_.Stalled(session, Stall::kSoon);
  const auto tried = reads_.IsWorthTrying(script) ? TryAsRead(session, request, row) : std::nullopt;
  return tried ? *tried : RunWrite(session, request, row);
}

bool Router::IsStaleScript(const Session& session, const Request& request,
                           const store::CommandRow& row) const {
  return session.readonly && store::IsScript(row) && neighbours_.Retired().empty() &&
         !around_.member().restoring() && !around_.member().replays() &&
         around_.machine().meets_minimum() && Redirection(session, row, request.argv).has_value();
}

// Puts the text of an EVAL into the cache, once. True: that is under way.
bool Router::AwaitsCaching(Session& session, const Request& request, const store::CommandRow& row) {
  if (row.script != store::ScriptBy::kText || around_.machine().HasScript(request.argv[1]))
    return false;
  if (!session.retries.AwaitsScript(request.sequence)) scripts_.Load(session, request);
  return scripts_.IsLoading(session, request);
}

// After READONLY, a follower redirects a script only when it reaches a write. It uses a read
// point if it can, because some libraries send READONLY to the node that they take for the leader.
Verdict Router::RunStaleScript(Session& session, const Request& request,
                               const store::CommandRow& row) {
  // The client may use the script's SHA-1 next.
  if (AwaitsCaching(session, request, row)) return sessions_.Stalled(session, Stall::kSoon);
  if (session.Owed() && session.queue.had_write()) return sessions_.Stalled(session, Stall::kOrder);
  if (const auto tried = request.tried ? std::nullopt : TryAsRead(session, request, row))
    return *tried;
  if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  if (const auto tried = reads_.TryHere(session, request, row)) return *tried;
  return Elsewhere(session, request, row);
}

// A write is tried as a read only at its client's node: a reply of the leader could not be found in
// the log after a failover. And only if the queue has no write: behind one it costs no commit.
bool Router::MayTryAsRead(const Session& session, const Request& request) const {
  const bool here = session.kind == PortKind::kProxy ||
                    (session.kind == PortKind::kCluster && around_.member().core().IsLeader());
  // Later tries of a blocking command follow a push, which may not be applied yet.
  const BlockedCommand* const blocked = session.blocked.get();
  const bool follows_push = blocked != nullptr && (blocked->exec || blocked->waited);
  return !request.tried && !session.queue.had_write() && here && WaitsHere(session.source) &&
         !session.readonly && !follows_push && !session.account.has_waited_for_log;
}

std::optional<Verdict> Router::TryAsRead(Session& session, const Request& request,
                                         const store::CommandRow& row) {
  if (!neighbours_.Retired().empty() || around_.member().lag().delays_reads() ||
      !around_.machine().meets_minimum() || BypassesBacklog(session, request, row) ||
      (store::IsScript(row) && room_.MustWait(row, request.argv)) ||
      !replies_.Admits(session, replies_.To(Destination::Kind::kThisShard))) {
    return std::nullopt;
  }
  const replica::ReadStart start = reads_.Start(session);
  if (std::holds_alternative<replica::ReadElsewhere>(start)) return std::nullopt;
  return RunAtReadPoint(session, request, row, start);
}

std::optional<Verdict> Router::RunAtReadPoint(Session& session, const Request& request,
                                              const store::CommandRow& row,
                                              const replica::ReadStart& start) {
  const auto* const later = std::get_if<replica::ReadLater>(&start);
  if (later == nullptr && !session.Owed()) return reads_.TryHere(session, request, row);
  reads_.RunLater(session, request, row, later == nullptr ? 0 : later->ticket);
  return Verdict::kDone;
}

Verdict Router::AwaitEntry(Session& session, const Request& request) {
  entry_awaited_ = true;
  return Park(session, request, {ParkCause::Kind::kEntry});
}

void Router::EntryApplied() {
  if (!std::exchange(entry_awaited_, false)) return;
  sessions_.park_timers().StopIf([this](ParkCause cause) {
    return cause.kind == ParkCause::Kind::kEntry && HasEnded(cause.kind);
  });
  replies_.Resume(Stall::kParked);
}

bool Router::HasEnded(ParkCause::Kind cause) const {
  const replica::Member& member = around_.member();
  const raft::Core& core = member.core();
  if (cause == ParkCause::Kind::kEntry)
    return !entry_awaited_ && member.KnowsFeatureLevel() && !access_.AwaitsUsers();
  if (core.IsLeader()) return member.Serves();
  return core.leader() != NodeId() && !leader_.cut_off() && !carrier_.Refused(core.term());
}

// Once a blocking command has begun, it never waits for the scheduler. A cheap one does not wait
// here either, so that waiters keep the order of their arrival.
bool Router::MayBeginBlocking(Session& session, const Request& request,
                              const store::CommandRow& row) {
  const Resource resource = row.route == store::Route::kWrite ? Resource::kLog : Resource::kTurn;
  const Nanos cost = sessions_.Expect(session, resource, row, request).ns;
  return cost <= kQuantumNs || sessions_.scheduler().Admit(session.account, resource, cost);
}

// A command that may wait comes here each time that it is tried.
Verdict Router::RunWaiting(Session& session, const Request& request, const store::CommandRow& row) {
  if (session.blocked == nullptr) {
    std::string error;
    resp::Reply reply(&error, request.protocol);
    const std::optional<store::Patience> patience = store::PatienceOf(row, request.argv, reply);
    if (!patience) return Deliver(session, request, error);
    if (!patience->waits) return Run(session, request, row);
    if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
    if (!neighbours_.Retired().empty()) return Park(session, request);
    if (!MayBeginBlocking(session, request, row))
      return sessions_.Stalled(session, Stall::kAccount);
    blocked_.Begin(session, request, row, patience->ms,
                   Redirection(session, row, request.argv).has_value());
    return Verdict::kDone;
  }
  if (blocked_.DropIfLeft(session)) return Verdict::kDone;
  const Verdict verdict = Run(session, request, row);
  blocked_.Routed(session, verdict);
  return verdict;
}

Verdict Router::Deliver(Session& session, const Request& request, std::string_view bytes) {
  if (!Admits(session)) return sessions_.Stalled(session, Stall::kOrder);
  replies_.Answer(session, request, std::string(bytes));
  if (session.parse_failed) sessions_.Close(session, Closing::kAfterReplies);
  return Verdict::kDone;
}

Verdict Router::Refuse(Session& session, const Request& request, std::string_view error) {
  std::string bytes;
  resp::Reply(&bytes, request.protocol).Error(error);
  OpenCall& call = session.calls[request.sequence];
  if (Admits(session) && call.fate == OpenCall::Fate::kRuns) call.fate = OpenCall::Fate::kRejected;
  return Deliver(session, request, bytes);
}

Verdict Router::Reject(Session& session, const Request& request, const store::CommandRow& row,
                       std::string_view error) {
  const bool whole = row.opcode == store::Opcode::kExec;
  return Refuse(session, request, std::string(whole ? kExecAborted : "") + std::string(error));
}

Next Router::CallHandler(Session& session, const Request& request, const store::CommandRow& row,
                         const RequestCost& cost, std::string& bytes) {
  resp::Reply reply(&bytes, request.protocol);
  store::LocalCall call{node_, session, request.argv, row, reply, request.sequence, request.mute};
  CommandTimer timer(around_.stopwatch(), budget_, stats_, row, request);
  reply.Limit(around_.machine().most_reply_bytes());
  row.local(call);
  reply.EndLimit(/*executed=*/true);
  const Micros took = timer.Stop(bytes.size());
  sessions_.scheduler().NoteRun(session.account, cost, took, bytes.size());
  if (!std::holds_alternative<next::Again>(call.next)) {
    timer.Report(session, took, bytes.size());
  }
  return std::move(call.next);
}

std::string Router::RunDeferred(Session& session, const Request& request,
                                const store::CommandRow& row) {
  std::string bytes;
  const std::string denial =
      access_.MayDeny(session) ? access_.CheckAgain(session, row, request) : "";
  if (denial.empty()) {
    const RequestCost cost = sessions_.Expect(session, Resource::kTurn, row, request);
    KV_CHECK(std::holds_alternative<next::Reply>(CallHandler(session, request, row, cost, bytes)));
  } else {
    resp::Reply(&bytes, request.protocol).Error(denial);
  }
  return bytes;
}

// The leader's reply to a write comes a turn before this node applies the write.
bool Router::IsAboutToApply(Index index) const {
  const replica::Member& member = around_.member();
  return member.applied() < index && index <= member.core().commit() && member.KeepsUp();
}

Verdict Router::RunLocal(Session& session, const Request& request, const store::CommandRow& row) {
  if (IsBarrier(row) && session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  // A message would reach no subscriber.
  if (leader_.cut_off() && row.Has(store::kFlagPubsub) && row.Has(store::kFlagMayReplicate)) {
    return Park(session, request);
  }
  if (IsBarrier(row) && IsAboutToApply(session.last_write)) {
    sessions_.MarkDirty(session);
    return sessions_.Stalled(session, Stall::kOrder);
  }
  RequestCost cost = sessions_.Expect(session, Resource::kTurn, row, request);
  // An operator's command does not wait behind the load that it is meant to end.
  if (row.Has(store::kFlagAdmin)) cost.ns = 0;
  if (!sessions_.scheduler().Admit(session.account, Resource::kTurn, cost.ns))
    return sessions_.Stalled(session, Stall::kAccount);
  if (row.Has(store::kFlagDeferred) && session.Owed()) {
    replies_.Defer(session, request, row);
    return Verdict::kDone;
  }
  std::string bytes;
  const ReplyMode mode = session.reply_mode;
  Next step = CallHandler(session, request, row, cost, bytes);
  if (const auto* again = std::get_if<next::Again>(&step)) {
    if (again->why == Stall::kPaused) return Delay(session);
    // It needs this node's own state, and has had its time to get it.
    if (again->why == Stall::kParked && around_.member().lag().is_severe()) {
      // A transaction behind a WATCH must not run.
      if (IsOwnClient(session.source)) sessions_.Close(session, Closing::kAfterReplies);
      return Refuse(session, request, kLagging);
    }
    return again->why == Stall::kParked ? Park(session, request)
                                        : sessions_.Stalled(session, again->why);
  }
  if (std::holds_alternative<next::Later>(step)) return Verdict::kDone;
  if (auto* instead = std::get_if<next::Instead>(&step)) {
    session.backlog.Insert(std::move(instead->request));  // Input runs it next, in this turn
    return Verdict::kDone;
  }
  if (const auto* instead = std::get_if<next::AtLeader>(&step)) {
    return RunAtLeader(session, request, row, *instead);
  }
  const auto& reply = std::get<next::Reply>(step);
  Request answered = request;
  if (session.reply_mode != mode) answered.mute = session.reply_mode != ReplyMode::kOn;
  if (reply.unmute) answered.mute = false;
  replies_.Answer(session, answered, std::move(bytes), reply.position);
  return Verdict::kDone;
}

Verdict Router::RunAtLeader(Session& session, const Request& request, const store::CommandRow& row,
                            const next::AtLeader& instead) {
  const BorrowedArgv argv(instead.argv.begin(), instead.argv.end());
  Request other = request;
  other.argv = argv;
  other.form = instead.logged_as != nullptr ? instead.logged_as->opcode : store::kNoOpcode;
  if (instead.logged_as == nullptr) return Elsewhere(session, other, row);
  if (!ownership_.HasShardRecord()) return RunWrite(session, other, *instead.logged_as);
  // The slot gate must see this write, too.
  sessions_.PutBack(session, Own(other));
  return Verdict::kDone;
}

bool Router::AcceptsStale(const Session& session, const store::CommandRow& row) const {
  return session.readonly && row.route == store::Route::kRead && row.TakesKeys() &&
         neighbours_.Retired().empty();
}

// A follower that serves greedy readers applies more slowly than its leader. Their reads stay here,
// because they would slow down the whole shard. Key ages, tracking and blocking need this node's
// own state.
bool Router::BypassesBacklog(const Session& session, const Request& request,
                             const store::CommandRow& row) const {
  const replica::Member& member = around_.member();
  if (!member.lag().has_backlog() || member.core().IsLeader()) return false;
  if (!row.TakesKeys() || row.Has(store::kFlagShowsKeyUse) || session.tracking != nullptr ||
      session.blocked != nullptr)
    return false;
  const RequestCost cost = sessions_.Expect(session, Resource::kTurn, row, request);
  const bool is_known = cost.ns > 0 || row.Has(store::kFlagFast);
  return is_known && sessions_.scheduler().IsLight(session.account, cost);
}

Verdict Router::RunRead(Session& session, const Request& request, const store::CommandRow& row) {
  if (row.Has(store::kFlagKillsScript) && WaitsHere(session.source)) {
    return session.Owed() ? sessions_.Stalled(session, Stall::kOrder)
                          : reads_.RunHere(session, request, row);
  }
  if (!around_.machine().meets_minimum()) return Elsewhere(session, request, row);
  if (!around_.member().core().IsLeader()) {
    if (AcceptsStale(session, row)) {
      if (around_.member().restoring() || around_.member().replays())
        return Elsewhere(session, request, row);
      return session.Owed() ? sessions_.Stalled(session, Stall::kOrder)
                            : reads_.RunHere(session, request, row);
    }
    const bool redirects = session.kind == PortKind::kCluster && row.TakesKeys();
    if (redirects || !WaitsHere(session.source) || around_.member().lag().delays_reads() ||
        !neighbours_.Retired().empty() || BypassesBacklog(session, request, row) ||
        store::search::NeedsLeader(around_.machine().search(), around_.machine().indexes(), row,
                                   request.argv)) {
      return Elsewhere(session, request, row);
    }
  }
  if (session.Owed() && !replies_.Admits(session, replies_.To(Destination::Kind::kThisShard))) {
    return sessions_.Stalled(session, Stall::kOrder);
  }
  const replica::ReadStart start = reads_.Start(session);
  if (std::holds_alternative<replica::ReadElsewhere>(start))
    return Elsewhere(session, request, row);
  return *RunAtReadPoint(session, request, row, start);
}

// Whether the level in force lacks this write, or an option of it. A node of an older release could
// not execute it, or not even read its opcode. If so, the error that such a release gives was
// written.
bool Router::IsTooNew(const store::CommandRow& row, const Request& request,
                      resp::Reply& error) const {
  const store::FeatureLevel level = around_.machine().feature_level();
  if (row.level > level) {
    ReplyTooNew(row, request, error);
    return true;
  }
  return row.check != nullptr && !row.check(request.argv, level, error);
}

Verdict Router::RunWrite(Session& session, const Request& request, const store::CommandRow& row) {
  const raft::Core& core = around_.member().core();
  // An operator may turn the modules on without ending a hold.
  const bool is_possible = around_.machine().meets_minimum() ||
                           (row.opcode == store::Opcode::kConfigSet &&
                            around_.machine().feature_level() >= store::kMinimumLevel);
  if (!core.IsLeader() || core.IsTransferring() || !around_.member().KnowsTime() || !is_possible) {
    return Elsewhere(session, request, row);
  }
  if (!replies_.AdmitsWrite(session, replies_.To(Destination::Kind::kThisShard), row,
                            request.argv)) {
    return sessions_.Stalled(session, Stall::kOrder);
  }
  if (batches_.AdmissionMayChange()) return AwaitEntry(session, request);
  if (around_.machine().feature_level() < around_.machine().options().level_known) {
    std::string error;
    resp::Reply reply(&error, request.protocol);
    if (IsTooNew(row, request, reply)) {
      if (around_.member().FeatureDemanded() > around_.machine().feature_level())
        return AwaitEntry(session, request);
      return Deliver(session, request, error);
    }
  }
  if (holds_.Delays(session, request, row)) {
    session.retries.NoteMoving(request.sequence);
    waiters_.Excuse(session);
    return sessions_.Stalled(session, Stall::kMoving);
  }
  // The client of a blocking pop may have left meanwhile, and only its own node knows that.
  if (session.retries.WasMoving(request.sequence) && !WaitsHere(session.source) &&
      DemandOf(row, request.argv).timeout_at != 0)
    return Deliver(session, request, kNotItsTurn);
  return Propose(session, request, row);
}

// A follower with a full disk forwards what it would otherwise try as a read. The reply is in no
// log, but neither would the refusal be.
Verdict Router::RefuseUnlessItReads(Session& session, const Request& request,
                                    const store::CommandRow& row, std::string_view refusal) {
  const bool may_only_read = !request.tried && session.blocked == nullptr &&
                             (store::IsScript(row) || (row.opcode == store::Opcode::kExec &&
                                                       reads_.IsWorthTrying(request, row)));
  if (may_only_read && session.Owed() && session.queue.had_write())
    return sessions_.Stalled(session, Stall::kOrder);
  const auto tried = may_only_read ? TryAsRead(session, request, row) : std::nullopt;
  return tried ? *tried : Reject(session, request, row, refusal);
}

// min-replicas-to-write. Operators and the node itself may still write.
bool Router::LacksFollowers(const Session& session, const Request& request,
                            const store::CommandRow& row) const {
  const Config& config = around_.config();
  if (config.min_replicas == 0 || config.min_replicas_lag_s == 0) return false;
  const raft::Core& core = around_.member().core();
  const Micros heard_since = around_.now().boot_us - Micros{config.min_replicas_lag_s} * 1'000'000;
  const auto is_reached = [&](NodeId id) {
    const raft::Progress* const progress = core.ProgressOf(id);
    return progress != nullptr && progress->last_heard() >= heard_since &&
           around_.wire().IsConnected(id);
  };
  return std::ranges::count_if(core.configuration().Members(), is_reached) < config.min_replicas &&
         !row.Has(store::kFlagAdmin) && !session.login.name.empty() &&
         around_.machine().MayChange(row, request.argv);
}

Verdict Router::Propose(Session& session, const Request& request, const store::CommandRow& row) {
  if (LacksFollowers(session, request, row)) {
    // A new script could run only in the log.
    if (AwaitsCaching(session, request, row)) return sessions_.Stalled(session, Stall::kSoon);
    return RefuseUnlessItReads(session, request, row,
                               "NOREPLICAS Not enough good replicas to write.");
  }
  Scheduler& scheduler = sessions_.scheduler();
  const size_t bytes = request.bytes();
  const uint64_t disk_bytes = room_.DiskBytes(row, request.argv, bytes);
  if (const char* const refusal = room_.DiskRefusal(row, request.argv, disk_bytes))
    return RefuseUnlessItReads(session, request, row, refusal);
  const WriteCost cost{sessions_.Expect(session, Resource::kLog, row, request),
                       session.queue.new_read_ns(), static_cast<uint32_t>(bytes)};
  batches_.MakeRoom(cost.ns());
  if (!batches_.log_has_room() || room_.MustWait(row, request.argv) ||
      room_.MustWaitForDisks(disk_bytes) ||
      room_.MustEvictFor(row, request.argv, request.database, bytes)) {
    return sessions_.Stalled(session, Stall::kRoom);
  }
  const bool has_begun = session.blocked != nullptr && !session.blocked->exec;
  const bool is_cheap_pop =
      row.timeout != store::Timeout::kNone && cost.ns() <= kQuantumNs && !session.Owed();
  // Each byte takes about a nanosecond on its way to the disks.
  if (!has_begun && !is_cheap_pop && !waiters_.Involves(session, request) &&
      !scheduler.Admit(session.account, Resource::kLog, cost.ns() + static_cast<Nanos>(bytes)))
    return sessions_.Stalled(session, Stall::kAccount);
  const WaiterQueues::Admission admission = waiters_.Admit(session, request, row);
  if (admission == WaiterQueues::Admission::kLater)
    return sessions_.Stalled(session, Stall::kWaiters);
  if (admission == WaiterQueues::Admission::kSentBack)
    return Deliver(session, request, kNotItsTurn);
  batches_.AddWrite(session, request, row, cost);
  holds_.Added(request, row);
  waiters_.Added(session, request, row);
  return Verdict::kDone;
}

// The redirection for a command that belongs to another node, if its client understands
// redirections. A node that has just joined may hear the leader before it knows the leader's
// address.
std::optional<std::string> Router::Redirection(const Session& session, const store::CommandRow& row,
                                               store::Argv argv) const {
  const raft::Core& core = around_.member().core();
  if (session.kind != PortKind::kCluster || core.IsLeader() || core.leader() == NodeId()) {
    return std::nullopt;
  }
  const Address address = neighbours_.AddressOf(core.leader(), session.tls);
  store::KeyList keys;
  store::KeysOf(row, argv, keys);
  if (keys.empty() || address.host.empty()) return std::nullopt;
  // A transaction without keys names the empty one, and that may belong to another group.
  return Moved(ownership_.LocalSlotOr(store::SlotOf(keys.front())), address);
}

std::string Router::Moved(uint16_t slot, const Address& to) {
  return "MOVED " + std::to_string(slot) + " " + to.host + ":" + std::to_string(to.port);
}

// This node cannot serve the command. Another one can, or none for now.
Verdict Router::Elsewhere(Session& session, const Request& request, const store::CommandRow& row) {
  const raft::Core& core = around_.member().core();
  if (!WaitsHere(session.source)) {
    // The client's node knows a leader, so it would wait for ever.
    if (core.IsLeader() && feature_.is_stuck()) return RefuseWithoutLeader(session, request);
    if (core.IsLeader())
      return Park(session, request);  // handing over: the new leader will soon be known
    session.link->Refuse(session, request.sequence);
    return Verdict::kDone;
  }
  const NodeId leader = core.leader();
  if (leader == NodeId() || core.IsLeader()) return Park(session, request);
  store::KeyList keys;
  // After READONLY a client expects no redirect, so its reads are forwarded.
  if (session.kind == PortKind::kCluster && !AcceptsStale(session, row)) {
    store::KeysOf(row, request.argv, keys);
  }
  if (!keys.empty()) {
    const std::optional<std::string> moved = Redirection(session, row, request.argv);
    if (!moved) return Park(session, request);
    stats_.count().redirected.Add();
    farewell_.PayRedirect(session);
    return Refuse(session, request, *moved);
  }
  // The leader is about to close the link of a removed node, which would leave writes in doubt.
  if (leader_.cut_off() || neighbours_.Removed()) return Park(session, request);
  return ForwardToLeader(session, request, row);
}

Verdict Router::ForwardToLeader(Session& session, const Request& request,
                                const store::CommandRow& row) {
  const bool write = row.route == store::Route::kWrite;
  const Destination to =
      replies_.To(write ? Destination::Kind::kThisShard : Destination::Kind::kLeader);
  const bool admitted =
      write ? replies_.AdmitsWrite(session, to, row, request.argv) : replies_.Admits(session, to);
  if (!admitted || session.queue.in_flight() >= replies_.Allowed(session)) {
    return sessions_.Stalled(session, Stall::kOrder);
  }
  if (write && leader_.steps_down() && session.kind == PortKind::kProxy &&
      IsOwnClient(session.source)) {
    return Delay(session);
  }
  if (carrier_.Refused(to.term)) return Park(session, request);
  if (carrier_.LacksSlots()) return AwaitEntry(session, request);
  if (!Sessions::MaySend(sessions_.scheduler().WindowTo(), session, request))
    return sessions_.Stalled(session, Stall::kPeer);
  stats_.count().forwarded.Add();
  carrier_.Carry(session, request, row, to);
  if (row.route == store::Route::kLocal) session.queue.Seal();
  return Verdict::kDone;
}

// The command was not proposed, so waiting is safe, and mostly shorter than the
// retry of a client that gets an error.
Verdict Router::Park(Session& session, const Request& request, ParkCause cause) {
  if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  if (!neighbours_.Retired().empty()) {  // for good: the client should go elsewhere
    const Verdict verdict = Refuse(session, request, neighbours_.Retired());
    if (verdict == Verdict::kDone) {
      sessions_.Close(session, Closing::kAfterReplies);
    }
    return verdict;
  }
  return sessions_.Park(session, request.sequence, cause) ? Verdict::kStalled
                                                          : RefuseWithoutLeader(session, request);
}

Verdict Router::RefuseWithoutLeader(Session& session, const Request& request) {
  if (around_.member().replays() && around_.member().core().IsLeader())
    return Refuse(session, request, "LOADING Kvorum is loading the data into memory");
  if (feature_.is_stuck()) {
    return Refuse(session, request,
                  std::string(kClusterDown) + ", because " + feature_.ConversionObstacle());
  }
  farewell_.Refused(session);
  return Refuse(session, request, kClusterDown);
}

Verdict Router::Delay(Session& session) {
  session.delayed = true;
  return sessions_.Stalled(session, Stall::kPaused);
}

}  // namespace kvorum::server
