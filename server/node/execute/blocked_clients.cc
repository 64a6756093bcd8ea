// SPDX-License-Identifier: Apache-2.0
#include "server/node/execute/blocked_clients.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <variant>

#include "resp/reply_reader.h"
#include "server/config/limits.h"
#include "server/node/execute/replies.h"
#include "store/command/timeout.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

using State = BlockedCommand::State;

// An EXEC that has still not learned whether a watched key has changed is refused.
constexpr int kMostExecs = 16;
// The time between two looks for idle entries. Other consumers' claims change them without notice.
constexpr int64_t kLeastLookMs = 5;
constexpr int64_t kMostLookMs = 200;

bool IsNull(std::string_view reply) {
  return reply == "*-1\r\n" || reply == "$-1\r\n" || reply == "_\r\n";
}

std::string NullArray(resp::Protocol protocol) {
  std::string bytes;
  resp::Reply(&bytes, protocol).NullArray();
  return bytes;
}

std::string Error(std::string_view text) {
  std::string bytes;
  resp::Reply(&bytes, resp::Protocol::kResp2).Error(text);
  return bytes;
}

bool IsTrying(const BlockedCommand& command) { return command.state == State::kTrying; }

}  // namespace

// ---- a command begins ---------------------------------------------------------------------------

void BlockedClients::Begin(Session& session, const Request& request, const store::CommandRow& row,
                           int64_t patience_ms, bool redirected) {
  session.blocked = std::make_unique<BlockedCommand>();
  BlockedCommand& command = *session.blocked;
  command.row = &row;
  if (!IsConsumer(row)) ++readers_;
  command.request = Own(request);
  const store::Demand demand = DemandOf(row, request.argv);
  command.group = demand.group;
  command.claims = MsUntilReady(command).has_value();
  for (const std::string_view name : demand.keys) {
    command.keys.push_back({request.database, std::string(name)});
  }
  command.ticket = ++last_ticket_;
  by_ticket_[command.ticket] = &session;
  for (const store::WatchedKey& key : command.keys)
    by_key_[key].by_kind[KindOf(command)][command.ticket] = &session;
  // The command may have waited in another shard, until its slot moved.
  if (const Micros deadline = session.retries.Deadline(request.sequence).value_or(0)) {
    SetDeadline(command, deadline);
  } else if (patience_ms != 0 && patience_ms < (INT64_MAX - around_.now().boot_us) / 1000) {
    SetDeadline(command, around_.now().boot_us + patience_ms * 1000);
  }
  if (FindsSomething(command) || redirected || around_.member().lag().delays_reads())
    return Try(session);
  WaitAndCheckTypes(session);
}

void BlockedClients::WaitAndCheckTypes(Session& session) {
  Wait(session);
  if (session.blocked == nullptr) return;  // its client has left
  session.blocked->checks_types = true;
  AskReadPoint(session);
}

bool BlockedClients::DropIfLeft(Session& session) {
  const bool left = session.hung_up && session.blocked->waited && !session.blocked->exec;
  if (left) Drop(session);
  return left;
}

void BlockedClients::Routed(Session& session, Verdict verdict) {
  if (session.blocked == nullptr) return;
  if (verdict == Verdict::kStalled) session.blocked->waited = true;
  // Nothing behind this command runs before its reply. If it is in the backlog, it tries once more.
  if (verdict == Verdict::kDone && session.backlog.empty()) {
    sessions_.SetStall(session, Stall::kWait);
  }
}

void BlockedClients::BeginExec(Session& session, OwnedRequest request) {
  session.blocked = std::make_unique<BlockedCommand>();
  BlockedCommand& command = *session.blocked;
  command.exec = true;
  command.request = std::move(request);
  command.ticket = ++last_ticket_;
  by_ticket_[command.ticket] = &session;
  Try(session);
}

void BlockedClients::Try(Session& session) {
  session.blocked->state = State::kTrying;
  session.blocked->checks_types = session.blocked->is_current = false;
  CancelReadPoint(*session.blocked);
  ++session.blocked->tries;
  RestartLatency(session);
  sessions_.SetStall(session, Stall::kNone);
  sessions_.PutBack(session, session.blocked->request);
}

// The time that a client waits for an element is no latency.
void BlockedClients::RestartLatency(Session& session) const {
  OpenCall& call = session.calls[session.blocked->request.sequence];
  if (call.since == OpenCall::kUntimed) call.since = around_.now().boot_us;
}

void BlockedClients::Wait(Session& session) {
  session.blocked->state = State::kWaiting;
  session.calls[session.blocked->request.sequence].since = OpenCall::kUntimed;
  session.blocked->waited = true;
  sessions_.SetStall(session, Stall::kWait);
  if (session.hung_up) return Drop(session);
  JoinQueue(session);
  LookAgainLater(*session.blocked);
}

std::optional<int64_t> BlockedClients::MsUntilReady(const BlockedCommand& command) const {
  if (command.row->ms_until_ready == nullptr) return std::nullopt;
  return around_.machine().MsUntilReady(*command.row, command.request.arguments(),
                                        command.request.database, around_.member().log_time());
}

void BlockedClients::LookAgainLater(BlockedCommand& command) {
  const std::optional<int64_t> ms = MsUntilReady(command);
  if (!ms) return;
  looks_.erase({command.look_at, command.ticket});
  command.look_at = around_.now().boot_us + 1000 * std::clamp(*ms, kLeastLookMs, kMostLookMs);
  looks_.emplace(command.look_at, command.ticket);
}

void BlockedClients::LookAgain() {
  while (!looks_.empty() && looks_.begin()->first <= around_.now().boot_us) {
    Session& session = *by_ticket_.at(looks_.extract(looks_.begin()).value().second);
    if (session.blocked->state != State::kWaiting) continue;
    // Without a leader, a try would end the wait with an error.
    const bool ready =
        around_.member().core().leader() != NodeId() && MsUntilReady(*session.blocked) == 0;
    ready ? Try(session) : LookAgainLater(*session.blocked);
  }
}

void BlockedClients::SetDeadline(BlockedCommand& command, Micros deadline) {
  deadlines_.erase({command.deadline, command.ticket});
  command.deadline = deadline;
  deadlines_.emplace(deadline, command.ticket);
}

// ---- what happens to it -------------------------------------------------------------------------

bool BlockedClients::HasOtherType(const BlockedCommand& command) const {
  return std::ranges::any_of(command.keys, [&](const store::WatchedKey& key) {
    const auto content = around_.machine().Look(key.database, key.key);
    return content && content->type != command.row->waits_for;
  });
}

// A follower that lags forwards its tries. It gets the pinned command in place of null.
void BlockedClients::Pin(Session& session, const Request& request, const store::CommandRow& row,
                         resp::Reply& reply) {
  if (session.blocked != nullptr) session.blocked->is_current = true;
  if (WaitsHere(session.source) || !IsNull(replies_.written()) ||
      DemandOf(row, request.argv).timeout_at == 0)
    return;
  OwnedRequest pinned = Own(request);
  around_.machine().Pin(row, pinned.argv, request.database);
  if (std::ranges::equal(pinned.argv, request.argv)) return;
  replies_.DropReply();
  reply.Bulk(store::EncodeStep(request.database, pinned.arguments()));
}

// The reply of a try at this node comes here before the state changes again.
void BlockedClients::TakePinned(BlockedCommand& command, std::string& reply) const {
  OwnedRequest& request = command.request;
  if (IsNull(reply)) return around_.machine().Pin(*command.row, request.argv, request.database);
  uint8_t database = 0;
  std::vector<std::string_view> argv;
  if (!reply.starts_with('$') ||
      !store::DecodeStep(resp::ReplyView(reply).Text(), database, argv) ||
      argv.size() != request.argv.size())
    return;
  request.argv.assign(argv.begin(), argv.end());
  reply = NullArray(request.protocol);
}

bool BlockedClients::GoesOnWaiting(Session& session, std::string& reply) {
  BlockedCommand& command = *session.blocked;
  if (command.exec) {
    if (ExecRunsAgain(session, reply)) return true;
    End(session, reply);
    return false;
  }
  if (reply == kNotItsTurn && !session.closed()) {
    SentBack(session);
    return true;
  }
  if (command.row->pin != nullptr) TakePinned(command, reply);
  if (IsNull(reply) && !session.closed()) {
    if (command.end.empty()) {
      std::exchange(command.again, false) ? Try(session) : Wait(session);
      return true;
    }
    reply = command.end;
  }
  End(session, reply);
  return false;
}

bool BlockedClients::ExecRunsAgain(Session& session, std::string& reply) {
  BlockedCommand& command = *session.blocked;
  if (session.closed() || !store::IsForgotten(reply)) return false;
  if (command.tries < kMostExecs) {
    // The entry with EXEC is being applied, so this node has not seen its changes yet.
    command.state = State::kAsking;
    unasked_.insert(command.ticket);
    asks_soon_ = true;
    return true;
  }
  reply = NullArray(command.request.protocol);
  return false;
}

void BlockedClients::Wake(Session& session) {
  const State state = session.blocked->state;
  if (state == State::kWaiting || state == State::kAsking) {
    Try(session);
  } else {
    session.blocked->again = true;
  }
}

void BlockedClients::OnChange(const store::Change& change) {
  if (change.whole_database) {  // SWAPDB may have brought a key
    for (auto& [key, awaited] : by_key_) {
      if (key.database != change.database) continue;
      awaited.read_at = {};
      awaited.read_up_to = {};
      Offer(key);
    }
    return;
  }
  const auto it = by_key_.find({change.database, change.key});
  const Index entry = around_.machine().applied();
  if (it == by_key_.end() || std::exchange(it->second.offered_in, entry) == entry) return;
  // The key may have lost entries outside of a command, or while it had no reader.
  store::StreamId& read_up_to = it->second.read_up_to;
  if (read_up_to != store::StreamId())
    read_up_to = std::min(read_up_to, around_.machine().NewestId(change.database, change.key));
  Offer(it->first);
}

void BlockedClients::ServeReaders(const store::Change& change, Position position,
                                  absl::FunctionRef<bool(Session&)> read) {
  const auto it = by_key_.find({change.database, change.key});
  if (it == by_key_.end() || std::exchange(it->second.read_at, position) == position) return;
  const auto readers = it->second.by_kind.find({store::Type::kStream, std::nullopt, false});
  if (readers == it->second.by_kind.end()) return;
  const store::StreamId newest = around_.machine().NewestId(change.database, change.key);
  if (newest <= std::exchange(it->second.read_up_to, newest)) return;
  // A client that is served leaves the map.
  for (const auto& [ticket, session] : std::map(readers->second)) {
    const BlockedCommand& command = *session->blocked;
    const bool is_ready = command.state == State::kWaiting && command.is_current &&
                          !pause_.Holds(*session, *command.row, command.request.arguments());
    RestartLatency(*session);
    if (!is_ready || !read(*session)) Wake(*session);
  }
}

void BlockedClients::Offer(const store::WatchedKey& key) {
  const auto it = by_key_.find(key);
  if (it == by_key_.end()) return;
  const auto content = around_.machine().Look(key.database, key.key);
  for (const auto& [kind, clients] : it->second.by_kind) {
    const auto& [type, group, claims] = kind;
    const bool is_called = link_.is_up();
    size_t wakes = 0;
    if (group) {
      // Without the group, all get an error.
      const auto entries = around_.machine().Undelivered(key.database, key.key, *group);
      if (!entries || (*entries > 0 && !is_called)) wakes = clients.size();
    } else if (content && content->type == type && type == store::Type::kStream) {
      if (it->second.read_at.index != around_.machine().applied()) wakes = clients.size();
    } else if (content && content->type == type && !is_called) {
      wakes = content->size;
    }
    size_t place = 0;
    for (auto one = clients.begin(); one != clients.end() && (place < wakes || claims); ++one) {
      if (place++ < wakes || MsUntilReady(*one->second->blocked) == 0) Wake(*one->second);
    }
  }
}

void BlockedClients::TryAll() {
  for (auto& [key, awaited] : by_key_) awaited.read_up_to = {};
  for (const auto& [ticket, session] : by_ticket_) {
    if (!session->blocked->exec) Wake(*session);
  }
}

// To take. So never for XREAD.
bool BlockedClients::HasElements(const BlockedCommand& command) const {
  return std::ranges::any_of(command.keys, [&](const store::WatchedKey& key) {
    if (command.group)
      return around_.machine().Undelivered(key.database, key.key, *command.group) > 0U;
    const auto content = around_.machine().Look(key.database, key.key);
    return content && content->type == command.row->waits_for &&
           content->type != store::Type::kStream;
  });
}

bool BlockedClients::LacksGroup(const BlockedCommand& command) const {
  return command.group && std::ranges::any_of(command.keys, [&](const store::WatchedKey& key) {
           return !around_.machine().Undelivered(key.database, key.key, *command.group);
         });
}

// Whether a key has what the command waits for. A missing key counts for a reader of a stream
// group, because it must get an error.
bool BlockedClients::FindsSomething(const BlockedCommand& command) const {
  return std::any_of(command.keys.begin(), command.keys.end(), [&](const store::WatchedKey& key) {
    return around_.machine().Look(key.database, key.key).has_value() ||
           command.row->waits_for == store::Type::kStream;
  });
}

// Clients of the cluster port are told where the leader is.
void BlockedClients::Redirect() {
  if (around_.member().core().leader() == NodeId() || around_.member().core().IsLeader()) return;
  for (const auto& [id, session] : sessions_.all()) {
    if (session->blocked != nullptr && session->kind == PortKind::kCluster &&
        session->blocked->state == BlockedCommand::State::kWaiting) {
      Try(*session);
    }
  }
}

// ---- the leader's queues ------------------------------------------------------------------------

void BlockedClients::JoinQueue(Session& session) {
  BlockedCommand& command = *session.blocked;
  command.is_queued = IsConsumer(*command.row);
  if (command.is_queued) link_.Waits(session.id, command.request);
}

void BlockedClients::LeaveQueue(Session& session) {
  if (std::exchange(session.blocked->is_queued, false)) link_.Left(session.id);
}

void BlockedClients::Call(uint64_t client) {
  const auto found = sessions_.all().find(client);
  if (found == sessions_.all().end()) return;
  Session& session = *found->second;
  if (session.blocked == nullptr || !session.blocked->is_queued) return;
  BlockedCommand& command = *session.blocked;
  // Its pop could not be sent soon, and the key's other clients must not wait for it.
  if (!replies_.TakesMore(session) ||
      pause_.Holds(session, *command.row, command.request.arguments()))
    LeaveQueue(session);
  Wake(session);
}

// A last try must find out whether an element is there. The leader logs it if it has a place.
void BlockedClients::SentBack(Session& session) {
  BlockedCommand& command = *session.blocked;
  const bool tries_again =
      std::exchange(command.again, false) || !command.end.empty() || !link_.is_up();
  if (!tries_again) return WaitAndCheckTypes(session);
  // The leader has answered after all, so the last try gets its time.
  if (!command.end.empty() && std::exchange(command.given_up, false)) {
    command.timed_out_at = around_.member().answer_clock().Now();
    SetDeadline(command, around_.now().boot_us + kBlockingGraceUs);
  }
  command.waited = true;
  JoinQueue(session);
  Try(session);
}

void BlockedClients::FollowLink() {
  if (!link_.Look()) return;
  for (const auto& [ticket, session] : by_ticket_) {
    const BlockedCommand& command = *session->blocked;
    if (command.is_queued) link_.Waits(session->id, command.request);
    // Nobody calls it for the elements that this node has seen already.
    if (!link_.is_up() && !command.exec && HasElements(command)) Wake(*session);
  }
}

// ---- read points --------------------------------------------------------------------------------

void BlockedClients::Ask(Session& session) {
  session.blocked->state = State::kAsking;
  sessions_.SetStall(session, Stall::kWait);
  AskReadPoint(session);
}

// Replaces the command's earlier request, because a newer read point covers an older one.
void BlockedClients::AskReadPoint(Session& session) {
  BlockedCommand& command = *session.blocked;
  CancelReadPoint(command);
  const replica::ReadStart start = around_.member().StartRead();
  if (std::holds_alternative<replica::ReadNow>(start)) return AtReadPoint(session);
  if (const auto* later = std::get_if<replica::ReadLater>(&start)) {
    command.read_ticket = later->ticket;
    asked_.emplace(command.read_ticket, command.ticket);
  } else {
    unasked_.insert(command.ticket);
  }
}

void BlockedClients::CancelReadPoint(const BlockedCommand& command) {
  asked_.erase({command.read_ticket, command.ticket});
  unasked_.erase(command.ticket);
}

void BlockedClients::ReadsReady(replica::ReadTicket up_to) {
  while (!asked_.empty() && asked_.begin()->first <= up_to) {
    Session& session = *by_ticket_.at(asked_.extract(asked_.begin()).value().second);
    session.Confirm();
    AtReadPoint(session);
  }
}

void BlockedClients::ReadsLost() {
  for (const auto& [read_ticket, ticket] : std::exchange(asked_, {})) unasked_.insert(ticket);
}

void BlockedClients::AtReadPoint(Session& session) {
  BlockedCommand& command = *session.blocked;
  if (!command.exec) {
    if (std::exchange(command.checks_types, false) &&
        (HasOtherType(command) || LacksGroup(command)))
      return Try(session);
    if (command.state == State::kWaiting) return;
    // Another client may be about to take this element. Only the log knows who was first. XREAD
    // was woken for each entry, so nothing has come for it.
    if (HasElements(command)) return Try(session);
    return Finish(session, command.end, {around_.machine().applied()});
  }
  if (session.watch_broken) return Finish(session, NullArray(command.request.protocol));
  command.request.argv[store::kExecWatchesAt] =
      store::EncodeWatches(around_.machine().applied(), session.watched);
  Try(session);
}

void BlockedClients::EndExpired() {
  LookAgain();
  const Micros now = around_.now().boot_us;
  const Micros park = Micros{around_.config().election_park_timeout_ms} * 1000;
  const raft::Core& core = around_.member().core();
  // With a leader, a read point may be slow. But this node may also lag, or the leader not hear it.
  const Micros patience = std::min(park, kOrdinaryElectionTimeouts * core.election_timeout_us());
  const Micros answer_time = around_.member().answer_clock().Now();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    Session& session = *by_ticket_.at(deadlines_.begin()->second);
    BlockedCommand& command = *session.blocked;
    if (command.end.empty()) {
      command.end = NullArray(command.request.protocol);
      command.timed_out_at = answer_time;
      RestartLatency(session);
    } else if (core.leader() == NodeId() || answer_time - command.timed_out_at >= patience) {
      deadlines_.erase(deadlines_.begin());
      GiveUp(session);
      continue;
    }
    SetDeadline(command, now + std::clamp<Micros>(park, 1, kBlockingGraceUs));
    // The leader can say that the keys are empty long before this node can.
    if (around_.member().lag().delays_reads() && !IsTrying(command)) Try(session);
    if (command.state == State::kWaiting) Ask(session);
  }
  asks_soon_ = false;
  for (const uint64_t ticket : std::exchange(unasked_, {})) {
    const auto it = by_ticket_.find(ticket);
    if (it == by_ticket_.end() || IsTrying(*it->second->blocked)) continue;
    Session& session = *it->second;
    session.blocked->state == State::kAsking ? Ask(session) : AskReadPoint(session);
  }
}

Micros BlockedClients::NextDeadline() const {
  const Micros look = looks_.empty() ? std::numeric_limits<Micros>::max() : looks_.begin()->first;
  return deadlines_.empty() ? look : std::min(look, deadlines_.begin()->first);
}

// ---- the end ------------------------------------------------------------------------------------

bool BlockedClients::Unblock(Session& session, std::string_view reply) {
  if (session.blocked == nullptr || session.blocked->exec) return false;
  if (IsTrying(*session.blocked)) {
    session.blocked->end = reply;
  } else {
    Finish(session, std::string(reply));
  }
  return true;
}

void BlockedClients::ClientLeft(Session& session) {
  const BlockedCommand& command = *session.blocked;
  if (command.exec) return;
  const bool in_backlog = session.backlog.Contains(command.request.sequence);
  // A pop that has not waited yet may take what is there, because its client may still read.
  if (IsTrying(command) && (!in_backlog || !command.waited)) return;
  Drop(session);
}

void BlockedClients::Drop(Session& session) {
  session.blocked->waited = true;
  End(session);
}

void BlockedClients::DecideAnew(Session& session) {
  session.retries.SetDeadline(session.blocked->request.sequence, session.blocked->deadline);
  sessions_.PutBack(session, session.blocked->request);
  End(session);
}

void BlockedClients::GiveUp(Session& session) {
  if (!IsTrying(*session.blocked)) return Finish(session, Error(kClusterDown));
  session.blocked->given_up = true;
  replies_.RetryReads(session);  // XREAD may be waiting for a read index
  sessions_.MarkDirty(session);
}

void BlockedClients::SendAway(std::string_view error) {
  std::vector<Session*> waiting;
  for (const auto& [ticket, session] : by_ticket_) {
    if (!IsTrying(*session->blocked)) waiting.push_back(session);
  }
  for (Session* const session : waiting) {
    Finish(*session, Error(error));
    sessions_.Close(*session, Closing::kAfterReplies);
  }
}

// Gives the client this reply. Its command is not under way.
void BlockedClients::Finish(Session& session, std::string reply, Position position) {
  const Request request = session.blocked->request.With({});
  End(session, reply);
  replies_.Answer(session, request, std::move(reply), position);
}

void BlockedClients::End(Session& session, std::string_view reply) {
  LeaveQueue(session);
  Remove(session);
  const std::unique_ptr<BlockedCommand> command = std::move(session.blocked);
  if (command->exec) watchers_.Unwatch(session);
  // The client was woken for an element and has not taken it: it is gone, or its move has failed.
  if (IsTrying(*command) && !command->exec &&
      (session.closed() || reply.empty() || reply.starts_with('-'))) {
    for (const store::WatchedKey& key : command->keys) Offer(key);
  }
  sessions_.SetStall(session, Stall::kNone);
  if (session.hung_up && command->waited) {
    session.parsed = session.input.size();
    session.backlog.Clear();
    sessions_.Close(session, Closing::kAfterReplies);
  }
  if (session.HasWork()) sessions_.MarkDirty(session);
}

void BlockedClients::Remove(Session& session) {
  const BlockedCommand& command = *session.blocked;
  by_ticket_.erase(command.ticket);
  if (!command.exec && !IsConsumer(*command.row)) --readers_;
  CancelReadPoint(command);
  deadlines_.erase({command.deadline, command.ticket});
  looks_.erase({command.look_at, command.ticket});
  for (const store::WatchedKey& key : command.keys) {
    const auto it = by_key_.find(key);
    if (it == by_key_.end()) continue;  // the command names this key twice
    const auto same = it->second.by_kind.try_emplace(KindOf(command)).first;
    same->second.erase(command.ticket);
    if (same->second.empty()) it->second.by_kind.erase(same);
    if (it->second.by_kind.empty()) by_key_.erase(it);
  }
}

}  // namespace kvorum::server
