// SPDX-License-Identifier: Apache-2.0
//
// What Kubernetes does to the pods of the Helm chart, in virtual time: it starts them, restarts
// them, scales, loses volumes, leaves deleted pods running, and answers DNS queries from a cache.
// A client writes all the time. A run depends only on its seed, and checks that
//
// - only one cluster id acknowledges writes, also when a majority of the volumes is lost
// - an id belongs to one data directory
// - otherwise the cluster heals, grows and shrinks by itself, and has every acknowledged write.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "tests/pods/pod.h"

namespace kvorum::pods {

inline constexpr int kSeeds = 3;
inline constexpr int kMostPods = 5;

server::Config ConfigOf(int ordinal);

class StatefulSet {
 public:
  struct Figures {
    uint64_t writes = 0;
    uint64_t lost_volumes = 0;
    uint64_t lost_majorities = 0;
    uint64_t failed_bootstraps = 0;
    uint64_t lingering_pods = 0;
    uint64_t new_ids = 0;
  };

  StatefulSet(uint64_t seed, bool trace, Figures& figures)
      : rng_(seed), trace_(trace), figures_(figures) {}

  // Returns the first failure, or "".
  std::string Run();

  // ---- for pods ---------------------------------------------------------------------------------
  [[nodiscard]] Now now() const { return {now_us_, 1'700'000'000'000 + now_us_ / 1000}; }
  [[nodiscard]] Rng& rng() { return rng_; }
  // Nothing: the name does not resolve. Null: nobody answers there.
  [[nodiscard]] std::optional<Pod*> Resolve(const Pod& from, const server::NodeAddress& address);
  [[nodiscard]] bool Reaches(const Pod& from, const Pod& to) const;
  void Started(const Pod& pod, uint64_t incarnation);
  void Trace(const std::string& line) const;
  void Fail(const std::string& what);

 private:
  struct Slot {
    std::shared_ptr<disk::MemoryFiles> volume = std::make_shared<disk::MemoryFiles>();
    std::unique_ptr<Pod> pod;
    std::unique_ptr<Pod> deleted;  // its predecessor, which still runs
    Micros deleted_until = 0;
    Micros start_at = 0;
    Micros isolated_until = 0;
    // By the ordinal of the observer: until then its DNS cache has the earlier answer.
    std::array<Micros, kMostPods + 1> stale_until{};
    bool was_absent = true;  // the earlier answer is "no such name"
  };

  void RunFor(Micros length);
  void Await(const std::function<bool()>& condition, const std::string& what);
  void Step();
  void Supervise(int ordinal);
  void Kill(std::unique_ptr<Pod>& pod);
  void ChangeAddress(Slot& slot, bool was_absent);
  void Write();
  void InjectFault();
  void Scale(int replicas);
  [[nodiscard]] bool MayLoseVolume() const;
  void LoseVolume(int ordinal, bool lingers);
  void LoseMajority();
  [[nodiscard]] bool IsHealthy() const;
  [[nodiscard]] bool BootstrapHasFailed() const;
  void CheckWrites();
  [[nodiscard]] std::vector<Pod*> Pods() const;
  [[nodiscard]] const raft::Core* Leader() const;
  Slot& At(int ordinal) { return slots_[static_cast<size_t>(ordinal - 1)]; }

  Rng rng_;
  bool trace_;
  Figures& figures_;
  Micros now_us_ = 1'000'000;
  int replicas_ = kSeeds;
  std::array<Slot, kMostPods> slots_;
  bool lost_a_volume_ = false;
  std::map<std::pair<uint64_t, NodeId>, uint64_t> incarnations_;  // by cluster and id
  uint64_t serving_cluster_ = 0;
  uint64_t last_key_ = 0;
  std::vector<uint64_t> acknowledged_;
  std::string failure_;
};

}  // namespace kvorum::pods
