// SPDX-License-Identifier: Apache-2.0
//
// Overlapping faults in a cluster with automatic ids, from its bootstrap on. The cluster must heal,
// grow and shrink by itself. When a majority of the volumes is lost, it must stop.
#include <algorithm>

#include "server/config/cluster_nodes.h"
#include "tests/pods/world.h"

namespace kvorum::pods {
namespace {

class FaultRun {
 public:
  explicit FaultRun(World& world) : world_(world), rng_(world.rng()), set_(world.Install({})) {}
  void Run();

 private:
  using Slot = StatefulSet::Slot;

  [[nodiscard]] bool MayLoseVolume() const;
  void LoseVolume(int ordinal, bool lingers) {
    lost_a_volume_ = true;
    set_.LoseVolume(ordinal, lingers);
  }
  void InjectFault();
  void LoseMajority();
  [[nodiscard]] bool BootstrapHasFailed() const;

  World& world_;
  Rng& rng_;
  StatefulSet& set_;
  bool lost_a_volume_ = false;
};

// A majority of the volumes must remain.
bool FaultRun::MayLoseVolume() const {
  if (!lost_a_volume_) return true;
  const raft::Core* const leader = set_.Leader();
  if (leader == nullptr || leader->configuration_index() > leader->commit()) return false;
  const raft::Configuration& members = leader->configuration();
  const auto has_volume = [this](NodeId id) {
    return std::ranges::any_of(set_.slots(), [id](const Slot& slot) {
      return slot.pod != nullptr && slot.pod->node() != nullptr && slot.pod->config().node_id == id;
    });
  };
  return !members.IsJoint() && members.voters.size() >= kSeeds &&
         std::ranges::all_of(members.Members(), has_volume);
}

void FaultRun::InjectFault() {
  const int ordinal = static_cast<int>(rng_.Between(1, set_.replicas()));
  Slot& slot = set_.At(ordinal);
  const uint64_t kind = rng_.Below(6);
  if (kind < 2) {
    if (MayLoseVolume()) LoseVolume(ordinal, /*lingers=*/kind == 0);
  } else if (kind == 2) {
    set_.Scale(set_.replicas() == kSeeds ? kMostPods : kSeeds);
  } else if (kind == 3) {
    slot.isolated_until = world_.now().boot_us + rng_.Between(0, 15 * kSecond);
  } else if (kind == 4 && slot.pod != nullptr) {
    slot.pod->Terminate();
  } else if (slot.pod != nullptr) {
    slot.volume->StopAtChange(1 + rng_.Below(10));
  }
}

// Of five, all seeds. Of three, two.
void FaultRun::LoseMajority() {
  world_.Count("lost majorities");
  const int spared = set_.replicas() == kSeeds ? static_cast<int>(rng_.Between(1, kSeeds)) : 0;
  for (int ordinal = 1; ordinal <= kSeeds; ++ordinal) {
    if (ordinal != spared) LoseVolume(ordinal, /*lingers=*/false);
  }
  world_.RunFor(kSecond);
  const size_t before = set_.writes();
  for (int ordinal = 1; ordinal <= set_.replicas(); ++ordinal)
    set_.At(ordinal).isolated_until = world_.now().boot_us + rng_.Between(0, 60 * kSecond);
  world_.RunFor(2 * server::kAbsentAfterUs);
  if (set_.writes() != before) world_.Fail("a minority acknowledges writes");
}

// A seed has bootstrapped with a deleted pod, just as the third seed gave up on that pod. The seed
// cannot tell this from a lost majority, so it must wait for the operator.
bool FaultRun::BootstrapHasFailed() const {
  const auto incarnation_of = [](const Slot& slot) -> uint64_t {
    const auto file = disk::ReadNewNode(*slot.volume);
    return file.ok() && file.value() ? file.value()->incarnation : 0;
  };
  const auto is_alone = [&](const Slot& slot) {
    if (slot.pod == nullptr || slot.pod->node() == nullptr) return false;
    const auto& places = slot.pod->node()->member().core().configuration().addresses;
    const auto is_replaced = [&](const auto& one) {
      const uint64_t present = incarnation_of(set_.slots()[one.first.value() - 1]);
      return present != 0 && present != server::ParsePlace(one.first, one.second)->incarnation;
    };
    return std::ranges::count_if(places, is_replaced) == kSeeds - 1;
  };
  return set_.writes() == 0 && set_.ids() < kSeeds && std::ranges::any_of(set_.slots(), is_alone);
}

void FaultRun::Run() {
  set_.Scale(rng_.OneIn(1, 2) ? kSeeds : kMostPods);
  for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) {
    set_.At(ordinal).start_at = world_.now().boot_us + rng_.Between(0, 3 * kSecond);
    if (rng_.OneIn(2, 3)) set_.At(ordinal).stale_until = {};
  }
  const auto proposes = [](const Pod* pod) {
    const auto file = disk::ReadNewNode(pod->volume());
    return pod->node() != nullptr || (file.ok() && file.value() && !file.value()->founders.empty());
  };
  world_.Await([&] { return std::ranges::any_of(set_.Pods(), proposes); },
               "a seed proposes to bootstrap");
  if (rng_.OneIn(1, 2)) {
    world_.RunFor(rng_.Between(0, 500'000));
    LoseVolume(static_cast<int>(rng_.Between(1, kSeeds)), /*lingers=*/rng_.OneIn(3, 4));
  }
  for (int faults = static_cast<int>(rng_.Between(0, 12)); faults > 0; --faults) {
    world_.RunFor(rng_.Between(0, rng_.OneIn(1, 2) ? kSecond : 15 * kSecond));
    InjectFault();
  }
  for (const int replicas : {kMostPods, kSeeds}) {
    set_.Scale(replicas);
    world_.Await([this] { return set_.IsHealthy() || BootstrapHasFailed(); },
                 std::to_string(replicas) + " voters are ready");
    if (BootstrapHasFailed()) {
      world_.Count("failed bootstraps");
      break;
    }
    set_.CheckWrites(1);
    if (!world_.failure().empty() || !rng_.OneIn(1, 8)) continue;
    LoseMajority();
    break;
  }
}

}  // namespace

void RunFaults(World& world) { FaultRun(world).Run(); }

}  // namespace kvorum::pods
