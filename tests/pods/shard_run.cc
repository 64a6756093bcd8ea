// SPDX-License-Identifier: Apache-2.0
//
// An operator changes the chart's `shards` at any time, and cleans up after a shrink. Meanwhile
// pods crash, lose their volumes and are partitioned. The cluster must reach the last value with
// all its writes. When a shard then loses all its volumes, it must not come back empty.
#include <algorithm>
#include <map>
#include <optional>
#include <span>

#include "server/node/topology/shard_map_cache.h"
#include "tests/pods/release.h"
#include "tests/pods/scale_job.h"

namespace kvorum::pods {
namespace {

// Kubernetes lets the pod of a deleted Job run for so long.
constexpr Micros kJobGraceUs = 5 * kSecond;
// This is longer than any partition.
constexpr Micros kOperatorWaitsUs = 60 * kSecond;

class ShardRun {
 public:
  explicit ShardRun(World& world) : world_(world), rng_(world.rng()), release_(world) {
    world.EachTick([this] { Step(); });
  }
  ShardRun(const ShardRun&) = delete;
  ShardRun& operator=(const ShardRun&) = delete;
  ~ShardRun() { world_.EachTick(nullptr); }
  void Run();

 private:
  [[nodiscard]] Micros Later(Micros most) { return world_.now().boot_us + rng_.Between(0, most); }
  int AnyShard() { return static_cast<int>(rng_.Between(1, shards_)); }
  void Step();

  void SetShards(int shards);
  void CleanUp(int number);
  void Prune(int number);
  void EmptyUnknownVolumes();
  void PutReplicasBack();

  [[nodiscard]] bool Runs(int number, NodeId id) const;
  [[nodiscard]] bool MayLoseVolume(int number) const;
  void LoseAnyVolume(int number);
  void AwaitCriticalMoment();
  void InjectFault();
  void LoseShard(int number);
  bool AwaitHealth();

  World& world_;
  Rng& rng_;
  Release release_;
  int shards_ = 1;
  int replicas_ = kSeeds;
  std::optional<ScaleJob> job_;
  std::optional<ScaleJob> deleted_job_;
  Micros deleted_job_until_ = 0;
  std::map<const StatefulSet::Slot*, Micros> unknown_since_;
  std::optional<Micros> leaderless_since_;
};

void ShardRun::Step() {
  release_.Step();
  if (job_) job_->Step();
  if (deleted_job_ && world_.now().boot_us < deleted_job_until_) deleted_job_->Step();
}

// ---- the operator -------------------------------------------------------------------------------

// Helm keeps the StatefulSets above the value as they are.
void ShardRun::SetShards(int shards) {
  world_.Trace("shards: " + std::to_string(shards));
  shards_ = shards;
  for (int number = 1; number <= shards; ++number) release_.Set(number).Scale(replicas_);
  if (job_) deleted_job_.emplace(*job_);
  deleted_job_until_ = Later(kJobGraceUs);
  job_.emplace(world_, release_, shards);
}

// As in the manual, or by deleting one claim after the other while the pods run.
void ShardRun::CleanUp(int number) {
  // `kvorum-tool status` has succeeded without listing the shard. A pod that is cut off may never
  // have heard of it, so each shard's leader must agree.
  const auto has_heard = [this](const auto& shard) {
    const Pod* const leader = release_.LeaderOf(shard.second);
    return leader != nullptr &&
           leader->node()->groups().records().size() == release_.Shards().size();
  };
  const auto all_have_heard = [&] {
    PutReplicasBack();
    return std::ranges::all_of(release_.Shards(), has_heard);
  };
  if (!world_.Await(all_have_heard, "the other shards know of the retirement")) return;
  world_.Count("cleanups");
  StatefulSet& set = release_.Set(number);
  const bool stops = rng_.OneIn(1, 2) && !release_.Shards().contains(number);
  if (stops) set.Scale(0);
  for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) {
    world_.RunFor(rng_.Between(0, stops ? kSecond : 10 * kSecond));
    if (release_.HasRetiredData(set.At(ordinal))) set.LoseVolume(ordinal);
  }
  if (number <= shards_) set.Scale(replicas_);
}

// A tool that ignores the chart's annotations deletes the StatefulSet, but not its claims.
void ShardRun::Prune(int number) {
  world_.Count("pruned shards");
  StatefulSet& set = release_.Set(number);
  const int replicas = set.replicas();
  set.Scale(0);
  world_.RunFor(rng_.Between(0, 30 * kSecond));
  set.Scale(replicas);
}

// All seeds that had met a removed node may have lost their volumes. It then keeps its data, and
// asks the operator to delete it.
void ShardRun::EmptyUnknownVolumes() {
  const Micros now = world_.now().boot_us;
  for (int number = 1; number <= kMostShards; ++number) {
    StatefulSet& set = release_.Set(number);
    for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) {
      const StatefulSet::Slot& slot = set.At(ordinal);
      if (slot.pod == nullptr || slot.pod->node() != nullptr ||
          !slot.pod->State().ends_with("empty the data directory")) {
        unknown_since_.erase(&slot);
      } else if (now - unknown_since_.try_emplace(&slot, now).first->second > kOperatorWaitsUs) {
        world_.Count("volumes that no seed had met");
        unknown_since_.erase(&slot);
        set.LoseVolume(ordinal);
      }
    }
  }
}

// A leaving pod stops as a voter if a partition interrupts its demotion. If a seed has just lost
// its volume, the shard then has no quorum until the operator brings that pod back.
void ShardRun::PutReplicasBack() {
  const auto is_stranded = [this](const auto& shard) {
    const auto runs = [&](NodeId id) { return Runs(shard.first, id); };
    return release_.LeaderOf(shard.second) == nullptr &&
           std::ssize(shard.second.members.voters) > kSeeds &&
           std::ranges::count_if(shard.second.members.voters, runs) < kSeeds;
  };
  const Micros now = world_.now().boot_us;
  if (replicas_ > kSeeds || std::ranges::none_of(release_.Shards(), is_stranded))
    return leaderless_since_.reset();
  leaderless_since_ = leaderless_since_.value_or(now);
  if (now - *leaderless_since_ <= kOperatorWaitsUs) return;
  world_.Count("replicas put back");
  replicas_ = kMostPods;
  SetShards(shards_);
  for (const auto& [number, shard] : release_.Shards()) release_.Set(number).Scale(replicas_);
}

// ---- faults -------------------------------------------------------------------------------------

// The node has its volume, and keeps its pod.
bool ShardRun::Runs(int number, NodeId id) const {
  const StatefulSet& set = release_.Set(number);
  const auto wanted = std::span(set.slots()).first(static_cast<size_t>(set.replicas()));
  return std::ranges::any_of(wanted, [id](const StatefulSet::Slot& slot) {
    return slot.pod != nullptr && slot.pod->node() != nullptr && slot.pod->config().node_id == id;
  });
}

// Each member must run, so that a majority of them remains.
bool ShardRun::MayLoseVolume(int number) const {
  const auto runs = [&](NodeId id) { return Runs(number, id); };
  if (!std::ranges::all_of(release_.MembersAt(number), runs)) return false;
  const std::map<int, Release::Shard> shards = release_.Shards();
  if (!shards.contains(number)) return true;
  const Release::Shard& shard = shards.at(number);
  const Pod* const leader = release_.LeaderOf(shard);
  return leader != nullptr && leader->node()->member().core().configuration() == shard.members &&
         !shard.members.IsJoint() && shard.members.voters.size() >= kSeeds;
}

void ShardRun::LoseAnyVolume(int number) {
  StatefulSet& set = release_.Set(number);
  if (set.replicas() > 0 && MayLoseVolume(number))
    set.LoseVolume(static_cast<int>(rng_.Between(1, set.replicas())), rng_.OneIn(1, 3));
}

// These take a few ticks, so a fault at a random time would rarely meet them.
void ShardRun::AwaitCriticalMoment() {
  const auto is_critical = [](const Pod* pod) {
    const raft::Core& core = pod->node()->member().core();
    return core.IsLeader() &&
           (core.configuration().group.division || core.configuration_index() > core.commit());
  };
  for (const Micros until = Later(20 * kSecond);
       world_.now().boot_us < until && world_.failure().empty();) {
    if (std::ranges::any_of(release_.Nodes(), is_critical)) break;
    world_.RunFor(1);
  }
  world_.RunFor(rng_.Between(0, 60'000));
}

void ShardRun::InjectFault() {
  const int number = static_cast<int>(rng_.Between(1, std::min(shards_ + 1, kMostShards)));
  StatefulSet& set = release_.Set(number);
  StatefulSet::Slot& slot = set.At(static_cast<int>(rng_.Between(1, replicas_)));
  switch (rng_.Below(10)) {
    case 0:
    case 1:
      return LoseAnyVolume(number);
    case 2:
      // All shards draw ids, and one hears nothing of the others.
      set.CutOff(Later(40 * kSecond));
      for (int other = 1; other <= kMostShards; ++other) LoseAnyVolume(other);
      return;
    case 3:
      return set.CutOff(Later(20 * kSecond));
    case 4:
      world_.Trace(slot.address.host + " is cut off");
      slot.isolated_until = Later(30 * kSecond);
      return;
    case 5:
      if (slot.pod != nullptr) slot.pod->Terminate();
      return;
    case 6:
      if (slot.pod != nullptr) slot.volume->StopAtChange(1 + rng_.Below(10));
      return;
    case 7:
      if (number > 1 && rng_.OneIn(1, 2)) return Prune(number);
      replicas_ = rng_.OneIn(1, 2) ? kSeeds : kMostPods;
      return SetShards(shards_);
    default:
      if (release_.NeedsCleanup(number)) return CleanUp(number);
      return SetShards(static_cast<int>(rng_.Between(1, kMostShards)));
  }
}

// The other shards may be silent for longer than an empty seed waits for an absent one.
void ShardRun::LoseShard(int number) {
  world_.Count("lost shards");
  StatefulSet& set = release_.Set(number);
  for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) set.LoseVolume(ordinal);
  set.CutOff(Later(2 * server::kAbsentAfterUs));
  world_.RunFor(3 * server::kAbsentAfterUs);
  if (std::ranges::any_of(set.Pods(), &Pod::node))
    world_.Fail("a pod of the lost shard " + std::to_string(number) + " has got an id");
}

// ---- the run ------------------------------------------------------------------------------------

bool ShardRun::AwaitHealth() {
  const auto needs_cleanup = [this] {
    for (int number = 2; number <= shards_; ++number) {
      if (release_.NeedsCleanup(number)) return number;
    }
    return 0;
  };
  const auto is_healthy = [this] {
    return job_->IsDone() && release_.writes() > 0 &&
           std::ranges::all_of(release_.Shards(),
                               [this](const auto& one) { return release_.IsHealthy(one.second); });
  };
  const std::string what = std::to_string(shards_) + " shards are healthy";
  // Each split, retirement and cleanup gets its own time.
  for (int round = 0; round < 3 * kMostShards; ++round) {
    const auto has_advanced = [&, before = release_.Shards().size()] {
      EmptyUnknownVolumes();
      PutReplicasBack();
      return is_healthy() || needs_cleanup() != 0 || release_.Shards().size() != before;
    };
    if (!world_.Await(has_advanced, what)) return false;
    if (const int number = needs_cleanup(); number != 0) CleanUp(number);
  }
  if (!world_.Await(is_healthy, what)) return false;
  release_.CheckWrites(AnyShard());
  return world_.failure().empty();
}

void ShardRun::Run() {
  replicas_ = rng_.OneIn(3, 4) ? kSeeds : kMostPods;
  SetShards(static_cast<int>(rng_.Between(1, kMostShards)));
  // The faults of a bootstrap are the subject of another kind of run.
  world_.Await(
      [this] {
        const std::map<int, Release::Shard> shards = release_.Shards();
        return shards.contains(1) && release_.IsHealthy(shards.at(1));
      },
      "the first shard is healthy");
  if (!world_.failure().empty()) return;
  // With users, a new node serves only when it has applied the log up to an index that it has asked
  // for.
  if (Pod* const pod = release_.Nodes().front(); rng_.OneIn(1, 2))
    pod->Send("ACL SETUSER somebody", [](const std::string& /*reply*/) {});
  for (int faults = static_cast<int>(rng_.Between(4, 30)); faults > 0; --faults) {
    rng_.OneIn(1, 2) ? AwaitCriticalMoment() : world_.RunFor(rng_.Between(0, 10 * kSecond));
    InjectFault();
  }
  world_.RunFor(kJobGraceUs);
  if (AwaitHealth() && shards_ > 1 && rng_.OneIn(1, 4)) LoseShard(AnyShard());
}

}  // namespace

void RunShards(World& world) { ShardRun(world).Run(); }

}  // namespace kvorum::pods
