// SPDX-License-Identifier: Apache-2.0
#include "server/node/topology/slot_ownership.h"

#include "store/keyspace/migration_state.h"
#include "store/keyspace/slot.h"

namespace kvorum::server {

SlotOwner SlotOwnership::ForAdmission(uint16_t slot) const {
  if (logged().Serves(slot) && applied().Serves(slot)) return {};
  if (logged().Serves(slot)) return {SlotOwner::Kind::kFrozen};
  const store::GroupRecord* const owner = map_.OwnerOf(slot);
  // The source may already redirect its clients to this shard.
  const std::optional<store::Arrival>& arrival = around_.machine().migration().arrival;
  if (AwaitsSlots() && arrival->range().Has(slot) &&
      (owner == nullptr || !arrival->IsDecidedBy(*owner)))
    return {SlotOwner::Kind::kFrozen};
  if (owner != nullptr && owner->branch != map_.branch())
    return {SlotOwner::Kind::kRemote, owner->branch};
  return {applied().own.slots.Has(slot) ? SlotOwner::Kind::kFrozen : SlotOwner::Kind::kUnknown};
}

bool SlotOwnership::AwaitsSlots() const {
  const std::optional<store::Arrival>& arrival = around_.machine().migration().arrival;
  return arrival && arrival->IsReady();
}

bool SlotOwnership::IsComplete() const {
  size_t slots = 0;
  for (const auto& [branch, record] : map_.records()) slots += record.slots.size();
  for (uint16_t slot = 0; slot <= kLastHashSlot; ++slot) {
    if (map_.OwnerOf(slot) == nullptr) return false;
  }
  return slots == store::kSlots;
}

Coverage SlotOwnership::ForAllShards() const {
  bool is_known = around_.member().KnowsFeatureLevel();
  for (const auto& [branch, record] : map_.records()) {
    if (branch == map_.branch() || record.slots.empty()) continue;
    is_known &= map_.LeadershipOf(branch).level.has_value();
  }
  return is_known && IsComplete() ? Coverage::kComplete : Coverage::kUnknown;
}

uint64_t SlotOwnership::Version() const {
  uint64_t epochs = 0;
  for (const auto& [branch, record] : map_.all_records())
    epochs += record.epoch + (record.retired ? 1 : 0);
  return epochs;
}

// The map follows the entries only at the end of a turn, so the applied state overrides it.
std::set<NodeId> SlotOwnership::RemoteNodes() const {
  std::set<NodeId> nodes;
  for (const auto& [id, far] : map_.far_nodes()) nodes.insert(id);
  for (const auto& [branch, record] : applied().others) {
    if (record.retired || map_.all_records().contains(branch)) continue;
    for (const auto& [id, address] : record.members) nodes.insert(id);
  }
  for (const auto& [id, address] : own_shard().members) nodes.erase(id);
  return nodes;
}

}  // namespace kvorum::server
