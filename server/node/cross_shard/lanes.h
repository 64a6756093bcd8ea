// SPDX-License-Identifier: Apache-2.0
//
// Lets a standalone client have requests under way in several shards at once. The client gets one
// inner session, a lane, for each shard. A request becomes one or more parts, each an ordinary
// command of a lane. Its reply is made from theirs, and the client's queue puts replies in order.
//
// A slot keeps its lane while the client has requests under way. So a split reorders nothing: the
// lane routes each command like any client.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "server/node/execute/replies.h"
#include "server/node/session/inner_clients.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

struct LanePart {
  Branch shard;
  std::vector<std::string> argv;
  bool as_node = false;  // it needs no permission of the client
  store::Opcode form = store::kNoOpcode;
};

struct LanePlan {
  std::vector<LanePart> parts;
  // Writes the reply from those of the parts. Empty: the reply is that of the only part.
  std::function<void(std::span<const std::string> replies, resp::Reply& reply)> combine{};
  // The parts have no keys. They run in their shards, and all over again if a shard has split.
  bool by_shard = false;
};

// The node's thread.
class Lanes {
 public:
  Lanes(const SlotOwnership& ownership, Sessions& sessions, Replies& replies, InnerClients& inner)
      : ownership_(ownership), sessions_(sessions), replies_(replies), inner_(inner) {}

  [[nodiscard]] static bool IsUsedBy(const Session& session) {
    return !session.queue.empty() && session.queue.destination().kind == Destination::Kind::kLanes;
  }
  // Whether the session's queue admits such a request now.
  [[nodiscard]] bool Admits(const Session& session, bool by_shard) const;
  void Take(Session& session, const Request& request, const store::CommandRow& row, LanePlan plan);
  // Call it once a turn, when the shard map is up to date.
  void Collect();
  void ForEachLane(const Session& session, const std::function<void(Session&)>& visit) const;
  // The client is gone.
  void Forget(Session& session);

 private:
  struct Task {
    QueuePlace place = kNotQueued;
    std::vector<std::string> replies;
    size_t missing = 0;
    decltype(LanePlan::combine) combine;
    std::vector<std::string> argv{};  // if by_shard
  };
  struct Lane {
    InnerClients::Handle session;
    std::deque<std::pair<std::shared_ptr<Task>, size_t>> open;  // with the number of the part
  };
  struct Client {
    Session* session = nullptr;
    std::map<std::pair<Branch, bool>, Lane> lanes;  // by shard and LanePart::as_node
  };

  [[nodiscard]] Destination Here() const;
  void Prepare(Lane& lane, const Session& client, const LanePart& part, bool by_shard);
  void Read(Session& client, Lane& lane);
  void Finish(Session& client, Task& task);

  const SlotOwnership& ownership_;
  Sessions& sessions_;
  Replies& replies_;
  InnerClients& inner_;
  std::map<uint64_t, Client> clients_;  // by session id
  std::set<uint64_t> busy_;             // those with open parts
};

}  // namespace kvorum::server
