// SPDX-License-Identifier: Apache-2.0
//
// Keeps a relayed write from being executed after its origin has given it up
// (docs/decisions/0029-relay-fences.md).
//
// A token is a log index that the relay host had applied, and has told the origin. The origin puts
// it on each command. The leader has a floor for each host, and refuses writes with a lower token.
// A fence raises the floor to a new entry. When that entry is committed, every older write is
// either applied or will be refused. A new leader starts with a floor above all older entries, so
// floors need not be stored.
#pragma once

#include <map>
#include <vector>

#include "server/node/context/surroundings.h"
#include "server/node/execute/batches.h"
#include "server/node/session/session.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

// The node's thread. The leader's side; server/node/cross_shard/relay.h asks for fences.
class Fences {
 public:
  Fences(Surroundings& around, const SlotOwnership& ownership, Batches& batches)
      : around_(around), ownership_(ownership), batches_(batches) {}

  // The floor that the session's token is below. 0: its writes may pass.
  [[nodiscard]] Index Refuses(const Session& session) {
    return session.remote.IsFenced() ? FloorAbove(session) : Index();
  }
  // Call it before each message of a member is handled.
  void Heard(NodeId member);
  // A request, or an answer for another node.
  void OnFence(NodeId from, const Fence& fence);
  // Call it once a turn, between two batches.
  void Propose();
  // Call it once a turn, when the entries are applied.
  void Confirm();

 private:
  struct Request {
    NodeId from;
    Fence fence;
    Index floor;
  };

  // False: this node does not lead.
  bool FollowTerm();
  Index FloorAbove(const Session& session);
  [[nodiscard]] Index FloorOf(NodeId host) const;
  void Raise(NodeId host);

  Surroundings& around_;
  const SlotOwnership& ownership_;
  Batches& batches_;
  Term term_;  // all that follows belongs to it
  Index first_floor_;
  Index highest_floor_;
  std::map<NodeId, Index> floors_;
  std::map<NodeId, Micros> heard_at_;
  std::vector<Request> requests_;
};

}  // namespace kvorum::server
