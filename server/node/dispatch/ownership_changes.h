// SPDX-License-Identifier: Apache-2.0
//
// The effects of a division (raft/division.cc) on clients of a node. A founder leaves its group
// when it hears that the new one exists. Nodes of both groups lose slots when they apply the
// outcome.
#pragma once

#include "server/node/execute/blocked_clients.h"
#include "server/node/execute/replies.h"
#include "server/node/forward/carrier.h"
#include "server/node/forward/guests.h"
#include "server/node/push/notifications.h"
#include "server/node/session/sessions.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

// The node's thread.
class OwnershipChanges {
 public:
  OwnershipChanges(Surroundings& around, const SlotOwnership& ownership, Sessions& sessions,
                   ShardMapCache& groups, Guests& guests, Notifications& notifications,
                   BlockedClients& blocked, Replies& replies, Reads& reads, Carrier& carrier)
      : around_(around),
        ownership_(ownership),
        sessions_(sessions),
        groups_(groups),
        guests_(guests),
        notifications_(notifications),
        blocked_(blocked),
        replies_(replies),
        reads_(reads),
        carrier_(carrier) {}

  // The group of this branch exists. If this node is one of its founders, it founds it now.
  void HeardOf(Branch branch);
  // Call it once a turn: when the entries are applied, and before reads are served.
  void FollowLog();

 private:
  Surroundings& around_;
  const SlotOwnership& ownership_;
  Sessions& sessions_;
  ShardMapCache& groups_;
  Guests& guests_;
  Notifications& notifications_;
  BlockedClients& blocked_;
  Replies& replies_;
  Reads& reads_;
  Carrier& carrier_;
  // Of the machine, at the last call.
  SlotSet slots_ = ownership_.own_shard().slots;
  Index version_ = ownership_.own_shard().version;
  uint64_t epoch_ = ownership_.own_shard().epoch;
  bool awaits_slots_ = false;
};

}  // namespace kvorum::server
