// SPDX-License-Identifier: Apache-2.0
//
// Which nodes of the cluster have failed. Once a second, every member tells the other members of
// its shard which nodes it has not heard from. A node has failed when a majority of this shard's
// voters says so. So one broken link is no failure, and a partitioned node declares nobody failed.
// A node whose lag is severe names itself, and needs no majority for that.
//
// The result is only shown to clients and operators. Raft does not use it.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/node/cluster/neighbours.h"

namespace kvorum::server {

// The node's thread.
class Liveness {
 public:
  Liveness(Surroundings& around, const ShardMapCache& groups, const Neighbours& neighbours)
      : around_(around), groups_(groups), neighbours_(neighbours) {}

  // Call it once a turn.
  void ReportIfDue();
  // Any message has arrived from this node.
  void Heard(NodeId from);
  // The node's port was open, and now refuses connections.
  void Refused(NodeId by);
  void OnReport(NodeId from, SilentNodes report);

  [[nodiscard]] bool Lags(NodeId id) const;
  [[nodiscard]] bool HasFailed(NodeId id) const;
  // Whether it is this node, or is connected and has not failed.
  [[nodiscard]] bool IsLinked(NodeId id) const;
  // Whether this node expects messages from this member of its shard, and has lately had none.
  [[nodiscard]] bool IsSilent(NodeId id) const;
  // Whether that member has lately reported that it does not hear this node.
  [[nodiscard]] bool IsUnheardBy(NodeId id) const;
  // Whether this node has lately heard from enough voters for an election.
  [[nodiscard]] bool HearsMajority() const;
  // Whether so many voters refuse connections that the others cannot elect a leader.
  [[nodiscard]] bool MajorityRefuses() const;
  // The members that this node does not reach. A leader names only those that cannot have
  // subscribers any more (docs/decisions/0035-one-server.md).
  [[nodiscard]] std::vector<NodeId> Absent() const;

 private:
  struct Peer {
    uint32_t silent_s = 0;       // counted by this node's turns, so its own pause is no silence
    std::vector<NodeId> silent;  // the peer's last report
    uint32_t unheard_s = 0;      // for how long its reports have named this node
    bool refuses = false;
    Micros refused_at = 0;
  };

  // nullptr: this node has not heard from the peer lately.
  [[nodiscard]] const Peer* FindLive(NodeId id) const;
  template <class Predicate>
  [[nodiscard]] bool IsMajority(Predicate counts) const;

  Surroundings& around_;
  const ShardMapCache& groups_;
  const Neighbours& neighbours_;
  std::map<NodeId, Peer> peers_;  // of this shard
  std::vector<NodeId> silent_;    // this node's last report
  Micros report_at_ = 0;
};

}  // namespace kvorum::server
