// SPDX-License-Identifier: Apache-2.0
//
// A release of the chart with several StatefulSets, one for each shard number. A client writes and
// reads at all pods. Every run checks that
//
// 1. only the first shard bootstraps, and only once
// 2. an id belongs to one data directory in the whole cluster
// 3. a read gets every acknowledged write or an error, so a lost shard's slots are never empty
// 4. no member gives up its data directory because it is told that it was removed
// 5. a pod votes only in its own shard, and is a member of another one only before its own exists
// 6. the numbers of the shards have no gap.
#pragma once

#include <array>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/pods/world.h"

namespace kvorum::pods {

inline constexpr int kMostShards = 4;

class Release {
 public:
  // The committed state of a shard's log, as the best informed pod has seen it.
  struct Shard {
    int number = 0;
    Index index;  // of `members`
    raft::Configuration members;
    std::set<NodeId> all_members;  // also the former ones
    bool retired = false;
  };

  // All StatefulSets begin without replicas.
  explicit Release(World& world);

  void Step();

  // ---- for runs ---------------------------------------------------------------------------------
  [[nodiscard]] StatefulSet& Set(int number) const {
    return *sets_[static_cast<size_t>(number - 1)];
  }
  [[nodiscard]] std::vector<Pod*> Nodes() const;  // the pods that are past their start-up
  // The shards that are not retired, by their numbers.
  [[nodiscard]] std::map<int, Shard> Shards() const;
  // The members of all those shards that have an address of this StatefulSet.
  [[nodiscard]] std::vector<NodeId> MembersAt(int number) const;
  // Null: it has none. A deposed leader may not know it yet.
  [[nodiscard]] Pod* LeaderOf(const Shard& shard) const;
  [[nodiscard]] bool HasRetiredData(const StatefulSet::Slot& slot) const;
  // A volume of this StatefulSet has such data.
  [[nodiscard]] bool NeedsCleanup(int number) const;
  [[nodiscard]] size_t writes() const { return acknowledged_.size(); }
  // All replicas of this shard's StatefulSet are ready voters.
  [[nodiscard]] bool IsHealthy(const Shard& shard) const;
  // Reads all acknowledged writes at a pod of this StatefulSet.
  void CheckWrites(int number);

  // ---- for pods ---------------------------------------------------------------------------------
  void Configure(const StatefulSet& set, server::Config& config) const;
  void Started(const Pod& pod, uint64_t incarnation);
  void StartsAnew(const Pod& pod);

 private:
  // The StatefulSet that has this member's address.
  [[nodiscard]] int NumberOf(const raft::Configuration& members, NodeId id) const;
  void Observe(const Pod& pod);
  void Note(const raft::Configuration& members, Index commit);
  void CheckMembers(const Shard& shard);
  void Write(Pod& pod);
  void Read(Pod& pod);

  World& world_;
  Rng& rng_;
  std::array<StatefulSet*, kMostShards> sets_{};
  std::map<Branch, Shard> shards_;
  uint64_t cluster_id_ = 0;
  std::map<NodeId, uint64_t> incarnations_;
  uint64_t last_write_ = 0;
  std::vector<uint64_t> acknowledged_;
};

}  // namespace kvorum::pods
