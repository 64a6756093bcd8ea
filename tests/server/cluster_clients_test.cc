// SPDX-License-Identifier: Apache-2.0
//
// CLIENT KILL and PAUSE on a proxy port, while some nodes do not answer.
#include "tests/server/sharded_nodes.h"

namespace kvorum::server {
namespace {

using ClusterClients = ShardedNodes;

TEST_F(ClusterClients, AKillReachesTheOthersAndNamesTheNodeThatItHasMissed) {
  const Client far = At(5);
  const Client missed = At(7);
  const Client by_id = At(4);
  group.Cut({NodeId(7)});
  const Client admin = At(1);
  EXPECT_EQ(admin("CLIENT KILL ID " + std::to_string(by_id.socket.session->id)), ":1\r\n");
  EXPECT_EQ(
      admin("CLIENT KILL USER default"),
      "-INDOUBT this command may have missed the clients of node 7; the others have closed 1\r\n");
  EXPECT_TRUE(far.socket.closed);
  EXPECT_FALSE(missed.socket.closed);
  EXPECT_TRUE(admin("CLIENT KILL 10.9.9.9:1").starts_with("-INDOUBT"));
  EXPECT_TRUE(admin("CLIENT LIST").contains("cmd=client|list"));
}

TEST_F(ClusterClients, AClientMayKillItself) {
  At(5);
  EXPECT_TRUE(At(1)("CLIENT KILL TYPE normal SKIPME no").starts_with(":2\r\n(closed)"));
}

TEST_F(ClusterClients, APauseEndsAtItsDeadlineAlsoWhereItArrivesLate) {
  const Client admin = At(1);
  const Client writer = At(7);
  group.at(7).SetWallClockOff(3'600'000);
  group.at(7).SetLinkDelay(50'000);
  EXPECT_EQ(admin("CLIENT PAUSE 2000 WRITE"), "");
  // The question for its clock is on its way, and the pause itself takes longer.
  group.at(7).SetLinkDelay(1'500'000);
  EXPECT_TRUE(
      admin.After(1'600'000).contains("missed the clients of node 7; the others are paused"));
  EXPECT_EQ(writer("SET c 1") + At(5)("SET a 1"), "");
  EXPECT_EQ(writer.After(300'000), "");
  EXPECT_EQ(writer.After(200'000), "+OK\r\n");
}

TEST_F(ClusterClients, AnUnpauseAlsoEndsAPauseThatIsUnderWay) {
  group.at(7).SetLinkDelay(60'000);
  const Client pauses = At(1);
  const Client unpauses = At(1);
  const std::string at_once = pauses("CLIENT PAUSE 60000") + unpauses("CLIENT UNPAUSE");
  group.Advance(200'000);
  EXPECT_EQ(at_once + pauses.After(0) + unpauses.After(0), "+OK\r\n+OK\r\n");
  EXPECT_EQ(At(7)("SET c 1"), "+OK\r\n");
}

TEST_F(ClusterClients, ANewPasswordLogsOutNeitherItsSenderNorAClientOfAnotherShard) {
  const Client far = At(Follower());
  EXPECT_EQ(far("SET a 1"), "+OK\r\n");
  group.Advance(300'000);
  const Client sender = At(Follower());
  const std::string at_once = sender("CONFIG SET requirepass new");
  EXPECT_EQ(at_once + sender.After(300'000), "+OK\r\n");
  EXPECT_EQ(sender("PING") + far("INCR a"), "+PONG\r\n:2\r\n");
  EXPECT_TRUE(At(Follower())("PING").starts_with("-NOAUTH"));
}

// A retired node gets no more changes of users.
TEST_F(ClusterClients, ARetiredNodeNeitherControlsNorOverhearsTheOthers) {
  DrainThirdShard();
  const Client admin = At(7, PortKind::kCluster);
  const std::string reply = admin("RAFT RETIRE");
  ASSERT_EQ((reply + admin.After(3'000'000)).substr(0, 5), "+OK\r\n");
  for (const std::string command : {"LIST", "KILL TYPE normal", "PAUSE 1000"})
    EXPECT_TRUE(At(7)("CLIENT " + command).contains("shard was retired")) << command;
  const Client subscriber = At(7);
  subscriber("SUBSCRIBE news");
  At(1)("PUBLISH news secret");
  EXPECT_FALSE(subscriber.After(3'000'000).contains("secret"));
  EXPECT_TRUE(subscriber.socket.closed);
}

TEST_F(ClusterClients, ATransactionIsRefusedAsAWhole) {
  const std::string lines = "MULTI\nINCR b\nCLIENT PAUSE 1 WRITE\nEXEC";
  EXPECT_TRUE(At(Leader())(lines).ends_with("because of previous errors.\r\n"));
  EXPECT_TRUE(At(Leader(), PortKind::kCluster)(lines).ends_with("*2\r\n:1\r\n+OK\r\n"));
}

}  // namespace
}  // namespace kvorum::server
