// SPDX-License-Identifier: Apache-2.0
//
// The scripted fault scenarios, by number. scenarios.md has the list.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tests/sim/lab.h"

namespace kvorum::sim {

struct Scenario {
  int number;
  const char* what;
  void (*run)(Lab& lab);
};

std::span<const Scenario> ElectionScenarios();
std::span<const Scenario> ReplicationScenarios();
std::span<const Scenario> SnapshotScenarios();
std::span<const Scenario> StorageScenarios();
std::span<const Scenario> ClientScenarios();  // time and client semantics
std::span<const Scenario> CaptureScenarios();
std::span<const Scenario> SearchScenarios();
std::span<const Scenario> GroupScenarios();
std::span<const Scenario> LeaseScenarios();
std::span<const Scenario> ConfirmationScenarios();
std::span<const Scenario> LogScenarios();
std::span<const Scenario> DistanceScenarios();
std::span<const Scenario> MembershipScenarios();
std::span<const Scenario> MemoryScenarios();
std::span<const Scenario> MigrationScenarios();
std::span<const Scenario> PipelineScenarios();
std::span<const Scenario> ReadScenarios();
std::span<const Scenario> ReplicaScenarios();
std::span<const Scenario> ShardScenarios();
std::span<const Scenario> SubscriberScenarios();
std::span<const Scenario> UpgradeScenarios();
std::span<const Scenario> TimeScenarios();
std::span<const Scenario> TimeoutScenarios();
std::span<const Scenario> WaitingScenarios();
std::span<const Scenario> SlowScenarios();
std::span<const Scenario> UserScenarios();
std::span<const Scenario> WorkScenarios();

// All of them, by number.
std::vector<Scenario> AllScenarios();

}  // namespace kvorum::sim
