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
constexpr store::FeatureLevel kOld = store::kMinimumLevel;
constexpr Micros kAWhile = 1'000'000;
constexpr Micros kSettled = 10'000'000;

std::string Ask(TestGroup& group, uint64_t node, const std::string& line,
                PortKind kind = PortKind::kCluster) {
  return Exchange(group, group.at(node), group.at(node).Connect(kind), line + "\r\n");
}

store::FeatureLevel LevelOf(TestGroup& group, uint64_t id) {
  return group.at(id).node().machine().feature_level();
}

// Node 3 holds the level back, or runs an older release.
void Hold(Config& config) { config.feature_level_max = config.node_id == NodeId(3) ? kOld : 0; }
void Old(Config& config) {
  config.feature_level_known = config.node_id == NodeId(3) ? kOld : store::kFeatureLevel;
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
  EXPECT_TRUE(names.ends_with("feature-level-proposed feature-level serves ")) << names;
}

TEST(FeatureLevel, WaitsForTheLast) {
  for (const auto change : {Hold, Old}) {
    TestGroup group(3, change);
    const uint64_t leader = group.ElectLeader();
    group.Advance(kSettled);
    for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(LevelOf(group, id), kOld) << id;
    EXPECT_EQ(Ask(group, leader, "SET k v"), "+OK\r\n");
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
            "*2\r\n$17\r\nfeature-level-max\r\n$2\r\n13\r\n");
  EXPECT_EQ(Ask(group, 3, "CONFIG SET feature-level-max 0"), "+OK\r\n");
  group.Advance(kAWhile);
  EXPECT_EQ(LevelOf(group, leader), store::kFeatureLevel);
}

// A node takes back at once what it said before.
TEST(FeatureLevel, IsHeldAtRunTime) {
  TestGroup group(3, Hold);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  const uint64_t other = leader == 1 ? 2 : 1;
  const replica::Member& member = group.at(leader).node().member();
  EXPECT_EQ(member.FeatureOf(NodeId(other)), store::kFeatureLevel);
  EXPECT_EQ(Ask(group, other, "CONFIG SET feature-level-max 13"), "+OK\r\n");
  group.Advance(1'000);
  EXPECT_EQ(member.FeatureOf(NodeId(other)), kOld);
  EXPECT_EQ(Ask(group, 3, "CONFIG SET feature-level-max 0"), "+OK\r\n");
  group.Advance(2 * kAWhile);
  EXPECT_EQ(LevelOf(group, leader), kOld);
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
  EXPECT_EQ(Ask(group, leader, add), in_force + "does not say that it can" + advice);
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
  EXPECT_EQ(Ask(group, leader, "RAFT ADD 4 10.0.0.4:7004@17004 LEVEL 13"), "+OK\r\n");
}

TEST(FeatureLevel, IsShown) {
  TestGroup group(3, Hold);
  const uint64_t leader = group.ElectLeader();
  group.Advance(kAWhile);
  const std::string newest = ":" + std::to_string(store::kFeatureLevel) + "\r\n";
  EXPECT_NE(Ask(group, leader, "RAFT INFO")
                .find("$13\r\nfeature_level\r\n:13\r\n$23\r\nfeature_level_supported\r\n" + newest +
                      "$17\r\nfeature_level_max\r\n:0\r\n"),
            std::string::npos);
  EXPECT_NE(Ask(group, leader, "RAFT NODES").find("$17\r\nfeature_level_max\r\n" + newest),
            std::string::npos);
}

void HoldBelowMinimum(Config& config) {
  config.feature_level_max = config.node_id == NodeId(3) ? kOld - 1 : 0;
}

TEST(BelowTheMinimum, RequestsWaitForTheConversion) {
  TestGroup group(3, HoldBelowMinimum);
  group.Advance(kAWhile / 2);
  std::vector<TestClient*> clients;
  for (uint64_t id = 1; id <= 3; ++id) {
    clients.push_back(&group.at(id).Connect(PortKind::kProxy));
    EXPECT_EQ(Exchange(group, group.at(id), *clients.back(), "JSON.SET d $ 1\r\n"), "");
  }
  EXPECT_EQ(Ask(group, 3, "CONFIG SET feature-level-max 0"), "+OK\r\n");
  group.Advance(kAWhile);
  for (uint64_t id = 1; id <= 3; ++id)
    EXPECT_EQ(Exchange(group, group.at(id), *clients[id - 1], ""), "+OK\r\n");
}

TEST(BelowTheMinimum, NoRequestIsServedAndEachNodeSaysWhy) {
  TestGroup group(3, HoldBelowMinimum);
  group.Advance(kAWhile / 2);
  const uint64_t leader = group.at(1).node().member().core().leader().value();
  for (uint64_t id = 1; id <= 3; ++id) {
    for (const std::string line :
         {"GET k", "SET k v", "EVAL 'return 1' 0", "MULTI\r\nSET k v\r\nEXEC", "ACL SETUSER u",
          "CONFIG SET maxmemory 1"}) {
      TestClient& client = group.at(id).Connect(PortKind::kProxy);
      std::string replies = Exchange(group, group.at(id), client, line + "\r\n");
      group.Advance(5 * kAWhile + 1'000);
      replies += Exchange(group, group.at(id), client, "");
      EXPECT_TRUE(replies.contains("-CLUSTERDOWN") &&
                  replies.contains("kvorum-tool upgrade finalize"))
          << id << line << replies;
    }
    const std::string info = Ask(group, id, "RAFT INFO");
    EXPECT_TRUE(info.contains("ready\r\n:0\r\n")) << info;
    EXPECT_TRUE(info.contains(id == 3 ? "level 1 is held" : "level 1 is too old")) << info;
    EXPECT_EQ(group.at(id).node().member().core().options().priority, id == leader ? 100 : 0);
  }
  EXPECT_EQ(group.at(leader).node().member().core().log().last_index(), Index(1));
}

TEST(FeatureLevel, RulesForCategoriesWithoutCommandsAreKeptFromLevel14) {
  TestGroup group(3, Hold);
  const uint64_t follower = group.ElectLeader() % 3 + 1;
  const auto rules = [&] {
    group.Advance(kAWhile);
    Ask(group, follower, "ACL SETUSER u +@all -@timeseries -@json -@array '(+@cms)'");
    group.Advance(kAWhile);
    return Ask(group, follower, "ACL LIST");
  };
  EXPECT_TRUE(rules().ends_with("+@all -@json (resetchannels -@all)\r\n"));
  EXPECT_EQ(Ask(group, 3, "CONFIG SET feature-level-max 0"), "+OK\r\n");
  const std::string kept = rules();
  EXPECT_TRUE(kept.contains("+@all -@timeseries -@json -@array (") && kept.ends_with("+@cms)\r\n"))
      << kept;
}

}  // namespace
}  // namespace kvorum::server
