// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/message_level.h"

#include <gtest/gtest.h>

#include "tests/sim/network.h"
#include "tests/sim/world.h"

namespace kvorum::sim {
namespace {

TEST(LowestLevel, DependsOnOptionalFields) {
  EXPECT_EQ(LowestLevelToDecode(raft::Message(raft::SpaceQuery{})), 13);
  EXPECT_EQ(LowestLevelToDecode(raft::Message(raft::SpaceQuery{.wanted_bytes = 1})), 14);
  EXPECT_EQ(LowestLevelToDecode(raft::Message(raft::SpaceReport{.cuttable_bytes = 1})), 14);
}

TEST(LowestLevel, ARunFailsIfTheReceiverSupportsLess) {
  for (const Release release : {Release::kOld, Release::kHeld}) {
    Plan plan = Plan::Calm(1, 3);
    plan.release = release;
    World world(plan);
    world.network().Inject(NodeId(1), NodeId(2),
                           raft::Message(raft::SpaceQuery{.term = Term(1), .wanted_bytes = 1}),
                           1'000'000);
    const Report report = world.Run();
    EXPECT_EQ(report.ok, release == Release::kHeld) << report.failure;
    EXPECT_EQ(report.failure.find("cannot decode") == std::string::npos, report.ok);
  }
}

}  // namespace
}  // namespace kvorum::sim
