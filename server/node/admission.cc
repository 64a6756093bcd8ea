// SPDX-License-Identifier: Apache-2.0
#include "server/node/admission.h"

#include <utility>

#include "server/config/cluster_id.h"
#include "server/node/cluster/neighbours.h"
#include "server/node/topology/shard_search.h"

namespace kvorum::server {
namespace {

Admission Refusal(std::string caller, bool was_removed = false) {
  return {was_removed ? LinkVerdict::kYouWereRemoved : LinkVerdict::kRefused, std::move(caller)};
}

}  // namespace

Admission Admit(Node& node, disk::Acquaintances& met, const PeerCall& call) {
  const Hello& hello = call.hello;
  Neighbours& neighbours = node.neighbours();
  const std::string caller = "node " + std::to_string(hello.from.value());
  // The sender of a question may not know the cluster id yet.
  if (hello.kind == LinkKind::kQuestion) return {};
  if (hello.cluster_id != ClusterIdOf(node.config())) {
    node.rivals().Suspect(call.addresses);
    return Refusal("another cluster's " + caller);
  }
  const bool was_removed = neighbours.WasRemoved(hello.Announced());
  const bool knocks = hello.kind == LinkKind::kKnock;
  if (hello.to != node.config().node_id && !(knocks && hello.to == NodeId())) {
    node.shard_search().CalledBy(call.addresses);
    // While the caller was away, all members that it knows may have been replaced.
    return Refusal(caller + ", which looks for node " + std::to_string(hello.to.value()),
                   node.config().auto_id && was_removed);
  }
  // A knock carries nothing. RAFT ADD then checks the node's release.
  if (knocks) return {};
  if (!neighbours.Admits(hello.Announced()))
    return Refusal(caller + ", which is not a member", was_removed);
  const Result<std::string> why = neighbours.Meet(met, hello.from, hello.incarnation,
                                                  hello.knows_addressee_as, call.has_secret);
  if (!why.ok()) {
    if (why.status().code() != StatusCode::kNoSpace) node.host().Halt(why.status());
    return Refusal(why.status().message());
  }
  if (!why.value().empty()) {
    node.rivals().Suspect(call.addresses);
    return Refusal(why.value());
  }
  if (!call.addresses.empty()) node.addresses().CalledBy(call.addresses.back());
  neighbours.Announced(hello.from, {hello.host, hello.port, hello.proxy_port});
  return {};
}

}  // namespace kvorum::server
