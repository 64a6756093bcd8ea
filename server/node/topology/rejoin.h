// SPDX-License-Identifier: Apache-2.0
//
// Takes a restored shard back into its cluster (docs/decisions/0027-restores.md). The stages are in
// the Raft configuration, so they outlast leaders and restarts. Only the last one serves.
//
//   kAsCopy, kUnsure, kAsks ---> kClaims ---> kNo
//        isolated: it only asks     |  it has taken its slots from the answers, and publishes them
//                 '-----------------+---> kRefused: other nodes lead this branch
//
// A restored shard never outbids the epoch of another. Whenever it hears of a later owner of its
// slots, it gives them up.
#pragma once

#include <string>

#include "server/node/context/surroundings.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/shard_search.h"

namespace kvorum::server {

// The node's thread.
class Rejoin {
 public:
  Rejoin(Surroundings& around, const ShardMapCache& map, const ShardSearch& search)
      : around_(around), map_(map), search_(search) {}

  // Call it once a turn.
  void Tend();
  // Why the shard waits, for people.
  [[nodiscard]] std::string Obstacle() const;
  // Why RAFT BEGIN is not possible, or "".
  [[nodiscard]] std::string BeginRefusal() const;
  // The configuration with which the shard serves, without the silent ones.
  [[nodiscard]] raft::Configuration Begun() const;

 private:
  [[nodiscard]] const raft::Configuration& members() const {
    return around_.member().core().configuration();
  }
  [[nodiscard]] store::GroupRecords Known() const;
  [[nodiscard]] raft::Configuration Placed() const;
  [[nodiscard]] SlotSet Lacking() const;
  [[nodiscard]] bool IsDrained() const;
  [[nodiscard]] bool IsAlone() const;
  [[nodiscard]] std::string Missing() const;
  [[nodiscard]] raft::Configuration Next() const;
  void Report();

  Surroundings& around_;
  const ShardMapCache& map_;
  const ShardSearch& search_;
  Micros step_at_ = 0;
  Micros report_at_ = 0;
  raft::Rejoining reported_ = raft::Rejoining::kNo;
};

}  // namespace kvorum::server
