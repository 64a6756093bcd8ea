// SPDX-License-Identifier: Apache-2.0
//
// A write waits for blocked clients if it could reach an element that is due to one, and only for
// those that were there before it. tests/judge/costs_test.py has the writes that must not wait.
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class WaiterHolds : public ThreeNodes {
 protected:
  std::vector<Client> Waiters(int count, const std::string& line) {
    std::vector<Client> waiters;
    for (int i = 0; i < count; ++i) EXPECT_EQ(waiters.emplace_back(At(follower))(line), "");
    group.Advance(10'000);
    return waiters;
  }
  static std::string Times(int count, const std::string& lines) {
    std::string all;
    for (int i = 0; i < count; ++i) all += lines + "\n";
    return all;
  }
  Index LastIndex() { return group.at(leader).node().member().core().log().last_index(); }
};

TEST_F(WaiterHolds, ARemovalThatReachesTheElementWaits) {
  struct Case {
    std::string pop;
    std::vector<std::string> pushes;
    std::vector<std::string> removals;
  };
  const Case cases[] = {
      {"BLPOP q 0",
       {"RPUSH q job", "RPUSH m job\nLMOVE m q LEFT LEFT"},
       {"LREM q 0 job", "LTRIM q 1 -1", "EXPIREAT q 1", "PEXPIRE q 0"}},
      {"BZPOPMIN q 0",
       {"ZADD q 5 job", "ZINCRBY q 5 job", "ZADD q 1 job\nZADD q XX 5 job"},
       {"ZREM q a job", "ZREMRANGEBYSCORE q 5 5", "ZREMRANGEBYSCORE q (4 +inf",
        "ZREMRANGEBYLEX q [job [job", "ZREMRANGEBYLEX q - +", "ZREMRANGEBYRANK q -1 -1"}},
      {"XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
       {"XADD s 1-1 job 1", "XADD s * job 1"},
       {"XTRIM s MINID 9999999999999", "XADD s MINID 9999999999999 9999999999999 f v",
        "XADD s KEEPREF MAXLEN 1 * f v", "XGROUP SETID s g $"}}};
  for (const auto& [pop, pushes, removals] : cases) {
    for (const std::string& push : pushes) {
      for (const std::string& removal : removals) {
        At(leader)("DEL s q\nXGROUP CREATE s g $ MKSTREAM");
        const Client waiter = Waiters(1, pop)[0];
        At(leader)(absl::StrCat(push, "\n", removal));
        ASSERT_NE(waiter.Heard().find("job"), std::string::npos) << push << ", " << removal;
      }
    }
  }
}

TEST_F(WaiterHolds, AnAppliedElementIsProtectedToo) {
  At(leader)("XGROUP CREATE s g $ MKSTREAM");
  for (const char* const pop :
       {"BLPOP l 0", "BZPOPMIN z 0", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >"})
    Waiters(1, pop);
  group.Lose(NodeId(leader), NodeId(follower));
  At(leader)("RPUSH l job\nZADD z 5 job\nXADD s 5-1 f v");
  for (const char* const harmless :
       {"LREM l 0 x", "ZREM z x", "ZREMRANGEBYSCORE z 0 (5", "XTRIM s MINID 5-1"})
    EXPECT_EQ(At(leader)(harmless), ":0\r\n") << harmless;
  for (const char* const removal : {"LREM l 0 job", "ZREMRANGEBYSCORE z 0 5", "XTRIM s MINID 5-2"})
    EXPECT_EQ(At(leader)(removal), "") << removal;
}

TEST_F(WaiterHolds, EachSignalWakesAWaiter) {
  const std::pair<std::string, std::string> signals[] = {
      {"BZPOPMIN z 0", "ZADD z 0 signal"},
      {"BLPOP l 0", "MULTI\nLPUSH l signal\nLTRIM l 0 0\nEXEC"}};
  for (const auto& [pop, signal] : signals) {
    const std::vector<Client> waiters = Waiters(5, pop);
    At(leader)(Times(5, signal));
    for (const Client& waiter : waiters) EXPECT_NE(waiter.Heard(), "") << signal;
  }
}

TEST_F(WaiterHolds, ASignalForEachJobDoesNotSerializeTheProducer) {
  Waiters(100, "BZPOPMIN marker 0");
  const Index before = LastIndex();
  EXPECT_TRUE(At(leader)(Times(100, "ZADD marker 0 signal\nLPUSH jobs job")).ends_with(":100\r\n"));
  EXPECT_LT(LastIndex() - before, 25U);
}

TEST_F(WaiterHolds, WorkersThatComeBackDoNotProlongTheWait) {
  for (const std::string removal : {"DEL ring", "FLUSHDB"}) {
    const std::string pop = "BRPOPLPUSH ring ring 0";
    const std::vector<Client> workers = Waiters(20, Times(50, pop));
    const Index before = LastIndex();
    At(leader)("LPUSH ring token\n" + removal);
    EXPECT_LT(LastIndex() - before, 30U) << removal;
    for (const Client& worker : workers) {
      EXPECT_TRUE(worker.Heard().starts_with("$5\r\ntoken\r\n"));
      worker.node.Disconnect(worker.socket);
    }
  }
}

TEST_F(WaiterHolds, AFollowerThatKeepsDelayingOtherWaitersIsLeftOut) {
  Waiters(4, "BLPOP l 0");
  const Client worker = At(leader);
  for (int pause = 0; pause < 4; ++pause) {
    worker("BLPOP l 0");
    group.Lose(NodeId(leader), NodeId(follower));
    At(leader)("RPUSH l job");
    ASSERT_EQ(worker.Heard().empty(), pause < 3);
    group.Advance(100'000);
    group.Heal();
    group.Advance(100'000);
    EXPECT_EQ(worker.Heard().empty(), pause == 3);
    // Any word of that node lets the leader call it again.
    (void)At(follower).Patiently("BLPOP other 0.01");
  }
}

}  // namespace
}  // namespace kvorum::server
