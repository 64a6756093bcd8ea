// SPDX-License-Identifier: Apache-2.0
//
// MIGRATE of keys that other clients use.
#include "server/node/migration/key_holds.h"

#include "tests/server/sharded_nodes.h"

namespace kvorum::server {
namespace {

class MigrateInUse : public ShardedNodes {
 protected:
  using ShardedNodes::ShardedNodes;

  Client Migrate(uint64_t id, const std::string& options = "") {
    const Client client = At(id);
    EXPECT_EQ(client("MIGRATE target 6379 b 0 60000 " + options), "");
    return client;
  }
  // The target accepts the one RESTORE that is open. Returns the client's reply.
  static std::string Accept(const Client& mover, const std::string& value = "") {
    const auto calls = std::exchange(mover.node.outside_calls(), {});
    if (calls.size() != 1) return std::to_string(calls.size()) + " calls";
    EXPECT_NE(calls[0].call.commands.at(0).at(3).find(value), std::string::npos);
    calls[0].done(std::vector<std::string>{"+OK\r\n"});
    return mover.After(100'000);
  }
  std::vector<uint64_t> Routes() { return {Leader(), Follower(), 7}; }
};

TEST_F(MigrateInUse, AJobIsMovedOrPoppedButNotBoth) {
  for (const uint64_t from : Routes()) {
    for (const uint64_t at : Routes()) {
      const Client worker = At(at);
      worker("RPUSH b job");
      const Client mover = Migrate(from);
      EXPECT_EQ(worker("LLEN b\nSET {b}other 1\nLPOP b\nLLEN b"), ":1\r\n+OK\r\n");
      EXPECT_EQ(Accept(mover, "job"), "+OK\r\n");
      EXPECT_EQ(worker.After(0), "$-1\r\n:0\r\n") << from << " " << at;
    }
  }
}

TEST_F(MigrateInUse, EveryWriteThatReachesTheKeyWaits) {
  for (const char* write :
       {"MULTI\nSET {b}x 1\nDEL b\nEXEC", "EVAL \"redis.call('del',KEYS[1])\" 1 b", "RENAME b {b}x",
        "SELECT 1\nSET b 2\nCOPY b b DB 0 REPLACE", "FLUSHDB", "SELECT 1\nFLUSHALL"}) {
    const Client writer = At(Leader(), PortKind::kCluster);
    writer("SET b 1");
    const Client mover = Migrate(Follower());
    writer(write);
    EXPECT_EQ(At(Leader())("GET b"), "$1\r\n1\r\n") << write;
    EXPECT_EQ(Accept(mover), "+OK\r\n") << write;
    EXPECT_NE(writer.After(0), "") << write;
  }
}

TEST_F(MigrateInUse, NothingIsPoppedForAWorkerThatHasLeftMeanwhile) {
  for (const uint64_t at : Routes()) {
    At(Leader())("DEL b\nRPUSH b old");
    const Client mover = Migrate(Leader());
    At(Leader())("RPUSH b first second");
    const Client gone = At(at);
    const Client worker = At(at);
    gone("BLPOP b 0");
    worker("BLPOP b 0");
    gone.node.HalfClose(gone.socket);
    group.Advance(10'000);
    EXPECT_EQ(Accept(mover), "+OK\r\n");
    EXPECT_EQ(worker("LLEN b"), Multibulk({"b", "first"}) + ":1\r\n") << at;
  }
}

TEST_F(MigrateInUse, AHeldMoveDelaysNoWorkerOfAnotherKey) {
  At(Leader())("RPUSH b done");
  const Client held = At(Follower());
  const Client other = At(Follower());
  held("BLMOVE {b}jobs b LEFT LEFT 0");
  other("BLPOP {b}other 0");
  const Client mover = Migrate(Leader());
  At(Leader())("RPUSH {b}jobs job");
  EXPECT_EQ(held.After(1'000'000), "");
  At(Leader())("RPUSH {b}other job");
  EXPECT_EQ(other.After(0), Multibulk({"{b}other", "job"}));
  EXPECT_EQ(Accept(mover), "+OK\r\n");
  EXPECT_EQ(held.After(0), "$3\r\njob\r\n");
}

TEST_F(MigrateInUse, ALaterCommandDoesNotOvertakeAWriteOfSeveralKeys) {
  const Client writer = At(Leader());
  writer("MSET b 1 {b}x 1");
  const Client mover = Migrate(Leader());
  writer("DEL b {b}x");
  const Client later = At(Follower());
  later("MIGRATE target 6379 {b}x 0 60000");
  EXPECT_EQ(Accept(mover), "+OK\r\n");
  EXPECT_EQ(writer.After(0), ":1\r\n");
  EXPECT_EQ(later.After(0), "+NOKEY\r\n");
}

TEST_F(MigrateInUse, CopiesAndOtherDatabasesHoldNothing) {
  At(1)("SET b 1");
  Migrate(1, "COPY");
  EXPECT_EQ(At(2)("INCR b"), ":2\r\n");
  Migrate(2);
  EXPECT_EQ(At(Leader(), PortKind::kCluster)("SELECT 1\nINCR b\nFLUSHDB"), "+OK\r\n:1\r\n+OK\r\n");
}

TEST_F(MigrateInUse, ASecondCommandWaitsForTheFirst) {
  At(1)("SET b old");
  const Client first = Migrate(Follower(), "REPLACE");
  At(1)("SET b new");
  const Client second = Migrate(7, "REPLACE");
  group.Advance(200'000);
  EXPECT_TRUE(second.node.outside_calls().empty());
  EXPECT_EQ(Accept(first, "old"), "+OK\r\n");
  EXPECT_EQ(Accept(second, "new"), "+OK\r\n");
}

TEST_F(MigrateInUse, ASlowTargetKeepsBlockingPopsWaiting) {
  At(1)("RPUSH b job");
  const Client mover = Migrate(7);
  std::vector<Client> workers;
  for (const uint64_t at : Routes()) workers.emplace_back(At(at))("BLPOP b 0.1");
  group.Advance(3 * KeyHolds::kLeaseUs);
  EXPECT_EQ(Accept(mover, "job"), "+OK\r\n");
  for (const Client& worker : workers) EXPECT_EQ(worker.After(0), "*-1\r\n");
}

TEST_F(MigrateInUse, AHeldWaiterDoesNotStopItsQueue) {
  for (const uint64_t at : Routes()) {
    At(1)("RPUSH b job");
    const Client held = At(at);
    const Client other = At(at);
    held("BLMOVE {b}in b LEFT LEFT 0");
    other("BLPOP {b}in 0");
    const Client mover = Migrate(7);
    At(1)("RPUSH {b}in x x");
    EXPECT_EQ(other.After(1'000'000), Multibulk({"{b}in", "x"})) << at;
    EXPECT_EQ(Accept(mover, "job"), "+OK\r\n");
    EXPECT_EQ(held.After(0), "$1\r\nx\r\n");
  }
}

TEST_F(MigrateInUse, TheHoldSurvivesAFailover) {
  At(1)("SET b 5");
  const Client mover = Migrate(Follower());
  const Client writer = At(Follower());
  writer("INCR b");
  group.Cut({NodeId(Leader())});
  EXPECT_EQ(writer.After(2 * KeyHolds::kLeaseUs), "");
  EXPECT_EQ(Accept(mover), "+OK\r\n");
  EXPECT_EQ(writer.After(0), ":1\r\n");
}

// Either follower may be the host through which the other shard renews the hold.
TEST_F(MigrateInUse, TheHoldSurvivesASilentRelayHost) {
  for (uint64_t silent = 1; silent <= 3; ++silent) {
    if (silent == Leader()) {
      EXPECT_EQ(At(silent)("RAFT TRANSFER").find("-ERR"), std::string::npos);
    }
    group.Advance(5'000'000);
    const Client writer = At(Leader());
    writer("SET b 5");
    const Client mover = Migrate(7);
    group.Advance(300'000);
    group.Cut({NodeId(silent)});
    EXPECT_EQ(writer("INCR b"), "");
    EXPECT_EQ(writer.After(3 * KeyHolds::kLeaseUs), "") << "node " << silent;
    group.Heal();
    group.Advance(2'000'000);
    EXPECT_EQ(Accept(mover), "+OK\r\n");
    EXPECT_EQ(writer.After(2 * KeyHolds::kLeaseUs), ":1\r\n");
  }
}

TEST_F(MigrateInUse, ASilentNodeLosesItsHoldAndNoWrite) {
  const Client writer = At(Leader());
  writer("SET b old");
  const Client mover = Migrate(Follower());
  group.Cut({NodeId(Follower())});
  EXPECT_EQ(writer("SET b new"), "");
  EXPECT_EQ(writer.After(KeyHolds::kLeaseUs + 100'000), "+OK\r\n");
  group.Heal();
  group.Advance(1'000'000);
  EXPECT_EQ(Accept(mover, "old"), "");
  EXPECT_EQ(Accept(mover, "new"), "+OK\r\n");
}

TEST_F(MigrateInUse, AnUndeclaredKeyThatKeepsChangingStaysAndIsReleased) {
  const Client writer = At(Leader());
  writer("SET b 0");
  const Client mover = Migrate(Follower());
  std::string reply;
  while (reply.empty()) {
    writer("EVAL \"redis.call('incr','b')\" 0");
    reply = Accept(mover);
  }
  EXPECT_TRUE(reply.starts_with("-IOERR")) << reply;
  EXPECT_EQ(writer("INCR b"), ":9\r\n");
}

}  // namespace
}  // namespace kvorum::server
