// SPDX-License-Identifier: Apache-2.0
//
// Writes of clients that have closed (server/node/dispatch/abandoned.h), and the wait around
// +switch-master (server/node/cluster/leader_watch.h).
#include <gtest/gtest.h>
#include <string>

#include "server/node/dispatch/abandoned.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class AbandonedWrites : public ThreeNodes {
 protected:
  static std::string Refusals(int count) {
    std::string all;
    for (int i = 0; i < count; ++i) all += "-" + std::string(kAbandoned) + "\r\n";
    return all;
  }
  // Sends the commands and closes the sending side, both before the node's next turn.
  static std::string SendAndClose(const Client& client, const std::string& lines) {
    client.node.Push(client.socket, lines + "\n");
    client.node.Input([client] { client.node.HalfClose(client.socket); });
    return client.Heard();
  }
  void LoseLeader(uint64_t at) {
    group.Cut({NodeId(at)});
    group.Advance(1'000'000);
  }
  void Heal() {
    group.Heal();
    group.Advance(1'000'000);
  }
};

TEST_F(AbandonedWrites, AHealthyNodeExecutesWhatAClientSentBeforeItClosed) {
  EXPECT_EQ(SendAndClose(At(leader), "INCR n\nCLIENT ID\nINCR n").substr(0, 4), ":1\r\n");
  EXPECT_EQ(SendAndClose(At(follower), "MULTI\nINCR n\nEXEC\nINCR n"),
            "+OK\r\n+QUEUED\r\n*1\r\n:3\r\n:4\r\n(closed)");
}

TEST_F(AbandonedWrites, AParkedWriteAndAllBehindItAreRefusedWhenTheClientCloses) {
  LoseLeader(follower);
  const Client client = At(follower);
  EXPECT_EQ(client("INCR n\nPING\nPUBLISH c m\nINCR n"), "");
  client.node.HalfClose(client.socket);
  EXPECT_EQ(client.Heard(), Refusals(4) + "(closed)");
  Heal();
  EXPECT_EQ(At(follower)("EXISTS n"), ":0\r\n");
}

TEST_F(AbandonedWrites, AReadIsStillAnsweredButNotTheWriteBehindIt) {
  LoseLeader(follower);
  const Client client = At(follower);
  EXPECT_EQ(SendAndClose(client, "GET n\nINCR n"), "");
  Heal();
  EXPECT_EQ(client.Heard(), "$-1\r\n" + Refusals(1) + "(closed)");
}

TEST_F(AbandonedWrites, AWriteThatTheOldLeaderHasProposedInVainIsNotRetried) {
  const Client client = At(leader);
  group.Cut({NodeId(leader)});
  EXPECT_EQ(client("MULTI\nINCR n\nEXEC"), "+OK\r\n+QUEUED\r\n");
  client.node.HalfClose(client.socket);
  group.Advance(1'000'000);
  Heal();
  EXPECT_EQ(client.Heard(), Refusals(1) + "(closed)");
  EXPECT_EQ(At(follower)("EXISTS n"), ":0\r\n");
}

TEST_F(AbandonedWrites, AnEarlierDelayDoesNotCountAgainstLaterWrites) {
  LoseLeader(follower);
  const Client client = At(follower);
  EXPECT_EQ(client("INCR n"), "");
  Heal();
  EXPECT_EQ(client.Heard(), ":1\r\n");
  EXPECT_EQ(SendAndClose(client, "INCR n"), ":2\r\n(closed)");
}

TEST_F(AbandonedWrites, AWriteIsDelayedByALongWaitForAnEarlierReply) {
  const Client client = At(follower);
  EXPECT_EQ(SendAndClose(client, "WAIT 5 600\nINCR n"), "");
  group.Advance(700'000);
  EXPECT_EQ(client.Heard(), ":2\r\n" + Refusals(1) + "(closed)");
}

TEST_F(AbandonedWrites, ClientPauseDelaysAWriteToo) {
  EXPECT_EQ(At(leader)("CLIENT PAUSE 100 WRITE"), "+OK\r\n");
  const Client client = At(leader);
  EXPECT_EQ(client("INCR n"), "");
  client.node.HalfClose(client.socket);
  group.Advance(200'000);
  EXPECT_EQ(client.Heard(), Refusals(1) + "(closed)");
}

TEST_F(AbandonedWrites, AWriteThatWaitsLongBehindThoseOfOtherClientsIsRefused) {
  const Client loader = At(follower);
  const Client early = At(follower);
  const Client late = At(follower);
  group.at(follower).SetQueuedBytes(kCarriedBytes);
  EXPECT_EQ(loader(Multibulk({"SET", "k", std::string(kCarriedBytes, 'v')})), "");
  const std::string append = "APPEND n " + std::string(2000, 'v');
  EXPECT_EQ(SendAndClose(early, append), "");
  group.Advance(kPausedUs);
  EXPECT_EQ(SendAndClose(late, append), "");
  group.at(follower).SetQueuedBytes(0);
  group.Advance(200'000);
  EXPECT_EQ(early.Heard(), Refusals(1) + "(closed)");
  EXPECT_EQ(late.Heard(), ":2000\r\n(closed)");
}

TEST_F(AbandonedWrites, AdministrationWorksWithoutALeader) {
  LoseLeader(follower);
  EXPECT_EQ(SendAndClose(At(follower), "CONFIG SET timeout 7"), "+OK\r\n(closed)");
}

TEST_F(AbandonedWrites, TheOldLeaderHoldsWritesBrieflyAfterATransfer) {
  EXPECT_EQ(At(leader)("RAFT TRANSFER " + std::to_string(follower)), "+OK\r\n");
  const Client stays = At(leader);
  const Client leaves = At(leader);
  EXPECT_EQ(stays("GET n\nINCR n"), "$-1\r\n");
  EXPECT_EQ(leaves("INCR n"), "");
  leaves.node.HalfClose(leaves.socket);
  group.Advance(100'000);
  EXPECT_EQ(stays.Heard(), ":1\r\n");
  EXPECT_EQ(leaves.Heard(), Refusals(1) + "(closed)");
}

}  // namespace
}  // namespace kvorum::server
