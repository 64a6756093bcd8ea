// SPDX-License-Identifier: Apache-2.0
//
// A Kubernetes cluster in virtual time: its namespaces, their DNS, and the verdict of one run.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>

#include "base/rng.h"
#include "tests/pods/stateful_set.h"

namespace kvorum::pods {

inline constexpr Micros kSecond = 1'000'000;
inline constexpr Micros kDnsCacheUs = 30 * kSecond;

// How often each kind of event has happened, over all runs.
using Figures = std::map<std::string, uint64_t>;

class World {
 public:
  World(uint64_t seed, bool trace, Figures& figures)
      : rng_(seed), trace_(trace), figures_(figures) {}

  [[nodiscard]] Now now() const { return {now_us_, 1'700'000'000'000 + now_us_ / 1000}; }
  [[nodiscard]] Rng& rng() { return rng_; }
  // The first one, or "".
  [[nodiscard]] const std::string& failure() const { return failure_; }

  // A new StatefulSet, with no replicas yet. All have the same cluster secret.
  StatefulSet& Install(const Chart& chart);
  // Runs after the pods, in each tick.
  void EachTick(std::function<void()> step) { step_ = std::move(step); }
  void Delete(const StatefulSet& set);
  // Nothing: the name does not resolve. Null: nobody answers there.
  [[nodiscard]] std::optional<Pod*> Resolve(const Pod& from, const server::NodeAddress& address);

  void RunFor(Micros length);
  // False: the run has failed.
  bool Await(const std::function<bool()>& condition, const std::string& what);

  void Count(const std::string& event) { ++figures_[event]; }
  void Trace(const std::string& line) const;
  void Fail(const std::string& what);

 private:
  Rng rng_;
  bool trace_;
  Figures& figures_;
  Micros now_us_ = kSecond;
  std::string failure_;
  int installed_ = 0;
  std::list<StatefulSet> sets_;
  std::function<void()> step_;
};

// The kinds of runs.
void RunFaults(World& world);
void RunOperations(World& world);
void RunCrashPoints(World& world);
void RunShards(World& world);

}  // namespace kvorum::pods
