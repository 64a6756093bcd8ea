// SPDX-License-Identifier: Apache-2.0
//
// Takes commands of plain clients to the group that has their keys.
//
//   client -> this node -> a host in the other group -> that group's leader
//
// The host treats the commands as those of a client of its own
// (server/node/cross_shard/relay_host.h). It is a follower, so it learns each outcome even when its
// leader dies (server/node/forward/carrier.h). If the host or the link to it fails, a read is
// decided anew. A write gets INDOUBT when the shard has fenced it
// (server/node/cross_shard/fences.h), or when that takes too long. Nothing is relayed to a shard
// while a fence is missing there.
//
// A visit is the row of commands that one client sends to one host. A client has commands under way
// in only one visit at a time, so they are executed in its order.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <optional>

#include "server/node/execute/replies.h"
#include "server/node/forward/carrier.h"
#include "server/node/scheduling/send_window.h"
#include "server/node/session/sessions.h"
#include "server/node/session/statistics.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

// The node's thread.
class Relay {
 public:
  Relay(Surroundings& around, Statistics& stats, Sessions& sessions, const ShardMapCache& groups,
        Replies& replies, const Carrier& carrier)
      : around_(around),
        stats_(stats),
        sessions_(sessions),
        groups_(groups),
        replies_(replies),
        carrier_(carrier) {}

  // Nothing: commands for this shard must wait.
  [[nodiscard]] std::optional<NodeId> HostFor(const store::GroupRecord& shard) const;
  Verdict Take(Session& session, const Request& request, const store::CommandRow& row, NodeId host);
  // Call it once a turn.
  void Send();

  void OnReplies(NodeId from, RelayReplies message);
  void OnFenced(const Fence& fence);
  void OnLinkReset(NodeId host);
  // Call it each tick, and when a host's health has changed. Moves commands away from unhealthy
  // hosts, gives up silent ones, and asks again for fences.
  void Tend();
  // Call it each turn during CLIENT PAUSE. Takes back the pops that wait at a host.
  void RecallPops();
  // For CLIENT UNBLOCK. False: the session has no command that waits at a host.
  bool Unblock(Session& session, std::string_view reply);
  // The client sends no more, so it waits for no key any longer.
  void HungUp(Session& session);
  // Lets the host drop those of the session's writes that are not in its log.
  void Abandon(Session& session);
  // The client is gone.
  void Forget(Session& session);

  // Commands without a reply, except those that wait for a key.
  [[nodiscard]] size_t pending() const { return pending_ - blocked_; }

 private:
  struct Command {
    const store::CommandRow* row;
    QueuePlace place;
    std::vector<std::string> argv;
    SendWindow::Share share;
    std::string end{};  // not empty: its reply if the host hands it back
  };
  struct Visit {
    Session* session = nullptr;
    NodeId host;
    Branch shard;
    Index token{};  // the newest on its commands
    uint64_t answered = 0;
    std::deque<Command> open{};
    bool recalled = false;
    bool drops_replies = false;  // the open reads follow one that will be repeated
    Introduction introduction{};
    Micros fenced_by = 0;  // once it is abandoned: when its writes get INDOUBT at the latest
  };
  struct MissingFence {
    Branch shard;
    Index token;
  };
  struct Outgoing {
    std::vector<ForwardedCommand> commands;
    size_t bytes = 0;
  };

  void SendTo(NodeId host);
  void Leave(NodeId host, uint64_t visit, bool recall = false);
  void KeepDeadline(Session& session, const Request& request, Command& command) const;
  void SetBlocked(Session& session, bool blocked);
  void OnBlocked(Visit& visit, std::string_view pinned);
  void Answer(Visit& visit, RelayedReply& reply);
  bool LacksMemory(const Visit& visit, const Command& command, size_t reply_bytes);
  void AnswerFirst(Visit& visit, std::string bytes, Position position);
  void GiveBack(Session& session, Command& command);
  void Recall(uint64_t id, Visit& visit);
  void Watch(uint64_t id, Visit& visit);
  // `handed_back`: none of its open commands was executed.
  void End(uint64_t id, bool handed_back = false);
  void Settle(Visit& visit, bool in_doubt);
  void RequestFence(const Visit& visit);
  void SendFence(NodeId host, const MissingFence& fence);
  template <class Predicate>
  void SettleAbandoned(Predicate predicate);

  Surroundings& around_;
  Statistics& stats_;
  Sessions& sessions_;
  const ShardMapCache& groups_;
  Replies& replies_;
  const Carrier& carrier_;
  uint64_t last_visit_ = 0;
  size_t pending_ = 0;
  size_t blocked_ = 0;
  std::map<uint64_t, Visit> visits_;
  std::list<Visit> abandoned_;
  std::map<NodeId, MissingFence> fences_;  // by host
  std::map<NodeId, Outgoing> outgoing_;
};

}  // namespace kvorum::server
