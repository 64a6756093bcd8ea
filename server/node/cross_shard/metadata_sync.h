// SPDX-License-Identifier: Apache-2.0
//
// Fetches the changes of users, functions and settings that this shard lacks from other shards, and
// commits them here (store/merge_shared.h). A change for all shards begins with that, so its stamp
// is later than all that were acknowledged before. And a leader repairs its shard that way.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "server/node/session/inner_clients.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_ownership.h"
#include "store/keyspace/stamped_items.h"

namespace kvorum::server {

// The node's thread.
class MetadataSync {
 public:
  // `agreed`: see store::SharedChanges.
  MetadataSync(Surroundings& around, const ShardMapCache& groups, InnerClients& inner,
               const std::set<Branch>& shards, uint64_t agreed);

  // Call it once a turn, until it returns true. It waits a second for a shard that is down, and
  // longer while this node is younger than election-park-timeout.
  bool Advance();
  // The reply of this shard, if it has not committed the changes.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  [[nodiscard]] bool Missed(Branch shard) const { return missed_.contains(shard); }
  // The entry that has committed them.
  [[nodiscard]] Index merged_at() const { return merger_->last_write; }
  // The command that brings that shard the changes which this node has applied since, or `all`.
  [[nodiscard]] OwnedRequest PushFor(Branch shard, bool all) const;

 private:
  void Merge();

  Surroundings& around_;
  const ShardMapCache& groups_;
  InnerClients& inner_;
  Micros began_at_;
  store::SharedChanges found_;
  std::array<uint64_t, store::kSharedKinds> newest_{};  // the times of this shard's last stamps
  std::map<Branch, InnerClients::Handle> askers_;
  std::set<Branch> missed_;
  std::set<Branch> alike_;  // they have shown no other changes than this shard's
  InnerClients::Handle merger_;
  std::string failure_;
};

// Pulls from a shard whose leader goes on reporting other changes than this leader has. The first
// pull also makes a shard keep stamps.
class SharedRepair {
 public:
  SharedRepair(Surroundings& around, const SlotOwnership& ownership, const ShardMapCache& groups,
               InnerClients& inner)
      : around_(around), ownership_(ownership), groups_(groups), inner_(inner) {}

  // Call it once a turn.
  void Tend();

 private:
  Surroundings& around_;
  const SlotOwnership& ownership_;
  const ShardMapCache& groups_;
  InnerClients& inner_;
  Micros look_at_ = 0;
  std::set<Branch> differing_;  // at the last look
  std::optional<MetadataSync> pull_;
};

}  // namespace kvorum::server
