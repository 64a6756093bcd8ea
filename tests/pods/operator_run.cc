// SPDX-License-Identifier: Apache-2.0
//
// An operator's routine actions in random order, with automatic or fixed ids. Pods crash as they
// start, and DNS is stale. After each action the cluster must be healthy and have all its writes.
#include <algorithm>

#include "disk/restore.h"
#include "tests/pods/world.h"

namespace kvorum::pods {
namespace {

// Two clusters have met when DNS is current and each node has looked around.
constexpr Micros kMeetingUs = kDnsCacheUs + 10 * kSecond;

class OperatorRun {
 public:
  explicit OperatorRun(World& world) : world_(world), rng_(world.rng()) {}
  void Run();

 private:
  void Scale();
  void Upgrade();
  void DeleteClaim();
  void Clone();
  void Move();
  void RollBack();
  void Restore();

  int AnyPod() { return static_cast<int>(rng_.Between(1, set_->replicas())); }
  void Restart(StatefulSet& set, int ordinal);
  void Stop();
  StatefulSet& StartCopy(int replicas);
  void ExpectOnlyMajority();

  World& world_;
  Rng& rng_;
  StatefulSet* set_ = nullptr;
};

void OperatorRun::Restart(StatefulSet& set, int ordinal) {
  const std::unique_ptr<Pod>& pod = set.At(ordinal).pod;
  if (pod != nullptr) pod->Terminate();
  world_.Await([&] { return pod != nullptr && pod->node() != nullptr && !pod->terminating(); },
               "the pod has restarted");
}

void OperatorRun::Stop() {
  set_->Scale(0);
  world_.Await([this] { return set_->Pods().empty(); }, "all pods have stopped");
}

// kubectl scale: the configuration stays.
void OperatorRun::Scale() {
  if (set_->replicas() < kMostPods) return set_->Scale(set_->replicas() + 2);
  if (set_->chart().auto_id && set_->chart().seeds == kSeeds) set_->Scale(kSeeds);
}

// helm upgrade to three replicas or more.
void OperatorRun::Upgrade() {
  set_->chart().seeds = kSeeds;
  set_->chart().lists_extras = true;
  set_->Scale(std::max(set_->replicas(), kSeeds));
  for (int ordinal = set_->replicas(); ordinal > 0 && set_->AwaitHealth(); --ordinal)
    Restart(*set_, ordinal);
}

void OperatorRun::DeleteClaim() {
  if (!set_->chart().auto_id || set_->replicas() == 1) return;
  const int ordinal = rng_.OneIn(1, 2) ? 1 : AnyPod();
  // The only seed may bootstrap before it hears of the others.
  const bool may_fork = ordinal == 1 && set_->chart().seeds == 1;
  set_->ExpectFork(may_fork);
  set_->LoseVolume(ordinal);
  if (may_fork) ExpectOnlyMajority();
}

// Pod 1 may have a cluster of its own. If so, it must stop serving and keep its data.
void OperatorRun::ExpectOnlyMajority() {
  const std::unique_ptr<Pod>& first = set_->At(1).pod;
  const auto all_run = [&] {
    return std::ranges::count_if(set_->Pods(), &Pod::node) == set_->replicas();
  };
  world_.Await(all_run, "all pods run");
  world_.RunFor(kMeetingUs);
  world_.Await(all_run, "all pods run");
  world_.RunFor(5 * kSecond);
  if (world_.Await(all_run, "all pods run") && first->IsAlone()) {
    world_.Count("forks");
    const size_t fork_writes = set_->fork_writes();
    const uint64_t fork = first->cluster_id();
    for (int restarts = 0; restarts < 3; ++restarts) Restart(*set_, AnyPod());
    world_.RunFor(10 * kSecond);
    set_->CheckWrites(2);
    if (set_->fork_writes() != fork_writes) world_.Fail("two clusters serve under one name");
    if (world_.Await(all_run, "all pods run") && first->cluster_id() != fork)
      world_.Fail("the smaller cluster has deleted its data");
    set_->chart().lists_extras = true;
    set_->LoseVolume(1);
  }
  set_->ExpectFork(false);
}

// One volume of the copy may be missing, or come much later than the others.
StatefulSet& OperatorRun::StartCopy(int replicas) {
  StatefulSet& copy = world_.Install(set_->chart());
  copy.CopyFrom(*set_);
  const int odd = static_cast<int>(rng_.Between(1, replicas));
  if (copy.chart().auto_id && copy.chart().seeds == kSeeds && rng_.OneIn(1, 4))
    copy.LoseVolume(odd);
  if (rng_.OneIn(1, 3)) copy.At(odd).start_at = world_.now().boot_us + 2 * kDnsCacheUs;
  copy.Scale(replicas);
  return copy;
}

// Pod::Dial fails the run if a link leaves its namespace.
void OperatorRun::Clone() {
  StatefulSet& copy = StartCopy(set_->replicas());
  // A copy that names no other node, and starts while its original is down, is a moved node.
  if (!copy.chart().auto_id && copy.chart().seeds == 1) copy.AwaitHealth();
  for (int restarts = 0; restarts < 4; ++restarts) {
    world_.RunFor(rng_.Between(0, 20 * kSecond));
    Restart(rng_.OneIn(1, 2) ? copy : *set_, AnyPod());
  }
  copy.AwaitHealth();
  set_->AwaitHealth();
  world_.Delete(rng_.OneIn(1, 2) ? copy : *std::exchange(set_, &copy));
}

void OperatorRun::Move() {
  const int replicas = set_->replicas();
  Stop();
  world_.Delete(*std::exchange(set_, &StartCopy(replicas)));
}

// Back to one replica, which has no quorum and starts over. Then the other volumes return.
void OperatorRun::RollBack() {
  if (!set_->chart().auto_id || set_->chart().seeds != kSeeds || set_->replicas() != kSeeds) return;
  Stop();
  set_->chart() = {.seeds = 1, .lists_extras = rng_.OneIn(1, 2)};
  set_->ExpectFork(true);
  set_->LoseVolume(1);
  set_->Scale(1);
  const size_t before = set_->fork_writes();
  world_.Await([&] { return set_->fork_writes() > before; }, "the single pod serves");
  set_->chart() = {};
  set_->Scale(kSeeds);
  ExpectOnlyMajority();
}

// Pod 1 gets a restore of the leader's volume. Pods 4 and 5 may keep theirs for a while.
void OperatorRun::Restore() {
  const auto leads = [this](const Pod* pod) {
    return &pod->node()->member().core() == set_->Leader();
  };
  const std::vector<Pod*> pods = set_->Pods();
  disk::MemoryFiles source;
  source.Restore(*(*std::ranges::find_if(pods, leads))->volume().Save());
  const bool has_strangers =
      set_->chart().auto_id && set_->chart().seeds == kSeeds && set_->replicas() == kMostPods;
  for (int ordinal = 1; ordinal <= (has_strangers ? kSeeds : kMostPods); ++ordinal)
    set_->LoseVolume(ordinal);
  Stop();
  disk::MemoryFiles& target = *set_->At(1).volume;
  const auto restored =
      disk::Restore(source, "", "new", {rng_.Next() | 1, NodeId(1), rng_.Next() | 1});
  if (!restored.ok()) return world_.Fail(restored.status().message());
  for (const std::string folder : {"", "wal", "snapshots"}) {
    KV_CHECK(target.MakeDir(folder).ok());
    const auto names = source.List(folder.empty() ? "new" : "new/" + folder);
    for (const std::string& name : names.value()) {
      const std::string path = disk::JoinPath(folder, name);
      target.Put(path, source.Contents("new/" + path));
    }
  }
  set_->ExpectNewCluster();
  set_->Scale(kSeeds);
  if (!set_->AwaitHealth() || !has_strangers) return;
  set_->Scale(kMostPods);
  world_.RunFor(kMeetingUs);
  Restart(*set_, AnyPod());
  for (int ordinal = 1; ordinal <= kSeeds; ++ordinal) set_->CheckWrites(ordinal);
  for (int ordinal = kSeeds + 1; ordinal <= kMostPods; ++ordinal) set_->LoseVolume(ordinal);
}

void OperatorRun::Run() {
  constexpr std::pair<const char*, void (OperatorRun::*)()> kActions[] = {
      {"scale", &OperatorRun::Scale},
      {"upgrade", &OperatorRun::Upgrade},
      {"delete a claim", &OperatorRun::DeleteClaim},
      {"clone", &OperatorRun::Clone},
      {"move", &OperatorRun::Move},
      {"roll back", &OperatorRun::RollBack},
      {"restore", &OperatorRun::Restore}};
  const int seeds = rng_.OneIn(1, 2) ? 1 : kSeeds;
  set_ = &world_.Install(
      {.auto_id = rng_.OneIn(2, 3), .seeds = seeds, .lists_extras = seeds > 1 || rng_.OneIn(1, 2)});
  set_->Scale(seeds);
  for (int left = 6; set_->AwaitHealth() && left > 0; --left) {
    const auto& [name, action] = kActions[rng_.Below(std::size(kActions))];
    world_.Trace(std::string("OPERATOR: ") + name);
    world_.Count(name);
    (this->*action)();
  }
}

}  // namespace

void RunOperations(World& world) { OperatorRun(world).Run(); }

}  // namespace kvorum::pods
