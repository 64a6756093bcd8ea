// SPDX-License-Identifier: Apache-2.0
#include "server/startup/founding.h"

#include <format>

#include "server/startup/node_replies.h"

namespace kvorum::server {

Founding DecideFounding(bool has_data, const std::map<NodeId, OtherNode>& others, bool told) {
  for (const auto& [id, other] : others) {
    if (other == OtherNode::kKnowsOther) return {Founding::Kind::kRefuse, id};
  }
  Founding waits{.kind = Founding::Kind::kBegin};
  for (const auto& [id, other] : others) {
    switch (other) {
      case OtherNode::kEmpty:
        break;
      case OtherNode::kSilent:
        if (!told) waits = {Founding::Kind::kWait, id};
        break;
      case OtherNode::kHasData:
        if (has_data) return {Founding::Kind::kRefuse, id};
        waits = {Founding::Kind::kWait, id};  // it will soon run
        break;
      case OtherNode::kWithUs:
        return {has_data ? Founding::Kind::kRefuse : Founding::Kind::kBegin, id};
      case OtherNode::kWithoutUs:
        return {has_data ? Founding::Kind::kRefuse : Founding::Kind::kJoin, id};
      case OtherNode::kForeign:
      case OtherNode::kKnowsOther:
        return {Founding::Kind::kRefuse, id};
    }
  }
  return waits;
}

OtherNode ReadOtherNode(std::string_view reply, NodeId self, const std::set<NodeId>& named,
                        uint64_t incarnation) {
  if (reply == kEmptyNode) return OtherNode::kEmpty;
  if (reply == kNodeWithData) return OtherNode::kHasData;
  OtherNode other = OtherNode::kSilent;
  for (const MemberRow& member : ReadMembers(reply)) {
    const NodeId id = member.address.id;
    if (id == self) {
      return member.incarnation == 0 || member.incarnation == incarnation ? OtherNode::kWithUs
                                                                          : OtherNode::kKnowsOther;
    }
    if (!named.contains(id)) {
      other = OtherNode::kForeign;
    } else if (other == OtherNode::kSilent) {
      other = OtherNode::kWithoutUs;
    }
  }
  return other;
}

std::string FoundingFault(bool has_data, NodeId other) {
  const std::string node = "node " + std::to_string(other.value());
  if (!has_data) {
    return node +
           " belongs to a cluster with members that cluster-nodes does not name: to add this node "
           "to it, start it with --join";
  }
  return "this node has data of its own, and so has " + node +
         ", which cluster-nodes names: that would be a split brain. Keep the data that you want, "
         "and empty the data directory of the other node, which then joins. Or remove it from "
         "cluster-nodes";
}

std::string LostDirectoryFault(NodeId self, NodeId other) {
  const std::string id = std::to_string(self.value());
  return "node " + std::to_string(other.value()) + " knows node " + id +
         " with another data directory: what node " + id +
         " has promised and acknowledged is not in this one, so it must not take part under this "
         "id again. Put its directory back; or RAFT REMOVE " +
         id + " on the leader, and start this one empty with --join and a new id";
}

std::string LostShardFault(NodeId self, NodeId other) {
  return std::format(
      "this node's shard is empty, but node {} of another shard has met node {} before, so the "
      "shard's data are missing. Put its data directories back, or restore it: see "
      "docs/recover/lost-shard.md. If the shard was retired, do not start its nodes",
      other.value(), self.value());
}

}  // namespace kvorum::server
