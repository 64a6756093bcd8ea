// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/growth.h"

#include "server/node/execute/batches.h"
#include "server/node/topology/shard_map_cache.h"
#include "store/command/opcode.h"
#include "store/keyspace/migration_state.h"
#include "tests/sim/operator.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

Growth::Growth(World& world) : world_(world), rng_(world.plan().seed ^ 0x646976) {}

void Growth::Begin() {
  constexpr size_t kMostMachines = 12;
  const Branch branch = world_.SomeGroup(rng_.Next());
  const bool few = !world_.plan().loses_a_disk && rng_.OneIn(1, 4);
  raft::Configuration::Ids founders(few ? 1 + rng_.Below(2) : 3);
  if (stopped_ || world_.Ids().size() + founders.size() > kMostMachines) return;
  for (NodeId& id : founders) {
    id = world_.AddNode(branch);
    world_.node(id).Start();
  }
  Try(branch, founders);
}

void Growth::Try(Branch branch, const raft::Configuration::Ids& founders) {
  if (stopped_ || world_.HasFounded(founders.front())) return;
  world_.events().After(rng_.Between(2'000, 40'000), [=, this] { Try(branch, founders); });
  const NodeId leader = world_.Leader(branch);
  if (leader == NodeId()) return;
  world_.node(leader).Input([this, leader, founders] {
    server::Node& node = world_.node(leader).node();
    const raft::Core& core = node.member().core();
    const bool applied = node.machine().applied() >= core.configuration_index();
    if (!applied || !node.machine().meets_minimum()) return;
    for (const NodeId id : founders) {
      if (core.configuration().Contains(id)) continue;
      if (!world_.HasFounded(id))
        node.member().ProposeChange({.id = id, .address = AddressOf(id), .stays_learner = true});
      return;
    }
    const SlotSet& slots = core.configuration().group.slots;
    const bool empty =
        slots.empty() || (world_.plan().migrates && rng_.OneIn(1, 4) &&
                          node.groups().LevelRefusal(store::kMigrationLevel).empty());
    const SlotRange range = empty ? kNoSlots : DrawRange(slots);
    if (std::holds_alternative<raft::Proposed>(node.ProposeCut(founders, range)) &&
        !world_.plan().migrates)
      Disturb(leader, founders);
  });
}

void Growth::KeepMigrating() {
  if (stopped_) return;
  world_.events().After(rng_.Between(1'000, 60'000), [this] { KeepMigrating(); });
  const Branch source = world_.SomeGroup(rng_.Next());
  const Branch target = world_.SomeGroup(rng_.Next());
  const NodeId leader = world_.Leader(source);
  if (source != target && leader != NodeId())
    world_.node(leader).Input([this, leader, target] { Migrate(leader, target); });
}

// The state machine refuses what is not possible.
void Growth::Migrate(NodeId leader, Branch target) {
  server::Node& node = world_.node(leader).node();
  if (!node.member().Serves() || !node.groups().LevelRefusal(store::kMigrationLevel).empty())
    return;
  const SlotSet& own = node.machine().group().own.slots;
  const auto propose = [&node](store::Opcode opcode, const std::vector<std::string_view>& argv) {
    store::EnvelopeWriter writer;
    writer.Add(opcode, 0, nullptr, argv);
    node.batches().ProposeOwn(writer);
  };
  if (own.empty()) {
    if (rng_.OneIn(1, 6)) propose(store::Opcode::kRetire, {"", "retire"});
  } else if (node.machine().migration().Current() != nullptr && rng_.OneIn(7, 8)) {
    if (rng_.OneIn(1, 8)) propose(store::Opcode::kCancelSlotMigrations, {"", "cancel"});
  } else {
    std::string job;
    store::MigrationJob{.target = target,
                        .slots = rng_.OneIn(1, 4) ? own : SlotSet::Of(DrawRange(own))}
        .Save(job);
    propose(store::Opcode::kMigrateSlots, {"", "migrateslots", job});
    if (rng_.OneIn(1, 2)) SlowDownCopy(leader);
  }
}

// The few keys would be copied in one turn.
void Growth::SlowDownCopy(NodeId leader) {
  SimNode& node = world_.node(leader);
  node.config().snapshot_rate = 1'000 + rng_.Below(10'000);
  world_.events().After(rng_.Between(20'000, 200'000), [&node, rate = world_.plan().snapshot_rate] {
    node.config().snapshot_rate = rate;
    if (node.alive()) node.node().member().SetSnapshotRate(rate);
  });
}

void Growth::HandoverBegins(NodeId leader, Branch target) {
  if (!world_.plan().migrates || stopped_ || rng_.OneIn(1, 2)) return;
  const NodeId other = world_.Leader(target);
  Disturb(leader, other == NodeId() ? world_.Members(target).Members() : std::vector{other});
}

SlotRange Growth::DrawRange(const SlotSet& slots) {
  SlotRange range = slots.ranges[rng_.Below(slots.ranges.size())];
  const auto spared = static_cast<uint16_t>(rng_.Below(range.size() / 3 + 1));
  const auto below = static_cast<uint16_t>(rng_.Below(3) * spared / 2);
  range.first += below;
  range.last -= static_cast<uint16_t>(spared - below);
  return range;
}

void Growth::Disturb(NodeId leader, const raft::Configuration::Ids& founders) {
  using enum FaultKind;
  constexpr FaultKind kAimed[] = {kKill,    kPower,    kPower,    kPowerAll,  kPause,
                                  kIsolate, kIsolate,  kOneWay,   kStuckDisk, kSlowLinks,
                                  kReset,   kTransfer, kSnapshot, kSnapshot};
  const Micros step = world_.plan().delay_most_us + world_.plan().sync_most_us;
  for (uint64_t left = rng_.Below(5); left > 0; --left) {
    Fault fault{.at = rng_.Between(0, 5 * step),
                .kind = kAimed[rng_.Below(std::size(kAimed))],
                .node = leader,
                .peer = founders[rng_.Below(founders.size())],
                .length = rng_.Between(1'000, 400'000),
                .dice = rng_.Next()};
    if (world_.plan().loses_a_disk && rng_.OneIn(1, 2)) fault.kind = kRot;
    if (rng_.OneIn(1, 2)) std::swap(fault.node, fault.peer);
    world_.events().After(fault.at, [this, fault] {
      if (!stopped_) world_.nemesis().Do(fault);
    });
  }
}

}  // namespace kvorum::sim
