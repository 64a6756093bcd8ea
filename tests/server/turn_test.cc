// SPDX-License-Identifier: Apache-2.0
//
// The work for clients in one turn is bounded in time and bytes, and sessions get equal shares.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/config/limits.h"
#include "server/node/session/statistics.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

std::string Times(int count, const std::string& command) {
  std::string bytes;
  for (int i = 0; i < count; ++i) bytes += command;
  return bytes;
}

// Once, ten clients each asked twenty times for a value of 1 MB. One turn wrote 200 MB.
TEST(Turn, EndsWhenManyBytesWereWritten) {
  OneNode node;
  ASSERT_EQ(node.Send(node.Connect(), Multibulk({"SET", "large", std::string(1 << 20, 'v')})),
            "+OK\r\n");
  std::vector<TestClient*> clients;
  for (int i = 0; i < 10; ++i) {
    clients.push_back(&node.Connect());
    clients.back()->reads = false;
    node.node().Push(*clients.back(), Times(20, "GET large\r\n"));
  }
  const auto written = [&] {
    size_t bytes = 0;
    for (const TestClient* client : clients) bytes += client->session->output.size();
    return bytes;
  };
  node.node().Turn();
  EXPECT_GE(written(), kTurnReplyBytes);
  EXPECT_LE(written(), kTurnReplyBytes + (2 << 20));
  const size_t first = written();
  node.node().Turn();
  EXPECT_LE(written() - first, kTurnReplyBytes + (2 << 20));
  for (const TestClient* client : clients) {
    EXPECT_GT(client->session->output.size(), 0U) << "everybody gets a share";
  }
}

// One pipeline with a hundred KEYS over 300,000 keys once blocked all clients for five seconds.
TEST(SlowPipeline, DoesNotKeepTheOthersWaiting) {
  OneNode node;
  TestClient& slow = node.Connect();
  TestClient& quick = node.Connect();
  node.node().SetCommandUs(50'000);
  node.node().Push(slow, Times(100, "KEYS nothing*\r\n"));
  node.node().Push(quick, "GET k\r\n");
  for (int turn = 0; turn < 6; ++turn) node.node().Turn();
  EXPECT_EQ(quick.received, "$-1\r\n");
  EXPECT_LT(slow.received.size(), 10 * std::string("*0\r\n").size());
  node.node().SetCommandUs(0);
  node.group().Settle();
  EXPECT_EQ(slow.received, Times(100, "*0\r\n"));
}

// Each reading of the clock adds the command time, so every command that is timed seems slow.
TEST(Turn, AFastCommandIsTimedIfItIsLargeOrTheSlowLogAsksForIt) {
  OneNode node;
  TestClient& client = node.Connect();
  node.Send(client, "SET short v\r\nSETRANGE long 100000 v\r\n");
  node.node().SetCommandUs(20'000);
  SlowLog& log = node.node().node().stats().profiler().log(Profiler::LogKind::kSlow);
  const auto is_logged = [&](const std::string& command) {
    log.Clear();
    node.Send(client, command + "\r\n");
    return !log.entries().empty();
  };
  EXPECT_FALSE(is_logged("GET short"));
  EXPECT_TRUE(is_logged("GET long"));
  EXPECT_TRUE(is_logged("EXISTS" + Times(100, " short")));
  EXPECT_TRUE(is_logged("KEYS *"));
  node.Send(client, "CONFIG SET slowlog-log-slower-than 0\r\n");
  EXPECT_TRUE(is_logged("GET short"));
}

// All replicas execute an entry without a break. So a slow command gets an entry of its own.
TEST(Turn, SlowWritesDoNotShareAnEntry) {
  OneNode node;
  TestClient& client = node.Connect();
  node.node().SetCommandUs(20'000);
  EXPECT_EQ(node.Send(client, "RENAME no one\r\n"), "-ERR no such key\r\n");
  const raft::Log& log = node.node().node().member().core().log();
  const Index before = log.last_index();
  EXPECT_EQ(node.Send(client, Times(5, "RENAME no one\r\n")), Times(5, "-ERR no such key\r\n"));
  EXPECT_EQ(log.last_index(), before + 5);
  node.node().SetCommandUs(0);
  for (int i = 0; i < 100; ++i) node.Send(client, "RENAME no one\r\n");
  const Index quick = log.last_index();
  EXPECT_EQ(node.Send(client, Times(5, "RENAME no one\r\n")), Times(5, "-ERR no such key\r\n"));
  EXPECT_EQ(log.last_index(), quick + 1) << "forgotten";
}

}  // namespace
}  // namespace kvorum::server
