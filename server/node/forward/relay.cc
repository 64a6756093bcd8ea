// SPDX-License-Identifier: Apache-2.0
#include "server/node/forward/relay.h"

#include <algorithm>

#include "server/config/limits.h"
#include "store/entry/exec.h"

namespace kvorum::server {
namespace {

bool IsWatch(const store::CommandRow& row) { return row.Has(store::kFlagEndsMulti); }

// Nothing runs behind a command that waits. And this node reads the replies of WATCH and EXEC.
bool TravelsAlone(const store::CommandRow& row) {
  return row.timeout != store::Timeout::kNone || IsWatch(row) || &row == &store::ExecRow();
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

bool Relay::MayFollow(const Visit& visit, const Request& request,
                      const store::CommandRow& row) const {
  if (visit.open.empty()) return !visit.session->Owed();
  const Command& last = visit.open.back();
  return !TravelsAlone(row) && !TravelsAlone(*last.row) && last.request.mute == request.mute &&
         visit.open.size() < replies_.Allowed(*visit.session);
}

Verdict Relay::Take(Session& session, const Request& request, const store::CommandRow& row,
                    NodeId host) {
  uint64_t& id = session.across.visits[host];
  if (id == 0) {
    id = ++last_visit_;
    visits_[id] = {.session = &session, .host = host};
  }
  Visit& visit = visits_.at(id);
  if (!MayFollow(visit, request, row)) return sessions_.Stalled(session, Stall::kOrder);
  if (around_.wire().QueuedBytes(host) >= kCarriedBytes)
    return sessions_.Stalled(session, Stall::kPeer);

  visit.open.push_back({&row, Own(request)});
  ++pending_;
  ++session.open.forwards;
  session.open.forwards_term = Term();  // so nothing is carried beside it
  stats_.count().relayed.Add();
  Outgoing& outgoing = outgoing_[host];
  outgoing.commands.push_back({visit.answered + visit.open.size(), id, request.database,
                               request.protocol, request.form, visit.open.back().request.argv,
                               LoginElsewhere(session.login)});
  for (const std::string_view argument : request.argv) outgoing.bytes += argument.size();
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

void Relay::Answer(Visit& visit, RelayedReply& reply) {
  Session& session = *visit.session;
  const auto& [row, request] = visit.open.front();
  visit.answered += reply.count;
  pending_ -= reply.count;
  if (row->timeout != store::Timeout::kNone && reply.bytes == kWaitElsewhere) {
    if (session.hung_up) sessions_.Kill(session);
    clients_.CarriedBack(session, request);
    return visit.open.pop_front();
  }
  if (IsWatch(*row) && reply.bytes.starts_with('+') && session.link == nullptr) {
    if (session.across.watched.empty()) session.across.watched_at = reply.position.index;
    for (const std::string& key : std::span(request.argv).subspan(1))
      session.across.watched.push_back({request.database, key});
  } else if (row == &store::ExecRow() && store::IsForgotten(reply.bytes)) {
    reply.bytes.clear();
    resp::Reply(&reply.bytes, request.protocol).NullArray();
  }
  session.InsertWithheld(request.sequence, reply.bytes);
  clients_.ReadElsewhere(session);
  if (!request.mute && sessions_.TakesReply(session)) session.output.append(reply.bytes);
  clients_.ReadElsewhere(session);
  session.NoteReply(reply.bytes.size() / reply.count);
  session.position = reply.position;
  for (uint64_t i = 0; i < reply.count; ++i) {
    visit.open.pop_front();
    replies_.End(session, 0);
    replies_.Release(session, &OpenRequests::forwards);
  }
}

// Reads behind the last write are decided anew. For those before it, that is too late.
void Relay::End(uint64_t id) {
  Visit visit = std::move(visits_.extract(id).mapped());
  Session& session = *visit.session;
  session.across.visits.erase(visit.host);
  Leave(visit.host, id);
  pending_ -= visit.open.size();
  const bool waited =
      !visit.open.empty() && visit.open.front().row->timeout != store::Timeout::kNone;
  if (waited && session.hung_up) sessions_.Kill(session);
  auto writes =
      std::ranges::count_if(visit.open, [](const Command& one) { return HasEffect(*one.row); });
  for (auto& [row, request] : visit.open) {
    if (session.closed || session.kill_now) {
      replies_.Release(session, &OpenRequests::forwards);
    } else if (HasEffect(*row)) {
      --writes;
      clients_.CarriedUnknown(session, request.protocol, request.mute);
    } else if (writes > 0) {
      clients_.CarriedRefused(session, request.protocol, request.mute);
    } else {
      clients_.CarriedBack(session, std::move(request));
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
