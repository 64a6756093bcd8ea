// SPDX-License-Identifier: Apache-2.0
//
// A new cluster holds its clients' requests until it has raised its feature level.
#include <gtest/gtest.h>

#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

class FirstLevel : public testing::Test {
 protected:
  static constexpr Micros kParkUs = 5'000'000;
  static constexpr std::string_view kNewOption = "MULTI\nSET k v IFEQ old\nEXEC\n";
  static constexpr std::string_view kItsReply = "+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n";

  TestClient& Sends(uint64_t id, std::string_view requests) {
    TestClient& client = group.at(id).Connect(PortKind::kProxy);
    group.at(id).Push(client, requests);
    group.Settle();
    return client;
  }

  TestGroup group{3};
};

TEST_F(FirstLevel, RequestsGetTheRepliesOfASettledCluster) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {kNewOption, kItsReply},
      {"MULTI\nACL SETUSER app on\nEXEC\n", "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n"},
      {"MULTI\nEXEC NX k\n", "+OK\r\n*0\r\n"},
      {"EVAL_RO \"return server.call('PING')\" 0\n", "+PONG\r\n"}};
  std::vector<std::pair<const TestClient*, std::string_view>> clients;
  for (uint64_t id = 1; id <= 3; ++id) {
    for (const auto& [requests, reply] : cases) clients.emplace_back(&Sends(id, requests), reply);
  }
  group.Advance(1'000'000);
  for (const auto& [client, reply] : clients) EXPECT_EQ(client->received, reply);
}

TEST(FirstMoments, ConfigGetShowsNoDefaultInPlaceOfASetting) {
  for (const bool has_leader : {true, false}) {
    TestGroup group(3, [](Config& config) {
      config.settings[static_cast<size_t>(store::Setting::kMaxmemory)] = 123'000'000;
    });
    if (!has_leader) group.Cut({NodeId(1)});
    TestClient& client = group.at(1).Connect(PortKind::kProxy);
    group.at(1).Push(client, "CONFIG GET maxmemory\n");
    group.Advance(1'200'000);
    EXPECT_EQ(client.received, Multibulk({"maxmemory", "123000000"})) << has_leader;
  }
}

TEST_F(FirstLevel, ProbesAndConnectionSetupPass) {
  for (const std::string request : {"PING", "HELLO 3", "CLIENT SETNAME a", "SUBSCRIBE c", "INFO",
                                    "ROLE", "RAFT EVENTS", "COMMAND COUNT", "CONFIG GET port"})
    EXPECT_NE(Sends(1, request + "\n").received, "") << request;
}

TEST_F(FirstLevel, TheWaitDoesNotAddToTheWaitForALeader) {
  group.Cut({NodeId(1)});
  const TestClient& alone = Sends(1, "GET k\n");
  const TestClient& with_majority = Sends(2, "SET k v\n");
  group.Advance(kParkUs + 100'000);
  EXPECT_TRUE(alone.received.starts_with("-CLUSTERDOWN")) << alone.received;
  EXPECT_EQ(with_majority.received, "+OK\r\n");
}

TEST_F(FirstLevel, ABlockingCommandKeepsItsTimeoutWithoutALeader) {
  group.Cut({NodeId(1)});
  const TestClient& client = Sends(1, "BLPOP l 1\n");
  group.Advance(1'500'000);
  EXPECT_TRUE(client.received.starts_with("-CLUSTERDOWN")) << client.received;
}

TEST_F(FirstLevel, ItAlsoHoldsWhenTheMembersFindEachOtherLate) {
  group.Cut({NodeId(1)});
  group.Lose(NodeId(2), NodeId(3));
  group.Advance(kParkUs + 100'000);
  const TestClient* const clients[] = {&Sends(1, kNewOption), &Sends(2, kNewOption),
                                       &Sends(3, kNewOption)};
  group.Heal();
  group.Advance(2'000'000);
  for (const TestClient* const client : clients) EXPECT_EQ(client->received, kItsReply);
}

}  // namespace
}  // namespace kvorum::server
