// SPDX-License-Identifier: Apache-2.0
//
// The limits that a leader writes into its entries, on each route.
#include "server/node/capacity/headroom.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kOneMiB = 1 << 20;
constexpr uint64_t kOneGiB = 1 << 30;

size_t CountIn(std::string_view text, std::string_view part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

class MemoryLimits : public ThreeNodes {
 protected:
  // A pipeline in which each command makes a string of 1 MB.
  static std::string Bitmaps(int count) {
    std::string lines = "PING";
    for (int i = 0; i < count; ++i) lines += "\nSETBIT seen:" + std::to_string(i) + " 7999999 1";
    return lines;
  }
  void ExpectEqualReplicas() {
    group.Advance(200'000);
    for (uint64_t id = 1; id <= 3; ++id) {
      EXPECT_EQ(group.at(id).node().machine().Digest(), group.at(leader).node().machine().Digest());
    }
  }
};

using FullServer = ThreeNodes;

TEST_F(FullServer, AcceptsTheCommandsThatDrainIt) {
  const Client client = At(follower);
  const auto is_refused = [&client](const std::string& lines) {
    return CountIn(client.Patiently(lines), "OOM ") > 0;
  };
  ASSERT_EQ(client.Patiently("HSET h f v\nCONFIG SET maxmemory 1"), ":1\r\n+OK\r\n");
  for (const char* const lines :
       {"SCRIPT LOAD 'return 1'", "MULTI\nSCRIPT LOAD 'return 2'\nEXEC", "HEXPIRE h 99 FIELDS 1 f",
        "MULTI\nHPEXPIRE h 99000 FIELDS 1 f\nEXEC",
        R"lua(EVAL "redis.call('HEXPIREAT', 'h', 2000000000, 'FIELDS', 1, 'f')" 1 h)lua"}) {
    EXPECT_FALSE(is_refused(lines)) << lines;
  }
  EXPECT_TRUE(is_refused("MULTI\nSCRIPT LOAD 'return 3'\nSET k v\nEXEC"));
  ASSERT_EQ(client.Patiently("CONFIG SET maxmemory 0 maxmemory-hard 1"), "+OK\r\n");
  EXPECT_FALSE(is_refused("SCRIPT LOAD 'return 4'"));
}

TEST(MemoryCeiling, FollowsMaxmemoryAndTheMachine) {
  EXPECT_EQ(Headroom({}), store::kNoLimit);
  EXPECT_EQ(MemoryCeiling({.machine = 10 * kOneGiB}), 9 * kOneGiB - 256 * kOneMiB);
  EXPECT_EQ(MemoryCeiling({.maxmemory = kOneGiB, .machine = 10 * kOneGiB}), 3 * kOneGiB);
  EXPECT_EQ(MemoryCeiling({.used = 2 * kOneGiB, .maxmemory = kOneGiB}), 5 * kOneGiB);
  EXPECT_EQ(MemoryCeiling({.maxmemory = 4 * kOneGiB, .machine = 4 * kOneGiB}), 5 * kOneGiB);
  EXPECT_EQ(MemoryCeiling({.maxmemory = 400, .machine = 400, .rounding = 120}), 620U);
  EXPECT_GT(MemoryCeiling({.maxmemory = INT64_MAX}), uint64_t{1} << 60);
  EXPECT_EQ(Headroom({.used = 40, .maxmemory = 1, .maxmemory_hard = 100, .machine = 1}), 30U);
  EXPECT_EQ(Headroom({.used = 140, .maxmemory_hard = 100}), 0U);
}

TEST_F(MemoryLimits, APipelineStopsAtMaxmemoryOnEachRoute) {
  for (const uint64_t id : {leader, follower}) {
    const Client client = At(id);
    EXPECT_EQ(client("FLUSHALL\nCONFIG SET maxmemory 3000000"), "+OK\r\n+OK\r\n");
    const std::string replies = client(Bitmaps(20));
    EXPECT_EQ(CountIn(replies, ":0\r\n"), 3U);
    EXPECT_EQ(CountIn(replies, "-OOM command not allowed when used memory > 'maxmemory'."), 17U);
    ExpectEqualReplicas();
  }
}

TEST_F(MemoryLimits, ABulkLoadIntoAFullCacheEvicts) {
  const Client client = At(follower);
  EXPECT_EQ(client("CONFIG SET maxmemory 8mb maxmemory-hard 20mb maxmemory-policy allkeys-lru"),
            "+OK\r\n");
  EXPECT_EQ(CountIn(client(Bitmaps(60)), ":0\r\n"), 60U);
  // Small writes, whose keys take far more than their requests.
  EXPECT_EQ(client("FLUSHALL\nCONFIG SET maxmemory 1mb maxmemory-hard 1300kb"), "+OK\r\n+OK\r\n");
  std::string lines = "PING";
  for (int i = 0; i < 20'000; ++i) lines += "\nHSET " + std::to_string(i) + " f v";
  EXPECT_EQ(CountIn(At(leader)(lines), ":1\r\n"), 20'000U);
  ExpectEqualReplicas();
}

TEST_F(MemoryLimits, TheSmallestVoterDecides) {
  for (uint64_t id = 1; id <= 3; ++id) {
    group.at(id).node().config().machine_memory = id == follower ? 20 * kOneMiB : kOneGiB;
  }
  group.Advance(300'000);
  const Client client = At(leader);
  EXPECT_EQ(client("SETRANGE k 10000000 x"), "-OOM command would exceed 'maxmemory-hard'\r\n");
  EXPECT_EQ(client("CONFIG SET maxmemory-hard 100mb"), "+OK\r\n");
  EXPECT_EQ(client("SETRANGE k 10000000 x"), ":10000001\r\n");
  ExpectEqualReplicas();
}

TEST_F(MemoryLimits, ARequestWhoseCopiesDoNotFitStaysOutOfTheLog) {
  Node& node = group.at(leader).node();
  node.config().machine_memory = 90 * kOneMiB;
  const Index last = node.member().core().log().last_index();
  const std::string value(17 * kOneMiB, 'x');
  EXPECT_EQ(At(leader)(Multibulk({"SET", "k", value})),
            "-OOM command would exceed 'maxmemory-hard'\r\n");
  EXPECT_EQ(node.member().core().log().last_index(), last);
}

TEST_F(MemoryLimits, AReplyMustFitBesideTheRepliesOfOtherClients) {
  constexpr std::string_view kEight = "MGET k k k k k k k k";
  At(leader)("SETRANGE k " + std::to_string(kOneMiB) + " x");
  Config& config = group.at(leader).node().config();
  config.machine_memory = 40 * kOneMiB;
  config.maxmemory_clients = 0;
  EXPECT_GT(At(leader)(std::string(kEight)).size(), 8 * kOneMiB);
  for (int i = 0; i < 2; ++i) {
    const Client stalled = At(leader);
    stalled.socket.reads = false;
    stalled(std::string(kEight));
  }
  EXPECT_EQ(At(leader)(std::string(kEight)), "-ERR reply too large\r\n");
  EXPECT_GT(At(leader)("MGET k k k").size(), 3 * kOneMiB);
}

TEST_F(MemoryLimits, TheWorkLimitHoldsForWritesAndReadsOnEachNode) {
  EXPECT_EQ(At(follower)("CONFIG SET script-work-limit 1"), "+OK\r\n");
  group.Advance(100'000);
  for (const uint64_t id : {leader, follower}) {
    for (const std::string command : {"EVAL", "EVAL_RO"}) {
      EXPECT_TRUE(
          At(id)(command + " 'for i = 1, 1e7 do end' 0").starts_with("-ERR the script took too"));
    }
  }
  EXPECT_EQ(At(leader)("CONFIG SET script-work-limit 0"), "+OK\r\n");
  EXPECT_EQ(At(leader)("EVAL 'for i = 1, 1e7 do end return 1' 0"), ":1\r\n");
}

TEST_F(MemoryLimits, SubscribersAreDisconnectedWhenAScriptFloodsThem) {
  const Client client = At(leader);
  const Client subscriber = At(follower);
  subscriber("SUBSCRIBE other");
  EXPECT_EQ(client("CONFIG SET maxmemory-hard 100mb"), "+OK\r\n");
  const std::string flood =
      "EVAL \"local s = string.rep('x', 2^20) for i = 1, tonumber(ARGV[1]) do "
      "redis.call('PUBLISH', 'news', s) end return 1\" 0 ";
  EXPECT_EQ(client(flood + "3"), ":1\r\n");
  group.Advance(100'000);
  EXPECT_FALSE(subscriber.socket.closed);
  EXPECT_EQ(client(flood + "70"), ":1\r\n");
  group.Advance(100'000);
  EXPECT_TRUE(subscriber.socket.closed);
}

}  // namespace
}  // namespace kvorum::server
