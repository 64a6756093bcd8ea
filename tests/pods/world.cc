// SPDX-License-Identifier: Apache-2.0
#include "tests/pods/world.h"

#include <cstdio>

namespace kvorum::pods {
namespace {

constexpr Micros kTickUs = 10'000;
constexpr Micros kHealPatienceUs = 200 * kSecond;

}  // namespace

StatefulSet& World::Install(const Chart& chart) {
  return sets_.emplace_back(*this, "ns" + std::to_string(++installed_), chart);
}

void World::Delete(const StatefulSet& set) {
  sets_.remove_if([&set](const StatefulSet& one) { return &one == &set; });
}

std::optional<Pod*> World::Resolve(const Pod& from, const server::NodeAddress& address) {
  for (StatefulSet& set : sets_) {
    for (int ordinal = 1; ordinal <= kMostPods; ++ordinal) {
      if (set.AddressOf(ordinal).host == address.host) return set.Resolve(from, ordinal);
    }
  }
  return std::nullopt;
}

void World::RunFor(Micros length) {
  for (const Micros until = now_us_ + length; now_us_ < until && failure_.empty();) {
    now_us_ += kTickUs;
    for (StatefulSet& set : sets_) set.Step();
    if (step_) step_();
  }
}

bool World::Await(const std::function<bool()>& condition, const std::string& what) {
  for (const Micros until = now_us_ + kHealPatienceUs; now_us_ < until && failure_.empty();) {
    if (condition()) return true;
    RunFor(10 * kTickUs);
  }
  std::string states;
  for (const StatefulSet& set : sets_) {
    for (const Pod* const pod : set.Pods()) states += "\n  " + pod->State();
  }
  Fail("still not: " + what + states);
  return false;
}

void World::Trace(const std::string& line) const {
  if (trace_ && failure_.empty())
    std::printf("%9.2f s  %s\n", static_cast<double>(now_us_) / kSecond, line.c_str());
}

void World::Fail(const std::string& what) {
  if (failure_.empty()) failure_ = what;
}

}  // namespace kvorum::pods
