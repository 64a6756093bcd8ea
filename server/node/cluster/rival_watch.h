// SPDX-License-Identifier: Apache-2.0
//
// Lets at most one cluster serve under one name (docs/decisions/0032-two-clusters.md).
//
// The *name* is a set of addresses: those of the members, and with `node-id auto` also the seeds
// and extras. A *rival* is a node of another cluster that runs at one of them, or has joined under
// the same name. This node *yields* if a rival cluster has more nodes than its own, or as many and
// serves already. It then refuses clients, and keeps its data and its part in Raft.
//
// While a node yields, silence changes nothing, and neither does its restart. Otherwise clients
// would see the other data during each outage of the larger cluster.
#pragma once

#include <cstddef>
#include <set>
#include <string_view>
#include <vector>

#include "server/node/cluster/address_book.h"
#include "server/node/cluster/peer_survey.h"
#include "server/node/topology/slot_ownership.h"

namespace kvorum::server {

inline constexpr std::string_view kYields =
    "CLUSTERDOWN Another cluster runs at this cluster's addresses; this node keeps its own data, "
    "and does not serve";

// New members could make the smaller cluster the larger one.
inline constexpr std::string_view kErrJoinWhileYielding =
    "ERR this node yields to another cluster, and adds no member";

// The node's thread.
class RivalWatch {
 public:
  RivalWatch(Surroundings& around, const SlotOwnership& ownership, const AddressBook& addresses,
             PeerSurvey& survey);

  // Call it before clients are served in a turn. True: this node has just begun to yield.
  bool Tend();
  void OnReport(const NodeReport& report);
  // A node with another history may run at these addresses.
  void Suspect(const std::vector<NodeAddress>& addresses);
  // The node at this member's address does not accept a link.
  void RefusedBy(NodeId member);
  // The operator says that the rivals are gone. False: some have answered lately.
  bool ForgetSilent();

  [[nodiscard]] bool yields() const { return yields_; }
  [[nodiscard]] const std::vector<Rival>& all() const { return rivals_; }

 private:
  [[nodiscard]] bool IsRival(const NodeReport& report) const;
  [[nodiscard]] bool HasOtherHistory(const NodeReport& report) const;
  [[nodiscard]] bool SharesName(const NodeReport& report) const;
  [[nodiscard]] std::vector<Rival>::iterator Find(const NodeAddress& address);
  [[nodiscard]] bool HasQuorum() const;
  [[nodiscard]] size_t CountOwnNodes() const;
  [[nodiscard]] bool IsOutnumbered() const;
  void Note(const Rival& rival);
  void TellMembers(const NodeAddress& rival);
  void LookAround();
  void ReportChange();

  Surroundings& around_;
  const SlotOwnership& ownership_;
  const AddressBook& addresses_;
  PeerSurvey& survey_;
  std::vector<Rival> rivals_;
  std::set<NodeId> met_;  // members that were connected since the start, and are not replaced
  bool yields_;
  bool reported_ = false;  // the value of yields_ that the server log has
  AddressFile file_;
  Micros look_at_ = 0;
  Micros rival_heard_at_ = 0;
};

}  // namespace kvorum::server
