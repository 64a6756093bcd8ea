// SPDX-License-Identifier: Apache-2.0
//
// Clients that wait to take elements are served in their order, at whichever node they are.
#include <vector>

#include "absl/strings/str_replace.h"
#include "server/node/execute/blocked_clients.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class WaiterOrder : public ThreeNodes {
 protected:
  WaiterOrder() { group.Advance(300'000); }

  Client Waits(uint64_t id, const std::string& line) {
    const Client client = At(id);
    EXPECT_EQ(client(line), "");
    group.Advance(10'000);
    return client;
  }
  // A waiter at each node, and the leader's last.
  std::vector<Client> ThreeWait(const std::string& line) {
    return {Waits(follower, line), Waits(third, line), Waits(leader, line)};
  }
  static std::string Popped(const std::string& key, const std::string& element) {
    return Multibulk({key, element});
  }
  Index LastIndex() { return group.at(leader).node().member().core().log().last_index(); }

  uint64_t third = follower % 3 + 1;
};

TEST_F(WaiterOrder, OnePushServesThemInTheOrderInWhichTheyBegan) {
  const std::vector<Client> waiters = ThreeWait("BLPOP l 0");
  EXPECT_EQ(At(leader)("RPUSH l a b c d\nLPOP l"), ":4\r\n$1\r\nd\r\n");
  EXPECT_EQ(waiters[0].Heard(), Popped("l", "a"));
  EXPECT_EQ(waiters[1].Heard(), Popped("l", "b"));
  EXPECT_EQ(waiters[2].Heard(), Popped("l", "c"));
}

TEST_F(WaiterOrder, NoLaterCommandTakesTheElement) {
  const char* const pushes[] = {"RPUSH l a",
                                "RPUSH m a\nRENAME m l",
                                "RPUSH m a\nLMOVE m l LEFT LEFT",
                                "MULTI\nRPUSH l a\nEXEC",
                                "SELECT 1\nRPUSH l a\nMOVE l 0\nSELECT 0",
                                "EVAL \"redis.call('RPUSH', KEYS[1], 'a')\" 1 l"};
  const char* const takers[] = {"LPOP l",
                                "DEL l",
                                "SET l x\nDEL l",
                                "FLUSHALL",
                                "BLPOP l 0.01",
                                "MULTI\nLTRIM l 1 0\nEXEC",
                                "EVAL \"redis.call('DEL', KEYS[1])\" 1 l"};
  for (const std::string push : pushes) {
    for (const char* const taker : takers) {
      for (const uint64_t at : {leader, follower, third}) {
        const Client waiter = Waits(at == leader ? follower : leader, "BLPOP l 0");
        (void)At(at).Patiently(push + "\n" + taker);
        ASSERT_EQ(waiter.Heard(), Popped("l", "a")) << push << ", " << taker << ", at " << at;
      }
    }
  }
}

TEST_F(WaiterOrder, ATransactionThatTakesBackItsPushServesNobody) {
  const Client waiter = Waits(follower, "BLPOP l 0");
  const Index before = LastIndex();
  (void)At(leader).Patiently("MULTI\nRPUSH l a\nDEL l\nEXEC");
  EXPECT_EQ(waiter.Heard(), "");
  EXPECT_EQ(LastIndex(), before + 1);
}

TEST_F(WaiterOrder, AWorkerThatComesBackJoinsAtTheEnd) {
  const std::vector<Client> waiters = ThreeWait("BLPOP token 0");
  At(leader)("RPUSH token t");
  for (size_t turn = 0; turn < 12; ++turn) {
    const Client& holder = waiters[turn % 3];
    ASSERT_EQ(holder.Heard(), Popped("token", "t")) << turn;
    ASSERT_EQ(holder("RPUSH token t\nBLPOP token 0"), ":1\r\n") << turn;
    group.Advance(10'000);
  }
}

TEST_F(WaiterOrder, AReturningWorkersPopSharesThePushsEntryOnABusyLeader) {
  const Client worker = At(leader);
  const Client producer = At(leader);
  const Client other = At(leader);
  Index before;
  for (int job = 0; job < 3; ++job) {
    before = LastIndex();
    other.node.Push(other.socket, "INCR n\n");
    worker.node.Push(worker.socket, "BRPOP l 0\n");
    ASSERT_EQ(producer("LPUSH l a"), ":1\r\n");
    ASSERT_EQ(worker.Heard(), Popped("l", "a"));
  }
  EXPECT_EQ(LastIndex(), before + 1);
}

TEST_F(WaiterOrder, CountsAndSeveralKeys) {
  const Client two = Waits(follower, "BLMPOP 0 2 m l LEFT COUNT 2");
  const Client one = Waits(leader, "BLPOP l 0");
  const Client other = Waits(third, "BLPOP m 0");
  At(leader)("RPUSH l a b");
  EXPECT_EQ(two.Heard(), "*2\r\n$1\r\nl\r\n" + Multibulk({"a", "b"}));
  EXPECT_EQ(one.Heard(), "");
  At(third)("RPUSH m x\nRPUSH l y");
  EXPECT_EQ(other.Heard(), Popped("m", "x"));
  EXPECT_EQ(one.Heard(), Popped("l", "y"));
}

TEST_F(WaiterOrder, AWaiterThatPrefersAnotherKeyDoesNotOvertakeThere) {
  const Client first = Waits(third, "BLPOP m 0");
  const Client both = Waits(follower, "BLPOP m l 0");
  At(leader)("RPUSH l a\nRPUSH m b");
  EXPECT_EQ(first.Heard(), Popped("m", "b"));
  EXPECT_EQ(both.Heard(), Popped("l", "a"));
}

TEST_F(WaiterOrder, SortedSetsAndMoves) {
  const std::vector<Client> waiters = ThreeWait("BZPOPMIN z 0");
  EXPECT_EQ(At(leader)("ZADD z 1 a 2 b\nZADD z 3 c\nZPOPMIN z"), ":2\r\n:1\r\n*0\r\n");
  EXPECT_EQ(waiters[0].Heard(), Multibulk({"z", "a", "1"}));
  EXPECT_EQ(waiters[1].Heard(), Multibulk({"z", "b", "2"}));
  EXPECT_EQ(waiters[2].Heard(), Multibulk({"z", "c", "3"}));

  const Client mover = Waits(follower, "BLMOVE a b LEFT LEFT 0");
  const Client last = Waits(third, "BLPOP b 0");
  At(leader)("RPUSH a x");
  EXPECT_EQ(mover.Heard(), "$1\r\nx\r\n");
  EXPECT_EQ(last.Heard(), Popped("b", "x"));
}

TEST_F(WaiterOrder, EachGroupOfAStreamHasItsOwnQueue) {
  (void)At(leader).Patiently("XGROUP CREATE s g $ MKSTREAM\nXGROUP CREATE s h $");
  const std::vector<Client> waiters = ThreeWait("XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >");
  const Client other = Waits(follower, "XREADGROUP GROUP h c BLOCK 0 STREAMS s >");
  for (size_t i = 0; i < waiters.size(); ++i) {
    const std::string id = "1-" + std::to_string(i + 1);
    const std::string replies =
        At(leader).Patiently("XADD s " + id + " f v\nXREADGROUP GROUP g late STREAMS s >");
    EXPECT_TRUE(replies.ends_with("*-1\r\n")) << replies;
    EXPECT_NE(waiters[i].Heard().find(id), std::string::npos);
  }
  EXPECT_NE(other.Heard().find("1-1"), std::string::npos);
}

TEST_F(WaiterOrder, AFollowersReaderHearsThatItsGroupIsGone) {
  (void)At(leader).Patiently("XGROUP CREATE s g $ MKSTREAM");
  const Client waiter = Waits(follower, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
  (void)At(leader).Patiently("XGROUP DESTROY s g");
  EXPECT_TRUE(waiter.Heard().starts_with("-NOGROUP"));
}

TEST_F(WaiterOrder, IdleWaitersWriteNothingAlsoThroughAFailover) {
  for (int i = 0; i < 10000; ++i) {
    const Client client = At(i % 2 == 0 ? follower : third);
    client.node.Push(client.socket, "BLPOP l" + std::to_string(i % 100) + " 0\n");
  }
  const Index before = LastIndex();
  group.Advance(2'000'000);
  EXPECT_EQ(group.at(follower).node().blocked().size(), 5000U);
  EXPECT_EQ(LastIndex(), before);
  group.Cut({NodeId(leader)});
  group.Advance(2'000'000);
  const raft::Log& log = group.at(follower).node().member().core().log();
  for (Index index = before + 1; index <= log.last_index(); ++index)
    EXPECT_LT(log.At(index).payload.size(), 100U);
}

TEST_F(WaiterOrder, NothingIsPoppedForASilentFollower) {
  const Client silent = Waits(follower, "BLPOP l 0");
  const Client next = Waits(third, "BLPOP l 0");
  group.Cut({NodeId(follower)});
  EXPECT_EQ(At(leader)("RPUSH l a"), ":1\r\n");
  group.Advance(200'000);
  EXPECT_EQ(next.Heard(), Popped("l", "a"));
  EXPECT_EQ(At(leader)("RPUSH l b\nLLEN l"), ":1\r\n:1\r\n");
  group.Heal();
  group.Advance(500'000);
  EXPECT_EQ(silent.Heard(), Popped("l", "b"));
}

TEST_F(WaiterOrder, APausedOrClosedClientHoldsUpNobody) {
  const Client paused = Waits(follower, "BLPOP l 0");
  const Client closed = Waits(third, "BLPOP l 0");
  const Client next = Waits(leader, "BLPOP l 0");
  Exchange(group, paused.node, paused.node.Connect(), "CLIENT PAUSE 100000 WRITE\n");  // only there
  closed.node.Disconnect(closed.socket);
  At(leader)("RPUSH l a");
  EXPECT_EQ(next.Heard(), Popped("l", "a"));
  At(follower)("CLIENT UNPAUSE");
  (void)At(leader).Patiently("RPUSH l b");
  EXPECT_EQ(paused.Heard(), Popped("l", "b"));
}

TEST_F(WaiterOrder, ANewLeaderGetsTheWaiters) {
  const Client waiter = Waits(follower, "BLPOP l 0");
  (void)At(leader).Patiently("RAFT TRANSFER " + std::to_string(third));
  ASSERT_EQ(group.ElectLeader(), third);
  const Client later = Waits(third, "BLPOP l 0");
  EXPECT_EQ(At(third)("RPUSH l a\nLPOP l"), ":1\r\n$-1\r\n");
  EXPECT_EQ(waiter.Heard(), Popped("l", "a"));
  EXPECT_EQ(later.Heard(), "");
}

TEST_F(WaiterOrder, ALeaderThatNoticesALostLinkLateAsksAgain) {
  const Client waiter = Waits(follower, "BLPOP l 0");
  group.at(leader).node().OnLinkReset(NodeId(follower));
  group.Advance(100'000);
  At(leader)("RPUSH l a");
  EXPECT_EQ(waiter.Heard(), Popped("l", "a"));
}

// As BullMQ does: each of its scripts names the key for which idle workers wait.
TEST_F(WaiterOrder, ScriptsThatNameAnAwaitedKeyAreNotSerializedForLong) {
  const Client waiter = Waits(follower, "BZPOPMIN marker 0");
  std::string scripts;
  for (int i = 0; i < 200; ++i) scripts += "EVAL \"redis.call('INCR', 'n')\" 1 marker\n";
  const Index before = LastIndex();
  EXPECT_TRUE(At(leader)(scripts + "GET n").ends_with("$3\r\n200\r\n"));
  EXPECT_LT(LastIndex() - before, 20U);
  At(leader)("EVAL \"redis.call('ZADD', KEYS[1], 0, 'a')\" 1 marker");
  EXPECT_EQ(waiter.Heard(), Multibulk({"marker", "a", "0"}));
}

TEST_F(WaiterOrder, ProducersDoNotWaitForEachOther) {
  const std::pair<std::string, std::string> queues[] = {{"BRPOP l 0", "LPUSH l #\nEXPIRE l 100"},
                                                        {"BRPOP l 0", "LPUSH l #\nLTRIM l 0 999"},
                                                        {"BZPOPMIN z 0", "ZADD z NX # #"}};
  for (const auto& [pop, push] : queues) {
    std::vector<Client> waiters;
    std::string pushes;
    for (int i = 0; i < 30; ++i) {
      waiters.push_back(Waits(1 + i % 3, pop));
      pushes += absl::StrReplaceAll(push, {{"#", std::to_string(i)}}) + "\n";
    }
    const Index before = LastIndex();
    At(leader)(pushes + "PING");
    for (int i = 0; i < 30; ++i)
      EXPECT_TRUE(waiters[i].Heard().ends_with("\n" + std::to_string(i) + "\r\n")) << push << i;
    EXPECT_LT(LastIndex() - before, 6U) << push;
  }
}

TEST_F(WaiterOrder, ATrimWaitsIfItWouldRemoveTheElement) {
  const Client popper = Waits(follower, "BRPOP l 0");
  At(leader)("LPUSH l a\nLPUSH l b\nLTRIM l 0 0");
  EXPECT_EQ(popper.Heard(), Popped("l", "a"));
  (void)At(leader).Patiently("XGROUP CREATE s g $ MKSTREAM");
  const Client reader = Waits(follower, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
  At(leader)("XADD s 5-1 f v\nXADD s MAXLEN 1 6-1 f v");
  EXPECT_NE(reader.Heard().find("5-1"), std::string::npos);
}

TEST_F(WaiterOrder, AFollowersMoveToAnotherTypeFailsAndLeavesTheElement) {
  (void)At(leader).Patiently("SET other 1");
  const Client mover = Waits(follower, "BLMOVE l other LEFT LEFT 0");
  const Client next = Waits(third, "BLPOP l 0");
  (void)At(leader).Patiently("RPUSH l a");
  EXPECT_TRUE(mover.Heard().starts_with("-WRONGTYPE"));
  EXPECT_EQ(next.Heard(), Popped("l", "a"));
}

TEST_F(WaiterOrder, AFollowerThatKeepsDelayingWritesIsLeftOutForAWhile) {
  const Client waiters[] = {Waits(follower, "BLPOP l 0"), Waits(follower, "BLPOP l 0"),
                            Waits(follower, "BLPOP l 0"), Waits(follower, "BLPOP l 0")};
  const Client producer = At(leader);
  for (int i = 0; i < 3; ++i) {
    group.Lose(NodeId(leader), NodeId(follower));
    EXPECT_EQ(producer("RPUSH l a\nLREM l 0 a"), ":1\r\n");
    group.Advance(100'000);
    group.Heal();
    group.Advance(100'000);
    EXPECT_EQ(producer.Heard(), ":1\r\n");
    // Any word of that node lets the leader call it again.
    EXPECT_EQ(At(follower).Patiently("BLPOP other 0.01"), "*-1\r\n");
  }
  const Client later = Waits(leader, "BLPOP l 0");
  producer("RPUSH l a");
  EXPECT_EQ(later.Heard(), Popped("l", "a"));
  (void)producer.Patiently("RPUSH l b");
  EXPECT_EQ(waiters[0].Heard(), Popped("l", "b"));

  group.Advance(5'000'000);
  Waits(leader, "BLPOP l 0");
  producer("RPUSH l c");
  EXPECT_EQ(waiters[1].Heard(), Popped("l", "c"));
}

}  // namespace
}  // namespace kvorum::server
