// SPDX-License-Identifier: Apache-2.0
//
// Which shard serves a slot. This view has no state. It combines three sources:
//
//   the log's newest configuration   committed or not. A leader appends after it, so no write for a
//                                    frozen slot enters the log.
//   the applied state                has the keys
//   the shard map                    only a hint about the other shards
//
// Do not keep an answer: a command earlier in the same turn may have begun a split.
#pragma once

#include <optional>
#include <set>

#include "server/node/context/surroundings.h"
#include "server/node/topology/shard_map_cache.h"
#include "server/node/topology/slot_owner.h"

namespace kvorum::server {

// The node's thread.
class SlotOwnership {
 public:
  SlotOwnership(const Surroundings& around, const ShardMapCache& map)
      : around_(around), map_(map) {}

  // ---- Whether the cluster is sharded. A first split makes these true in this order.

  // From the start of a split, which may still fail. Only this one stays true in the last shard.
  [[nodiscard]] bool HasShardRecord() const { return logged().InUse() || applied().InUse(); }
  [[nodiscard]] bool IsSharded() const { return HasShardRecord() && !IsLastShard(); }
  [[nodiscard]] bool IsShardedForExecution() const { return applied().IsSharded(); }
  // From the moment when its success is in the log.
  [[nodiscard]] bool HasOtherShards() const { return logged().epoch != 0 && !IsLastShard(); }
  // A restored shard knows none while it is isolated.
  [[nodiscard]] bool KnowsRemoteNodes() const { return !map_.far_nodes().empty(); }
  // All other shards are retired.
  [[nodiscard]] bool IsLastShard() const { return applied().IsLast() && !IsChanging(); }

  // ---- For new requests

  // False: this shard is rejoining after a restore, or a restored one has replaced it.
  [[nodiscard]] bool HasPlace() const { return !logged().Waits() && !map_.IsSuperseded(); }
  // The log has a split or a handover of slots whose outcome is not applied.
  [[nodiscard]] bool IsChanging() const {
    return logged().division || applied().child || logged().epoch != applied().own.epoch;
  }
  // Another shard may have given slots to this one, which has not adopted them. Neither shows them.
  [[nodiscard]] bool AwaitsSlots() const;
  // This node will belong to the new shard, if the open split succeeds.
  [[nodiscard]] bool IsLeaving() const { return logged().IsFounder(around_.config().node_id); }
  [[nodiscard]] SlotOwner ForAdmission(uint16_t slot) const;
  // A quick test that the slot is local and nothing changes. False tells nothing.
  [[nodiscard]] bool IsSettledHere(uint16_t slot) const {
    return !logged().division &&
           around_.machine().applied() >= around_.member().core().configuration_index() &&
           logged().slots.Has(slot);
  }
  // This slot if the log gives it to this shard, or else another one of this shard.
  [[nodiscard]] uint16_t LocalSlotOr(uint16_t slot) const {
    return logged().slots.Has(slot) || logged().slots.empty() ? slot
                                                              : logged().slots.ranges.front().first;
  }
  // The map has exactly one owner for each slot.
  [[nodiscard]] bool IsComplete() const;
  [[nodiscard]] Coverage ForAllShards() const;
  // Grows when the map learns that slots have a new owner.
  [[nodiscard]] uint64_t Version() const;

  // ---- By the applied state only

  [[nodiscard]] bool ForExecution(uint16_t slot) const { return applied().Serves(slot); }
  // The store may still have keys of slots that this shard has lost.
  [[nodiscard]] bool HasStaleKeys() const { return applied().sweeps(); }
  // Its slots include the frozen ones.
  [[nodiscard]] const store::GroupRecord& own_shard() const { return applied().own; }
  // The shard that an open split would create, or without members the target of a handover. Its
  // slots are the frozen ones.
  [[nodiscard]] const std::optional<store::GroupRecord>& new_shard() const {
    return applied().child;
  }
  // Also those of a shard that was created in this turn.
  [[nodiscard]] std::set<NodeId> RemoteNodes() const;

 private:
  [[nodiscard]] const raft::Group& logged() const {
    return around_.member().core().configuration().group;
  }
  [[nodiscard]] const store::GroupState& applied() const { return around_.machine().group(); }

  const Surroundings& around_;
  const ShardMapCache& map_;
};

}  // namespace kvorum::server
