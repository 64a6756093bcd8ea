// SPDX-License-Identifier: Apache-2.0
#include "tests/pods/stateful_set.h"

#include <algorithm>

#include "server/config/cluster_nodes.h"
#include "tests/pods/release.h"
#include "tests/pods/world.h"

namespace kvorum::pods {
namespace {

constexpr Micros kDialEveryUs = 100'000;
constexpr Micros kWriteEveryUs = 200'000;

}  // namespace

StatefulSet::StatefulSet(World& world, std::string name, const Chart& chart)
    : world_(world), rng_(world.rng()), name_(std::move(name)), chart_(chart) {
  for (int i = 1; i <= kMostPods; ++i)
    At(i).address = {NodeId(static_cast<uint64_t>(i)), "pod-" + std::to_string(i) + "." + name_,
                     6379, 16379};
}

Micros StatefulSet::now_us() const { return world_.now().boot_us; }

server::Config StatefulSet::ConfigOf(int ordinal) const {
  const auto without_id = [this](int i) {
    server::NodeAddress address = AddressOf(i);
    address.id = NodeId();
    return address;
  };
  server::Config config;
  for (int i = 1; i <= chart_.seeds; ++i) config.cluster_nodes.push_back(AddressOf(i));
  if (chart_.auto_id) {
    config.auto_id = true;
    config.node_address = without_id(ordinal);
    for (int i = chart_.seeds + 1; i <= kMostPods && chart_.lists_extras; ++i)
      config.extra_nodes.push_back(without_id(i));
    config.forget_after_s = chart_.seeds > 1 ? 8 : 0;
  } else {
    config.node_id = AddressOf(ordinal).id;
    if (ordinal > chart_.seeds) {
      config.cluster_nodes = {AddressOf(ordinal)};
      config.join = AddressOf(ordinal - 1).host + ":16379";
    }
  }
  config.cluster_secrets = {"of the simulation, long enough"};
  config.wal_segment_bytes = 64 << 10;
  config.min_free_disk_bytes = 0;
  // So that new nodes get a snapshot in some runs, and the whole log in others.
  config.snapshot_log_bytes = 8 << 10;
  config.snapshot_log_percentage = 0;
  config.keep_log_bytes = 1 << 10;
  if (chart_.release != nullptr) chart_.release->Configure(*this, config);
  return config;
}

// ---- the network --------------------------------------------------------------------------------

std::optional<Pod*> StatefulSet::Resolve(const Pod& from, int ordinal) {
  const Slot& slot = At(ordinal);
  const bool stale = now_us() < slot.stale_until[static_cast<size_t>(from.ordinal())];
  if (stale ? slot.was_absent : ordinal > replicas_ && slot.pod == nullptr) return std::nullopt;
  Pod* const pod = stale ? slot.deleted.get() : slot.pod.get();
  return pod != nullptr && from.Reaches(*pod) ? pod : nullptr;
}

bool StatefulSet::Reaches(const StatefulSet& other) const {
  return this == &other || now_us() >= std::max(cut_off_until_, other.cut_off_until_);
}

void StatefulSet::ChangeAddress(Slot& slot, bool was_absent) {
  slot.was_absent = was_absent;
  for (Micros& until : slot.stale_until)
    until = now_us() + (chart_.is_reliable || rng_.OneIn(1, 2) ? 0 : rng_.Between(0, kDnsCacheUs));
}

// ---- the pods -----------------------------------------------------------------------------------

std::vector<Pod*> StatefulSet::Pods() const {
  std::vector<Pod*> pods;
  for (const Slot& slot : slots_) {
    if (slot.pod != nullptr) pods.push_back(slot.pod.get());
    if (slot.deleted != nullptr) pods.push_back(slot.deleted.get());
  }
  return pods;
}

void StatefulSet::Started(const Pod& pod, uint64_t incarnation) {
  const std::string name = "node " + std::to_string(pod.config().node_id.value());
  world_.Trace(pod.name() + " runs as " + name + " of cluster " + disk::Hex16(pod.cluster_id()));
  if (chart_.release != nullptr) return chart_.release->Started(pod, incarnation);
  if (expects_fork_ && pod.IsAlone()) return;
  const auto [known, is_new] =
      incarnations_.try_emplace({pod.cluster_id(), pod.config().node_id}, incarnation);
  if (is_new) world_.Count("ids");
  if (known->second != incarnation) world_.Fail(name + " has a second data directory");
}

void StatefulSet::Kill(std::unique_ptr<Pod>& pod) {
  if (pod != nullptr) pod->UnlinkAll();
  pod.reset();
}

void StatefulSet::Supervise(int ordinal) {
  Slot& slot = At(ordinal);
  if (slot.deleted != nullptr && (slot.deleted->ended() || now_us() >= slot.deleted_until))
    Kill(slot.deleted);
  if (slot.pod != nullptr && slot.pod->ended()) {
    Kill(slot.pod);
    slot.volume->Crash(rng_, disk::CrashMode::kRandomSectors);
    slot.start_at = now_us() + rng_.Between(0, rng_.OneIn(1, 8) ? 15 * kSecond : 2 * kSecond);
  }
  if (slot.pod != nullptr || ordinal > replicas_ || now_us() < slot.start_at) return;
  slot.volume->Resume();
  // A crash at some step of getting an id.
  if (!chart_.is_reliable && rng_.OneIn(1, 5)) slot.crash_at = 1 + rng_.Below(60);
  if (slot.crash_at != 0) slot.volume->StopAtChange(std::exchange(slot.crash_at, 0));
  slot.pod = std::make_unique<Pod>(world_, *this, ordinal, slot.volume);
}

void StatefulSet::Step() {
  for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) Supervise(ordinal);
  for (Pod* const pod : Pods()) {
    if (now_us() % kDialEveryUs == 0) pod->Dial();
    pod->Tick();
  }
  if (now_us() % kWriteEveryUs == 0 && chart_.release == nullptr) Write();
}

// ---- the client ---------------------------------------------------------------------------------

void StatefulSet::Write() {
  const std::vector<Pod*> pods = Pods();
  Pod* const pod = pods.empty() ? nullptr : pods[rng_.Below(pods.size())];
  if (pod == nullptr || pod->node() == nullptr) return;
  const uint64_t key = ++last_key_;
  pod->Send("SADD written " + std::to_string(key),
            [this, key, cluster = pod->cluster_id(),
             is_fork = expects_fork_ && pod->IsAlone()](const std::string& reply) {
              if (!reply.starts_with(':')) return;
              if (is_fork) return (void)++fork_writes_;
              world_.Count("writes");
              acknowledged_.push_back(key);
              if (serving_cluster_ != 0 && serving_cluster_ != cluster)
                world_.Fail("a second cluster has acknowledged a write");
              serving_cluster_ = cluster;
            });
}

void StatefulSet::CheckWrites(int ordinal) {
  std::string command = "SMISMEMBER written";
  for (const uint64_t key : acknowledged_) command += " " + std::to_string(key);
  const auto reply = std::make_shared<std::string>();
  world_.Await(
      [&] {
        Pod* const pod = At(ordinal).pod.get();
        if (pod != nullptr && pod->node() != nullptr)
          pod->Send(command, [reply](const std::string& bytes) { *reply = bytes; });
        return reply->starts_with('*');
      },
      "the writes are read");
  if (reply->find(":0") != std::string::npos) world_.Fail("an acknowledged write is lost");
}

// ---- what runs do and check ---------------------------------------------------------------------

const raft::Core* StatefulSet::Leader() const {
  const raft::Core* leader = nullptr;
  for (const Pod* const pod : Pods()) {
    if (pod->node() == nullptr || !pod->node()->member().Serves()) continue;
    const raft::Core& core = pod->node()->member().core();
    if (leader == nullptr || core.term() > leader->term()) leader = &core;
  }
  return leader;
}

void StatefulSet::LoseVolume(int ordinal, bool lingers) {
  world_.Trace(AddressOf(ordinal).host + " loses its volume" + (lingers ? ", and lives on" : ""));
  Slot& slot = At(ordinal);
  world_.Count("lost volumes");
  Kill(slot.deleted);
  if (lingers && slot.pod != nullptr) {
    world_.Count("deleted pods that ran on");
    slot.deleted = std::move(slot.pod);
    slot.deleted_until = now_us() + rng_.Between(0, 60 * kSecond);
  }
  Kill(slot.pod);
  slot.volume = std::make_shared<disk::MemoryFiles>();
  ChangeAddress(slot, /*was_absent=*/false);
}

void StatefulSet::Scale(int replicas) {
  world_.Trace(name_ + " has replicas: " + std::to_string(replicas));
  for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) {
    Slot& slot = At(ordinal);
    if (ordinal > replicas_ && ordinal <= replicas) ChangeAddress(slot, /*was_absent=*/true);
    if (ordinal > replicas && slot.pod != nullptr) slot.pod->Terminate();
  }
  replicas_ = replicas;
}

void StatefulSet::CopyFrom(const StatefulSet& original) {
  for (size_t i = 0; i < slots_.size(); ++i) {
    slots_[i].volume->Restore(*original.slots_[i].volume->Save());
    slots_[i].volume->Crash(rng_, disk::CrashMode::kRandomSectors);
  }
  incarnations_ = original.incarnations_;
  serving_cluster_ = original.serving_cluster_;
  last_key_ = original.last_key_;
  acknowledged_ = original.acknowledged_;
}

bool StatefulSet::IsHealthy() const {
  const raft::Core* const leader = Leader();
  const std::vector<Pod*> pods = Pods();
  return leader != nullptr && !acknowledged_.empty() && std::ssize(pods) == replicas_ &&
         leader->configuration_index() <= leader->commit() && !leader->configuration().IsJoint() &&
         std::ssize(leader->configuration().voters) == replicas_ &&
         leader->configuration().learners.empty() && std::ranges::all_of(pods, &Pod::IsReady);
}

bool StatefulSet::AwaitHealth() {
  const std::string what = std::to_string(replicas_) + " voters are ready in " + name_;
  world_.Await([this] { return IsHealthy(); }, what);
  CheckWrites(1);
  return world_.Await([this] { return IsHealthy(); }, what);
}

}  // namespace kvorum::pods
