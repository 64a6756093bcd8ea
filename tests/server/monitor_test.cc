// SPDX-License-Identifier: Apache-2.0
//
// MONITOR, as far as a script cannot show it. Its output is in tests/scripts/server/monitor.txt.
#include <gtest/gtest.h>

#include <string>

#include "server/node/push/notifications.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

TEST(Monitor, AClientThatDoesNotReadItsLinesIsClosed) {
  OneNode node([](Config& config) {
    config.output_soft_limit = 1000;
    config.output_hard_limit = 2000;
  });
  TestClient& monitor = node.Connect();
  TestClient& other = node.Connect();
  EXPECT_EQ(node.Send(monitor, "MONITOR\r\n"), "+OK\r\n");
  monitor.reads = false;
  const std::string set = "SET k " + std::string(100, 'x') + "\r\n";
  for (int i = 0; i < 10; ++i) EXPECT_EQ(node.Send(other, set), "+OK\r\n");
  EXPECT_FALSE(monitor.closed);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(node.Send(other, set), "+OK\r\n");
  EXPECT_TRUE(monitor.closed);
  EXPECT_TRUE(node.node().node().notifications().monitors().empty());
}

// The leader executes commands of a proxy port. The client's own node shows them.
TEST(Monitor, ShowsTheClientsOfItsOwnNode) {
  TestGroup group(3);
  const uint64_t leader = group.ElectLeader();
  TestNode& far = group.at(leader == 1 ? 2 : 1);
  TestClient& near_monitor = group.at(leader).Connect();
  TestClient& far_monitor = far.Connect();
  Exchange(group, group.at(leader), near_monitor, "MONITOR\r\n");
  Exchange(group, far, far_monitor, "MONITOR\r\n");
  Exchange(group, far, far.Connect(PortKind::kProxy), "SET k v\r\n");
  EXPECT_EQ(near_monitor.received, "");
  EXPECT_TRUE(far_monitor.received.ends_with("\"SET\" \"k\" \"v\"\r\n")) << far_monitor.received;
}

TEST(Monitor, ShowsWhatScriptsCall) {
  OneNode node;
  TestClient& monitor = node.Connect();
  TestClient& other = node.Connect();
  node.Send(monitor, "MONITOR\r\n");
  node.Send(other, "EVAL \"redis.call('SET', KEYS[1], 1) redis.call('PING')\" 1 k\r\n");
  for (const char* const line : {" [0 lua] \"SET\" \"k\" \"1\"\r\n", " [0 lua] \"PING\"\r\n"}) {
    EXPECT_NE(monitor.received.find(line), std::string::npos) << monitor.received;
  }
  monitor.received.clear();
  node.Send(other, "EVAL_RO \"return redis.call('GET', KEYS[1])\" 1 k\r\n");
  EXPECT_NE(monitor.received.find(" [0 lua] \"GET\" \"k\"\r\n"), std::string::npos);
}

}  // namespace
}  // namespace kvorum::server
