// SPDX-License-Identifier: Apache-2.0
//
// Checks that replicas with the same entries have the same state. Every kDigestEvery entries each
// node hashes a part of its keyspace, and followers report the hash to the leader. The index and
// the number of keys choose the part, so it is the same on all nodes. Part by part the whole
// keyspace is covered, written or not. The check finds damaged memory and snapshots, and commands
// that did not do the same everywhere.
//
// A member or learner that differs from a majority of the voters is told so. It stops, because it
// would serve wrong data. After a restart it builds its state from snapshot and log. If these are
// damaged too, it stops again. If no majority agrees, only the alarm is raised.
#pragma once

#include <cstdint>
#include <map>

#include "base/ids.h"
#include "base/stats.h"
#include "server/node/context/peer_message.h"
#include "server/node/context/surroundings.h"

namespace kvorum::server {

// Node's thread.
class ConsistencyWatch {
 public:
  struct Stats {
    Counter compared;     // digests of other nodes that the leader compared
    Counter divergences;  // those that differed
  };
  // The newest part that this node has hashed.
  struct Part : store::PartDigest {
    Index index;
  };

  explicit ConsistencyWatch(Surroundings& around) : around_(around) {}

  void EntryApplied(Index index);
  void OnDigest(NodeId from, const StateDigest& message);
  // Forgets all digests: they belong to another leader's term, or to a state that was replaced.
  void Forget();

  [[nodiscard]] const Part& newest() const { return newest_; }
  // For each node, the newest index at which it was equal, since this leader leads.
  [[nodiscard]] const std::map<NodeId, Index>& equal_at() const { return equal_at_; }
  [[nodiscard]] const Stats& stats() const { return stats_; }

 private:
  using Digests = std::map<NodeId, uint64_t>;

  void Judge(Index index);
  void NameOdd(Index index, const Digests& digests);

  [[nodiscard]] NodeId self() const { return around_.config().node_id; }

  Surroundings& around_;
  Stats stats_;
  Part newest_;
  std::map<Index, uint64_t> own_;      // the newest kDigestsKept
  std::map<Index, Digests> reported_;  // those of other nodes, if not compared yet or not all equal
  std::map<NodeId, Index> equal_at_;
};

}  // namespace kvorum::server
