// SPDX-License-Identifier: Apache-2.0
//
// A cache keeps the ages and counters of its keys through restarts.
#include <gtest/gtest.h>

#include <string>

#include "server/commands/diagnosis.h"
#include "tests/server/file_cluster.h"

namespace kvorum::server {
namespace {

class WarmCache : public testing::Test {
 protected:
  static constexpr Micros kPauseUs = 2'000'000;

  void Begin(const std::string& policy, FileCluster::Shape shape = {}) {
    cluster_ = std::make_unique<FileCluster>(
        shape, Values{{"maxmemory", "6000000"}, {"maxmemory-policy", policy}});
  }
  // Runs the Lua expression for the numbers `i` from 1 to `count`, and returns the sum.
  int Sum(const std::string& expression, int count, uint64_t node = 1) {
    const std::string reply =
        cluster().Ask(node, "EVAL \"local sum = 0 for i = 1, " + std::to_string(count) +
                                " do sum = sum + " + expression + " end return sum\" 0");
    EXPECT_TRUE(reply.starts_with(':')) << reply;
    world().Advance(200'000);
    return std::stoi(reply.substr(1));
  }
  int ForKeys(const std::string& command, const std::string& prefix, int count) {
    return Sum("redis.call('" + command + "', '" + prefix + "' .. i)", count);
  }
  void Store(const std::string& prefix, int count) {
    Sum("redis.call('SETNX', '" + prefix + "' .. i, ('v'):rep(1000))", count);
  }
  // The oldest keys are the only ones that anybody reads.
  void FillWithHotAndUnreadKeys() {
    Store("hot", 1000);
    for (int turn = 0; turn < 16; ++turn) {
      ForKeys("STRLEN", "hot", 1000);
      Store(std::to_string(turn) + "unread", 500);
    }
    ForKeys("STRLEN", "hot", 1000);
  }
  void StoreNewKeys(int turns) {
    for (int turn = 0; turn < turns; ++turn) Store(std::to_string(turn) + "new", 500);
  }
  void RestartEach() {
    for (uint64_t id = 1; id <= 3; ++id) {
      cluster().Restart(id);
      world().Advance(kPauseUs);
    }
  }
  [[nodiscard]] FileCluster& cluster() { return *cluster_; }
  [[nodiscard]] TestGroup& world() { return cluster_->world(); }

 private:
  std::unique_ptr<FileCluster> cluster_;
};

TEST_F(WarmCache, HotKeysAndIdleTimesSurviveARollingRestart) {
  Begin("allkeys-lru");
  FillWithHotAndUnreadKeys();
  cluster().Ask(2, "SAVE");
  const auto used_at = [this](uint64_t node) {
    return world().now().boot_us / 1'000'000 -
           std::stoi(cluster().Ask(node, "OBJECT IDLETIME 12unread1").substr(1));
  };
  const Micros before = used_at(1);
  RestartEach();
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_LE(std::abs(used_at(id) - before), 2) << id;
  StoreNewKeys(6);
  EXPECT_EQ(ForKeys("EXISTS", "hot", 1000), 1000);
}

TEST_F(WarmCache, CountersAndFingerprintsSurviveARollingRestart) {
  Begin("allkeys-lfu");
  FillWithHotAndUnreadKeys();
  Store("rare", 1);
  for (int i = 0; i < 4; ++i) ForKeys("STRLEN", "rare", 1);
  StoreNewKeys(3);
  ASSERT_LT(ForKeys("EXISTS", "0new", 100), 50);
  const std::string counter = cluster().Ask(1, "OBJECT FREQ rare1");
  ASSERT_NE(counter, ":0\r\n");
  for (uint64_t id = 1; id <= 3; ++id) cluster().Ask(id, "SAVE");
  RestartEach();
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster().Ask(id, "OBJECT FREQ rare1"), counter);
  Store("0new", 100);
  for (int turn = 0; turn < 10; ++turn) Store(std::to_string(turn) + "scanned", 200);
  EXPECT_EQ(ForKeys("EXISTS", "hot", 1000), 1000);
  EXPECT_GT(ForKeys("EXISTS", "0new", 100), 90);
}

TEST_F(WarmCache, ASingleNodeReplaysAllKeysAtOneAge) {
  Begin("allkeys-lru", {.nodes = 1});
  FillWithHotAndUnreadKeys();
  cluster().Restart(1);
  StoreNewKeys(3);
  EXPECT_GT(ForKeys("EXISTS", "hot", 1000), 600);
  EXPECT_FALSE(world().at(1).node().IsWarmingUp());
}

TEST_F(WarmCache, AnotherMemberContinuesWhenTheLeaderDies) {
  Begin("allkeys-lru");
  constexpr int kCounters = 100'000;
  Sum("redis.call('INCR', i)", kCounters);
  world().Advance(20'000'000);
  const uint64_t leader = world().ElectLeader();
  const uint64_t returning = leader % 3 + 1;
  cluster().Stop(returning);
  world().at(leader).SetLinkDelay(50'000);
  cluster().Start(returning);
  const Node& node = world().at(returning).node();
  for (int step = 0; step < 200 && !node.caught_up(); ++step) world().Advance(10'000);
  world().Advance(70'000);
  ASSERT_TRUE(node.caught_up() && node.IsWarmingUp());
  EXPECT_FALSE(Diagnose(node).ready());
  cluster().Stop(leader);
  world().Advance(2 * kPauseUs);
  EXPECT_FALSE(node.IsWarmingUp());
  EXPECT_EQ(Sum("math.min(redis.call('OBJECT', 'IDLETIME', i), 20)", kCounters, returning),
            20 * kCounters);
}

TEST_F(WarmCache, AMemberThatCatchesUpFromTheLogCopiesTheAges) {
  Begin("allkeys-lru");
  const uint64_t leader = world().ElectLeader();
  const uint64_t absent = leader % 3 + 1;
  Store("read", 1);
  world().Cut({NodeId(absent)});
  cluster().Ask(leader, "SET written v");
  world().Advance(20'000'000);
  cluster().Ask(leader, "GET read1");
  world().Advance(kPauseUs);
  world().Heal();
  world().Advance(kPauseUs);
  EXPECT_GE(std::stoi(cluster().Ask(absent, "OBJECT IDLETIME written").substr(1)), 22);
  EXPECT_LE(std::stoi(cluster().Ask(absent, "OBJECT IDLETIME read1").substr(1)), 6);
}

}  // namespace
}  // namespace kvorum::server
