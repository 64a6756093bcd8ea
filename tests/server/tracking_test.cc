// SPDX-License-Identifier: Apache-2.0
//
// CLIENT TRACKING: which node tells a client that its cached copy is old, and when. Conversations
// with one node are in tests/scripts/server/tracking.txt.
#include <gtest/gtest.h>

#include <string>

#include "server/node/push/notifications.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

std::string Invalidate(const std::string& key) {
  return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n";
}
constexpr std::string_view kDropAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

class TrackingInAGroup : public ::testing::Test {
 protected:
  TrackingInAGroup() : leader_(group_.ElectLeader()), follower_(leader_ == 1 ? 2 : 1) {}
  void SetUp() override { Heartbeat(); }  // a follower needs the log's time to serve reads
  TestNode& leader() { return group_.at(leader_); }
  TestNode& follower() { return group_.at(follower_); }
  std::string Send(TestNode& node, TestClient& client, std::string_view bytes) {
    return Exchange(group_, node, client, bytes);
  }
  // The messages since the last call.
  std::string Got(TestNode& node, TestClient& client) { return Send(node, client, ""); }
  // Runs until a follower knows the commit index.
  void Heartbeat() { group_.Advance(60'000); }
  TestClient& Track(TestNode& node, PortKind kind, const std::string& options = "") {
    TestClient& client = node.Connect(kind);
    Send(node, client, "HELLO 3\r\nCLIENT TRACKING ON " + options + "\r\n");
    return client;
  }

  TestGroup group_{3};
  uint64_t leader_;
  uint64_t follower_;
};

TEST_F(TrackingInAGroup, EachNodeTellsItsOwnClients) {
  TestClient& far = Track(follower(), PortKind::kProxy);
  TestClient& near = Track(leader(), PortKind::kCluster);
  EXPECT_EQ(Send(follower(), far, "GET k\r\n"), "_\r\n");
  EXPECT_EQ(Send(leader(), near, "GET k\r\n"), "_\r\n");
  TestClient& writer = leader().Connect();
  EXPECT_EQ(Send(leader(), writer, "SET k 1\r\nSET k 2\r\n"), "+OK\r\n+OK\r\n");
  Heartbeat();
  EXPECT_EQ(Got(follower(), far), Invalidate("k")) << "once, until it is read again";
  EXPECT_EQ(Got(leader(), near), Invalidate("k"));
}

// `flag` says that `data` is new: a client that sees it must already know that its copy is old.
TEST_F(TrackingInAGroup, ClosedClientsDoNotAddUp) {
  TestClient& stays = Track(leader(), PortKind::kCluster);
  Send(leader(), stays, "GET k\r\n");
  for (int i = 0; i < 100; ++i) {
    TestClient& leaves = Track(leader(), PortKind::kCluster);
    Send(leader(), leaves, "GET k\r\n");
    leader().Disconnect(leaves);
  }
  EXPECT_EQ(leader().node().notifications().tracking().items(), 2U);
  Send(leader(), leader().Connect(), "SET k 1\r\n");
  EXPECT_EQ(Got(leader(), stays), Invalidate("k"));
}

TEST_F(TrackingInAGroup, AChangeIsToldBeforeAnyReplyThatShowsSomethingNewer) {
  TestClient& reader = Track(leader(), PortKind::kCluster);
  Send(leader(), reader, "GET data\r\n");
  TestClient& writer = leader().Connect();
  leader().Push(writer, "SET data new\r\nSET flag 1\r\n");
  leader().Push(reader, "INCR n\r\nGET flag\r\n");  // both in one entry
  group_.Settle();
  const std::string& got = reader.received;
  ASSERT_NE(got.find("$1\r\n1\r\n"), std::string::npos) << got;
  EXPECT_LT(got.find(Invalidate("data")), got.find("$1\r\n1\r\n")) << got;
}

// The leader's reply arrives before this node has applied the write.
TEST_F(TrackingInAGroup, OfACarriedWriteTheCopyIsNoLongerRightWhenTheReplyComes) {
  TestClient& client = Track(follower(), PortKind::kProxy);
  Send(follower(), client, "GET k\r\nGET other\r\n");
  TestClient& writer = leader().Connect();
  leader().Push(writer, "SET other 1\r\n");
  follower().Push(client, "INCR k\r\n");
  group_.Settle();
  EXPECT_EQ(client.received, Invalidate("other") + ":1\r\n" + Invalidate("k"));
  client.received.clear();
  // The leader has executed the write, and still NOLOOP recognizes it as the client's own.
  TestClient& quiet = Track(follower(), PortKind::kProxy, "NOLOOP");
  EXPECT_EQ(Send(follower(), quiet, "GET q\r\nINCR q\r\n"), "_\r\n:1\r\n");
}

TEST_F(TrackingInAGroup, WhatATransactionAndAScriptHaveReadCountsOnAFollowerToo) {
  TestClient& client = Track(follower(), PortKind::kProxy);
  Send(follower(), client, "MULTI\r\nGET a\r\nINCR n\r\nEXEC\r\n");
  Send(follower(), client,
       "EVAL \"redis.call('incr','n') return redis.call('get',KEYS[1])\" 1 b\r\n");
  TestClient& writer = leader().Connect();
  Send(leader(), writer, "MSET a 1 b 1 c 1\r\n");
  Heartbeat();
  EXPECT_EQ(Got(follower(), client), Invalidate("a") + Invalidate("b"));
}

// Every node executes a transaction and a script. Only one of them reports the missing keys.
TEST_F(TrackingInAGroup, AKeyThatIsNotThereIsToldOfOnceInAGroup) {
  TestClient& subscriber = leader().Connect();
  Send(leader(), subscriber, "CONFIG SET notify-keyspace-events Em\r\n");
  Heartbeat();
  Send(leader(), subscriber, "SUBSCRIBE __keyevent@0__:keymiss\r\n");
  const std::string event = "*3\r\n$7\r\nmessage\r\n$22\r\n__keyevent@0__:keymiss\r\n$1\r\nk\r\n";
  TestClient& client = Track(follower(), PortKind::kProxy);
  for (const char* bytes : {"GET k\r\n", "GETDEL k\r\n", "MULTI\r\nGET k\r\nINCR n\r\nEXEC\r\n",
                            "EVAL \"return redis.call('get','k')\" 0\r\n"}) {
    Send(follower(), client, bytes);
    Heartbeat();
    EXPECT_EQ(Got(leader(), subscriber), event) << bytes;
  }
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_FALSE(group_.at(id).node().machine().reads().has_misses()) << "node " << id;
  }
}

TEST_F(TrackingInAGroup, GoesOnWhenTheLeaderDies) {
  TestClient& client = Track(follower(), PortKind::kProxy);
  Send(follower(), client, "GET k\r\n");
  group_.Cut({NodeId(leader_)});
  group_.Advance(3'000'000);
  TestClient& writer = follower().Connect(PortKind::kProxy);
  EXPECT_EQ(Send(follower(), writer, "SET k 1\r\n"), "+OK\r\n");
  Heartbeat();
  EXPECT_EQ(Got(follower(), client), Invalidate("k"));
}

TEST_F(TrackingInAGroup, ANodeThatLoadsASnapshotHasItsClientsDropAll) {
  TestClient& client = Track(follower(), PortKind::kProxy);
  Send(follower(), client, "GET k\r\n");
  follower().node().notifications().StateReplaced();
  group_.Settle();
  EXPECT_EQ(client.received, kDropAll);
}

TEST(TrackingAtTheStart, AReadThatTheLeaderHasExecutedLeavesNoCopies) {
  TestGroup group(3);
  const uint64_t leader = group.ElectLeader();
  TestNode& follower = group.at(leader == 1 ? 2 : 1);
  TestClient& client = follower.Connect(PortKind::kProxy);
  Exchange(group, follower, client, "HELLO 3\r\nCLIENT TRACKING ON\r\n");
  ASSERT_FALSE(follower.node().member().KnowsTime()) << "it reads by itself";
  EXPECT_EQ(Exchange(group, follower, client, "GET k\r\n"),
            std::string(kDropAll) + "_\r\n" + std::string(kDropAll));
}

class TrackingOnOneNode : public ::testing::Test {
 protected:
  std::string Send(TestClient& client, std::string_view bytes) { return node_.Send(client, bytes); }
  std::string Got(TestClient& client) { return node_.Send(client, ""); }

  OneNode node_{[](Config& config) { config.tracking_table_max_keys = 2; }};
  TestClient& client_ = node_.Connect();
  TestClient& other_ = node_.Connect();
};

TEST_F(TrackingOnOneNode, AFullTableGivesKeysUpAndSaysSo) {
  Send(client_, "HELLO 3\r\nCLIENT TRACKING ON\r\n");
  EXPECT_EQ(Send(client_, "GET a\r\nGET b\r\n"), "_\r\n_\r\n");
  EXPECT_EQ(Send(client_, "GET c\r\n"), "_\r\n" + Invalidate("a"));
  EXPECT_EQ(Send(client_, "GET a\r\n"), "_\r\n" + Invalidate("b"));
  EXPECT_EQ(node_.node().node().notifications().tracking().keys(), 2U);
  EXPECT_EQ(node_.node().node().notifications().tracking().items(), 2U);
}

TEST_F(TrackingOnOneNode, AClientHasOnlySoManyPrefixes) {
  std::vector<std::string> words{"CLIENT", "TRACKING", "ON", "BCAST"};
  for (int i = 0; i < 1025; ++i) {
    words.insert(words.end(), {"PREFIX", std::to_string(10'000 + i)});
  }
  EXPECT_EQ(Send(client_, Multibulk(words)), "-ERR too many prefixes for a single client\r\n");
  words.resize(words.size() - 2);
  EXPECT_EQ(Send(client_, Multibulk(words)), "+OK\r\n");
}

TEST_F(TrackingOnOneNode, AnExpiredKeyIsAChange) {
  Send(client_, "HELLO 3\r\nCLIENT TRACKING ON\r\n");
  Send(other_, "SET k 1 PX 50\r\n");
  EXPECT_EQ(Send(client_, "GET k\r\n"), "$1\r\n1\r\n");
  node_.group().Advance(300'000);
  EXPECT_EQ(Got(client_), Invalidate("k"));
}

TEST_F(TrackingOnOneNode, NothingIsKeptForThoseThatHaveGone) {
  Send(client_, "HELLO 3\r\nCLIENT TRACKING ON\r\nGET a\r\n");
  Send(other_, "HELLO 3\r\nCLIENT TRACKING ON BCAST PREFIX a\r\n");
  node_.node().Disconnect(client_);
  node_.node().Disconnect(other_);
  node_.group().Settle();
  const Tracking& tracking = node_.node().node().notifications().tracking();
  EXPECT_EQ(tracking.keys() + tracking.items() + tracking.prefixes() + tracking.clients(), 0U);
  TestClient& writer = node_.Connect();
  EXPECT_EQ(Send(writer, "SET a 1\r\n"), "+OK\r\n");
}

}  // namespace
}  // namespace kvorum::server
