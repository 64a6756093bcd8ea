// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/scenario.h"

#include <algorithm>

namespace kvorum::sim {

std::vector<Scenario> AllScenarios() {
  std::vector<Scenario> all;
  for (const std::span<const Scenario> group :
       {GroupScenarios(),    ElectionScenarios(),   ReplicationScenarios(), SnapshotScenarios(),
        StorageScenarios(),  ClientScenarios(),     LeaseScenarios(),       ConfirmationScenarios(),
        DistanceScenarios(), MembershipScenarios(), ReadScenarios(),        UpgradeScenarios(),
        TimeScenarios(),     WaitingScenarios(),    WorkScenarios(),        UserScenarios(),
        ReplicaScenarios(),  PipelineScenarios(),   TimeoutScenarios(),     ShardScenarios(),
        LogScenarios(),      SlowScenarios(),       MigrationScenarios(),   MemoryScenarios(),
        CaptureScenarios(),  SubscriberScenarios(), SearchScenarios()}) {
    all.insert(all.end(), group.begin(), group.end());
  }
  std::sort(all.begin(), all.end(),
            [](const Scenario& a, const Scenario& b) { return a.number < b.number; });
  return all;
}

}  // namespace kvorum::sim
