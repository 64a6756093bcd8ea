// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a node accepts a peer link, once the caller has proved that it knows the secret.
#pragma once

#include <string>
#include <vector>

#include "disk/acquaintances.h"
#include "server/node/context/hello.h"
#include "server/node/node.h"

namespace kvorum::server {

struct PeerCall {
  Hello hello;
  std::vector<NodeAddress> addresses;  // where the caller may listen (server/net/peer_candidates.h)
  bool has_secret = true;  // false: the cluster has none, and the caller's network is trusted
};

struct Admission {
  LinkVerdict verdict = LinkVerdict::kWelcome;
  std::string refused = {};  // describes a refused caller, for the server log
};

// Records a first meeting in `met`. May halt the node: see Neighbours::Meet.
Admission Admit(Node& node, disk::Acquaintances& met, const PeerCall& call);

}  // namespace kvorum::server
