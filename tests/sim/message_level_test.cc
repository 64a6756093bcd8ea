// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/message_level.h"

#include <gtest/gtest.h>

#include <set>

#include "server/node/session/login.h"
#include "store/command/opcode.h"
#include "tests/sim/network.h"
#include "tests/sim/world.h"

namespace kvorum::sim {
namespace {

TEST(LowestLevel, DependsOnOptionalFields) {
  EXPECT_EQ(LowestLevelToDecode(raft::Message(raft::Heartbeat{})), 1);
  EXPECT_EQ(LowestLevelToDecode(raft::Message(raft::Heartbeat{.lease_us = 1})), 9);
  EXPECT_EQ(LowestLevelToDecode(raft::Message(raft::HeartbeatReply{.lease_until = 1})), 9);
  EXPECT_EQ(LowestLevelToDecode(server::Busy{}), 1);
  EXPECT_EQ(LowestLevelToDecode(server::Busy{.term = Term(1)}), 3);
  EXPECT_EQ(LowestLevelToDecode(server::GroupNews{}), 8);
  EXPECT_EQ(LowestLevelToDecode(server::GroupNews{.report = server::HostReport{}}), 9);
  EXPECT_EQ(LowestLevelToDecode(server::RelayLeft{.recall = true}), 9);
  EXPECT_EQ(LowestLevelToDecode(server::Published{.far_event = true}), 9);
  const server::RelayedReply blocked{.state = server::VisitState::kBlocked};
  EXPECT_EQ(LowestLevelToDecode(server::RelayReplies{{blocked}}), 9);
}

TEST(LowestLevel, DependsOnEveryRelayedCommand) {
  const auto level_with = [](const server::ForwardedCommand& command) {
    return LowestLevelToDecode(
        server::Relayed{{.commands = {{}, command, {}}, .has_logins = true}});
  };
  EXPECT_EQ(level_with({.form = store::Opcode::kExec}), 8);
  EXPECT_EQ(level_with({.form = store::Opcode::kMergeShared}), 9);
  EXPECT_EQ(level_with({.token = Index(1)}), 9);
  EXPECT_EQ(level_with({.login = server::Login{.name = "app", .far = true}.Encode()}), 9);
}

TEST(LowestLevel, ARunFailsIfTheReceiverSupportsLess) {
  for (const store::FeatureLevel level : {store::kGroupsLevel, store::kFencedRelayLevel}) {
    Plan plan = Plan::Calm(1, 3);
    plan.release = Release::kOld;
    plan.old_level = level;
    World world(plan);
    world.network().Inject(NodeId(1), NodeId(2), server::SilentNodes{}, 1'000'000);
    const Report report = world.Run();
    EXPECT_EQ(report.ok, level == store::kFencedRelayLevel) << report.failure;
    EXPECT_EQ(report.failure.find("cannot decode") == std::string::npos, report.ok);
  }
}

TEST(LowestLevel, ShardedPlansUpgradeFromBothReleasesWithShards) {
  std::set<int> levels;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    if (const Plan plan = Plan::Growing(seed); plan.upgrades) levels.insert(plan.old_level);
  }
  EXPECT_EQ(levels, (std::set{8, 9}));
}

}  // namespace
}  // namespace kvorum::sim
