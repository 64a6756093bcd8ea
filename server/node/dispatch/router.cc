// SPDX-License-Identifier: Apache-2.0
#include "server/node/dispatch/router.h"

#include <string>
#include <utility>

#include "store/command/timeout.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {

Verdict Router::Run(Session& session, const Request& request, const store::CommandRow& row) {
  switch (row.route) {
    case store::Route::kLocal:
      return RunLocal(session, request, row);
    case store::Route::kRead:
      return RunRead(session, request, row);
    case store::Route::kWrite:
      break;
  }
  if (session.Withholds(request.sequence) && session.blocked == nullptr) {
    blocked_.BeginExec(session, Own(request));
    return Verdict::kDone;
  }
  const bool read = row.reach == store::Reach::kKnownWhenRun && RanAsRead(session, request, row);
  return read ? Verdict::kDone : RunWrite(session, request, row);
}

// A script is tried only at its client's node, and only behind other reads. Behind a write it would
// ride in the batch, and could not become a write any more. Carried as a read, it would be sent
// again when the leader falls, and might be executed twice.
bool Router::RanAsRead(Session& session, const Request& request, const store::CommandRow& row) {
  const bool here = session.kind == PortKind::kProxy ||
                    (session.kind == PortKind::kCluster && around_.member().core().IsLeader());
  if (!here || !WaitsHere(session.source) || session.readonly || !neighbours_.Retired().empty() ||
      !session.open.AllowRead(request.sequence) || room_.MustWait(row, request.argv) ||
      !reads_.TryAsRead(row, request.argv)) {
    return false;
  }
  const replica::ReadStart start = around_.member().StartRead();
  if (const auto* later = std::get_if<replica::ReadLater>(&start)) {
    reads_.RunLater(session, request, row, later->ticket);
    return true;
  }
  return std::holds_alternative<replica::ReadNow>(start) && !session.Owed() &&
         reads_.RunHere(session, request, row) == Verdict::kDone;
}

Verdict Router::AwaitEntry(Session& session, const Request& request) {
  entry_awaited_ = true;
  return Park(session, request);
}

void Router::EntryApplied() {
  if (!std::exchange(entry_awaited_, false)) return;
  // The next wait of these sessions gets its full time again.
  if (around_.member().KnowsFeatureLevel() && !access_.AwaitsUsers()) {
    for (const auto& [id, session] : sessions_.all()) session->parked_at = 0;
  }
  replies_.Resume(Stall::kParked);
}

// A command that may wait comes here each time that it is tried.
Verdict Router::RunWaiting(Session& session, const Request& request, const store::CommandRow& row) {
  if (batches_.OrderOf(session) != Order::kDirect) return sessions_.Stalled(session, Stall::kOrder);
  if (session.blocked == nullptr) {
    std::string error;
    resp::Reply reply(&error, request.protocol);
    const std::optional<store::Patience> patience = store::PatienceOf(row, request.argv, reply);
    if (!patience) return Deliver(session, request, error);
    if (!patience->waits) return Run(session, request, row);
    if (!neighbours_.Retired().empty()) return Park(session, request);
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
  switch (batches_.OrderOf(session)) {
    case Order::kDirect:
      if (!request.mute) session.ReplyBuffer().append(bytes);
      if (bytes.starts_with('-')) stats_.CountError(session, bytes);
      replies_.End(session, request.sequence);
      break;
    case Order::kRide:
      batches_.AddReply(session, request, bytes);
      break;
    case Order::kWait:
      return sessions_.Stalled(session, Stall::kOrder);
  }
  if (session.parse_failed) session.closing = true;
  return Verdict::kDone;
}

Verdict Router::Refuse(Session& session, const Request& request, std::string_view error) {
  std::string bytes;
  resp::Reply(&bytes, request.protocol).Error(error);
  return Deliver(session, request, bytes);
}

Verdict Router::RunLocal(Session& session, const Request& request, const store::CommandRow& row) {
  const Order order = batches_.OrderOf(session);
  const bool alone = row.Has(store::kFlagBlocking) || row.Has(store::kFlagInOrder);
  if (order == Order::kWait || (alone && order != Order::kDirect)) {
    return sessions_.Stalled(session, Stall::kOrder);
  }
  std::string bytes;
  resp::Reply reply(&bytes, request.protocol);
  const ReplyMode mode = session.reply_mode;
  store::LocalCall call{node_, session, request.argv, row, reply, request.sequence, request.mute};
  const Micros started = around_.stopwatch().Read();
  reply.Limit(around_.machine().most_reply_bytes());
  row.local(call);
  reply.EndLimit(/*executed=*/true);
  const Micros ended = around_.stopwatch().Read();
  budget_.Worked(ended);
  budget_.Replied(bytes.size());
  if (const auto* again = std::get_if<next::Again>(&call.next)) {
    return again->why == Stall::kParked ? Park(session, request)
                                        : sessions_.Stalled(session, again->why);
  }
  stats_.Of(row).us.Observe(ended - started);
  stats_.NoteDuration(session, row, request.argv, ended - started);
  if (bytes.starts_with('-')) stats_.Of(row).failed.Add();
  if (std::holds_alternative<next::Later>(call.next)) return Verdict::kDone;
  if (auto* instead = std::get_if<next::Instead>(&call.next)) {
    sessions_.PutBack(session, std::move(instead->request));
    return Verdict::kDone;
  }
  if (const auto* carried = std::get_if<next::AtLeader>(&call.next)) {
    const std::vector<std::string_view> argv(carried->argv.begin(), carried->argv.end());
    const Request other{
        argv,
        request.database,
        request.protocol,
        request.mute,
        request.sequence,
        carried->logged_as != nullptr ? carried->logged_as->opcode : store::kNoOpcode};
    // The slot gate must see this write, too.
    if (carried->logged_as != nullptr && around_.HasGroups()) {
      sessions_.PutBack(session, Own(other));
      return Verdict::kDone;
    }
    return carried->logged_as != nullptr ? RunWrite(session, other, *carried->logged_as)
                                         : Elsewhere(session, other, row);
  }
  Request answered = request;
  if (session.reply_mode != mode) answered.mute = session.reply_mode != ReplyMode::kOn;
  if (std::get<next::Reply>(call.next).unmute) answered.mute = false;
  // QUIT and similar commands end the session, but their reply is still sent.
  const bool closing = std::exchange(session.closing, false);
  Deliver(session, answered, bytes);
  session.closing = closing;
  if (closing) sessions_.MarkOutput(session);
  return Verdict::kDone;
}

bool Router::AcceptsStale(const Session& session, const store::CommandRow& row) const {
  return session.readonly && row.route == store::Route::kRead && row.TakesKeys() &&
         neighbours_.Retired().empty();
}

Verdict Router::RunRead(Session& session, const Request& request, const store::CommandRow& row) {
  const Order order = batches_.OrderOf(session);
  if (order == Order::kRide) {
    return batches_.AddRead(session, request, row) ? Verdict::kDone
                                                   : sessions_.Stalled(session, Stall::kOrder);
  }
  if (!around_.member().core().IsLeader()) {
    if (AcceptsStale(session, row)) {
      if (around_.member().restoring()) return Elsewhere(session, request, row);
      return order == Order::kDirect ? reads_.RunHere(session, request, row)
                                     : sessions_.Stalled(session, Stall::kOrder);
    }
    const bool redirects = session.kind == PortKind::kCluster && row.TakesKeys();
    if (redirects || !WaitsHere(session.source) || !neighbours_.Retired().empty()) {
      return Elsewhere(session, request, row);
    }
  }
  if (!session.open.AllowRead(request.sequence)) return sessions_.Stalled(session, Stall::kOrder);
  const replica::ReadStart start = around_.member().StartRead();
  if (std::holds_alternative<replica::ReadNow>(start)) {
    if (session.open.reads > 0) return sessions_.Stalled(session, Stall::kOrder);
    return reads_.RunHere(session, request, row);
  }
  const auto* later = std::get_if<replica::ReadLater>(&start);
  if (later == nullptr) return Elsewhere(session, request, row);
  reads_.RunLater(session, request, row, later->ticket);
  return Verdict::kDone;
}

// Whether the level in force lacks this write, or an option of it. A node of an older release could
// not execute it, or not even read its opcode. If so, the error that such a release gives was
// written.
bool Router::IsTooNew(const store::CommandRow& row, const Request& request,
                      resp::Reply& error) const {
  const store::FeatureLevel level = around_.machine().feature_level();
  if (row.level > level) {
    store::ReplyUnknownCommand(request.argv, error);
    return true;
  }
  return row.check != nullptr && !row.check(request.argv, level, error);
}

Verdict Router::RunWrite(Session& session, const Request& request, const store::CommandRow& row) {
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader() || core.IsTransferring() || !around_.member().KnowsTime()) {
    return Elsewhere(session, request, row);
  }
  if (!session.open.AllowWrite(core.term())) return sessions_.Stalled(session, Stall::kOrder);
  if (batches_.UsersMayChange()) return AwaitEntry(session, request);
  if (around_.machine().feature_level() < around_.machine().options().level_known) {
    std::string error;
    resp::Reply reply(&error, request.protocol);
    if (IsTooNew(row, request, reply)) {
      if (around_.member().FeatureDemanded() > around_.machine().feature_level())
        return AwaitEntry(session, request);
      return Deliver(session, request, error);
    }
  }
  const Micros run_us = stats_.Of(row).run_us;
  batches_.MakeRoom(run_us);
  if (!batches_.log_has_room() || room_.MustWait(row, request.argv)) {
    return sessions_.Stalled(session, Stall::kRoom);
  }
  batches_.AddWrite(session, request, row, run_us);
  blocked_.ServeBehind(request, row, run_backlog_);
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
  const SlotSet& own = core.configuration().group.slots;
  const uint16_t slot = store::SlotOf(keys.front());
  return Moved(own.Has(slot) ? slot : own.ranges.front().first, address);
}

std::string Router::Moved(uint16_t slot, const Address& to) {
  return "MOVED " + std::to_string(slot) + " " + to.host + ":" + std::to_string(to.port);
}

// This node cannot serve the command. Another one can, or none for now.
Verdict Router::Elsewhere(Session& session, const Request& request, const store::CommandRow& row) {
  const raft::Core& core = around_.member().core();
  if (!WaitsHere(session.source)) {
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
  const bool write = row.route == store::Route::kWrite;
  if (!session.open.AllowForward(write, core.term()) ||
      session.open.forwards >= replies_.Allowed(session)) {
    return sessions_.Stalled(session, Stall::kOrder);
  }
  if (carrier_.Refused(core.term())) return Park(session, request);
  if (carrier_.LacksSlots()) return AwaitEntry(session, request);
  stats_.count().forwarded.Add();
  carrier_.Carry(session, request, write, row.Has(store::kFlagBlocking), leader, core.term(),
                 around_.now().boot_us);
  return Verdict::kDone;
}

// There is no leader. The command was not proposed, so waiting is safe, and mostly shorter than the
// retry of a client that gets an error.
Verdict Router::Park(Session& session, const Request& request) {
  if (session.Owed()) return sessions_.Stalled(session, Stall::kOrder);
  // A carried command also waits at its client's node, which sends the error.
  const bool timed = WaitsHere(session.source);
  if (timed && session.parked_at == 0) session.parked_at = around_.now().boot_us;
  if (timed && around_.now().boot_us - session.parked_at >=
                   Micros{around_.config().election_park_timeout_ms} * 1000) {
    stats_.count().park_timeouts.Add();
    return Refuse(session, request, kClusterDown);
  }
  if (!neighbours_.Retired().empty()) {  // for good: the client should go elsewhere
    stats_.count().park_timeouts.Add();
    const Verdict verdict = Refuse(session, request, neighbours_.Retired());
    if (verdict == Verdict::kDone) {
      session.closing = true;
      sessions_.MarkOutput(session);
    }
    return verdict;
  }
  if (session.stall != Stall::kParked) stats_.count().parked_total.Add();
  return sessions_.Stalled(session, Stall::kParked);
}

}  // namespace kvorum::server
