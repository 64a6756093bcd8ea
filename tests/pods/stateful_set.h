// SPDX-License-Identifier: Apache-2.0
//
// The pods of one StatefulSet. Kubernetes starts and restarts them, leaves deleted pods running,
// and answers DNS queries from a cache. A client writes all the time. Every run checks that
//
// - only one cluster acknowledges writes, unless the run expects a fork
// - an id belongs to one data directory.
//
// The StatefulSets of a release with shards leave the client and the checks to that release.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/pods/pod.h"

namespace kvorum::pods {

class Release;

inline constexpr int kSeeds = 3;
inline constexpr int kMostPods = 5;

// The configuration of pods that start from now on.
struct Chart {
  bool auto_id =
      true;  // false: the ordinal is the id, and a pod after the seeds joins the one before
  int seeds = kSeeds;
  bool lists_extras = true;
  bool is_reliable = false;    // no random crashes at a start, and no stale DNS
  Release* release = nullptr;  // null: this is the only StatefulSet of its namespace
};

class StatefulSet {
 public:
  struct Slot {
    server::NodeAddress address;
    std::shared_ptr<disk::MemoryFiles> volume = std::make_shared<disk::MemoryFiles>();
    std::unique_ptr<Pod> pod;
    std::unique_ptr<Pod> deleted;  // its predecessor, which still runs
    Micros deleted_until = 0;
    Micros start_at = 0;
    uint64_t crash_at = 0;  // the next process ends at this change of its disk; 0: it does not
    Micros isolated_until = 0;
    // By the ordinal of the observer: until then its DNS cache has the earlier answer.
    std::array<Micros, kMostPods + 1> stale_until{};
    bool was_absent = true;  // the earlier answer is "no such name"
  };

  StatefulSet(World& world, std::string name, const Chart& chart);

  void Step();

  // ---- for runs ---------------------------------------------------------------------------------
  [[nodiscard]] Chart& chart() { return chart_; }
  [[nodiscard]] int replicas() const { return replicas_; }
  [[nodiscard]] const std::array<Slot, kMostPods>& slots() const { return slots_; }
  Slot& At(int ordinal) { return slots_[static_cast<size_t>(ordinal - 1)]; }
  void Scale(int replicas);
  // Until then, its pods reach only each other.
  void CutOff(Micros until) { cut_off_until_ = until; }
  void LoseVolume(int ordinal, bool lingers = false);
  // Takes crash-consistent copies of all volumes. They must have the writes acknowledged so far.
  void CopyFrom(const StatefulSet& original);
  // After a restore, another cluster id has the writes.
  void ExpectNewCluster() { serving_cluster_ = 0; }
  // Meanwhile, the writes of a cluster with one member are only counted.
  void ExpectFork(bool expected) { expects_fork_ = expected; }

  [[nodiscard]] size_t writes() const { return acknowledged_.size(); }
  [[nodiscard]] size_t fork_writes() const { return fork_writes_; }
  [[nodiscard]] size_t ids() const { return incarnations_.size(); }
  [[nodiscard]] std::vector<Pod*> Pods() const;
  [[nodiscard]] const raft::Core* Leader() const;
  // Every pod is a ready voter, and there is no other member.
  [[nodiscard]] bool IsHealthy() const;
  // Reads all acknowledged writes at that pod.
  void CheckWrites(int ordinal);
  // Both of these. False: the run has failed.
  bool AwaitHealth();

  // ---- for pods ---------------------------------------------------------------------------------
  [[nodiscard]] const server::NodeAddress& AddressOf(int ordinal) const {
    return slots_[static_cast<size_t>(ordinal - 1)].address;
  }
  [[nodiscard]] server::Config ConfigOf(int ordinal) const;
  // As World::Resolve.
  [[nodiscard]] std::optional<Pod*> Resolve(const Pod& from, int ordinal);
  [[nodiscard]] bool Reaches(const StatefulSet& other) const;
  [[nodiscard]] bool SharesNamespace(const StatefulSet& other) const {
    return this == &other || (chart_.release != nullptr && chart_.release == other.chart_.release);
  }
  void Started(const Pod& pod, uint64_t incarnation);

 private:
  [[nodiscard]] Micros now_us() const;
  void Supervise(int ordinal);
  static void Kill(std::unique_ptr<Pod>& pod);
  void ChangeAddress(Slot& slot, bool was_absent);
  void Write();

  World& world_;
  Rng& rng_;
  std::string name_;
  Chart chart_;
  int replicas_ = 0;
  Micros cut_off_until_ = 0;
  std::array<Slot, kMostPods> slots_;
  std::map<std::pair<uint64_t, NodeId>, uint64_t> incarnations_;  // by cluster and id
  uint64_t serving_cluster_ = 0;
  bool expects_fork_ = false;
  size_t fork_writes_ = 0;
  uint64_t last_key_ = 0;
  std::vector<uint64_t> acknowledged_;
};

}  // namespace kvorum::pods
