// SPDX-License-Identifier: Apache-2.0
//
// SIGTERM to a leader: clients learn the new leader's address before their connections are closed.
#include <gtest/gtest.h>

#include "server/config/first_groups.h"
#include "server/config/limits.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

class Drain : public ::testing::Test {
 protected:
  Drain() : leader_(group_.ElectLeader()) { Exchange(group_, node(), client_, "SET k 1\r\n"); }
  TestNode& node() { return group_.at(leader_); }
  void Begin() {
    node().Input([this] { node().node().BeginDrain(); });
    group_.Settle();
    ASSERT_FALSE(node().LeadsAndServes());
    EXPECT_FALSE(node().node().Drained()) << "it holds writes around +switch-master";
    group_.Advance(100'000);
  }

  TestGroup group_{3};
  uint64_t leader_;
  TestClient& client_{group_.at(leader_).Connect()};
};

TEST_F(Drain, WaitsUntilAClientHasBeenRedirected) {
  Begin();
  EXPECT_FALSE(node().node().Drained());
  EXPECT_TRUE(Exchange(group_, node(), client_, "SET k 2\r\n").starts_with("-MOVED "));
  EXPECT_TRUE(node().node().Drained());
}

TEST_F(Drain, DoesNotWaitForWhoHasGone) {
  Begin();
  node().Disconnect(client_);
  group_.Settle();
  EXPECT_TRUE(node().node().Drained());
}

TEST_F(Drain, DoesNotWaitForWhoDoesNotAsk) {
  Begin();
  group_.Advance(kRedirectPatienceUs);
  EXPECT_TRUE(node().node().Drained());
}

TEST_F(Drain, DoesNotWaitForTheIdle) {
  group_.Advance(2 * kRedirectPatienceUs);
  leader_ = group_.ElectLeader();
  Begin();
  EXPECT_TRUE(node().node().Drained());
}

TEST_F(Drain, AClientOfTheProxyIsServedMeanwhile) {
  TestClient& proxied = node().Connect(PortKind::kProxy);
  Exchange(group_, node(), proxied, "SET k 2\r\n");
  Begin();
  EXPECT_EQ(Exchange(group_, node(), proxied, "GET k\r\n"), "$1\r\n2\r\n");
}

// Node 1 has the lower slots. Nodes 2 to 4 have the upper ones, with the key "a".
class DrainOfARelayHost : public ::testing::TestWithParam<uint64_t> {
 protected:
  DrainOfARelayHost() { group_.Advance(3'000'000); }
  static void InTwoShards(Config& config) {
    const std::string_view lines[] = {
        "0-8191 1=10.0.0.1:7001@17001",
        "8192-16383 2=10.0.0.2:7002@17002 3=10.0.0.3:7003@17003 4=10.0.0.4:7004@17004"};
    config.cluster_nodes.clear();
    ASSERT_EQ(SetFirstGroups(config, lines), "");
    ASSERT_EQ(ChooseOwnGroup(config), "");
  }

  TestGroup group_{4, InTwoShards};
};

TEST_P(DrainOfARelayHost, WaitsForAFirstCommandThatIsOnItsWay) {
  TestNode& stopping = group_.at(GetParam());
  TestNode& origin = group_.at(1);
  TestClient& client = origin.Connect(PortKind::kProxy);
  group_.Lose(NodeId(GetParam()), NodeId(1));  // so node 1 does not hear of the stop yet
  stopping.Input([&] { stopping.node().BeginDrain(); });
  group_.Advance(100'000);
  ASSERT_FALSE(stopping.node().Drained());
  group_.Heal();
  EXPECT_EQ(Exchange(group_, origin, client, "INCR a\r\n"), ":1\r\n");
  group_.Advance(stopping.node().member().core().election_timeout_us());
  EXPECT_TRUE(stopping.node().Drained());
}

INSTANTIATE_TEST_SUITE_P(EachMember, DrainOfARelayHost, ::testing::Values(2, 3, 4));

TEST(DrainAlone, NobodyCanBeRedirected) {
  OneNode one;
  TestClient& client = one.Connect();
  one.Send(client, "SET k 1\r\n");
  one.node().Input([&] { one.node().node().BeginDrain(); });
  one.group().Settle();
  EXPECT_TRUE(one.node().node().Drained());
}

// The next start would execute all long commands again.
TEST(DrainAlone, LeavesNothingToRepeatThatTookLong) {
  OneNode one;
  TestClient& client = one.Connect();
  const replica::Member& member = one.node().node().member();
  one.node().SetCommandUs(kLeastWorkSavedUs);
  one.Send(client, "SET k 1\r\n");
  one.node().SetCommandUs(0);
  one.Send(client, "SET k 2\r\n");
  ASSERT_LT(member.core().snapshot().index, member.applied());
  one.node().Input([&] { one.node().node().BeginDrain(); });
  one.node().Turn();
  EXPECT_FALSE(one.node().node().Drained());
  one.group().Settle();
  EXPECT_TRUE(one.node().node().Drained());
  EXPECT_EQ(member.core().snapshot().index, member.applied());
}

}  // namespace
}  // namespace kvorum::server
