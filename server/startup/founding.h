// SPDX-License-Identifier: Apache-2.0
//
// Whether a node may begin. Two clusters that both take writes must never come from one list of
// cluster-nodes. So a node whose list names others first hears what they are, in two cases:
//
// - It is empty. Another node may have data: from a backup, or because it was alone so far. Then
//   this one joins it.
// - It has data and is the only voter. The others may be empty, and join it. If one of them has
// data,
//   too, people must choose.
//
// Silence means "unknown", not "empty": the node waits, and says what to type if the other machine
// will not come.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace kvorum::server {

enum class OtherNode : uint8_t {
  kSilent,
  kEmpty,       // it waits to begin
  kHasData,     // it is the only voter of its data, and waits to begin
  kWithUs,      // it runs, and this node is one of its members
  kWithoutUs,   // it runs, and all its members are in this node's cluster-nodes
  kForeign,     // it runs, and has members that this node does not know
  kKnowsOther,  // it runs, and knows this node's id with another data directory
};

struct Founding {
  enum class Kind : uint8_t {
    kWait,   // for `node`, among others
    kBegin,  // with the data that it has, or as one of the first members
    kJoin,   // the cluster of `node`
    kRefuse  // because of `node`
  };
  Kind kind = Kind::kWait;
  NodeId node;
};

// `has_data`: this node is the only voter of its data. `told`: somebody has said that silent nodes
// will not come.
Founding DecideFounding(bool has_data, const std::map<NodeId, OtherNode>& others, bool told);

// Replies of a node that waits to begin. To clients they mean: try again.
inline constexpr std::string_view kEmptyNode =
    "-LOADING This node is empty, and waits for the others of cluster-nodes\r\n";
inline constexpr std::string_view kNodeWithData =
    "-LOADING This node has data, and waits for the others of cluster-nodes\r\n";

// Understands these, and the reply to RAFT NODES in RESP2. `named`: the ids of cluster-nodes.
// `incarnation`: this node's, or 0 if it has none yet.
OtherNode ReadOtherNode(std::string_view reply, NodeId self, const std::set<NodeId>& named,
                        uint64_t incarnation = 0);

// Why the start is refused, for people.
std::string FoundingFault(bool has_data, NodeId other);
std::string LostDirectoryFault(NodeId self, NodeId other);
std::string LostShardFault(NodeId self, NodeId other);

}  // namespace kvorum::server
