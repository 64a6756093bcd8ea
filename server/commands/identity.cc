// SPDX-License-Identifier: Apache-2.0
//
// RAFT IDENTITY: lets kvorum-tool check that two connections lead into one cluster
// (docs/decisions/0039-tool-connections.md).
#include <algorithm>
#include <string>

#include "resp/format.h"
#include "server/commands/local_call.h"
#include "server/commands/subcommands.h"
#include "server/config/cluster_id.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/keyspace/script_cache.h"

namespace kvorum::server {
namespace {

// Empty if this node has never met that one. Ids and cluster ids repeat between unrelated clusters,
// and incarnations do not.
std::string IdentityOf(const Node& node, NodeId id) {
  const uint64_t incarnation = node.IncarnationOf(id);
  if (incarnation == 0) return {};
  const std::string secret =
      std::to_string(ClusterIdOf(node.config())) + " " + std::to_string(incarnation);
  return std::to_string(id.value()) + "-" + store::ScriptName(secret);
}

}  // namespace

void RaftIdentity(LocalCall& call) {
  const NodeId self = call.node.config().node_id;
  if (call.argv.size() > 2) {
    const auto is_known = [&call](std::string_view identity) {
      const NodeId id(resp::ParseUnsigned(identity.substr(0, identity.find('-'))).value_or(0));
      return !identity.empty() && IdentityOf(call.node, id) == identity;
    };
    return call.reply.Bulk(
        std::to_string(std::ranges::any_of(call.argv.subspan(2), is_known) ? self.value() : 0));
  }
  if (!call.session.authenticated) return call.reply.Error(store::kNoAuth);
  call.reply.Array(2);
  call.reply.Bulk(IdentityOf(call.node, self));
  call.reply.Integer(1);  // tells the tool of release 0.8.0 that all nodes have this command
}

}  // namespace kvorum::server
