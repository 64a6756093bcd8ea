// SPDX-License-Identifier: Apache-2.0
//
// The groups of the cluster in the terms of Redis Cluster: a leader is a master, and the other
// members are its replicas. All nodes give the same answers, because clients compare them. During
// an election they go on naming a master, because clients give up when they are told of none.
// A node that is cut off names another member, which can redirect the client.
#pragma once

#include <string>
#include <vector>

#include "base/slots.h"
#include "server/commands/local_call.h"

namespace kvorum::server {

struct Shard {
  struct Member {
    NodeId id;
    std::string name;  // 40 hex digits
    Address address;
    bool leads = false;
    bool connected = true;
    bool failed = false;  // server/node/cluster/liveness.h
    Index offset{};
  };

  Branch branch;
  SlotSet slots;
  Term term;
  bool own = false;
  bool up = false;                // this node knows of a leader there
  std::vector<Member> members{};  // the master first, then the others by id
};

// In the order of their first slots, and then those without any.
// `tls`: for a client that uses it.
[[nodiscard]] std::vector<Shard> ShardsOf(const Node& node, bool tls);
[[nodiscard]] std::vector<Shard> ShardsOf(const LocalCall& call);
// Where this client reaches a node.
[[nodiscard]] Address AddressFor(const LocalCall& call, NodeId id);

}  // namespace kvorum::server
