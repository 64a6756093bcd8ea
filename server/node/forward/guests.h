// SPDX-License-Identifier: Apache-2.0
//
// Clients of other nodes whose commands were carried to this node, the leader.
// (server/node/forward/carrier.h is the other end.) Each has a session without a socket here. Its
// replies are collected and sent back over the peer link, as many as the link accepts.
//
// A node repeats its commands after a lost link. So the newest sequence of each node is kept, and
// no command is accepted twice. This need not survive the process, because leadership does not
// either.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "server/node/acl/access.h"
#include "server/node/context/surroundings.h"
#include "server/node/session/sessions.h"

namespace kvorum::server {

// The node's thread.
class Guests final : public ReplyLink {
 public:
  // `close`: ends a session as if its client had hung up.
  Guests(Surroundings& around, Sessions& sessions, Access& access,
         std::function<void(Session&)> close)
      : around_(around), sessions_(sessions), access_(access), close_(std::move(close)) {}

  // Commands from a node.
  void OnForward(NodeId from, Forward forward);
  // One of its clients is gone.
  void OnClose(NodeId from, const ForwardClose& close);
  // The link to `peer` is lost. Accepted commands are still executed, or their node would wait for
  // them in vain. The log has the outcomes.
  void OnLinkReset(NodeId peer);
  // This node no longer leads. Only a leader is told when clients of other nodes leave, so all
  // these sessions end. Clients that still exist come again.
  void Dismiss();
  // The session is closed.
  void Forget(const Session& session) {
    sessions_of_.erase({session.remote.node, session.remote.client});
  }

  void ReplyEnded(Session& session, uint64_t sequence, bool logged) override;
  void Refuse(Session& session, uint64_t sequence) override {
    Reply(session, {.sequence = sequence, .refused = true});
  }
  void OutputMarked(Session& /*session*/) override {}
  [[nodiscard]] bool HasRoom(const Session& session) const override;
  // Closes the session of a client whose node has lost the link, when it has nothing left to do.
  void BecameIdle(Session& session) override;

  // Refuses the command, because this group does not serve its slot, or its token is below `floor`.
  void SendBack(Session& session, uint64_t sequence, Index floor = {});
  // Ends the sessions of nodes that have gone to another group.
  void DismissFormerMembers();
  // Call it once a turn. Replies that the link does not accept yet stay here and are counted.
  void SendReplies();

 private:
  // The replies for one node.
  struct Replies {
    uint64_t start = 0;  // of the process that carried the commands
    std::vector<ForwardedReply> replies;
    size_t bytes = 0;
    Micros overtaken_until = 0;  // the budget for the control link is spent up to this time
  };
  struct Progress {
    uint64_t start = 0;
    uint64_t sequence = 0;  // the newest that was accepted
    Term term;
    // The log does not show these refusals, so they are repeated after a lost link. Only commands
    // that are under way during a division or a fence come here.
    std::set<uint64_t> sent_back{};
    // Nor does it show kNotItsTurn. By client, the last command that has got it.
    std::map<uint64_t, uint64_t> turned_away{};
  };

  template <class Visit>
  void VisitAll(NodeId node, const Visit& visit);
  void Unlink(Session& session);
  Session& SessionOf(NodeId from, const Forward& forward, uint64_t client);
  void TakeOn(NodeId from, const Forward& forward, ForwardedCommand& command);
  // `logged`: the command is in the log, so the client's node can compute the reply itself.
  void Reply(const Session& session, ForwardedReply reply, bool logged = false);
  [[nodiscard]] bool MayOvertake(NodeId node, Replies& replies, size_t bytes) const;
  Replies& RepliesFor(NodeId node, uint64_t start);

  Surroundings& around_;
  Sessions& sessions_;
  Access& access_;
  std::function<void(Session&)> close_;
  std::map<NodeId, Replies> replies_;
  // By node and the number that the node gave its client.
  std::map<std::pair<NodeId, uint64_t>, Session*> sessions_of_;
  std::map<NodeId, Progress> progress_;
};

}  // namespace kvorum::server
