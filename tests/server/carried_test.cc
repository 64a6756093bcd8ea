// SPDX-License-Identifier: Apache-2.0
//
// Commands that a follower sends to the leader for its clients: the order of replies, and full
// buffers.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/config/limits.h"
#include "server/node/forward/carrier.h"
#include "server/node/session/sessions.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kSoftLimit = 1 << 20;
constexpr size_t kBigBytes = 32 << 10;

class Carried : public ::testing::Test {
 protected:
  Carried() : leader_(group_.ElectLeader()), follower_(leader_ == 1 ? 2 : 1) {}

  TestNode& leader() { return group_.at(leader_); }
  TestNode& follower() { return group_.at(follower_); }
  // Answers in the leader's place. The id of the follower's start is its node id.
  void Answer(uint64_t sequence, bool refused, const std::string& bytes) {
    follower().node().OnPeer(
        NodeId(leader_), ForwardReply{follower_, {{sequence, refused, {}, bytes}}}, group_.now());
  }
  TestClient& Pipeline(const std::string& bytes) {
    TestClient& client = follower().Connect(PortKind::kProxy);
    follower().Push(client, bytes);
    follower().Turn();
    return client;
  }
  // Sends reads with writes around them, because a follower executes reads itself.
  TestClient& ReadBig(int times) {
    Exchange(group_, leader(), leader().Connect(),
             "SET big " + std::string(kBigBytes, 'b') + "\r\n");
    std::string bytes;
    for (int i = 0; i < times; ++i) bytes += "GETEX big PERSIST\r\n";
    return Pipeline(bytes);
  }

  TestGroup group_{3, [](Config& config) { config.output_soft_limit = kSoftLimit; }};
  uint64_t leader_;
  uint64_t follower_;
};

TEST_F(Carried, AReplyWaitsForThoseBeforeIt) {
  TestClient& client = Pipeline("SET k 1\r\nSETNX k 2\r\n");
  Answer(2, false, ":0\r\n");
  follower().Turn();
  EXPECT_EQ(client.received, "");
  Answer(1, false, "+OK\r\n");
  follower().Turn();
  EXPECT_EQ(client.received, "+OK\r\n:0\r\n");
}

TEST_F(Carried, WhatWasRefusedIsNotExecutedBehindWhatFollowedIt) {
  TestClient& client = Pipeline("SET k 1\r\nSETNX k 2\r\n");
  Answer(1, true, "");
  follower().Turn();
  EXPECT_EQ(client.received, "");
  Answer(2, false, ":1\r\n");
  follower().Turn();
  EXPECT_EQ(client.received, "-CLUSTERDOWN The cluster is down\r\n:1\r\n");
}

TEST_F(Carried, WhatTheLeaderHasTakenOnIsExecutedThoughTheLinkIsLost) {
  TestClient& client = Pipeline("SET k 1\r\n");
  leader().Input([this] { leader().node().OnLinkReset(NodeId(follower_)); });
  leader().Turn();
  follower().node().OnLinkReset(NodeId(leader_));
  group_.Settle();
  EXPECT_EQ(client.received, "+OK\r\n");
}

TEST_F(Carried, RepliesWaitUntilTheLinkTakesThem) {
  leader().SetQueuedBytes(kCarriedBytes);
  TestClient& client = ReadBig(3);
  group_.Settle();
  EXPECT_EQ(client.received, "");
  leader().SetQueuedBytes(0);
  group_.Settle();
  EXPECT_EQ(client.received.size(), 3 * (kBigBytes + 10));
}

// When a leader appears, all waiting commands go at once. A message must still fit into a frame.
TEST_F(Carried, CommandsGoInMessagesOfLimitedSize) {
  const std::string request = Multibulk({"SET", "k", std::string(kBigBytes * 8, 'b')});
  std::string requests;
  for (size_t i = 0; i < kFirstForwards; ++i) requests += request;
  TestClient& client = Pipeline(requests);
  group_.Settle();
  EXPECT_EQ(client.received.size(), 5 * kFirstForwards);
  EXPECT_LE(follower().largest_forward(), kCarriedMessageBytes + kBigBytes * 8);
}

TEST_F(Carried, CommandsWaitUntilTheLinkTakesThem) {
  follower().SetQueuedBytes(kCarriedBytes);
  TestClient& client = Pipeline("SET k 1\r\nSETNX k 2\r\n");
  group_.Settle();
  EXPECT_EQ(client.received, "");
  follower().SetQueuedBytes(0);
  group_.Advance(1'000);
  follower().Turn();
  group_.Settle();
  EXPECT_EQ(client.received, "+OK\r\n:0\r\n");
}

TEST_F(Carried, LargeCommandsWaitForTheOutcomeOfEarlierOnes) {
  const std::string request = Multibulk({"SET", "k", std::string(kCarriedBytes / 2, 'v')});
  std::vector<TestClient*> clients(5);
  for (TestClient*& client : clients) client = &Pipeline(request);
  EXPECT_EQ(follower().node().carrier().pending(), 2U);
  clients.push_back(&Pipeline("SET short v\r\n"));
  EXPECT_EQ(follower().node().carrier().pending(), 3U);
  group_.Advance(200'000);
  for (const TestClient* client : clients) EXPECT_EQ(client->received, "+OK\r\n");
}

TEST_F(Carried, ALargeReplyToAWriteIsComputedFromTheLog) {
  Exchange(group_, leader(), leader().Connect(),
           "SETRANGE big " + std::to_string(kCarriedBytes - 1) + " x\r\n");
  TestClient& client = Pipeline("GETDEL big\r\nINCR n\r\n");
  group_.Advance(200'000);
  EXPECT_EQ(client.received.size(), kCarriedBytes + 16);
  EXPECT_TRUE(client.received.ends_with("x\r\n:1\r\n"));
  EXPECT_LT(leader().largest_reply_message(), 100U);
}

// A former leader gets no message about closed clients.
TEST_F(Carried, AFormerLeaderKeepsNoSessions) {
  TestClient& client = Pipeline("SET k 1\r\n");
  group_.Settle();
  EXPECT_EQ(client.received, "+OK\r\n");
  EXPECT_EQ(leader().node().sessions().all().size(), 1U);
  group_.Cut({NodeId(leader_)});
  group_.Advance(2'000'000);
  EXPECT_EQ(leader().node().sessions().all().size(), 0U);
}

TEST_F(Carried, RepliesGoInMessagesOfLimitedSize) {
  TestClient& client = ReadBig(200);
  client.reads = true;
  group_.Settle();
  EXPECT_EQ(client.received.size(), 200 * (kBigBytes + 10));
  EXPECT_LE(leader().largest_reply_message(), kCarriedMessageBytes + kBigBytes + 10);
}

TEST_F(Carried, NoMoreAreCarriedThanTheClientHasRoomFor) {
  TestClient& client = ReadBig(200);
  EXPECT_EQ(follower().node().carrier().pending(), kFirstForwards);
  client.reads = false;
  group_.Settle();
  EXPECT_LE(client.session->output.size(), kSoftLimit * 4);
  client.reads = true;
  follower().Resume(client);
  group_.Settle();
  EXPECT_EQ(client.received.size(), 200 * (kBigBytes + 10));
}

}  // namespace
}  // namespace kvorum::server
