// SPDX-License-Identifier: Apache-2.0
//
// Search in several shards, with the server's other features. Scenarios 309 and 310 of the
// simulator compare random queries.
#include "resp/reply_reader.h"
#include "store/search/engine.h"
#include "store/search/status.h"
#include "tests/server/sharded_nodes.h"

namespace kvorum::server {
namespace {

using Texts = std::vector<std::string>;

class ShardSearchTest : public ShardedNodes {
 protected:
  static constexpr const char* kCreate = "FT.CREATE i PREFIX 1 { SCHEMA t TEXT n NUMERIC";
  static constexpr const char* kCount = "FT.SEARCH i * LIMIT 0 0";
  static constexpr const char* kAllSix = "*1\r\n:6\r\n";

  void SetUp() override {
    ASSERT_EQ(At(Follower())(kCreate), "+OK\r\n");
    int n = 0;
    for (const std::string key : {"{a}1", "{b}1", "{c}1", "{a}2", "{b}2", "{c}2"})
      At(1)("HSET " + key + " t word n " + std::to_string(++n));
  }

  static bool Begins(const std::string& reply, const std::string& start) {
    return reply.starts_with(start);
  }
  // The reply, however long it takes.
  std::string Await(const Client& client, const std::string& line) {
    std::string reply = client(line);
    for (int i = 0; i < 400 && reply.empty(); ++i) reply = client.After(100'000);
    return reply;
  }
  store::search::Engine& EngineOf(uint64_t id) { return group.at(id).node().machine().search(); }
  size_t RunningQueries() {
    size_t queries = 0;
    for (uint64_t id = 1; id <= 7; ++id) queries += EngineOf(id).running_queries();
    return queries;
  }
  std::string Migration(uint64_t to, const std::string& range) {
    return "CLUSTER MIGRATESLOTS SLOTSRANGE " + range + " NODE " +
           At(to, PortKind::kCluster)("CLUSTER MYID").substr(5, 40);
  }
};

TEST_F(ShardSearchTest, APipelineKeepsItsOrder) {
  const std::string count = kCount;
  const std::string requests = count + "\nHSET {a}3 n 1\n" + count + "\nDEL {a}3\n" + count;
  const std::string replies = std::string(kAllSix) + ":1\r\n*1\r\n:7\r\n:1\r\n" + kAllSix;
  for (const uint64_t at : {Leader(), Follower(), uint64_t{7}})
    EXPECT_EQ(At(at)(requests), replies);
}

TEST_F(ShardSearchTest, AllShardsReadAQueryInTheDefaultDialect) {
  ASSERT_EQ(Await(At(Follower()), "CONFIG SET search-default-dialect 2"), "+OK\r\n");
  EXPECT_EQ(At(Follower())("FT.SEARCH i @n>0 LIMIT 0 0"), kAllSix);
  EXPECT_EQ(At(Follower())("FT.SEARCH i -@typo:x LIMIT 0 0 DIALECT 1"), kAllSix);
}

TEST_F(ShardSearchTest, TheBestScoresOfAllShardsComeFirst) {
  At(1)("HSET {c}2 t \"rare rare\"\nHSET {a}1 t \"rare and a few more other words\"");
  EXPECT_EQ(resp::ValuesIn(At(2)("FT.SEARCH i rare NOCONTENT")), Texts({"2", "{c}2", "{a}1"}));
}

TEST_F(ShardSearchTest, ClientsCannotSendParts) {
  EXPECT_PRED2(Begins, At(1)("FT.SEARCH i * 0"), "-ERR unknown or unsupported argument");
  EXPECT_PRED2(Begins, At(1)("FT.INFO i 0"), "-ERR wrong number");
  EXPECT_EQ(At(1)("FT.DROPINDEX i CHECK"), "-ERR syntax error\r\n");
}

TEST_F(ShardSearchTest, TheSlowLogShowsTheWordsOfTheClient) {
  At(1)("CONFIG SET slowlog-log-slower-than 0");
  At(1)("FT.SEARCH i *");
  const std::string log = At(1)("SLOWLOG GET");
  EXPECT_NE(log.find("*3\r\n$9\r\nFT.SEARCH"), std::string::npos) << log;
  EXPECT_EQ(log.find("word"), std::string::npos) << log;
}

TEST_F(ShardSearchTest, ErrorsAreThoseOfOneShard) {
  EXPECT_EQ(At(2)("FT.SEARCH j *"), "-j: no such index\r\n");
  EXPECT_EQ(At(2)("FT.INFO j"), "-Unknown index name\r\n");
  EXPECT_EQ(At(2)("FT.DROPINDEX j DD"), "-Unknown Index name\r\n");
  EXPECT_EQ(At(7)(kCreate), "-Index already exists\r\n");
  EXPECT_EQ(At(2)("FT.CURSOR READ i 5"), "-Cursor not found\r\n");
  EXPECT_EQ(At(2)("SELECT 1\nFT.SEARCH i *"),
            "+OK\r\n-ERR search indexes exist only in database 0\r\n");
}

TEST_F(ShardSearchTest, ATransactionMayChangeDefinitionsButNotQuery) {
  for (const PortKind port : {PortKind::kProxy, PortKind::kCluster}) {
    for (const std::string line : {kCount, "FT.INFO i", "FT.TAGVALS i t", "FT.DROPINDEX i DD"}) {
      EXPECT_PRED2(Begins, At(Leader(), port)("MULTI\n" + line + "\nEXEC"),
                   "+OK\r\n-ERR this cluster has several shards");
    }
  }
  // The second transaction runs in the shard of its key.
  EXPECT_TRUE(At(2)("MULTI\nFT.ALIASADD x i\nEXEC").ends_with("*1\r\n+OK\r\n"));
  EXPECT_EQ(At(7)("FT.SEARCH x * LIMIT 0 0"), kAllSix);
  EXPECT_TRUE(At(2)("MULTI\nDEL {a}1\nFT.DROPINDEX i\nEXEC").ends_with(":1\r\n+OK\r\n"));
  for (const uint64_t at : {1U, 4U, 7U}) EXPECT_EQ(At(at)("FT._LIST"), "*0\r\n");
}

TEST_F(ShardSearchTest, EachShardChecksTheUser) {
  At(1)("ACL SETUSER reader on nopass %R~* -@all +ft.search +ft.dropindex +ft.aggregate");
  At(1)("ACL SETUSER narrow on nopass ~{a}* +@all");
  const Client reader = At(Follower());
  EXPECT_EQ(reader("AUTH reader x\n" + std::string(kCount)), "+OK\r\n" + std::string(kAllSix));
  for (const std::string line : {"FT.INFO i", "FT.DROPINDEX i DD", "FT.DROPINDEX i"})
    EXPECT_PRED2(Begins, reader(line), "-NOPERM");
  EXPECT_PRED2(Begins, At(4)("AUTH narrow x\n" + std::string(kCount)), "+OK\r\n-NOPERM");
  const std::string cursor = resp::ValuesIn(reader("FT.AGGREGATE i * WITHCURSOR COUNT 1")).back();
  EXPECT_EQ(At(7)("AUTH narrow x\nFT.CURSOR READ i " + cursor), "+OK\r\n-Cursor not found\r\n");
  EXPECT_EQ(At(7)(kCount), kAllSix);
}

TEST_F(ShardSearchTest, AnExpiredDocumentOfAnotherShardIsNotFound) {
  At(1)("PEXPIRE {a}1 20\nPEXPIRE {c}1 20");
  group.Advance(21'000);
  EXPECT_EQ(At(2)(kCount), "*1\r\n:4\r\n");
}

TEST_F(ShardSearchTest, AFlushKeepsTheDefinitions) {
  EXPECT_EQ(At(7, PortKind::kCluster)("FLUSHALL"), "+OK\r\n");
  EXPECT_EQ(At(7)(kCount), "*1\r\n:4\r\n");
}

TEST_F(ShardSearchTest, AShardThatIsDownFailsQueriesButNotCursors) {
  const std::string cursor = resp::ValuesIn(At(2)("FT.AGGREGATE i * WITHCURSOR COUNT 4")).back();
  group.Cut({NodeId(7)});
  EXPECT_EQ(resp::ValuesIn(At(4)("FT.CURSOR READ i " + cursor)), Texts({"2", "0"}));
  for (const std::string line : {kCount, "FT.INFO i", "FT.DROPINDEX i DD"})
    EXPECT_PRED2(Begins, Await(At(2), line), line.ends_with("DD") ? "-" : "-CLUSTERDOWN");
  group.Heal();
  group.Advance(2'000'000);
  EXPECT_EQ(At(2)(kCount), kAllSix);
}

TEST_F(ShardSearchTest, AQueryWaitsForAShardThatLacksAChange) {
  group.Cut({NodeId(7)});
  group.Advance(3'000'000);
  EXPECT_PRED2(Begins, Await(At(2), "FT.ALTER i SCHEMA ADD m TAG"), "-INDOUBT");
  EXPECT_PRED2(Begins, Await(At(2), "FT.CREATE j SCHEMA n NUMERIC"), "-INDOUBT");
  group.Heal();
  const Client altered = At(7);
  const Client created = At(7);
  EXPECT_EQ(altered("FT.SEARCH i -@m:{x} LIMIT 0 0"), "");
  EXPECT_EQ(Await(created, "FT.SEARCH j * LIMIT 0 0"), kAllSix);
  EXPECT_EQ(altered.After(500'000), kAllSix);
}

TEST_F(ShardSearchTest, AQueryIsRefusedIfTheShardsGoOnDiffering) {
  group.Cut({NodeId(7)});
  group.Advance(3'000'000);
  Await(At(2), "FT.ALTER i SCHEMA ADD m TAG");
  group.Heal();
  // The shard needs longer to fetch the change.
  group.at(7).config().election_park_timeout_ms = 20;
  EXPECT_PRED2(Begins, Await(At(7), kCount), "-TRYAGAIN the shards do not agree");
}

TEST_F(ShardSearchTest, DeletionIsRefusedDuringAMigration) {
  const std::string line = Migration(4, "7365 7365");
  group.at(7).config().snapshot_rate = 1;
  ASSERT_EQ(At(7, PortKind::kCluster)(line), "+OK\r\n");
  ASSERT_TRUE(group.at(7).node().machine().migration().active());
  EXPECT_EQ(At(2)("FT.DROPINDEX i DD"), "-ERR DD is not allowed during a slot migration\r\n");
  EXPECT_EQ(At(2)(kCount), kAllSix);
}

TEST_F(ShardSearchTest, APartialDeletionKeepsTheIndex) {
  group.at(7).SetLinkDelay(20'000);
  const Client client = At(Leader());
  std::string reply = client("FT.DROPINDEX i DD");
  while (group.at(Leader()).node().machine().KeyCount(0) > 0) reply += client.After(1'000);
  group.Lose(NodeId(7), NodeId(Leader()));
  for (int i = 0; i < 400 && reply.empty(); ++i) reply = client.After(100'000);
  EXPECT_PRED2(Begins, reply, "-INDOUBT some documents may be deleted");
  group.Heal();
  group.at(7).SetLinkDelay(0);
  group.Advance(3'000'000);
  At(1)("HSET {b}new n 1\nSET {a}other 1");
  EXPECT_EQ(At(4)(kCount), "*1\r\n:1\r\n");
  EXPECT_EQ(At(4, PortKind::kCluster)("FT.DROPINDEX i DD"), "+OK\r\n");
  EXPECT_EQ(At(7)("DBSIZE\nFT._LIST"), ":1\r\n*0\r\n");
}

TEST_F(ShardSearchTest, RowsMoveWithoutARebuild) {
  const uint64_t source = EngineOf(7).all().at("i").serial;
  const uint64_t target = EngineOf(4).all().at("i").serial;
  DrainThirdShard();
  EXPECT_EQ(At(7)(kCount), kAllSix);
  EXPECT_EQ(store::search::SummaryOf(EngineOf(7)).documents, 0U);
  EXPECT_EQ(store::search::SummaryOf(EngineOf(4)).documents, 4U);
  EXPECT_EQ(EngineOf(7).all().at("i").serial, source);
  EXPECT_EQ(EngineOf(4).all().at("i").serial, target);
}

TEST_F(ShardSearchTest, AClientThatLeavesEndsItsQuery) {
  group.at(7).SetLinkDelay(2'000'000);
  const Client gone = At(2);
  const Client half_closed = At(2);
  EXPECT_EQ(gone(kCount) + half_closed(kCount), "");
  gone.node.Disconnect(gone.socket);
  half_closed.node.HalfClose(half_closed.socket);
  EXPECT_EQ(half_closed.After(100'000), "");
  EXPECT_PRED2(Begins, half_closed.After(600'000), "-ERR the query was ended");
  group.Advance(3'000'000);
  EXPECT_EQ(RunningQueries(), 0U);
}

}  // namespace
}  // namespace kvorum::server
