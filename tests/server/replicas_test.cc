// SPDX-License-Identifier: Apache-2.0
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class Psync : public ThreeNodes {
 protected:
  store::ReplicationStream& StreamAt(uint64_t id) {
    return group.at(id).node().machine().replication();
  }
  std::string Soon(const Client& client, const std::string& lines) {
    const std::string first = client(lines);
    group.Advance(300'000);
    return first + client.Heard();
  }
  std::string Continuation(uint64_t ahead = 0) {
    return "PSYNC " + StreamAt(leader).id() + " " +
           std::to_string(StreamAt(leader).offset() + 1 + ahead);
  }
};

TEST_F(Psync, AnotherNodeGoesOnOnlyAtAPlaceThatItHas) {
  EXPECT_TRUE(Soon(At(follower), "PSYNC ? -1").starts_with("+FULLRESYNC "));
  const std::string place = Continuation();
  At(leader)("INCR n");
  EXPECT_EQ(Soon(At(leader), place + "\nREPLCONF ACK 1\nPING\nSYNC"),
            "+CONTINUE\r\n" + Multibulk({"INCR", "n"}));
  EXPECT_TRUE(Soon(At(leader), Continuation(1)).starts_with("+FULLRESYNC "));
  EXPECT_TRUE(Soon(At(leader), "PSYNC other 1").starts_with("+FULLRESYNC "));
}

TEST_F(Psync, TheStreamIsOnOnlyWhileReplicasNeedIt) {
  At(leader)("CONFIG SET repl-backlog-ttl 2 repl-ping-replica-period 1");
  At(follower)("CONFIG SET repl-ping-replica-period 1");
  EXPECT_NE(Soon(At(follower), "REPLCONF rdb-only 1\nSYNC").find("REDIS0010"), std::string::npos);
  EXPECT_FALSE(StreamAt(leader).on());
  const Client replica = At(follower);
  Soon(replica, "SYNC");
  At(follower)("CLIENT PAUSE 100000 WRITE");
  group.Advance(5'000'000);
  EXPECT_TRUE(replica.Heard().ends_with(Multibulk({"PING"})));
  EXPECT_EQ(At(follower)("CLIENT KILL TYPE replica"), ":1\r\n");
  group.Advance(4'000'000);
  EXPECT_FALSE(StreamAt(follower).on());
}

TEST_F(Psync, TheEndOfTheStreamHangsUp) {
  const Client replica = At(follower);
  Soon(replica, "SYNC");
  const std::string place = Continuation();
  EXPECT_EQ(Soon(At(follower), "RAFT END-STREAM"), "+OK\r\n");
  EXPECT_EQ(replica.Heard(), "(closed)");
  EXPECT_TRUE(Soon(At(leader), place).starts_with("+FULLRESYNC "));
}

TEST_F(Psync, AnOldReplicaGetsNoDeadlineOfAField) {
  const Client old = At(follower);
  const Client newer = At(follower);
  Soon(old, "SYNC");
  Soon(newer, "REPLCONF version 9.1.0\nSYNC");
  const std::string place = Continuation();
  Soon(At(leader), "HSETEX h EX 100 FIELDS 1 f v");
  EXPECT_EQ(old.Heard(), "(closed)");
  EXPECT_NE(newer.Heard().find("HPEXPIREAT"), std::string::npos);
  EXPECT_TRUE(Soon(At(leader), place).starts_with("-NOMASTERLINK fields of a hash"));
  EXPECT_NE(Soon(At(leader), "CONFIG SET repl-field-deadlines redis\nSYNC").find("REDIS0012"),
            std::string::npos);
}

TEST_F(Psync, AUserNeedsAllKeysAsLongAsItFollows) {
  At(leader)("ACL SETUSER u on >pw +psync ~some:*");
  const Client replica = At(follower);
  EXPECT_TRUE(Soon(replica, "AUTH u pw\nPSYNC ? -1").starts_with("+OK\r\n-NOPERM"));
  At(leader)("ACL SETUSER u %R~*");
  EXPECT_TRUE(Soon(replica, "PSYNC ? -1").starts_with("+FULLRESYNC"));
  Soon(At(leader), "ACL SETUSER u resetkeys\nSET secret 1");
  EXPECT_EQ(replica.Heard(), "(closed)");
}

TEST_F(Psync, ANodeThatCannotServeSaysToTryAgain) {
  group.Cut({NodeId(follower)});
  group.Advance(3'000'000);
  EXPECT_EQ(Soon(At(follower), "PSYNC ? -1"), "-NOMASTERLINK this node knows no leader\r\n");
  At(leader)("REPLICAOF source 1");
  EXPECT_TRUE(Soon(At(leader), "PSYNC ? -1").starts_with("-NOMASTERLINK only a part"));
}

TEST_F(Psync, WrongRequestsAreRefused) {
  for (const char* line :
       {"PSYNC ? x", "PSYNC ? -1 FAILOVER", "REPLCONF capa", "REPLCONF what 1",
        "REPLCONF listening-port 65536", "REPLCONF version x", "REPLCONF rdb-only 2",
        "REPLCONF rdb-filter-only keys", "MULTI\nSYNC", "MONITOR\nSYNC"}) {
    EXPECT_NE(At(leader)(line).find("-ERR "), std::string::npos) << line;
  }
  EXPECT_FALSE(StreamAt(leader).on());
}

}  // namespace

}  // namespace kvorum::server
