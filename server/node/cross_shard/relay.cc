// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/relay.h"

#include <algorithm>
#include <utility>

#include "resp/reply_reader.h"
#include "server/config/limits.h"
#include "store/command/timeout.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

bool IsWatch(const store::CommandRow& row) { return row.Has(store::kFlagEndsMulti); }

// Nothing runs behind a command that waits. And the reply of WATCH decides what a later EXEC sends.
bool TravelsAlone(const store::CommandRow& row) {
  return row.timeout != store::Timeout::kNone || IsWatch(row);
}

bool HasEffect(const store::CommandRow& row) {
  return row.route == store::Route::kWrite || row.Has(store::kFlagPubsub);
}

// Each shard numbers its users by itself.
std::string LoginElsewhere(Login login) {
  login.far = true;
  return login.Encode();
}

constexpr Micros kSecondUs = 1'000'000;

}  // namespace

std::optional<NodeId> Relay::HostFor(const store::GroupRecord& shard) const {
  const NodeId host = groups_.HostIn(shard);
  const auto is_there = [&](const auto& fence) { return fence.second.shard == shard.branch; };
  if (host == NodeId() || !groups_.TokenOf(host) || std::ranges::any_of(fences_, is_there))
    return std::nullopt;
  return host;
}

Verdict Relay::Take(Session& session, const Request& request, const store::CommandRow& row,
                    NodeId host) {
  const Destination to{.kind = Destination::Kind::kRelayHost, .host = host};
  const bool admitted = HasEffect(row) ? replies_.AdmitsWrite(session, to, row, request.argv)
                                       : replies_.Admits(session, to);
  if (!admitted || (TravelsAlone(row) && session.Owed()) ||
      session.queue.in_flight() >= replies_.Allowed(session)) {
    return sessions_.Stalled(session, Stall::kOrder);
  }
  uint64_t& id = session.across.visits[host];
  if (id == 0) {
    id = ++last_visit_;
    visits_[id] = {.session = &session, .host = host, .shard = groups_.far_nodes().at(host).branch};
  }
  Visit& visit = visits_.at(id);
  SendWindow& window = sessions_.scheduler().WindowTo(host);
  if (around_.wire().QueuedBytes(host) >= kCarriedBytes ||
      !Sessions::MaySend(window, session, request))
    return sessions_.Stalled(session, Stall::kPeer);

  const auto kind = HasEffect(row) ? RequestQueue::Kind::kWrite : RequestQueue::Kind::kRemoteRead;
  const QueuePlace place = replies_.Add(session, kind, request, &row, to, request.bytes());
  if (TravelsAlone(row)) session.queue.Seal();
  // A command that may block for ever must not keep the window closed.
  const bool blocks = row.timeout != store::Timeout::kNone;
  if (blocks) session.calls[request.sequence].since = OpenCall::kUntimed;
  visit.open.push_back({&row,
                        place,
                        {request.argv.begin(), request.argv.end()},
                        window.Take(blocks ? 0 : request.bytes())});
  if (blocks) KeepDeadline(session, request, visit.open.back());
  visit.token = groups_.TokenOf(host).value_or(Index());
  ++pending_;
  stats_.count().relayed.Add();
  Outgoing& outgoing = outgoing_[host];
  outgoing.commands.push_back({visit.answered + visit.open.size(), id, request.database,
                               request.protocol, request.form, visit.open.back().argv,
                               LoginElsewhere(session.login), visit.token});
  outgoing.commands.back().caller = session.Introduce(visit.introduction, id);
  outgoing.commands.back().refuses_partial = session.across.refuses_partial;
  outgoing.bytes += request.bytes();
  if (outgoing.bytes >= kCarriedMessageBytes) SendTo(host);
  if (session.hung_up) HungUp(session);
  return Verdict::kDone;
}

// A command that is sent again waits only for the rest of its time.
void Relay::KeepDeadline(Session& session, const Request& request, Command& command) const {
  const Micros now = around_.now().boot_us;
  const std::optional<Micros> deadline = session.retries.Deadline(request.sequence);
  if (!deadline) {
    resp::Reply ignored = resp::Reply::Discard();
    const int64_t ms =
        store::PatienceOf(*command.row, request.argv, ignored).value_or(store::Patience()).ms;
    const bool has_end = ms != 0 && ms < (INT64_MAX - now) / 1000;
    session.retries.SetDeadline(request.sequence, has_end ? now + ms * 1000 : 0);
  } else if (*deadline != 0) {
    const int64_t left_ms = (*deadline - now + 999) / 1000;
    store::SetPatience(*command.row, command.argv, std::max<int64_t>(left_ms, 1));
  }
}

void Relay::Send() {
  while (!outgoing_.empty()) SendTo(outgoing_.begin()->first);
}

void Relay::SendTo(NodeId host) {
  auto outgoing = outgoing_.extract(host);
  if (outgoing.empty()) return;
  around_.wire().SendToPeer(host, Relayed{{.start = carrier_.start(),
                                           .commands = std::move(outgoing.mapped().commands),
                                           .has_logins = true}});
}

void Relay::Leave(NodeId host, uint64_t visit, bool recall) {
  SendTo(host);
  around_.wire().SendToPeer(host, RelayLeft{carrier_.start(), visit, recall});
}

void Relay::OnReplies(NodeId from, RelayReplies message) {
  for (RelayedReply& reply : message.replies) {
    const auto found = visits_.find(reply.visit);
    if (reply.start != carrier_.start() || found == visits_.end() || found->second.host != from)
      continue;
    Visit& visit = found->second;
    // Earlier replies may have been lost with a link whose end this node has not noticed yet.
    const bool fits = reply.before == visit.answered && reply.count <= visit.open.size();
    if (fits && reply.count > 0) Answer(visit, reply);
    if (!fits || reply.state == VisitState::kEnded) {
      End(reply.visit);
    } else if (reply.state == VisitState::kBlocked) {
      OnBlocked(visit, reply.bytes);
    } else if (reply.state == VisitState::kHandedBack || (visit.recalled && visit.open.empty())) {
      End(reply.visit, /*handed_back=*/true);
    }
  }
}

void Relay::SetBlocked(Session& session, bool blocked) {
  if (std::exchange(session.across.blocked, blocked) != blocked) blocked ? ++blocked_ : --blocked_;
}

void Relay::OnBlocked(Visit& visit, std::string_view pinned) {
  uint8_t database = 0;
  std::vector<std::string_view> argv;
  if (visit.open.size() != 1 || !store::DecodeStep(pinned, database, argv) ||
      argv.size() != visit.open.front().argv.size())
    return;
  visit.open.front().argv.assign(argv.begin(), argv.end());
  SetBlocked(*visit.session, true);
  if (!visit.session->authenticated)
    sessions_.Close(*visit.session, Closing::kNow);  // its user was deleted
}

// The host sends several replies as one string, with the position of the last.
void Relay::Answer(Visit& visit, RelayedReply& reply) {
  std::string_view rest = reply.bytes;
  for (uint64_t left = reply.count; left > 1; --left) {
    const size_t length = resp::ReplyLength(rest);
    AnswerFirst(visit, std::string(rest.substr(0, length)), {});
    rest.remove_prefix(length);
  }
  AnswerFirst(visit, reply.count == 1 ? std::move(reply.bytes) : std::string(rest), reply.position);
}

// A read can be repeated when there is memory for its reply, unless a write has run behind it.
bool Relay::LacksMemory(const Visit& visit, const Command& command, size_t reply_bytes) {
  Session& session = *visit.session;
  if (HasEffect(*command.row) || TravelsAlone(*command.row) ||
      (!visit.open.empty() && session.queue.had_write()))
    return false;
  // Earlier replies fill the client's output.
  if (command.place != session.queue.head()) return sessions_.memory().IsShort();
  return !sessions_.memory().ClaimReply(session, session.queue[command.place].request.sequence,
                                        session.output.size(), reply_bytes);
}

void Relay::AnswerFirst(Visit& visit, std::string bytes, Position position) {
  Session& session = *visit.session;
  Command command = std::move(visit.open.front());
  visit.open.pop_front();
  ++visit.answered;
  --pending_;
  SetBlocked(session, false);
  // The host has lost track of it, so it may still be on its way to the leader.
  if (HasEffect(*command.row) && bytes.starts_with("-INDOUBT")) RequestFence(visit);
  if (command.row->timeout != store::Timeout::kNone && bytes == kWaitElsewhere) {
    if (session.hung_up) sessions_.Close(session, Closing::kNow);
    return GiveBack(session, command);
  }
  if (visit.drops_replies || LacksMemory(visit, command, bytes.size())) {
    visit.drops_replies = !visit.open.empty();
    session.NoteReply(bytes.size());
    return replies_.NotExecuted(session, command.place, std::move(command.argv));
  }
  const OwnedRequest& request = session.queue[command.place].request;
  if (IsWatch(*command.row) && bytes.starts_with('+') && session.link == nullptr) {
    // A shard without tokens knows only one position for all keys.
    auto& watched = session.across.watched;
    // The slot has moved since an earlier WATCH.
    if (std::exchange(session.across.watched_in, visit.shard) != visit.shard && !watched.empty())
      session.watch_broken = true;
    const bool own_position = watched.empty() || visit.token != Index();
    const Index since = own_position ? position.index : watched.front().second;
    for (const std::string& key : std::span(command.argv).subspan(1))
      watched.push_back({{request.database, key}, since});
  } else if (command.row == &store::ExecRow() && store::IsForgotten(bytes)) {
    bytes.clear();
    resp::Reply(&bytes, request.protocol).NullArray();
  }
  replies_.ExecutedElsewhere(session, command.place, std::move(bytes), position,
                             /*untracked=*/true);
}

void Relay::GiveBack(Session& session, Command& command) {
  if (!command.end.empty() && !session.closed())
    return replies_.Rejected(session, command.place, std::move(command.end));
  if (!session.closed()) stats_.count().forwards_resent.Add();
  replies_.NotExecuted(session, command.place, std::move(command.argv));
}

void Relay::End(uint64_t id, bool handed_back) {
  Visit visit = std::move(visits_.extract(id).mapped());
  Session& session = *visit.session;
  session.across.visits.erase(visit.host);
  Leave(visit.host, id);
  if (visit.open.empty()) return;
  const bool was_blocked = session.across.blocked;
  SetBlocked(session, false);
  const bool waited = visit.open.front().row->timeout != store::Timeout::kNone;
  if (waited && session.hung_up) sessions_.Close(session, Closing::kNow);
  const bool is_gone = session.killed();
  const bool in_doubt = !handed_back && std::ranges::any_of(visit.open, [](const Command& one) {
    return HasEffect(*one.row);
  });
  // Workers that leave are common, and their host drops the pop by itself.
  if (in_doubt && !(is_gone && was_blocked)) RequestFence(visit);
  if (!in_doubt || is_gone || visit.token == Index()) return Settle(visit, in_doubt);
  const auto host = groups_.far_nodes().find(visit.host);
  const Micros silent = host == groups_.far_nodes().end() ? 0 : host->second.silent_s * kSecondUs;
  const Micros patience = Micros{around_.config().indoubt_timeout_ms} * 1000;
  visit.fenced_by = around_.now().boot_us + std::max(patience - silent, kSecondUs);
  abandoned_.push_back(std::move(visit));
}

// The queue of a session that has ended is only emptied: its requests never run again.
void Relay::Settle(Visit& visit, bool in_doubt) {
  Session& session = *visit.session;
  pending_ -= visit.open.size();
  for (Command& command : visit.open) {
    if (in_doubt && HasEffect(*command.row) && !session.killed()) {
      replies_.Unknown(session, command.place);
    } else {
      GiveBack(session, command);
    }
  }
}

// ---- fences -------------------------------------------------------------------------------------

void Relay::RequestFence(const Visit& visit) {
  if (visit.token == Index()) return;
  const auto [fence, is_new] =
      fences_.try_emplace(visit.host, MissingFence{visit.shard, visit.token});
  if (!is_new && fence->second.token >= visit.token) return;
  fence->second.token = visit.token;
  SendFence(visit.host, fence->second);
}

// This node may not reach the leader, or not know it.
void Relay::SendFence(NodeId host, const MissingFence& fence) {
  for (const auto& [id, far] : groups_.far_nodes()) {
    if (far.branch == fence.shard && far.report && groups_.Reaches(id))
      around_.wire().SendToPeer(id, Fence{around_.config().node_id, host, fence.token});
  }
}

template <class Predicate>
void Relay::SettleAbandoned(Predicate predicate) {
  abandoned_.remove_if([&](Visit& visit) {
    if (!predicate(visit)) return false;
    Settle(visit, /*in_doubt=*/true);
    return true;
  });
}

void Relay::OnFenced(const Fence& fence) {
  const auto missing = fences_.find(fence.host);
  if (missing == fences_.end() || missing->second.token > fence.token) return;
  fences_.erase(missing);
  SettleAbandoned([&](const Visit& visit) { return visit.host == fence.host; });
  replies_.Resume(Stall::kParked);
}

// ---- hosts --------------------------------------------------------------------------------------

void Relay::OnLinkReset(NodeId host) {
  for (auto it = visits_.begin(); it != visits_.end();) {
    const auto& [id, visit] = *it++;
    if (visit.host == host) End(id);
  }
}

void Relay::Recall(uint64_t id, Visit& visit) {
  if (visit.token != Index() && !std::exchange(visit.recalled, true))
    Leave(visit.host, id, /*recall=*/true);
}

// A write that was sent may still get its true reply, so it waits for its host longer than a read.
void Relay::Watch(uint64_t id, Visit& visit) {
  const uint32_t patience_s = around_.config().indoubt_timeout_ms / 1000 + 2;
  const auto host = groups_.far_nodes().find(visit.host);
  if (host == groups_.far_nodes().end() || host->second.silent_s > patience_s) return End(id);
  if (visit.open.empty() || groups_.IsHealthy(visit.host) ||
      !groups_.IsHealthy(groups_.HostIn(groups_.all_records().at(visit.shard))))
    return;
  if (std::ranges::none_of(visit.open, [](const Command& one) { return HasEffect(*one.row); }))
    return End(id);
  if (visit.open.front().row->timeout == store::Timeout::kNone) return;
  const Session& session = *visit.session;
  const uint64_t sequence = session.queue[visit.open.front().place].request.sequence;
  const Micros deadline = session.retries.Deadline(sequence).value_or(0);
  const bool is_over = deadline != 0 && around_.now().boot_us >= deadline;
  is_over&& visit.recalled ? End(id) : Recall(id, visit);
}

void Relay::Tend() {
  for (const auto& [host, fence] : fences_) SendFence(host, fence);
  SettleAbandoned([this](const Visit& visit) { return around_.now().boot_us >= visit.fenced_by; });
  for (auto it = visits_.begin(); it != visits_.end();) {
    auto& [id, visit] = *it++;
    Watch(id, visit);
  }
}

void Relay::RecallPops() {
  if (blocked_ == 0) return;
  for (auto& [id, visit] : visits_) {
    const bool waits = visit.session->across.blocked && !visit.open.empty();
    if (waits && HasEffect(*visit.open.front().row)) Recall(id, visit);
  }
}

bool Relay::Unblock(Session& session, std::string_view reply) {
  if (!session.across.blocked) return false;
  for (const auto& [host, id] : session.across.visits) {
    Visit& visit = visits_.at(id);
    if (visit.open.empty()) continue;
    visit.open.front().end = reply;
    Recall(id, visit);
  }
  return true;
}

void Relay::HungUp(Session& session) {
  for (const auto& [host, id] : session.across.visits) {
    const std::deque<Command>& open = visits_.at(id).open;
    if (!open.empty() && open.front().row->timeout != store::Timeout::kNone) Leave(host, id);
  }
}

void Relay::Abandon(Session& session) {
  for (const auto& [host, id] : session.across.visits) {
    Visit& visit = visits_.at(id);
    if (visit.open.empty() || TravelsAlone(*visit.open.front().row)) continue;
    session.abandoned = true;
    Leave(host, id);
  }
}

void Relay::Forget(Session& session) {
  while (!session.across.visits.empty()) End(session.across.visits.begin()->second);
}

}  // namespace kvorum::server
