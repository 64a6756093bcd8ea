// SPDX-License-Identifier: Apache-2.0
//
// Clients that wait for a list or a stream: who is served, when, and what a change of leader does.
#include <gtest/gtest.h>

#include <string>

#include "server/node/execute/blocked_clients.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

class Waiting : public ::testing::Test {
 protected:
  std::string Send(TestClient& client, std::string_view bytes) { return node_.Send(client, bytes); }
  // The replies since the last call.
  std::string Got(TestClient& client) { return node_.Send(client, ""); }

  OneNode node_;
  TestClient& one_ = node_.Connect();
  TestClient& two_ = node_.Connect();
  TestClient& pusher_ = node_.Connect();
};

TEST_F(Waiting, WhatIsThereComesAtOnce) {
  EXPECT_EQ(Send(one_, "RPUSH l a b\r\nBLPOP none l 0\r\nBRPOP l 0\r\nPING\r\n"),
            ":2\r\n*2\r\n$1\r\nl\r\n$1\r\na\r\n*2\r\n$1\r\nl\r\n$1\r\nb\r\n+PONG\r\n");
}

TEST_F(Waiting, ClaimGetsAnEntryWhenItBecomesIdleOrIsReleased) {
  Send(pusher_,
       "XADD s 1-1 f v\r\nXGROUP CREATE s g 0\r\nXREADGROUP GROUP g first STREAMS s >\r\n");
  EXPECT_EQ(Send(one_, "XREADGROUP GROUP g one BLOCK 0 CLAIM 1000 STREAMS s >\r\n"), "");
  const Index applied = node_.node().node().member().applied();
  node_.group().Advance(900'000);
  EXPECT_EQ(Got(one_), "");
  EXPECT_EQ(node_.node().node().member().applied(), applied) << "waiting needs no entries";
  node_.group().Advance(200'000);
  EXPECT_NE(Got(one_).find("1-1"), std::string::npos);

  EXPECT_EQ(Send(two_, "XREADGROUP GROUP g two BLOCK 0 CLAIM 60000 STREAMS s >\r\n"), "");
  EXPECT_EQ(Send(pusher_, "XNACK s g FAIL IDS 1 1-1\r\n"), ":1\r\n");
  EXPECT_NE(Got(two_).find("1-1"), std::string::npos);
}

TEST_F(Waiting, ClaimSleepsBesideADeletedEntryAboveTheLastId) {
  Send(pusher_,
       "XADD s 5-1 f v\r\nXGROUP CREATE s g 0\r\nXREADGROUP GROUP g first STREAMS s >\r\n"
       "XTRIM s MAXLEN 0\r\nXSETID s 1-0\r\n");
  EXPECT_EQ(Send(one_, "XREADGROUP GROUP g one BLOCK 0 CLAIM 10 STREAMS s >\r\n"), "");
  node_.group().Advance(100'000);
  const Index applied = node_.node().node().member().applied();
  node_.group().Advance(900'000);
  EXPECT_EQ(node_.node().node().member().applied(), applied);
}

TEST_F(Waiting, ServesInTheOrderInWhichTheyCame) {
  EXPECT_EQ(Send(one_, "BLPOP l 0\r\nPING\r\n"), "") << "nothing behind it is executed";
  EXPECT_EQ(Send(two_, "BLPOP m l 0\r\n"), "");
  EXPECT_EQ(node_.node().node().blocked().size(), 2U);
  EXPECT_EQ(Send(pusher_, "RPUSH l a\r\n"), ":1\r\n");
  EXPECT_EQ(Got(one_), "*2\r\n$1\r\nl\r\n$1\r\na\r\n+PONG\r\n");
  EXPECT_EQ(Got(two_), "");
  EXPECT_EQ(Send(pusher_, "RPUSH l b c\r\n"), ":2\r\n");
  EXPECT_EQ(Got(two_), "*2\r\n$1\r\nl\r\n$1\r\nb\r\n");
  EXPECT_EQ(Send(pusher_, "LRANGE l 0 -1\r\n"), "*1\r\n$1\r\nc\r\n");
  EXPECT_EQ(node_.node().node().blocked().size(), 0U);
}

TEST_F(Waiting, OnePushServesAsManyAsItHasElements) {
  Send(one_, "BLPOP l 0\r\n");
  Send(two_, "BRPOP l 0\r\n");
  Send(pusher_, "RPUSH l a b c\r\n");
  EXPECT_EQ(Got(one_), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
  EXPECT_EQ(Got(two_), "*2\r\n$1\r\nl\r\n$1\r\nc\r\n");
}

TEST_F(Waiting, EndsWithItsTimeoutOrByUnblock) {
  EXPECT_EQ(Send(one_, "BLPOP l 0.5\r\n"), "");
  node_.group().Advance(400'000);
  EXPECT_EQ(Got(one_), "");
  node_.group().Advance(200'000);
  EXPECT_EQ(Got(one_), "*-1\r\n");
  Send(one_, "BLPOP l 0\r\n");
  Session& session = *one_.session;
  EXPECT_TRUE(node_.node().node().Unblock(session, "-UNBLOCKED client unblocked\r\n"));
  EXPECT_EQ(Got(one_), "-UNBLOCKED client unblocked\r\n");
  EXPECT_FALSE(node_.node().node().Unblock(session, ""));
  EXPECT_EQ(Send(one_, "BLPOP l -1\r\nBLPOP l x\r\nPING\r\n"),
            "-ERR timeout is negative\r\n-ERR timeout is not a float or out of range\r\n+PONG\r\n");
}

TEST_F(Waiting, AMoveWakesWhoWaitsForItsDestination) {
  Send(one_, "BLMOVE a b LEFT RIGHT 0\r\n");
  Send(two_, "BLPOP b 0\r\n");
  Send(pusher_, "LPUSH a x\r\n");
  EXPECT_EQ(Got(one_), "$1\r\nx\r\n");
  EXPECT_EQ(Got(two_), "*2\r\n$1\r\nb\r\n$1\r\nx\r\n");
}

TEST_F(Waiting, AKeyOfAnotherTypeWakesNobody) {
  Send(one_, "BLPOP l 0\r\n");
  Send(pusher_, "SET l x\r\n");
  EXPECT_EQ(Got(one_), "");
  Send(pusher_, "DEL l\r\nRPUSH other y\r\nRENAME other l\r\n");
  EXPECT_EQ(Got(one_), "*2\r\n$1\r\nl\r\n$1\r\ny\r\n");
}

TEST_F(Waiting, NobodyComesBetweenAPushAndTheClientThatWaits) {
  Send(one_, "BLPOP l 0\r\n");
  Send(two_, "BRPOP l 0\r\n");
  const Index before = node_.node().node().machine().applied();
  EXPECT_EQ(Send(pusher_, "RPUSH l a\r\nLPOP l\r\nRPUSH l b c\r\nLRANGE l 0 -1\r\n"),
            ":1\r\n$-1\r\n:2\r\n*1\r\n$1\r\nb\r\n");
  EXPECT_EQ(node_.node().node().machine().applied(), before + 1) << "one entry of the log";
  EXPECT_EQ(Got(one_), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
  EXPECT_EQ(Got(two_), "*2\r\n$1\r\nl\r\n$1\r\nc\r\n");
}

TEST_F(Waiting, APushThatFailsServesNobody) {
  Send(one_, "BLPOP l 0\r\n");
  EXPECT_TRUE(Send(pusher_, "SET l x\r\nRPUSH l a\r\n").starts_with("+OK\r\n-WRONGTYPE"));
  EXPECT_EQ(Got(one_), "");
  Send(pusher_, "DEL l\r\nRPUSH l a\r\n");
  EXPECT_EQ(Got(one_), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
}

TEST_F(Waiting, AMoveToAnotherTypeFailsAndLeavesTheElement) {
  Send(pusher_, "SET s x\r\n");
  Send(one_, "BLMOVE l s LEFT RIGHT 0\r\n");
  Send(two_, "BLPOP l 0\r\n");
  Send(pusher_, "RPUSH l a\r\n");
  EXPECT_TRUE(Got(one_).starts_with("-WRONGTYPE"));
  EXPECT_EQ(Got(two_), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
}

TEST_F(Waiting, AnElementGoesRoundInOneEntry) {
  Send(one_, "BLMOVE a b LEFT RIGHT 0\r\n");
  Send(two_, "BLMOVE b a LEFT RIGHT 0\r\n");
  EXPECT_EQ(Send(pusher_, "RPUSH a x\r\nLRANGE a 0 -1\r\nLLEN b\r\n"),
            ":1\r\n*1\r\n$1\r\nx\r\n:0\r\n");
}

// Both clients and the push arrive in the same turn, so nobody could be served behind the push.
TEST_F(Waiting, AFailedMoveOffersItsElementToTheNext) {
  Send(pusher_, "SET s x\r\n");
  node_.node().Push(one_, "BLMOVE l s LEFT RIGHT 0\r\n");
  node_.node().Push(two_, "BLPOP l 0\r\n");
  Send(pusher_, "RPUSH l a\r\n");
  EXPECT_TRUE(Got(one_).starts_with("-WRONGTYPE"));
  EXPECT_EQ(Got(two_), "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
}

TEST_F(Waiting, AClientThatHasGoneTakesNothing) {
  Send(one_, "BLPOP l 0\r\n");
  node_.node().Disconnect(one_);
  node_.group().Settle();
  EXPECT_EQ(Send(pusher_, "RPUSH l a\r\nLLEN l\r\n"), ":1\r\n:1\r\n");
}

// A worker often sends a PING behind its BLPOP, and then it dies.
TEST_F(Waiting, AClientThatHasGoneTakesNothingWhateverItSentBehind) {
  for (const char* const behind : {"", "PING\r\n", "SET behind 1\r\n"}) {
    TestClient& client = node_.Connect();
    EXPECT_EQ(Send(client, std::string("BLPOP l 0\r\n") + behind), "");
    node_.node().HalfClose(client);
    EXPECT_EQ(Send(pusher_, "RPUSH l a\r\nLPOP l\r\nEXISTS behind\r\n"), ":1\r\n$1\r\na\r\n:0\r\n")
        << behind;
    EXPECT_TRUE(client.closed) << behind;
    EXPECT_EQ(client.received, "");
  }
  EXPECT_EQ(node_.node().node().blocked().size(), 0U);
}

// The node does not read what is behind the wait, and still hears that the client has gone.
TEST_F(Waiting, AClientThatHangsUpBehindUnreadBytesIsGone) {
  Send(one_, "BLPOP l 0\r\nPING\r\n");
  node_.node().node().HungUp(one_.session);
  EXPECT_EQ(Send(pusher_, "RPUSH l a\r\nLLEN l\r\n"), ":1\r\n:1\r\n");
  EXPECT_TRUE(one_.closed);
}

// As with `printf ... | nc`: all is sent, then the client only reads.
TEST_F(Waiting, AClientThatOnlyReadsGetsWhatIsThere) {
  Send(pusher_, "RPUSH l a\r\n");
  node_.node().Push(one_, "PING\r\nBLPOP l 0\r\nPING\r\nBLPOP l 0\r\nPING\r\n");
  node_.node().HalfClose(one_);
  node_.group().Settle();
  EXPECT_EQ(one_.received, "+PONG\r\n*2\r\n$1\r\nl\r\n$1\r\na\r\n+PONG\r\n");
  EXPECT_TRUE(one_.closed);
}

TEST_F(Waiting, WaitEndsByUnblock) {
  EXPECT_EQ(Send(one_, "SET k v\r\nWAIT 9 0\r\n"), "+OK\r\n");
  const std::string id = std::to_string(one_.session->id);
  EXPECT_EQ(Send(pusher_, "CLIENT UNBLOCK " + id + "\r\n"), ":1\r\n");
  EXPECT_EQ(Got(one_), ":0\r\n");
  Send(one_, "WAIT 9 0\r\n");
  EXPECT_EQ(Send(pusher_, "CLIENT UNBLOCK " + id + " ERROR\r\n"), ":1\r\n");
  EXPECT_EQ(Got(one_), "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
  EXPECT_EQ(Send(pusher_, "CLIENT UNBLOCK " + id + "\r\n"), ":0\r\n");
}

TEST_F(Waiting, AMutedClientWaitsToo) {
  Send(one_, "CLIENT REPLY OFF\r\nBLPOP l 0\r\nSET behind 1\r\n");
  EXPECT_EQ(Send(pusher_, "EXISTS behind\r\nRPUSH l a\r\nLLEN l\r\n"), ":0\r\n:1\r\n:0\r\n");
  EXPECT_EQ(Got(one_), "");
}

TEST_F(Waiting, InATransactionNothingWaits) {
  EXPECT_EQ(Send(one_, "MULTI\r\nBLPOP l 0\r\nEXEC\r\n"), "+OK\r\n+QUEUED\r\n*1\r\n*-1\r\n");
}

TEST_F(Waiting, ReadersOfAStreamGetWhatComesAfterThem) {
  Send(pusher_, "XADD s 1-1 a 1\r\n");
  EXPECT_EQ(Send(one_, "XREAD BLOCK 0 STREAMS s $\r\n"), "");
  EXPECT_EQ(Send(two_, "XREAD BLOCK 0 STREAMS s 1-1\r\n"), "");
  Send(pusher_, "XADD s 1-2 b 2\r\n");
  const std::string entry =
      "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-2\r\n*2\r\n$1\r\nb\r\n$1\r\n2\r\n";
  EXPECT_EQ(Got(one_), entry);
  EXPECT_EQ(Got(two_), entry);
}

TEST_F(Waiting, AGroupThatGoesIsNoGroup) {
  Send(pusher_, "XGROUP CREATE s g $ MKSTREAM\r\n");
  EXPECT_EQ(Send(one_, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >\r\n"), "");
  Send(pusher_, "DEL s\r\n");
  EXPECT_TRUE(Got(one_).starts_with("-NOGROUP"));
  Send(pusher_, "XGROUP CREATE s g $ MKSTREAM\r\n");
  EXPECT_EQ(Send(one_, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >\r\n"), "");
  EXPECT_EQ(Send(two_, "XREAD BLOCK 0 STREAMS s $\r\n"), "");
  Send(pusher_, "MULTI\r\nDEL s\r\nSADD s a b\r\nEXEC\r\n");
  EXPECT_TRUE(Got(one_).starts_with("-WRONGTYPE"));
  EXPECT_EQ(Got(two_), "") << "may still become a stream";
}

class WaitingInAGroup : public ::testing::Test {
 protected:
  WaitingInAGroup() : leader_(group_.ElectLeader()), follower_(leader_ == 1 ? 2 : 1) {}
  TestNode& leader() { return group_.at(leader_); }
  TestNode& follower() { return group_.at(follower_); }

  TestGroup group_{3};
  uint64_t leader_;
  uint64_t follower_;
};

TEST_F(WaitingInAGroup, AProxyPortOutlivesTheLeader) {
  TestClient& client = follower().Connect(PortKind::kProxy);
  EXPECT_EQ(Exchange(group_, follower(), client, "BLPOP l 0\r\n"), "");
  group_.Cut({NodeId(leader_)});
  group_.Advance(3'000'000);
  EXPECT_EQ(client.received, "");
  TestClient& pusher = follower().Connect(PortKind::kProxy);
  EXPECT_EQ(Exchange(group_, follower(), pusher, "RPUSH l a\r\n"), ":1\r\n");
  EXPECT_EQ(client.received, "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
}

// Such a pop once hung for ever: its client looked as if it waited for the list, not for a leader.
TEST_F(WaitingInAGroup, APopThatFindsNoLeaderIsExecutedByTheNextOne) {
  for (const PortKind port : {PortKind::kProxy, PortKind::kCluster}) {
    TestClient& client = follower().Connect(port);
    TestClient& pusher = leader().Connect();
    EXPECT_EQ(Exchange(group_, leader(), pusher, "RPUSH l a\r\n"), ":1\r\n");
    group_.Advance(100'000);
    group_.Cut({NodeId(follower_)});
    group_.Advance(500'000);
    EXPECT_EQ(Exchange(group_, follower(), client, "BLPOP l 0\r\n"), "");
    group_.Heal();
    group_.Advance(500'000);
    if (port == PortKind::kProxy) {
      EXPECT_EQ(client.received, "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
    } else {
      EXPECT_TRUE(client.received.starts_with("-MOVED")) << client.received;
    }
  }
}

// The follower has not applied the push yet when the pop's time is over.
TEST_F(WaitingInAGroup, NullIsOnlySaidWhenNothingWasPushedBefore) {
  TestClient& client = follower().Connect(PortKind::kProxy);
  for (int i = 0; i < 20; ++i) {
    client.received.clear();
    Exchange(group_, follower(), client, "RPUSH l a\r\n");
    client.received.clear();
    follower().Push(client, "BLPOP l 0.001\r\n");
    group_.Advance(50'000);
    EXPECT_EQ(client.received, "*2\r\n$1\r\nl\r\n$1\r\na\r\n") << i;
  }
  client.received.clear();
  follower().Push(client, "BLPOP l 0.001\r\n");
  group_.Advance(50'000);
  EXPECT_EQ(client.received, "*-1\r\n");
}

TEST_F(WaitingInAGroup, AnEarlierWriteOfAnotherTypeEndsTheWaitAtANodeThatLags) {
  for (const char* pop : {"BLPOP l 0\r\n", "BLPOP l 0.01\r\n"}) {
    TestClient& client = follower().Connect(PortKind::kProxy);
    Exchange(group_, leader(), leader().Connect(), "DEL l\r\n");
    group_.Advance(100'000);
    group_.Cut({NodeId(follower_)});
    EXPECT_EQ(Exchange(group_, leader(), leader().Connect(), "SET l x\r\n"), "+OK\r\n");
    EXPECT_EQ(Exchange(group_, follower(), client, pop), "");
    group_.Advance(20'000);
    group_.Heal();
    group_.Advance(500'000);
    EXPECT_TRUE(client.received.starts_with("-WRONGTYPE")) << pop << client.received;
  }
}

TEST_F(WaitingInAGroup, ALaterWriteOfAnotherTypeWakesNobody) {
  TestClient& client = follower().Connect(PortKind::kProxy);
  TestClient& writer = leader().Connect();
  EXPECT_EQ(Exchange(group_, follower(), client, "BLPOP l 0\r\n"), "");
  group_.Advance(20'000);
  Exchange(group_, leader(), writer, "SET l x\r\n");
  group_.Advance(100'000);
  EXPECT_EQ(client.received, "");
  Exchange(group_, leader(), writer, "DEL l\r\nRPUSH l a\r\n");
  group_.Advance(100'000);
  EXPECT_EQ(client.received, "*2\r\n$1\r\nl\r\n$1\r\na\r\n");
}

TEST_F(WaitingInAGroup, AnUnblockedClientDoesNotWaitForASilentLeader) {
  group_.Advance(200'000);
  group_.Cut({NodeId(follower_)});
  // The first is unblocked during its type check, the second after its timeout.
  for (const char* pop : {"BLPOP l 0\r\nPING\r\n", "BLPOP l 0.001\r\nPING\r\n"}) {
    TestClient& client = follower().Connect(PortKind::kProxy);
    const std::string id = Exchange(group_, follower(), client, "CLIENT ID\r\n").substr(1);
    client.received.clear();
    follower().Push(client, pop);
    group_.Advance(5'000);
    follower().Push(follower().Connect(), "CLIENT UNBLOCK " + id);
    group_.Settle();
    EXPECT_EQ(client.received, "*-1\r\n+PONG\r\n") << pop;
  }
}

TEST_F(WaitingInAGroup, AClientThatLeavesIsClosedThoughTheLeaderIsSilent) {
  group_.Advance(200'000);
  TestClient& client = follower().Connect(PortKind::kProxy);
  group_.Cut({NodeId(follower_)});
  follower().Push(client, "BLPOP l 0\r\n");
  group_.Settle();
  follower().HalfClose(client);
  group_.Settle();
  EXPECT_TRUE(client.closed);
}

TEST_F(WaitingInAGroup, ANodeThatReachesNobodyDoesNotSayNull) {
  TestClient& client = follower().Connect(PortKind::kProxy);
  group_.Cut({NodeId(follower_)});
  EXPECT_EQ(Exchange(group_, follower(), client, "BLPOP l 0.1\r\nPING\r\n"), "");
  group_.Advance(300'000);
  EXPECT_EQ(client.received, "");
  group_.Advance(500'000);
  EXPECT_EQ(client.received, "-CLUSTERDOWN The cluster is down\r\n+PONG\r\n");
}

TEST_F(WaitingInAGroup, AClientThatDiesDuringAnElectionTakesNothing) {
  Exchange(group_, leader(), leader().Connect(), "RPUSH l a\r\n");
  group_.Advance(100'000);
  group_.Cut({NodeId(follower_)});
  group_.Advance(500'000);
  TestClient& client = follower().Connect(PortKind::kProxy);
  EXPECT_EQ(Exchange(group_, follower(), client, "BLPOP l 0\r\n"), "");
  follower().HalfClose(client);
  group_.Settle();
  group_.Heal();
  group_.Advance(1'000'000);
  TestClient& other = follower().Connect(PortKind::kProxy);
  EXPECT_EQ(Exchange(group_, follower(), other, "LLEN l\r\n"), ":1\r\n");
}

TEST_F(WaitingInAGroup, ReadersOfAStreamAreServedByAFollower) {
  TestClient& client = follower().Connect(PortKind::kProxy);
  TestClient& writer = leader().Connect();
  Exchange(group_, leader(), writer, "XADD s 1-1 a 1\r\n");
  const std::string entry =
      "*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\na\r\n$1\r\n1\r\n";
  EXPECT_EQ(Exchange(group_, follower(), client, "XREAD BLOCK 0 STREAMS s 0\r\n"), entry);
  client.received.clear();
  EXPECT_EQ(Exchange(group_, follower(), client, "XREAD BLOCK 100 STREAMS s 1-1\r\n"), "");
  EXPECT_FALSE(follower().Busy());
  group_.Advance(200'000);
  EXPECT_EQ(client.received, "*-1\r\n");
}

TEST_F(WaitingInAGroup, ARemovedNodeSendsItsClientsAway) {
  TestClient& waits = follower().Connect(PortKind::kProxy);
  TestClient& listens = follower().Connect(PortKind::kProxy);
  EXPECT_EQ(Exchange(group_, follower(), waits, "BLPOP l 0\r\n"), "");
  Exchange(group_, follower(), listens, "SUBSCRIBE news\r\n");
  Exchange(group_, leader(), leader().Connect(),
           "RAFT REMOVE " + std::to_string(follower_) + "\r\n");
  group_.Advance(1'000'000);
  EXPECT_EQ(waits.received, "-CLUSTERDOWN This node was removed from the cluster\r\n");
  EXPECT_TRUE(waits.closed);
  EXPECT_TRUE(listens.closed);
  TestClient& late = follower().Connect(PortKind::kProxy);
  EXPECT_TRUE(Exchange(group_, follower(), late, "BLPOP l 0\r\n").starts_with("-CLUSTERDOWN"));
}

TEST_F(WaitingInAGroup, AClusterPortSaysWhereToGo) {
  TestClient& client = leader().Connect();
  TestNode& old = leader();
  EXPECT_EQ(Exchange(group_, old, client, "BLPOP l 0\r\n"), "");
  group_.Cut({NodeId(leader_)});
  group_.Advance(3'000'000);
  group_.Heal();
  group_.Advance(3'000'000);
  EXPECT_TRUE(client.received.starts_with("-MOVED")) << client.received;
}

}  // namespace
}  // namespace kvorum::server
