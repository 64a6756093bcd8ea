// SPDX-License-Identifier: Apache-2.0
//
// Takes commands of plain clients to the group that has their keys.
//
//   client -> this node -> a host in the other group -> that group's leader
//
// The host treats the commands as those of a client of its own (server/node/forward/relay_host.h).
// It is a follower, so it learns each outcome even when its leader dies
// (server/node/forward/carrier.h). A command is sent once. If the host or the link to it fails, a
// write gets INDOUBT, and a read is decided anew.
//
// A visit is the row of commands that one client sends to one host. A client has commands under way
// in only one visit at a time, so they are executed in its order.
#pragma once

#include <deque>
#include <map>

#include "server/node/cluster/group_map.h"
#include "server/node/execute/replies.h"
#include "server/node/forward/carrier.h"
#include "server/node/forward/send_window.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"

namespace kvorum::server {

// The node's thread.
class Relay {
 public:
  Relay(Surroundings& around, Statistics& stats, Sessions& sessions, const GroupMap& groups,
        Replies& replies, const Carrier& carrier)
      : around_(around),
        stats_(stats),
        sessions_(sessions),
        groups_(groups),
        replies_(replies),
        carrier_(carrier) {}

  Verdict Take(Session& session, const Request& request, const store::CommandRow& row, NodeId host);
  // Call it once a turn.
  void Send();

  void OnReplies(NodeId from, RelayReplies message);
  void OnLinkReset(NodeId host);
  // Gives up hosts that have been silent for indoubt-timeout, or are members no more.
  void GiveUpSilent();
  // The client sends no more, so it waits for no key any longer.
  void HungUp(Session& session);
  // The client is gone.
  void Forget(Session& session);

  [[nodiscard]] size_t pending() const { return pending_; }

 private:
  struct Command {
    const store::CommandRow* row;
    QueuePlace place;
    std::vector<std::string> argv;
    SendWindow::Share share;
  };
  struct Visit {
    Session* session = nullptr;
    NodeId host;
    uint64_t answered = 0;
    std::deque<Command> open;
  };
  struct Outgoing {
    std::vector<ForwardedCommand> commands;
    size_t bytes = 0;
  };

  void SendTo(NodeId host);
  void Leave(NodeId host, uint64_t visit);
  void Answer(Visit& visit, RelayedReply& reply);
  void AnswerFirst(Visit& visit, std::string bytes, Position position);
  void GiveBack(Session& session, Command& command);
  void End(uint64_t id);

  Surroundings& around_;
  Statistics& stats_;
  Sessions& sessions_;
  const GroupMap& groups_;
  Replies& replies_;
  const Carrier& carrier_;
  uint64_t last_visit_ = 0;
  size_t pending_ = 0;
  std::map<NodeId, SendWindow> windows_;
  std::map<uint64_t, Visit> visits_;
  std::map<NodeId, Outgoing> outgoing_;
};

}  // namespace kvorum::server
