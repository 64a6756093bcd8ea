// SPDX-License-Identifier: Apache-2.0
//
// The feature level of a group: how nodes tell theirs, when it rises, and what clients notice.
#include <gtest/gtest.h>

#include <span>
#include <string>
#include <vector>

#include "server/commands/families.h"
#include "store/command/opcode.h"
#include "tests/server/node_fixture.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

constexpr const char* kSyntax = "-ERR syntax error\r\n";
constexpr Micros kAWhile = 1'000'000;
// By then, a node no longer expects the first level to rise.
constexpr Micros kSettled = 10'000'000;

std::string Ask(TestGroup& group, uint64_t node, const std::string& line,
                PortKind kind = PortKind::kCluster) {
  return Exchange(group, group.at(node), group.at(node).Connect(kind), line + "\r\n");
}

store::FeatureLevel LevelOf(TestGroup& group, uint64_t id) {
  return group.at(id).node().machine().feature_level();
}

// Node 3 holds the level back, or runs an older release.
void Hold(Config& config) { config.feature_level_max = config.node_id == NodeId(3) ? 1 : 0; }
void Old(Config& config) {
  config.feature_level_known = config.node_id == NodeId(3) ? 1 : store::kFeatureLevel;
}

// A write that came with the newest level. It is refused before it is executed, so it needs no
// state machine that knows it.
constexpr store::CommandRow kNewerRows[] = {{.name = "newer",
                                             .opcode = store::Opcode{store::kOpcodeEnd},
                                             .level = store::kFeatureLevel,
                                             .arity = 2,
                                             .route = store::Route::kWrite,
                                             .effect = store::Effect::kNone,
                                             .flags = store::kFlagWrite,
                                             .keys = {1, 1, 1},
                                             .docs = {"Is new.", "9.9.9", "generic", "O(1)"},
                                             .handler = [](store::Call&) {}}};
static_assert(store::ValidRows(kNewerRows));

TEST(FeatureLevel, IsRaisedByItself) {
  TestGroup group(3);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(LevelOf(group, id), store::kFeatureLevel) << id;
  EXPECT_EQ(Ask(group, leader, "SET k v\r\nSET k w IFEQ v\r\nGET k"), "+OK\r\n+OK\r\n$1\r\nw\r\n");
  std::string names;
  for (const EventLog::Recorded& one : group.at(leader).node().events().recent()) {
    names += std::string(one.event.name) + " ";
  }
  EXPECT_TRUE(names.ends_with("serves feature-level-proposed feature-level ")) << names;
}

TEST(FeatureLevel, WaitsForTheLast) {
  for (const auto change : {Hold, Old}) {
    TestGroup group(3, change);
    const uint64_t leader = group.ElectLeader();
    group.Advance(kSettled);
    for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(LevelOf(group, id), 1) << id;
    EXPECT_EQ(Ask(group, leader, "SET k w IFEQ v"), kSyntax);
    const Index before = group.at(leader).node().member().core().log().last_index();
    Ask(group, leader, "SET k w IFEQ v");
    EXPECT_EQ(group.at(leader).node().member().core().log().last_index(), before);
  }
}

// An older node could not read the opcode. So the command must not reach the log.
TEST(FeatureLevel, ANewerWriteIsRefusedBeforeItIsProposed) {
  std::vector<std::span<const store::CommandRow>> families(LocalFamilies().begin(),
                                                           LocalFamilies().end());
  families.emplace_back(kNewerRows);
  TestGroup group(3, Old, families);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kSettled);
  const std::string unknown =
      "-ERR unknown command 'newer', with args beginning with: 'k' (it needs feature level " +
      std::to_string(kNewerRows[0].level) + ", and the upgrade is held or unfinished)\r\n";
  const raft::Log& log = group.at(leader).node().member().core().log();
  const Index before = log.last_index();
  EXPECT_EQ(Ask(group, leader, "newer k"), unknown);
  EXPECT_EQ(
      Ask(group, leader, "MULTI\r\nnewer k\r\nEXEC"),
      "+OK\r\n" + unknown + "-EXECABORT Transaction discarded because of previous errors.\r\n");
  EXPECT_EQ(Ask(group, leader == 1 ? 2 : 1, "newer k", PortKind::kProxy), unknown);
  EXPECT_EQ(log.last_index(), before);
}

TEST(FeatureLevel, IsLetGoAtRunTime) {
  TestGroup group(3, Hold);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  EXPECT_EQ(Ask(group, 3, "CONFIG GET feature-level-max"),
            "*2\r\n$17\r\nfeature-level-max\r\n$1\r\n1\r\n");
  EXPECT_EQ(Ask(group, 3, "CONFIG SET feature-level-max 0"), "+OK\r\n");
  group.Advance(kAWhile);
  EXPECT_EQ(LevelOf(group, leader), store::kFeatureLevel);
}

// A node takes back at once what it said before.
TEST(FeatureLevel, IsHeldAtRunTime) {
  TestGroup group(3, Hold);
  const uint64_t leader = group.ElectLeader();
  // Until then, the other nodes hold requests for a raise.
  group.Advance(Micros{group.at(leader).config().election_park_timeout_ms} * 1000);
  const uint64_t other = leader == 1 ? 2 : 1;
  const replica::Member& member = group.at(leader).node().member();
  EXPECT_EQ(member.FeatureOf(NodeId(other)), store::kFeatureLevel);
  EXPECT_EQ(Ask(group, other, "CONFIG SET feature-level-max 1"), "+OK\r\n");
  group.Advance(1'000);
  EXPECT_EQ(member.FeatureOf(NodeId(other)), 1);
  EXPECT_EQ(Ask(group, 3, "CONFIG SET feature-level-max 0"), "+OK\r\n");
  group.Advance(2 * kAWhile);
  EXPECT_EQ(LevelOf(group, leader), 1);
}

TEST(FeatureLevel, ANewClusterHoldsNewerCommandsUntilItsLevelRises) {
  TestGroup group(3, Hold);
  const uint64_t leader = group.ElectLeader();
  const uint64_t follower = leader == 1 ? 2 : 1;
  EXPECT_EQ(LevelOf(group, follower), 1);
  TestNode& node = group.at(follower);
  TestClient& direct = node.Connect(PortKind::kCluster);
  TestClient& proxy = node.Connect(PortKind::kProxy);
  EXPECT_EQ(Exchange(group, node, direct, "SET k w IFEQ v\r\nSET k w IFEQ\r\n"), "");
  EXPECT_EQ(Exchange(group, node, proxy, "SET k w IFEQ v\r\n"), "");
  EXPECT_EQ(Ask(group, 3, "CONFIG SET feature-level-max 0"), "+OK\r\n");
  group.Advance(kAWhile);
  const std::string replies = Exchange(group, node, direct, "");
  EXPECT_TRUE(replies.starts_with("-MOVED") && replies.ends_with(kSyntax)) << replies;
  EXPECT_EQ(Exchange(group, node, proxy, ""), "$-1\r\n");
}

TEST(FeatureLevel, OlderNodesAreNotTakenIn) {
  TestGroup group(3);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  const std::string add = "RAFT ADD 4 10.0.0.4:7004@17004";
  const std::string newest = std::to_string(store::kFeatureLevel);
  const std::string in_force = "-ERR feature level " + newest + " is in force, which Kvorum " +
                               std::string(store::ReleaseOf(store::kFeatureLevel)) +
                               " and newer can do; node 4 ";
  const std::string advice =
      ": start it with a newer release (by hand: RAFT ADD id address LEVEL " + newest + ")\r\n";
  EXPECT_EQ(Ask(group, leader, add),
            in_force + "does not say that it can, as older releases do not" + advice);
  EXPECT_EQ(Ask(group, leader, add + " LEVEL 1"), in_force + "can do level 1 at most" + advice);
  EXPECT_NE(group.at(leader).logged().back().find("a node is not taken in"), std::string::npos);
  EXPECT_EQ(Ask(group, leader, add + " LEVEL x"),
            "-ERR value is not an integer or out of range\r\n");
  EXPECT_EQ(Ask(group, leader, add + " STEP 2"), kSyntax);
  EXPECT_EQ(Ask(group, leader, add + " LEVEL " + newest), "+OK\r\n");
}

TEST(FeatureLevel, AndTheyAreBeforeIt) {
  TestGroup group(3, Hold);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  EXPECT_EQ(Ask(group, leader, "RAFT ADD 4 10.0.0.4:7004@17004"), "+OK\r\n");
}

TEST(FeatureLevel, IsShown) {
  TestGroup group(3, Hold);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  const std::string newest = ":" + std::to_string(store::kFeatureLevel) + "\r\n";
  EXPECT_NE(Ask(group, leader, "RAFT INFO")
                .find("$13\r\nfeature_level\r\n:1\r\n$23\r\nfeature_level_supported\r\n" + newest +
                      "$17\r\nfeature_level_max\r\n:0\r\n"),
            std::string::npos);
  EXPECT_NE(Ask(group, leader, "RAFT NODES").find("$17\r\nfeature_level_max\r\n" + newest),
            std::string::npos);
}

class BelowNewCommands : public ThreeNodes {
 protected:
  BelowNewCommands()
      : ThreeNodes(
            [](Config& config) { config.feature_level_max = store::kNewCommandsLevel - 1; }) {}
};

TEST_F(BelowNewCommands, ATransactionWithOneIsAbortedAtEveryNode) {
  for (const uint64_t id : {leader, follower}) {
    const std::string replies = At(id).Patiently("MULTI\nINCR n\nDELEX k\nEXEC\nEXISTS n");
    EXPECT_NE(replies.find("-EXECABORT"), std::string::npos) << id;
    EXPECT_TRUE(replies.ends_with(":0\r\n")) << id;
  }
}

TEST_F(BelowNewCommands, AScriptIsJudgedAsOlderNodesJudgeIt) {
  const Client client = At(leader);
  (void)client.Patiently("ACL SETUSER writer on nopass %W~* +@all\nAUTH writer any");
  EXPECT_EQ(client.Patiently("EVAL \"return redis.pcall('SET', 'k', 1, 'IFNE', 2).err\" 0"),
            "$16\r\nERR syntax error\r\n");
}

}  // namespace
}  // namespace kvorum::server
