// SPDX-License-Identifier: Apache-2.0
#include "server/node/cross_shard/relay_host.h"

#include <algorithm>

#include "server/config/limits.h"
#include "store/entry/exec.h"

namespace kvorum::server {

void RelayHost::OnCommands(NodeId from, Forward forward) {
  for (ForwardedCommand& command : forward.commands) {
    const Key key{from, forward.start, command.client};
    if (command.sequence == 1 && !visits_.contains(key)) {
      Session& opened = sessions_.Open(Source::kRelayed, PortKind::kProxy, this);
      opened.remote = {
          .node = from, .client = command.client, .start = forward.start, .path = RelayedClient()};
      opened.peer_address = "node-" + std::to_string(from.value()) + ":0";
      visits_[key] = {&opened};
    }
    const auto visit = visits_.find(key);
    if (visit == visits_.end()) {
      outgoing_[from].message.replies.push_back(
          {.start = forward.start, .visit = command.client, .state = VisitState::kEnded});
      continue;
    }
    Session& session = *visit->second.session;
    if (session.remote.relayed().handed_back) continue;
    if (command.sequence != ++session.last_sequence) sessions_.Close(session, Closing::kNow);
    session.TakeToken(command.token);
    session.across.refuses_partial = command.refuses_partial;
    if (command.caller) session.remote.caller = std::move(command.caller);
    if (command.token != Index() && !std::exchange(visit->second.may_block, true))
      may_block_.push_back(key);
    session.database = command.database;
    session.protocol = command.protocol;
    access_.TakeOver(session, command.login);
    sessions_.PutBack(session, {.argv = std::move(command.argv),
                                .database = command.database,
                                .protocol = command.protocol,
                                .sequence = command.sequence,
                                .form = command.form});
  }
}

void RelayHost::OnLeft(NodeId from, const RelayLeft& left) {
  const auto visit = visits_.find({from, left.start, left.visit});
  if (visit == visits_.end()) return;
  Session& session = *visit->second.session;
  if (!left.recall) return end_input_(session);
  session.remote.Recall();
  blocked_.Unblock(session, kWaitElsewhere);
}

void RelayHost::HandBack(Session& session) {
  session.remote.relayed().handed_back = true;
  session.backlog.Clear();
  if (session.blocked != nullptr) blocked_.Forget(session);
  sessions_.MarkOutput(session);
}

// Only this node knows what `$` has meant, and it could not say so after its death.
void RelayHost::ReportBlocked() {
  std::erase_if(may_block_, [this](const Key& key) {
    const auto visit = visits_.find(key);
    if (visit == visits_.end()) return true;
    const Session& session = *visit->second.session;
    const BlockedCommand* const command = session.blocked.get();
    if (command == nullptr ? session.HasWork() : command->state != BlockedCommand::State::kWaiting)
      return false;
    visit->second.may_block = false;
    if (command == nullptr) return true;
    outgoing_[session.remote.node].message.replies.push_back(
        {.start = session.remote.start,
         .visit = session.remote.client,
         .before = visit->second.answered,
         .state = VisitState::kBlocked,
         .bytes = store::EncodeStep(command->request.database, command->request.arguments())});
    return true;
  });
}

// The other node may have begun new visits since the link broke. So it is told of each end.
void RelayHost::OnLinkReset(NodeId peer) {
  for (auto it = visits_.lower_bound({peer, 0, 0});
       it != visits_.end() && std::get<NodeId>(it->first) == peer;) {
    Session& session = *it++->second.session;
    sessions_.Close(session, Closing::kNow);
    Collect(session);
  }
}

void RelayHost::HandBackWaiting() {
  hand_back_at_.reset();
  for (const auto& [key, visit] : visits_) blocked_.Unblock(*visit.session, kWaitElsewhere);
}

void RelayHost::Drain() {
  if (!drained_at_)
    drained_at_ = around_.now().boot_us + around_.member().core().election_timeout_us();
  HandBackWaiting();
}

bool RelayHost::Drained() const {
  if (visits_.empty() && !gossip_.HasListeners()) return true;
  return drained_at_ && around_.now().boot_us >= *drained_at_ &&
         std::ranges::none_of(visits_, [](const auto& visit) {
           return visit.second.session->HasWork() || visit.second.session->Owed();
         });
}

size_t RelayHost::BytesInLink(NodeId node, const Outgoing& outgoing) const {
  return outgoing.bytes + around_.wire().QueuedBytes(node);
}

size_t RelayHost::BytesInLinks() const {
  size_t bytes = 0;
  for (const auto& [node, outgoing] : outgoing_) bytes += BytesInLink(node, outgoing);
  return bytes;
}

bool RelayHost::IsFull(const Session& session) const {
  const auto found = outgoing_.find(session.remote.node);
  return found != outgoing_.end() &&
         BytesInLink(found->first, found->second) + found->second.in_sessions >= kCarriedBytes;
}

// Replies that nobody expected to be long can keep the link full for ever. So the expected ones
// have a small budget of their own.
bool RelayHost::AdmitLong(Session& session) {
  if (outgoing_[session.remote.node].admitted >= kCarriedBytes / 16) return false;
  session.remote.relayed().admitted = true;
  return true;
}

void RelayHost::OutputMarked(Session& session) {
  NoteUnsent(session, session.output.size());
  if (session.lists.relayed_output.Set()) marked_.push_back(&session);
}

void RelayHost::NoteUnsent(Session& session, size_t bytes) {
  RelayedClient& client = session.remote.relayed();
  Outgoing& outgoing = outgoing_[session.remote.node];
  outgoing.in_sessions += bytes - std::exchange(client.unsent, bytes);
  const size_t admitted = client.admitted ? bytes : 0;
  outgoing.admitted += admitted - std::exchange(client.unsent_admitted, admitted);
}

void RelayHost::Collect(Session& session) {
  RemoteClient& remote = session.remote;
  remote.relayed().admitted = false;
  const auto visit = visits_.find({remote.node, remote.start, remote.client});
  // No frame can hold these replies. The client's node reports that their outcome is unknown.
  if (session.output.size() > kMaxRequestBytes) sessions_.Close(session, Closing::kNow);
  const bool ended =
      session.killed() || (session.closing() && !session.Owed() && session.backlog.empty());
  const bool last = ended || remote.relayed().handed_back;
  const uint64_t before = std::exchange(visit->second.answered, session.commands);
  RelayedReply reply{.start = remote.start,
                     .visit = remote.client,
                     .before = before,
                     .state = last ? VisitState::kEnded : VisitState::kOpen,
                     .position = std::exchange(session.position, {})};
  if (remote.relayed().handed_back && !session.killed()) {
    reply.state = VisitState::kHandedBack;
    outgoing_[remote.node].hands_back = true;
  }
  // The output of a killed session may lack replies.
  if (!session.killed()) {
    reply.count = session.commands - before;
    reply.bytes = std::exchange(session.output, {});
    sessions_.memory().Count(session);
  }
  if (reply.count == 0 && !last) return;
  Outgoing& outgoing = outgoing_[remote.node];
  outgoing.bytes += reply.bytes.size();
  outgoing.message.replies.push_back(std::move(reply));
  if (last) {
    visits_.erase(visit);
    close_(session);
  } else if (session.HasWork() || session.queue.holds_reply()) {
    sessions_.MarkDirty(session);
  }
}

void RelayHost::SendReplies() {
  if (hand_back_at_ && around_.now().boot_us >= *hand_back_at_) HandBackWaiting();
  PeerWire& wire = around_.wire();
  for (Session* const session : std::exchange(marked_, {})) {
    session->lists.relayed_output.Clear();
    NoteUnsent(*session, 0);
    if (session->closed()) continue;
    const NodeId node = session->remote.node;
    const bool room = BytesInLink(node, outgoing_[node]) < kCarriedBytes;
    room ? Collect(*session) : sessions_.MarkOutput(*session);
  }
  ReportBlocked();
  for (auto& [node, outgoing] : outgoing_) {
    if (outgoing.message.replies.empty() || !wire.IsConnected(node)) continue;
    if (std::exchange(outgoing.hands_back, false)) gossip_.TellAgain(node);
    outgoing.bytes = 0;
    wire.SendToPeer(node, std::exchange(outgoing.message, {}));
  }
}

}  // namespace kvorum::server
