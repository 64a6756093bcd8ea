// SPDX-License-Identifier: Apache-2.0
//
// Writes that change nothing need no log entry (CommandRow::changes_nothing).
#include <map>

#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class UnloggedWrites : public ThreeNodes, public testing::WithParamInterface<bool> {
 protected:
  Index Last() { return group.at(leader).node().member().core().log().last_index(); }
  // The replies, and the number of entries that they took.
  std::string Counted(const std::string& lines) {
    const Index before = Last();
    const std::string replies = client(lines);
    return replies + std::to_string(Last() - before);
  }

  uint64_t here = GetParam() ? leader : follower;
  Client client = At(here);
};

INSTANTIATE_TEST_SUITE_P(At, UnloggedWrites, testing::Bool(),
                         [](const auto& run) { return run.param ? "Leader" : "Follower"; });

TEST_P(UnloggedWrites, ReplyAsTheyWouldFromTheLog) {
  const std::multimap<std::string_view, std::string> requests = {
      {"lpop", "LPOP none"},
      {"rpop", "RPOP none 2"},
      {"lmpop", "LMPOP 2 none other LEFT"},
      {"lmove", "LMOVE none k LEFT RIGHT"},
      {"rpoplpush", "RPOPLPUSH none other"},
      {"spop", "SPOP none"},
      {"spop", "SPOP none 3"},
      {"zpopmin", "ZPOPMIN none"},
      {"zpopmax", "ZPOPMAX none 2"},
      {"zmpop", "ZMPOP 1 none MIN"},
      {"set", "SET k 2 NX PX 100"},
      {"set", "SET k 2 GET NX"},
      {"setnx", "SETNX k 2"},
      {"xreadgroup", "XREADGROUP GROUP g c STREAMS s >"},
      {"xreadgroup", "XREADGROUP GROUP g c CLAIM 5 NOACK STREAMS s >"},
      {"xautoclaim", "XAUTOCLAIM s g c 0 0"},
      {"eval",
       "EVAL \"return {redis.call('rpoplpush', 'a', 'b'), redis.call('setnx', 'k', 2)}\" 0"},
      {"exec", "MULTI\nGET k\nPING\nTTL k\nLLEN k\nEXEC"}};
  for (const store::CommandRow* row : group.at(here).node().commands().rows()) {
    EXPECT_TRUE(row->changes_nothing == nullptr || requests.contains(row->name)) << row->name;
  }
  client("XGROUP CREATE s g $ MKSTREAM");
  client(requests.find("eval")->second);  // the first call of a script is always logged
  for (const auto& [name, request] : requests) {
    const std::string logged = client("SET k 1\n" + request);
    EXPECT_EQ("+OK\r\n" + Counted(request), logged + "0") << request;
  }
}

TEST_P(UnloggedWrites, RemovalsAndWatchedTransactionsUseTheLog) {
  client("SET k nx");
  for (const char* request : {"DEL none", "GETDEL none", "EXPIRE none 1", "SET none 1 XX",
                              "SET k nx IFEQ nx", "WATCH k\nMULTI\nGET k\nEXEC"}) {
    EXPECT_TRUE(Counted(request).ends_with("\r\n1")) << request;
  }
}

TEST_P(UnloggedWrites, APollOfAStreamIsLoggedWhenItsConsumerWouldLookDead) {
  const std::string poll = "XREADGROUP GROUP g c STREAMS s >";
  client("XGROUP CREATE s g $ MKSTREAM");
  EXPECT_EQ(Counted(poll), "*-1\r\n1") << "it creates the consumer";
  group.Advance(4'000'000);
  EXPECT_EQ(Counted(poll), "*-1\r\n0");
  group.Advance(2'000'000);
  EXPECT_EQ(Counted(poll), "*-1\r\n1");
  client("XADD s 1-1 f v");
  EXPECT_TRUE(client(poll).starts_with("*1\r\n"));
  EXPECT_EQ(Counted(poll), "*-1\r\n1") << "it has a pending entry";
  client("XACK s g 1-1");
  group.Advance(100'000);
  EXPECT_EQ(Counted(poll), "*-1\r\n1") << "it was active just now";
}

TEST_P(UnloggedWrites, ABlockingPollOfAStreamStillGetsItsEntry) {
  client("XGROUP CREATE s g $ MKSTREAM\nXGROUP CREATECONSUMER s g c");
  EXPECT_EQ(Counted("XREADGROUP GROUP g c BLOCK 0 STREAMS s >"), "0");
  At(leader)("XADD s 1-1 f v");
  group.Advance(100'000);
  EXPECT_NE(client.Heard().find("1-1"), std::string::npos);
}

TEST_P(UnloggedWrites, AScriptThatSeldomFindsAJobSeldomUsesTheLog) {
  const std::string poll = "EVAL \"return redis.call('rpop', 'jobs')\" 0";
  const Index before = Last();
  for (int i = 0; i < 200; ++i) {
    if (i % 50 == 10) client("RPUSH jobs j");
    EXPECT_EQ(client(poll), i % 50 == 10 ? "$1\r\nj\r\n" : "$-1\r\n");
  }
  EXPECT_LE(Last() - before, 1U + 4 * 4);
}

TEST_P(UnloggedWrites, ALaterWriteTakesThemIntoItsEntry) {
  EXPECT_EQ(Counted("RPOP q\nPING\nRPUSH q a\nRPOP q\nRPOP q"),
            "$-1\r\n+PONG\r\n:1\r\n$1\r\na\r\n$-1\r\n1");
  client("RPOP q\nGET k\nSET k 1");
  EXPECT_NE(client("INFO commandstats").find("cmdstat_get:calls=1,"), std::string::npos);
}

TEST_P(UnloggedWrites, NothingRunsBehindOneThatIsDroppedWithItsClient) {
  const Client subscriber = At(here);
  subscriber("SUBSCRIBE c");
  client.node.Push(client.socket, "RPOP q\nPUBLISH c m\n");
  client.node.Turn();
  client.node.Disconnect(client.socket);
  group.Advance(100'000);
  EXPECT_EQ(subscriber.Heard(), "");
}

// The follower has not applied the push when it admits the pop.
TEST_P(UnloggedWrites, AWrongGuessGoesThroughTheLogAndCountsOnce) {
  group.Advance(100'000);
  const Client pusher = At(leader);
  pusher.node.Push(pusher.socket, "RPUSH q a\n");
  while (pusher.socket.received.empty()) {
    group.at(leader).Turn();
    group.at(follower % 3 + 1).Turn();
  }
  EXPECT_EQ(client("RPOP q\nRPOP q"), "$1\r\na\r\n$-1\r\n");
  EXPECT_NE(client("INFO commandstats").find("cmdstat_rpop:calls=2,"), std::string::npos);
}

TEST_P(UnloggedWrites, AKeyThatHasExpiredByTheClockIsTakenAgain) {
  client("SET other 1 PX 10\nSET lock a PX 30");
  for (int ms = 1; ms <= 60; ++ms) {
    group.Advance(1'000);
    if (client("SET lock b NX") == "$-1\r\n") continue;
    EXPECT_NEAR(ms, 30, 2);
    break;
  }
  EXPECT_EQ(client("GET lock"), "$1\r\nb\r\n");
}

TEST_P(UnloggedWrites, AreWritesForPauseAndPermissions) {
  const Client admin = At(here);
  admin("CLIENT PAUSE 100000 WRITE");
  EXPECT_EQ(client("RPOP none"), "");
  admin("CLIENT UNPAUSE");
  EXPECT_EQ(client.Heard(), "$-1\r\n");
  admin("ACL SETUSER app on >pw +@read +@transaction ~a*");
  group.Advance(100'000);
  EXPECT_TRUE(client("AUTH app pw\nRPOP a").starts_with("+OK\r\n-NOPERM"));
  EXPECT_EQ(client("MULTI\nGET a"), "+OK\r\n+QUEUED\r\n");
  admin("ACL SETUSER app resetkeys");
  EXPECT_TRUE(client("EXEC").starts_with("*1\r\n-NOPERM"));
}

}  // namespace
}  // namespace kvorum::server
