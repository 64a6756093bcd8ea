// SPDX-License-Identifier: Apache-2.0
//
// The other nodes, as this one sees them: which it speaks to, which it listens to, where each is
// reached, and whether this node still belongs to them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "disk/acquaintances.h"
#include "server/node/cluster/address_book.h"
#include "server/node/cluster/rival_watch.h"
#include "server/node/context/surroundings.h"
#include "server/node/session/session.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/shard_search.h"

namespace kvorum::server {

// Where clients reach a node.
struct Address {
  std::string host;
  uint16_t port = 0;
  uint16_t proxy_port = 0;  // 0: no such port, or not known yet

  // Clients of a proxy port do not understand redirections, so they are sent to proxy ports.
  [[nodiscard]] uint16_t PortFor(PortKind kind) const {
    return kind == PortKind::kProxy && proxy_port != 0 ? proxy_port : port;
  }
};

// The node's thread.
class Neighbours {
 public:
  Neighbours(Surroundings& around, const ShardMapCache& groups, const ShardSearch& search,
             const AddressBook& addresses, const RivalWatch& rivals)
      : around_(around), groups_(groups), search_(search), addresses_(addresses), rivals_(rivals) {}

  // Call it once a turn. Learns from the newest configuration, and reports changes. True: clients
  // that wait for a leader should try again.
  bool Look();

  // ---- where they are ---------------------------------------------------------------------------
  // The address for clients: what the node says itself, or else what cluster-nodes says.
  // It has the ports of the client's kind, with or without `tls`, as far as the node has such
  // ports.
  [[nodiscard]] Address AddressOf(NodeId id, bool tls) const;
  [[nodiscard]] TlsPorts TlsPortsOf(NodeId id) const;
  // A peer tells its address for clients.
  void Announced(NodeId peer, Address address) { announced_[peer] = std::move(address); }
  void AnnouncedTls(NodeId peer, TlsPorts ports) { tls_ports_[peer] = ports; }
  // The address for peers.
  [[nodiscard]] std::optional<NodeAddress> PlaceOf(NodeId id) const {
    return addresses_.PlaceOf(id);
  }
  // The member whose address has a port of this one.
  [[nodiscard]] std::optional<NodeId> MemberAt(const NodeAddress& address) const;
  // The addresses in cluster-nodes that no member has.
  [[nodiscard]] std::vector<NodeAddress> FreeSeeds() const;

  // ---- who they are -----------------------------------------------------------------------------
  // The nodes that this one speaks to: the members, and on the leader those that have just left.
  [[nodiscard]] std::vector<NodeAddress> Peers() const;
  // Those of them that a message reaches now.
  [[nodiscard]] std::vector<NodeId> ConnectedPeers() const;
  // The same two, with the nodes of other groups. A seed may come with several addresses.
  [[nodiscard]] std::vector<NodeAddress> PeersOfAllGroups() const;
  [[nodiscard]] std::vector<NodeId> ConnectedInAllGroups() const;
  // Whether Peers() may have changed since the last call.
  bool PeersChanged();
  // Whether this node listens to another one. A stranger may belong to a configuration that is not
  // here yet, unless it was removed earlier.
  [[nodiscard]] bool Admits(const NodeAddress& caller) const;
  [[nodiscard]] bool WasRemoved(const NodeAddress& caller) const;
  // Checks that both nodes still have the data directories that they have met before. "" or why
  // not. If others know this node with another directory, it halts for good. A node that is no
  // member may belong to another cluster, and causes that only with the cluster's `secret`, and
  // only while this node's log is empty. An error: the disk failed.
  Result<std::string> Meet(disk::Acquaintances& met, NodeId other, uint64_t incarnation,
                           uint64_t knows_this_as, bool secret);

  // ---- this node among them --------------------------------------------------------------------
  // A member says that this node was removed. It happened while this node was down, and now nobody
  // sends it the log that says so.
  void ToldRemoved(NodeId by);
  [[nodiscard]] bool Removed() const;
  // Why this node no longer serves clients, as an error for them. Empty: it does.
  [[nodiscard]] std::string_view Retired() const;
  // Among those reasons, the ones under which its shard may go on with a leader and with slots.
  // Null: none.
  [[nodiscard]] const char* Outcast() const;
  // No other member of this shard serves clients either.
  [[nodiscard]] bool IsShardClosed() const {
    return groups_.IsRetired() || groups_.IsSuperseded() || Outcast() != nullptr;
  }
  [[nodiscard]] bool Yields() const { return rivals_.yields(); }
  // Whether clients of such a port may write here, so that INFO, ROLE and HELLO say "master". A
  // follower carries the writes of its proxy port to the leader, as long as it reaches one.
  [[nodiscard]] bool IsMasterFor(PortKind kind) const;
  // Whether all nodes appear on such a port as one server without replicas.
  [[nodiscard]] bool HidesMembersFrom(PortKind kind) const {
    return kind == PortKind::kProxy && around_.config().proxy_role == ProxyRole::kStandalone;
  }

 private:
  [[nodiscard]] Address PlainAddressOf(NodeId id) const;
  [[nodiscard]] bool IsOfOtherShard(const NodeAddress& caller) const;
  void LearnMembers();
  void ReportMembers();
  void ReportLoss();
  void ReportRemoval();
  void ReportSuperseded();
  // Whether removed nodes were told for long enough.
  [[nodiscard]] bool FarewellOver() const;

  // The values that Peers() depends on.
  struct PeersStamp {
    Index configuration;
    bool committed = false;
    bool farewell_over = false;
    size_t told = 0;
    uint64_t groups = 0;
    friend bool operator==(const PeersStamp&, const PeersStamp&) = default;
  };

  Surroundings& around_;
  const ShardMapCache& groups_;
  const ShardSearch& search_;
  const AddressBook& addresses_;
  const RivalWatch& rivals_;
  std::set<NodeId> members_;  // all since the start
  std::map<NodeId, Address> announced_;
  std::map<NodeId, TlsPorts> tls_ports_;
  Index seen_configuration_;
  std::optional<PeersStamp> peers_stamp_;
  Micros removed_at_ = 0;  // 0: not removed
  NodeId removed_says_;    // the node that said so, or none
  bool loss_told_ = false;
  bool superseded_told_ = false;
  bool retirement_told_ = false;
};

}  // namespace kvorum::server
