// SPDX-License-Identifier: Apache-2.0
#include "server/node/forward/relay.h"

#include <algorithm>
#include <utility>

#include "resp/skip.h"
#include "server/config/limits.h"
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

// Each group numbers its users by itself. So a confirmed login counts there by its name.
std::string LoginElsewhere(const Login& login) {
  return Login{.name = login.name,
               .proof = login.confirmed ? std::string(Login::kByCertificate) : login.proof}
      .Encode();
}

}  // namespace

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
    visits_[id] = {.session = &session, .host = host};
  }
  Visit& visit = visits_.at(id);
  SendWindow& window = windows_[host];
  if (!window.Admits(session, request) || around_.wire().QueuedBytes(host) >= kCarriedBytes)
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
  ++pending_;
  stats_.count().relayed.Add();
  Outgoing& outgoing = outgoing_[host];
  outgoing.commands.push_back({visit.answered + visit.open.size(), id, request.database,
                               request.protocol, request.form, visit.open.back().argv,
                               LoginElsewhere(session.login)});
  outgoing.bytes += request.bytes();
  if (outgoing.bytes >= kCarriedMessageBytes) SendTo(host);
  if (session.hung_up) HungUp(session);
  return Verdict::kDone;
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

void Relay::Leave(NodeId host, uint64_t visit) {
  SendTo(host);
  around_.wire().SendToPeer(host, RelayLeft{carrier_.start(), visit});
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
    if (!fits || reply.last) End(reply.visit);
  }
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

void Relay::AnswerFirst(Visit& visit, std::string bytes, Position position) {
  Session& session = *visit.session;
  Command command = std::move(visit.open.front());
  visit.open.pop_front();
  ++visit.answered;
  --pending_;
  if (command.row->timeout != store::Timeout::kNone && bytes == kWaitElsewhere) {
    if (session.hung_up) sessions_.Kill(session);
    return GiveBack(session, command);
  }
  const OwnedRequest& request = session.queue[command.place].request;
  if (IsWatch(*command.row) && bytes.starts_with('+') && session.link == nullptr) {
    if (session.across.watched.empty()) session.across.watched_at = position.index;
    for (const std::string& key : std::span(command.argv).subspan(1))
      session.across.watched.push_back({request.database, key});
  } else if (command.row == &store::ExecRow() && store::IsForgotten(bytes)) {
    bytes.clear();
    resp::Reply(&bytes, request.protocol).NullArray();
  }
  replies_.ExecutedElsewhere(session, command.place, std::move(bytes), position,
                             /*untracked=*/true);
}

void Relay::GiveBack(Session& session, Command& command) {
  if (!session.closed) stats_.count().forwards_resent.Add();
  replies_.NotExecuted(session, command.place, std::move(command.argv));
}

// The queue of a session that has ended is only emptied: its requests never run again.
void Relay::End(uint64_t id) {
  Visit visit = std::move(visits_.extract(id).mapped());
  Session& session = *visit.session;
  session.across.visits.erase(visit.host);
  Leave(visit.host, id);
  pending_ -= visit.open.size();
  const bool waited =
      !visit.open.empty() && visit.open.front().row->timeout != store::Timeout::kNone;
  if (waited && session.hung_up) sessions_.Kill(session);
  for (Command& command : visit.open) {
    if (HasEffect(*command.row) && !session.closed && !session.kill_now) {
      replies_.Unknown(session, command.place);
    } else {
      GiveBack(session, command);
    }
  }
}

void Relay::OnLinkReset(NodeId host) {
  for (auto it = visits_.begin(); it != visits_.end();) {
    const auto& [id, visit] = *it++;
    if (visit.host == host) End(id);
  }
}

void Relay::GiveUpSilent() {
  const uint32_t patience_s = around_.config().indoubt_timeout_ms / 1000 + 2;
  for (auto it = visits_.begin(); it != visits_.end();) {
    const auto& [id, visit] = *it++;
    const auto host = groups_.far_nodes().find(visit.host);
    if (host == groups_.far_nodes().end() || host->second.silent_s > patience_s) End(id);
  }
}

void Relay::HungUp(Session& session) {
  for (const auto& [host, id] : session.across.visits) {
    const std::deque<Command>& open = visits_.at(id).open;
    if (!open.empty() && open.front().row->timeout != store::Timeout::kNone) Leave(host, id);
  }
}

void Relay::Forget(Session& session) {
  while (!session.across.visits.empty()) End(session.across.visits.begin()->second);
}

}  // namespace kvorum::server
