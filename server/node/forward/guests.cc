// SPDX-License-Identifier: Apache-2.0
#include "server/node/forward/guests.h"

#include <algorithm>

#include "server/config/limits.h"

namespace kvorum::server {

// `visit` may close the session.
template <class Visit>
void Guests::VisitAll(NodeId node, const Visit& visit) {
  for (auto it = sessions_of_.lower_bound({node, 0});
       it != sessions_of_.end() && it->first.first == node;) {
    Session& session = *it->second;
    ++it;
    visit(session);
  }
}

void Guests::OnForward(NodeId from, Forward forward) {
  const raft::Core& core = around_.member().core();
  if (!core.IsLeader() || core.term() != forward.term) {
    // Repeated commands may be in the log already, from this process or from one that has died. If
    // they were refused now, they could be executed twice.
    if (forward.repeated) return;
    Replies& replies = RepliesFor(from, forward.start);
    for (const ForwardedCommand& command : forward.commands) {
      replies.replies.push_back({.sequence = command.sequence, .refused = true});
    }
    return;
  }
  Progress& progress = progress_[from];
  if (progress.start != forward.start) VisitAll(from, close_);
  if (progress.start != forward.start || progress.term != forward.term) {
    progress = {forward.start, 0, forward.term};
  }
  for (ForwardedCommand& command : forward.commands) {
    if (progress.sent_back.contains(command.sequence))
      SendBack(SessionOf(from, forward, command.client), command.sequence);
    if (const auto away = progress.turned_away.find(command.client);
        away != progress.turned_away.end() && away->second == command.sequence) {
      Reply(SessionOf(from, forward, command.client),
            {.sequence = command.sequence, .bytes = std::string(kNotItsTurn)});
    }
    if (command.sequence <= progress.sequence || command.argv.empty()) continue;
    progress.sequence = command.sequence;
    TakeOn(from, forward, command);
  }
}

Session& Guests::SessionOf(NodeId from, const Forward& forward, uint64_t client) {
  Session*& session = sessions_of_[{from, client}];
  if (session == nullptr) {
    session = &sessions_.Open(Source::kForwarded, PortKind::kCluster, this);
    session->remote = {.node = from, .client = client, .path = ForwardedClient()};
  }
  if (session->remote.forwarded().term != forward.term) {
    // The client's node knows that the rest was not executed, and has carried it again.
    session->backlog.Clear();
    session->remote.forwarded().sent_back = false;
    // This log has all acknowledged writes of this client, even those that other leaders proposed.
    session->last_write = around_.member().core().log().last_index();
  }
  session->remote.start = forward.start;
  session->remote.forwarded().term = forward.term;
  session->remote.forwarded().unlinked = false;
  return *session;
}

void Guests::TakeOn(NodeId from, const Forward& forward, ForwardedCommand& command) {
  Session& session = SessionOf(from, forward, command.client);
  if (session.backlog.empty()) {
    const raft::Progress* const progress = around_.member().core().ProgressOf(from);
    session.remote.forwarded().acknowledged = progress == nullptr ? Index() : progress->match();
  }
  session.TakeToken(command.token);
  session.across.refuses_partial = command.refuses_partial;
  if (command.caller) session.remote.caller = std::move(command.caller);
  access_.TakeOver(session,
                   forward.has_logins ? std::optional(std::move(command.login)) : std::nullopt);
  sessions_.PutBack(session, {.argv = std::move(command.argv),
                              .database = command.database,
                              .protocol = command.protocol,
                              .sequence = command.sequence,
                              .form = command.form});
}

void Guests::OnClose(NodeId from, const ForwardClose& close) {
  if (!close.may_read) progress_[from].turned_away.erase(close.client);
  const auto it = sessions_of_.find({from, close.client});
  if (it == sessions_of_.end()) return;
  Session& session = *it->second;
  sessions_.scheduler().NoteGivenUp(session.account);
  if (close.may_read) {
    session.account.may_have_timed_out = true;
    return;
  }
  if (session.account.WaitsFor(Resource::kLog) && session.backlog.size() > 1)
    sessions_.scheduler().NoteDroppedPipeline();
  // Without an outcome, the dropped commands would fill their node's send window.
  const std::string error = "-" + std::string(kAbandoned) + "\r\n";
  while (!session.backlog.empty())
    Reply(session, {.sequence = session.backlog.TakeFirst().sequence, .bytes = error});
  close_(session);
}

void Guests::OnLinkReset(NodeId peer) {
  VisitAll(peer, [this](Session& session) { Unlink(session); });
  // The lost link may be an old one, whose end the peer has noticed long ago.
  if (!around_.wire().IsConnected(peer)) replies_.erase(peer);
}

void Guests::Dismiss() {
  for (auto it = sessions_of_.begin(); it != sessions_of_.end();) {
    Session& session = *it->second;
    ++it;
    Unlink(session);
  }
}

void Guests::DismissFormerMembers() {
  for (const auto& [node, progress] : progress_) {
    if (around_.member().core().configuration().Contains(node)) continue;
    VisitAll(node, [this](Session& session) { Unlink(session); });
  }
}

void Guests::Unlink(Session& session) {
  session.remote.forwarded().unlinked = true;
  BecameIdle(session);
}

void Guests::BecameIdle(Session& session) {
  if (session.remote.forwarded().unlinked && !session.Owed() && session.backlog.empty())
    close_(session);
}

// ---- replies ------------------------------------------------------------------------------------

// A node that has restarted does not read replies to its earlier process.
Guests::Replies& Guests::RepliesFor(NodeId node, uint64_t start) {
  Replies& replies = replies_[node];
  if (replies.start != start) replies = {.start = start};
  return replies;
}

void Guests::Reply(const Session& session, ForwardedReply reply, bool logged) {
  if (session.closed()) return;
  // Replies must not pile up for a dead node. A live one has seen the same reset, and asks again.
  if (session.remote.forwarded().unlinked && !around_.wire().IsConnected(session.remote.node))
    return;
  Replies& replies = RepliesFor(session.remote.node, session.remote.start);
  if (logged && replies.bytes + reply.bytes.size() > kCarriedBytes) return;
  if (reply.bytes.size() > kMaxRequestBytes) reply.bytes = "-ERR reply too large\r\n";
  replies.bytes += reply.bytes.size();
  replies.replies.push_back(std::move(reply));
}

void Guests::ReplyEnded(Session& session, uint64_t sequence, bool logged) {
  if (!logged && session.output == kNotItsTurn)
    progress_[session.remote.node].turned_away[session.remote.client] = sequence;
  Reply(session,
        {sequence, false, std::exchange(session.position, {}), std::exchange(session.output, {})},
        logged);
}

void Guests::SendBack(Session& session, uint64_t sequence, Index floor) {
  session.remote.forwarded().sent_back = true;
  progress_[session.remote.node].sent_back.insert(sequence);
  const Index reason = std::max(around_.member().core().configuration_index(), floor);
  // A position must not be 0. The first configuration of a cluster is in no entry.
  Reply(session, {.sequence = sequence, .refused = true, .position = {std::max(reason, Index(1))}});
}

bool Guests::HasRoom(const Session& session) const {
  const NodeId node = session.remote.node;
  const auto it = replies_.find(node);
  const size_t waiting = it == replies_.end() ? 0 : it->second.bytes;
  return waiting + around_.wire().QueuedBytes(node) < kCarriedBytes;
}

// On a thin link, replies would wait for seconds behind entries or a snapshot. So some pass them,
// but not enough to delay the heartbeats.
bool Guests::MayOvertake(NodeId node, Replies& replies, size_t bytes) const {
  constexpr size_t kLongQueueBytes = size_t{64} << 10;
  constexpr Micros kUsPerByte = 8;
  constexpr Micros kBurstUs = 250'000;
  const raft::Core& core = around_.member().core();
  const raft::Progress* const peer = core.ProgressOf(node);
  if (peer == nullptr || peer->match() >= core.commit() ||
      (peer->state() != raft::Progress::State::kSnapshot &&
       peer->inflight_bytes() < kLongQueueBytes))
    return false;
  const Micros now = around_.now().boot_us;
  const Micros until =
      std::max(replies.overtaken_until, now) + kUsPerByte * static_cast<Micros>(bytes);
  if (until > now + kBurstUs) return false;
  replies.overtaken_until = until;
  return true;
}

void Guests::SendReplies() {
  for (auto& [node, replies] : replies_) {
    std::vector<ForwardedReply>& list = replies.replies;
    // A node's link to the leader may be up before the link back.
    if (list.empty() || !around_.wire().IsConnected(node)) continue;
    size_t sent = 0;
    while (sent < list.size() && around_.wire().QueuedBytes(node) < kCarriedBytes) {
      ForwardReply message{.start = replies.start};
      size_t bytes = 0;
      for (; sent < list.size() && bytes < kCarriedMessageBytes; ++sent) {
        bytes += list[sent].bytes.size();
        replies.bytes -= list[sent].bytes.size();
        message.replies.push_back(std::move(list[sent]));
      }
      message.overtakes =
          MayOvertake(node, replies, bytes + sizeof(Position) * message.replies.size());
      around_.wire().SendToPeer(node, std::move(message));
    }
    list.erase(list.begin(), list.begin() + static_cast<ptrdiff_t>(sent));
  }
}

}  // namespace kvorum::server
