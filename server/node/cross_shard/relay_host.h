// SPDX-License-Identifier: Apache-2.0
//
// Plain clients of another group's node, whose commands were relayed here
// (server/node/cross_shard/relay.h is the other end). Each has a session like those of this node's
// proxy port, but without a socket.
#pragma once

#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "server/node/acl/access.h"
#include "server/node/context/peer_message.h"
#include "server/node/execute/blocked_clients.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/shard_gossip.h"

namespace kvorum::server {

// The node's thread.
class RelayHost final : public ReplyLink {
 public:
  // `end_input` and `close`: Node::InputEnded and Node::Closed.
  RelayHost(Surroundings& around, Sessions& sessions, Access& access, BlockedClients& blocked,
            ShardGossip& gossip, std::function<void(Session&)> end_input,
            std::function<void(Session&)> close)
      : around_(around),
        sessions_(sessions),
        access_(access),
        blocked_(blocked),
        gossip_(gossip),
        end_input_(std::move(end_input)),
        close_(std::move(close)) {}

  void OnCommands(NodeId from, Forward forward);
  void OnLeft(NodeId from, const RelayLeft& left);
  void OnLinkReset(NodeId peer);
  // Ends a visit with a token, and tells its origin that its other commands were not executed. The
  // session must be owed nothing.
  void HandBack(Session& session);
  // Call it once a turn. Replies that the link does not accept yet stay with their session.
  void SendReplies();
  // Replies that have left their sessions, but not this node.
  [[nodiscard]] size_t BytesInLinks() const;

  void ReplyEnded(Session& session, uint64_t /*sequence*/, bool /*logged*/) override {
    sessions_.MarkOutput(session);
  }
  // The protocol cannot refuse a single command, so the visit ends.
  void Refuse(Session& session, uint64_t /*sequence*/) override {
    sessions_.Close(session, Closing::kNow);
  }
  void OutputMarked(Session& session) override;
  // Short replies wait in the session's output, where the limits of a socket's output apply.
  [[nodiscard]] bool HasRoom(const Session& /*session*/) const override { return true; }
  [[nodiscard]] bool IsFull(const Session& session) const override;
  bool AdmitLong(Session& session) override;
  void BecameIdle(Session& /*session*/) override {}

  // The end of a leader would leave waiting pops in doubt. So they go to a follower, when the
  // followers have told the other groups that they are ready.
  void Elected() {
    hand_back_at_ = around_.now().boot_us + around_.member().core().election_timeout_us();
  }
  // Call it in each turn while the node stops.
  void Drain();
  // The other nodes have had the time to choose another host. Until then, a client's first command
  // may be on its way here, although no visit is open. And no command waits here, because its
  // origin could not know that it was never executed.
  [[nodiscard]] bool Drained() const;

 private:
  using Key = std::tuple<NodeId, uint64_t, uint64_t>;  // node, its start, its visit
  struct Visit {
    Session* session = nullptr;
    uint64_t answered = 0;
    bool may_block = false;  // it is in may_block_
  };
  struct Outgoing {
    RelayReplies message;
    size_t bytes = 0;         // in `message`
    size_t in_sessions = 0;   // the sum of RelayedClient::unsent
    bool hands_back = false;  // so the origin needs a newer token
    size_t admitted = 0;      // the sum of RelayedClient::unsent_admitted
  };

  [[nodiscard]] size_t BytesInLink(NodeId node, const Outgoing& outgoing) const;
  void NoteUnsent(Session& session, size_t bytes);
  void Collect(Session& session);
  void HandBackWaiting();
  void ReportBlocked();

  Surroundings& around_;
  Sessions& sessions_;
  Access& access_;
  BlockedClients& blocked_;
  ShardGossip& gossip_;
  std::function<void(Session&)> end_input_;
  std::function<void(Session&)> close_;
  std::map<Key, Visit> visits_;
  std::vector<Session*> marked_;
  std::vector<Key> may_block_;
  std::optional<Micros> drained_at_;
  std::optional<Micros> hand_back_at_;
  std::map<NodeId, Outgoing> outgoing_;
};

}  // namespace kvorum::server
