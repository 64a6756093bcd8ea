// SPDX-License-Identifier: Apache-2.0
//
// Looks for other shards while some are missing, by asking seeds for their map once a second. Seeds
// are the nodes of the cluster-group lines, or those that a backup knew. A restored shard also asks
// the nodes that call it, and those that the answers name. Clients never see a seed.
//
// While this node's shard is isolated (server/node/topology/rejoin.h), the answers stay here.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/node/context/surroundings.h"
#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

// The node's thread.
class ShardSearch {
 public:
  ShardSearch(Surroundings& around, ShardMapCache& map) : around_(around), map_(map) {}

  // Call it once a turn.
  void Tend();
  [[nodiscard]] Micros NextWakeup() const;
  void OnQuestion(NodeId from, Branch branch);
  void OnAnswer(NodeId from, Branch branch, const ShardMap& answer);
  // False: the map must not get this news.
  bool OnNews(const GroupNews& news);
  // A node of this cluster has dialled this address, and meant another id.
  void CalledBy(const std::vector<NodeAddress>& addresses);

  // The node at that address does not accept this one.
  void RefusedBy(NodeId id);

  // This shard was bootstrapped by cluster-shard lines, another shard of those lines has refused
  // it, and none has ever spoken to it. That happens to the wiped nodes of a retired shard.
  [[nodiscard]] bool IsUnwanted() const { return is_unwanted_; }

  // The nodes of the cluster-group lines, or else those that the backup knew.
  [[nodiscard]] const std::vector<NodeAddress>& GivenSeeds() const;
  // The nodes to dial. The version grows when they change.
  [[nodiscard]] const std::vector<NodeAddress>& seeds() const { return seeds_; }
  [[nodiscard]] uint64_t version() const { return version_; }

  // The newest records in all answers.
  [[nodiscard]] const store::GroupRecords& heard() const { return heard_; }
  // Every seed has answered, or some have and the others had their time.
  [[nodiscard]] bool IsInformed() const;
  [[nodiscard]] bool HasAnswered(NodeId id) const { return answered_.contains(id); }
  // For each shard that has answered: the version of this shard's record in its log.
  [[nodiscard]] const std::map<Branch, Index>& logged() const { return logged_; }
  // Since when other nodes are reported to lead this branch. Nothing: they are not.
  [[nodiscard]] std::optional<Micros> RivalSince() const;
  [[nodiscard]] bool HasSeenRival() const { return rival_since_.has_value(); }
  // A seed that has lately refused this node, or 0.
  [[nodiscard]] NodeId Refuser() const;

 private:
  struct Caller {
    std::vector<NodeAddress> addresses;
    Micros at = 0;
  };

  [[nodiscard]] const raft::Configuration& members() const {
    return around_.member().core().configuration();
  }
  [[nodiscard]] bool MissesShards() const;
  [[nodiscard]] bool HasMetOtherShards() const;
  [[nodiscard]] std::vector<NodeAddress> ChooseSeeds() const;
  [[nodiscard]] bool IsRunning(const store::GroupRecord& shard) const;
  void Ask(NodeId id);
  void Keep(const std::vector<store::GroupRecord>& records);

  Surroundings& around_;
  ShardMapCache& map_;
  Micros ask_at_ = 0;
  std::vector<NodeAddress> seeds_;
  uint64_t version_ = 0;
  std::set<NodeId> answered_;
  std::map<NodeId, Caller> callers_;
  store::GroupRecords heard_;
  std::map<Branch, Index> logged_;
  std::optional<Micros> first_answer_at_;
  std::optional<Micros> rival_since_;
  Micros rival_at_ = 0;
  NodeId refuser_;
  Micros refused_at_ = 0;
  bool is_unwanted_ = false;
};

}  // namespace kvorum::server
