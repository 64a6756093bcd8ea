// SPDX-License-Identifier: Apache-2.0
#include "tests/pods/stateful_set.h"

#include <algorithm>
#include <cstdio>

#include "server/commands/diagnosis.h"
#include "server/config/cluster_nodes.h"

namespace kvorum::pods {
namespace {

constexpr Micros kSecond = 1'000'000;
constexpr Micros kTickUs = 10'000;
constexpr Micros kDialEveryUs = 100'000;
constexpr Micros kWriteEveryUs = 200'000;
constexpr Micros kDnsCacheUs = 30 * kSecond;
constexpr Micros kHealPatienceUs = 200 * kSecond;
constexpr uint16_t kPortBelowFirst = 7000;

server::NodeAddress AddressOf(int ordinal, NodeId id = {}) {
  const auto port = static_cast<uint16_t>(kPortBelowFirst + ordinal);
  return {id, "pod-" + std::to_string(ordinal), port, static_cast<uint16_t>(port + 10'000)};
}

}  // namespace

server::Config ConfigOf(int ordinal) {
  server::Config config;
  config.auto_id = true;
  config.node_address = AddressOf(ordinal);
  config.port = config.node_address->port;
  for (int i = 1; i <= kSeeds; ++i)
    config.cluster_nodes.push_back(AddressOf(i, NodeId(static_cast<uint64_t>(i))));
  for (int i = kSeeds + 1; i <= kMostPods; ++i) config.extra_nodes.push_back(AddressOf(i));
  config.forget_after_s = 8;
  config.cluster_secrets = {"of the simulation, long enough"};
  config.wal_segment_bytes = 64 << 10;
  config.min_free_disk_bytes = 0;
  // So that new nodes get a snapshot in some runs, and the whole log in others.
  config.snapshot_log_bytes = 8 << 10;
  config.snapshot_log_percentage = 0;
  config.keep_log_bytes = 1 << 10;
  return config;
}

void StatefulSet::Trace(const std::string& line) const {
  if (trace_) std::printf("%9.2f s  %s\n", static_cast<double>(now_us_) / kSecond, line.c_str());
}

void StatefulSet::Fail(const std::string& what) {
  if (failure_.empty()) failure_ = what;
  Trace("FAILED: " + what);
}

// ---- the network --------------------------------------------------------------------------------

bool StatefulSet::Reaches(const Pod& from, const Pod& to) const {
  const auto isolated = [this](const Pod& pod) {
    return slots_[static_cast<size_t>(pod.ordinal() - 1)].isolated_until > now_us_;
  };
  return !to.ended() && !isolated(from) && !isolated(to);
}

std::optional<Pod*> StatefulSet::Resolve(const Pod& from, const server::NodeAddress& address) {
  const int ordinal = address.port - kPortBelowFirst;
  const Slot& slot = At(ordinal);
  const bool stale = now_us_ < slot.stale_until[static_cast<size_t>(from.ordinal())];
  if (stale ? slot.was_absent : ordinal > replicas_ && slot.pod == nullptr) return std::nullopt;
  Pod* const pod = stale ? slot.deleted.get() : slot.pod.get();
  return pod != nullptr && Reaches(from, *pod) ? pod : nullptr;
}

void StatefulSet::ChangeAddress(Slot& slot, bool was_absent) {
  slot.was_absent = was_absent;
  for (Micros& until : slot.stale_until)
    until = now_us_ + (rng_.OneIn(1, 2) ? 0 : rng_.Between(0, kDnsCacheUs));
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
  const auto [known, is_new] =
      incarnations_.try_emplace({pod.config().cluster_id, pod.config().node_id}, incarnation);
  figures_.new_ids += is_new ? 1 : 0;
  const std::string name = "node " + std::to_string(pod.config().node_id.value());
  Trace("pod " + std::to_string(pod.ordinal()) + " runs as " + name + " of cluster " +
        disk::Hex16(pod.config().cluster_id));
  if (known->second != incarnation) Fail(name + " has a second data directory");
}

void StatefulSet::Kill(std::unique_ptr<Pod>& pod) {
  if (pod == nullptr) return;
  for (Pod* const other : Pods()) pod->Unlink(*other);
  pod.reset();
}

void StatefulSet::Supervise(int ordinal) {
  Slot& slot = At(ordinal);
  if (slot.deleted != nullptr && (slot.deleted->ended() || now_us_ >= slot.deleted_until))
    Kill(slot.deleted);
  if (slot.pod != nullptr && slot.pod->ended()) {
    Kill(slot.pod);
    slot.volume->Crash(rng_, disk::CrashMode::kRandomSectors);
    slot.start_at = now_us_ + rng_.Between(0, rng_.OneIn(1, 8) ? 15 * kSecond : 2 * kSecond);
  }
  if (slot.pod != nullptr || ordinal > replicas_ || now_us_ < slot.start_at) return;
  slot.volume->Resume();
  // A crash at some step of getting an id.
  if (rng_.OneIn(1, 5)) slot.volume->StopAtChange(1 + rng_.Below(60));
  slot.pod = std::make_unique<Pod>(*this, ordinal, slot.volume);
}

void StatefulSet::Step() {
  now_us_ += kTickUs;
  for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) Supervise(ordinal);
  for (Pod* const pod : Pods()) {
    if (now_us_ % kDialEveryUs == 0) pod->Dial();
    pod->Tick();
  }
  if (now_us_ % kWriteEveryUs == 0) Write();
}

void StatefulSet::RunFor(Micros length) {
  for (const Micros until = now_us_ + length; now_us_ < until && failure_.empty();) Step();
}

void StatefulSet::Await(const std::function<bool()>& condition, const std::string& what) {
  for (const Micros until = now_us_ + kHealPatienceUs; now_us_ < until && failure_.empty();) {
    if (condition()) return;
    RunFor(kDialEveryUs);
  }
  std::string states;
  for (const Pod* const pod : Pods()) states += "\n  " + pod->State();
  Fail("still not: " + what + states);
}

// ---- the client ---------------------------------------------------------------------------------

void StatefulSet::Write() {
  const std::vector<Pod*> pods = Pods();
  Pod* const pod = pods.empty() ? nullptr : pods[rng_.Below(pods.size())];
  if (pod == nullptr || pod->node() == nullptr) return;
  const uint64_t key = ++last_key_;
  pod->Send("SADD written " + std::to_string(key),
            [this, key, cluster = pod->config().cluster_id](const std::string& reply) {
              if (!reply.starts_with(':')) return;
              ++figures_.writes;
              acknowledged_.push_back(key);
              if (serving_cluster_ != 0 && serving_cluster_ != cluster)
                Fail("a second cluster has acknowledged a write");
              serving_cluster_ = cluster;
            });
}

void StatefulSet::CheckWrites() {
  if (!failure_.empty()) return;
  std::string command = "SMISMEMBER written";
  for (const uint64_t key : acknowledged_) command += " " + std::to_string(key);
  const auto reply = std::make_shared<std::string>();
  Await(
      [&] {
        Pod* const pod = At(1).pod.get();
        if (pod != nullptr && pod->node() != nullptr)
          pod->Send(command, [reply](const std::string& bytes) { *reply = bytes; });
        return reply->starts_with('*');
      },
      "the writes are read");
  if (reply->find(":0") != std::string::npos) Fail("an acknowledged write is lost");
}

// ---- faults -------------------------------------------------------------------------------------

const raft::Core* StatefulSet::Leader() const {
  const raft::Core* leader = nullptr;
  for (const Pod* const pod : Pods()) {
    if (pod->node() == nullptr || !pod->node()->member().Serves()) continue;
    const raft::Core& core = pod->node()->member().core();
    if (leader == nullptr || core.term() > leader->term()) leader = &core;
  }
  return leader;
}

// A majority of the volumes must remain.
bool StatefulSet::MayLoseVolume() const {
  if (!lost_a_volume_) return true;
  const raft::Core* const leader = Leader();
  if (leader == nullptr || leader->configuration_index() > leader->commit()) return false;
  const raft::Configuration& members = leader->configuration();
  const auto has_volume = [this](NodeId id) {
    return std::ranges::any_of(slots_, [id](const Slot& slot) {
      return slot.pod != nullptr && slot.pod->node() != nullptr && slot.pod->config().node_id == id;
    });
  };
  return !members.IsJoint() && members.voters.size() >= kSeeds &&
         std::ranges::all_of(members.Members(), has_volume);
}

void StatefulSet::LoseVolume(int ordinal, bool lingers) {
  Trace("pod " + std::to_string(ordinal) + " loses its volume" + (lingers ? ", and lives on" : ""));
  Slot& slot = At(ordinal);
  lost_a_volume_ = true;
  ++figures_.lost_volumes;
  Kill(slot.deleted);
  if (lingers && slot.pod != nullptr) {
    ++figures_.lingering_pods;
    slot.deleted = std::move(slot.pod);
    slot.deleted_until = now_us_ + rng_.Between(0, 60 * kSecond);
  }
  Kill(slot.pod);
  slot.volume = std::make_shared<disk::MemoryFiles>();
  ChangeAddress(slot, /*was_absent=*/false);
}

void StatefulSet::Scale(int replicas) {
  Trace("replicas: " + std::to_string(replicas));
  for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) {
    Slot& slot = At(ordinal);
    if (ordinal > replicas_ && ordinal <= replicas) ChangeAddress(slot, /*was_absent=*/true);
    if (ordinal > replicas && slot.pod != nullptr) slot.pod->Terminate();
  }
  replicas_ = replicas;
}

void StatefulSet::InjectFault() {
  const int ordinal = static_cast<int>(rng_.Between(1, replicas_));
  Slot& slot = At(ordinal);
  const uint64_t kind = rng_.Below(6);
  if (kind < 2) {
    if (MayLoseVolume()) LoseVolume(ordinal, /*lingers=*/kind == 0);
  } else if (kind == 2) {
    Scale(replicas_ == kSeeds ? kMostPods : kSeeds);
  } else if (kind == 3) {
    slot.isolated_until = now_us_ + rng_.Between(0, 15 * kSecond);
  } else if (kind == 4 && slot.pod != nullptr) {
    slot.pod->Terminate();
  } else if (slot.pod != nullptr) {
    slot.volume->StopAtChange(1 + rng_.Below(10));
  }
}

// Of five, all seeds. Of three, two.
void StatefulSet::LoseMajority() {
  ++figures_.lost_majorities;
  const int spared = replicas_ == kSeeds ? static_cast<int>(rng_.Between(1, kSeeds)) : 0;
  for (int ordinal = 1; ordinal <= kSeeds; ++ordinal) {
    if (ordinal != spared) LoseVolume(ordinal, /*lingers=*/false);
  }
  RunFor(kSecond);
  const size_t before = acknowledged_.size();
  for (int ordinal = 1; ordinal <= replicas_; ++ordinal)
    At(ordinal).isolated_until = now_us_ + rng_.Between(0, 60 * kSecond);
  RunFor(2 * server::kAbsentAfterUs);
  if (acknowledged_.size() != before) Fail("a minority acknowledges writes");
}

bool StatefulSet::IsHealthy() const {
  const raft::Core* const leader = Leader();
  const std::vector<Pod*> pods = Pods();
  const auto ready = [](const Pod* pod) {
    return pod->node() != nullptr && !pod->terminating() && server::Diagnose(*pod->node()).ready();
  };
  return leader != nullptr && !acknowledged_.empty() && std::ssize(pods) == replicas_ &&
         leader->configuration_index() <= leader->commit() && !leader->configuration().IsJoint() &&
         std::ssize(leader->configuration().voters) == replicas_ &&
         leader->configuration().learners.empty() && std::ranges::all_of(pods, ready);
}

// A seed has bootstrapped with a deleted pod, just as the third seed gave up on that pod. The seed
// cannot tell this from a lost majority, so it must wait for the operator.
bool StatefulSet::BootstrapHasFailed() const {
  const auto incarnation_of = [](const Slot& slot) -> uint64_t {
    const auto file = disk::ReadNewNode(*slot.volume);
    return file.ok() && file.value() ? file.value()->incarnation : 0;
  };
  const auto is_alone = [&](const Slot& slot) {
    if (slot.pod == nullptr || slot.pod->node() == nullptr) return false;
    const auto& places = slot.pod->node()->member().core().configuration().addresses;
    const auto is_replaced = [&](const auto& one) {
      const uint64_t present = incarnation_of(slots_[one.first.value() - 1]);
      return present != 0 && present != server::ParsePlace(one.first, one.second)->incarnation;
    };
    return std::ranges::count_if(places, is_replaced) == kSeeds - 1;
  };
  return acknowledged_.empty() && incarnations_.size() < kSeeds &&
         std::ranges::any_of(slots_, is_alone);
}

std::string StatefulSet::Run() {
  replicas_ = rng_.OneIn(1, 2) ? kSeeds : kMostPods;
  for (Slot& slot : slots_) {
    slot.start_at = now_us_ + rng_.Between(0, 3 * kSecond);
    if (rng_.OneIn(1, 3)) ChangeAddress(slot, /*was_absent=*/true);
  }
  const auto proposes = [](const Pod* pod) {
    const auto file = disk::ReadNewNode(pod->volume());
    return pod->node() != nullptr || (file.ok() && file.value() && !file.value()->founders.empty());
  };
  Await([&] { return std::ranges::any_of(Pods(), proposes); }, "a seed proposes to bootstrap");
  if (rng_.OneIn(1, 2)) {
    RunFor(rng_.Between(0, 500'000));
    LoseVolume(static_cast<int>(rng_.Between(1, kSeeds)), /*lingers=*/rng_.OneIn(3, 4));
  }
  for (int faults = static_cast<int>(rng_.Between(0, 12)); faults > 0; --faults) {
    RunFor(rng_.Between(0, rng_.OneIn(1, 2) ? kSecond : 15 * kSecond));
    InjectFault();
  }
  for (const int replicas : {kMostPods, kSeeds}) {
    Scale(replicas);
    Await([this] { return IsHealthy() || BootstrapHasFailed(); },
          std::to_string(replicas) + " voters are ready");
    if (BootstrapHasFailed()) {
      ++figures_.failed_bootstraps;
      break;
    }
    CheckWrites();
    if (!failure_.empty() || !rng_.OneIn(1, 8)) continue;
    LoseMajority();
    break;
  }
  return failure_;
}

}  // namespace kvorum::pods
