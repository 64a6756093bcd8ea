// SPDX-License-Identifier: Apache-2.0
//
// The grammar of cluster-nodes, and checks of addresses and ports.
//
//   cluster-nodes = node *( (blank | ",") node )
//   node          = id "=" host ":" port [ "@" peer-port ]
//   host          = name | IPv4 | "[" IPv6 "]"
//
// The port is the node's `port`, or its tls-port.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "raft/configuration.h"
#include "server/config/config.h"

namespace kvorum::server {

// The functions of the directive's row (server/config/directives.h).
std::string SetClusterNodes(Config& config, std::span<const std::string_view> words);
std::string GetClusterNodes(const Config& config);

// Parses host ":" port [ "@" peer-port ], and writes it.
std::optional<NodeAddress> ParseAddress(NodeId id, std::string_view text);
std::string AddressText(const NodeAddress& node);

// What the group's configuration says of a member: its address, and which data directory it had
// when it was added: host:port@peer-port#0123456789abcdef.
struct MemberPlace {
  NodeAddress address;
  uint64_t incarnation = 0;  // 0: not known
};
std::optional<MemberPlace> ParsePlace(NodeId id, std::string_view text);
std::string PlaceText(const MemberPlace& place);
// The valid addresses among these places.
std::vector<NodeAddress> ParseAddresses(const std::map<NodeId, std::string>& places);

// Whether both addresses use one port of one host. The host may be written differently: in
// capitals, with a final dot, in another form of the address, or as another name of loopback.
bool ShareAPort(const NodeAddress& a, const NodeAddress& b);
// Whether host and both ports are equal, in any of those spellings.
bool IsSameAddress(const NodeAddress& a, const NodeAddress& b);
// The same for the host and the peer port. Nodes announce other client ports than they record.
bool IsSamePeer(const NodeAddress& a, const NodeAddress& b);
bool HasPeer(std::span<const NodeAddress> addresses, const NodeAddress& peer);

// With `node-id auto`: the seeds and extras other than this node. Otherwise none.
std::vector<NodeAddress> OtherAutoAddresses(const Config& config);

// This node counts as one, too.
bool IsSeedOrExtra(const Config& config, const NodeAddress& address);

// A split takes all of them, so none stays behind as a learner of the shard before.
inline constexpr size_t kSeedsOfLaterShard = 3;

// The seed at this address, or nullptr.
const NodeAddress* FindSeed(const Config& config, const NodeAddress& address);

// Returns an error in the directives that belong to `node-id auto`, or "".
std::string AutoIdFaultOf(const Config& config);

// The port in the address of a node that cluster-nodes does not name.
uint16_t NamedPortOf(const Config& config);

// Whether only this machine can reach the host.
bool IsLoopback(std::string_view host);

// The first members of a group: the nodes of cluster-nodes, or none for a node that joins.
// `alone`: only this node.
raft::Configuration BootstrapOf(const Config& config, bool alone = false);

// Returns an error in the members or this node's ports, or "".
std::string ClusterFaultOf(const Config& config);

// No blanks or control characters. Hosts appear in line-based replies, logs and terminals.
[[nodiscard]] bool IsPrintableHost(std::string_view host);

}  // namespace kvorum::server
