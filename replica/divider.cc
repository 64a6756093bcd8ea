// SPDX-License-Identifier: Apache-2.0
#include "replica/divider.h"

#include "base/check.h"
#include "store/keyspace/migration_state.h"

namespace kvorum::replica {

void ApplyWithoutCommands(store::Machine& machine, const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kConfig) return machine.ApplyNoop(entry.index);
  std::optional<raft::Configuration> next = raft::DecodeConfiguration(entry.payload.view());
  KV_CHECK_MSG(next.has_value(), "a malformed configuration entry in the Raft log");
  const auto record_of = [&](Branch branch, uint64_t epoch, const SlotSet& slots,
                             const raft::Configuration::Ids& members) {
    store::GroupRecord record{branch, epoch, entry.index, slots, next->removed_up_to, {}};
    for (const NodeId id : members) record.members[id] = next->addresses[id];
    return record;
  };
  const raft::Group& group = next->group;
  std::optional<store::GroupRecord> child;
  if (const std::optional<raft::Division>& division = group.division) {
    child = record_of(division->branch, group.epoch + 1, SlotSet::Of(division->range),
                      division->founders);
  }
  store::GroupRecord own = record_of(group.branch, group.epoch, group.slots, next->Members());
  own.version = store::GroupRecord::VersionOf(group.generation, entry.index);
  machine.ApplyGroup(entry.index, std::move(own), std::move(child));
}

bool Divider::MayDecide() const {
  return MayDecideCut(member_.core, member_.machine) &&
         !member_.core.configuration().group.division->IsMigration();
}

void Divider::DecideIfDue() {
  if (!MayDecide()) return waits_since_.reset();
  if (!waits_since_) waits_since_ = member_.now.boot_us;
  raft::Core& core = member_.core;
  const store::Machine& machine = member_.machine;
  const char* obstacle = nullptr;
  if (machine.import().active()) obstacle = "an import runs";
  if (machine.migration().active()) obstacle = "a slot migration runs";
  if (machine.group().own.retired) obstacle = "the shard is retired";
  if (obstacle == nullptr && core.FoundersHaveCut()) {
    // Epoch 1 with all slots would never count as the last shard (store::GroupState::IsLast).
    const bool keeps_slots = core.configuration().group.division->range == kNoSlots;
    core.ProposeGive(keeps_slots ? 1 : 0);
  } else if (obstacle != nullptr ||
             member_.now.boot_us - *waits_since_ >= member_.options.division_timeout_us) {
    member_.Tell("division-given-up",
                 {{"why", obstacle != nullptr ? obstacle : "a founder lacks the cut"}});
    core.ProposeKeep();
  }
}

}  // namespace kvorum::replica
