// SPDX-License-Identifier: Apache-2.0
//
// A standalone client of several shards sees all of them, or gets an error.
#include "store/keyspace/script_cache.h"
#include "tests/server/sharded_nodes.h"

namespace kvorum::server {
namespace {

class ShardScope : public ShardedNodes {
 protected:
  static bool IsRefused(const std::string& reply) {
    return reply.find("this cluster has several shards") != std::string::npos;
  }
  static std::string InScript(const std::string& command, const std::string& eval = "EVAL") {
    return eval + " \"return redis.call(unpack(ARGV))\" 1 b " + command;
  }
  static std::string CallInTransaction(const std::string& body, const std::string& key) {
    return "MULTI\nEVALSHA " + store::ScriptName(body) + " 1 " + key + "\nEXEC";
  }
};

TEST_F(ShardScope, ScriptsCannotCoverAWholeDatabase) {
  At(1)("SET b 1\nACL SETUSER limited on nopass ~* +@all -ping");
  At(1)(
      "FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() return "
      "redis.call('dbsize') end)\"");
  group.Advance(500'000);
  group.at(7).config().proxy_parallel_pipelines = true;
  for (const uint64_t at : {1U, 2U, 7U}) {
    for (const std::string& request :
         {InScript("KEYS *"), InScript("SCAN 0"), InScript("RANDOMKEY"), InScript("FLUSHDB"),
          InScript("DBSIZE", "EVAL_RO"), InScript("FLUSHALL") + "\nGET a",
          "MULTI\n" + InScript("FLUSHDB") + "\nEXEC", "AUTH limited x\n" + InScript("FLUSHDB"),
          std::string("FCALL f 1 b")})
      EXPECT_PRED1(IsRefused, At(at)(request)) << at << " " << request;
  }
  for (const uint64_t at : {1U, 2U, 3U}) EXPECT_EQ(At(at)("EXISTS b"), ":1\r\n");
}

TEST_F(ShardScope, APatternMayNameASlotOfTheShard) {
  const Client client = At(7);
  for (const std::string pattern : {"{b}*", "x:{b}:?", "*{b}*", "[xy]{b}", "\\{b\\}*", "b"}) {
    EXPECT_EQ(client(InScript("KEYS " + pattern)), "*0\r\n") << pattern;
    EXPECT_FALSE(IsRefused(client(InScript("SCAN 0 COUNT 5 MATCH " + pattern)))) << pattern;
  }
  for (const std::string pattern : {"{a}*", "{b*}", "{*{b}", "{}{b}*", "[{b}]", "b*", "*b", "a"})
    EXPECT_PRED1(IsRefused, client(InScript("KEYS " + pattern))) << pattern;
  EXPECT_PRED1(IsRefused, client(InScript("SCAN 0 MATCH {b}* MATCH *")));
}

TEST_F(ShardScope, TheClusterPortCoversOneShard) {
  EXPECT_EQ(At(Leader(), PortKind::kCluster)(InScript("FLUSHDB") + "\nCLIENT TRACKING ON BCAST"),
            "+OK\r\n+OK\r\n");
}

TEST_F(ShardScope, InfoAddsUpTheKeysOfAllShardsWithoutWaiting) {
  At(1)("SET a 1 EX 1000\nSET b 1\nSET c 1 EX 3000\nSELECT 2\nSET a 1");
  group.Advance(500'000);
  group.Cut({NodeId(7)});
  const std::string info = At(Follower())("INFO keyspace");
  EXPECT_TRUE(info.contains("db0:keys=3,expires=2,avg_ttl=2000000,")) << info;
  EXPECT_TRUE(info.contains("db2:keys=1,expires=0,")) << info;
  EXPECT_TRUE(At(Leader(), PortKind::kCluster)("INFO keyspace").contains("db0:keys=1,"));
  EXPECT_TRUE(
      At(1)(InScript("INFO keyspace")).contains("Keyspace\r\nmissing_slots:7365-16383\r\n"));
}

TEST_F(ShardScope, WaitCountsInTheShardsOfTheClientsWrites) {
  const Client client = At(Follower());
  EXPECT_EQ(client("SET a 1\nSET b 1\nWAIT 2 0\nWAITAOF 1 2 0"),
            "+OK\r\n+OK\r\n:2\r\n*2\r\n:1\r\n:2\r\n");
  group.Cut({NodeId((group.at(4).node().member().core().leader().value() % 3) + 4)});
  group.Advance(3'000'000);
  EXPECT_EQ(client("SET a 2\nWAIT 2 100"), "+OK\r\n");
  EXPECT_EQ(client.After(200'000), ":1\r\n");
  EXPECT_EQ(client("WAIT 1 0\nSET b 2\nWAIT 2 0"), ":1\r\n+OK\r\n:2\r\n");
}

TEST_F(ShardScope, ARetiredShardSendsSentinelClientsToAnotherOne) {
  DrainThirdShard();
  const Client admin = At(7, PortKind::kCluster);
  const std::string reply = admin("RAFT RETIRE");
  ASSERT_EQ((reply + admin.After(3'000'000)).substr(0, 5), "+OK\r\n");
  for (const std::string question :
       {"GET-MASTER-ADDR-BY-NAME mymaster", "MASTERS", "MASTER mymaster", "REPLICAS mymaster",
        "SENTINELS mymaster"}) {
    const std::string named = At(7)("SENTINEL " + question);
    EXPECT_TRUE(named.contains("10.0.0.") && !named.contains("10.0.0.7")) << named;
  }
}

TEST_F(ShardScope, BroadcastTrackingNeedsPrefixesOfTheNodesShard) {
  const Client client = At(7);
  for (const std::string prefixes : {"", "PREFIX c", "PREFIX {c", "PREFIX {c} PREFIX {a}"})
    EXPECT_PRED1(IsRefused, client("CLIENT TRACKING ON BCAST " + prefixes));
  EXPECT_EQ(client("CLIENT TRACKING ON BCAST PREFIX {c}x"), "+OK\r\n");
  const Client by_key = At(7);
  EXPECT_EQ(by_key("CLIENT TRACKING ON"), "+OK\r\n");
  DrainThirdShard();
  EXPECT_TRUE(client.socket.closed);
  EXPECT_FALSE(by_key.socket.closed);
}

TEST_F(ShardScope, XcapturesListsTheRulesOfAllShards) {
  const Client client = At(7);
  client("XCAPTURE {a}s PREFIX {a}\nXCAPTURE {b}s PREFIX {b}\nXCAPTURE {c}s PREFIX {c}");
  EXPECT_EQ(client("XCAPTURES").substr(0, 4), "*3\r\n");
  EXPECT_EQ(At(7, PortKind::kCluster)("XCAPTURES").substr(0, 4), "*1\r\n");
}

TEST_F(ShardScope, ManyScriptsReachAnotherShardAfterNoscript) {
  const Client client = At(7);
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 40; ++i) {
      const std::string body = "return 1 --" + std::to_string(i);
      ASSERT_TRUE(client("EVALSHA " + store::ScriptName(body) + " 1 a").starts_with("-NOSCRIPT"));
      ASSERT_EQ(client("EVAL '" + body + "' 1 a\n" + CallInTransaction(body, "b")),
                ":1\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
          << round << " " << i;
    }
    At(1)("SCRIPT FLUSH");
  }
}

TEST_F(ShardScope, ScriptsOutliveTheirRetiredShard) {
  const Client client = At(1);
  std::string scripts;
  for (int i = 0; i < 300; ++i) scripts += "EVAL 'return " + std::to_string(i) + "' 1 c\n";
  client(scripts);
  DrainThirdShard();
  const Client admin = At(7, PortKind::kCluster);
  const std::string reply = admin("RAFT RETIRE");
  ASSERT_EQ((reply + admin.After(3'000'000)).substr(0, 5), "+OK\r\n");
  group.Cut({NodeId(7)});
  EXPECT_EQ(client(CallInTransaction("return 0", "c")), "+OK\r\n+QUEUED\r\n*1\r\n:0\r\n");
  EXPECT_EQ(client(CallInTransaction("return 299", "b")), "+OK\r\n+QUEUED\r\n*1\r\n:299\r\n");
}

TEST(ScopeOfOneShard, NothingIsRefused) {
  OneNode one;
  one.group().Advance(500'000);
  EXPECT_EQ(one.Send(one.Connect(PortKind::kProxy),
                     "EVAL \"return redis.call('flushdb')\" 0\nCLIENT TRACKING ON BCAST\n"),
            "+OK\r\n+OK\r\n");
}

}  // namespace
}  // namespace kvorum::server
