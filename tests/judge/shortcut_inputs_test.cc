// SPDX-License-Identifier: Apache-2.0
//
// Inputs that are not in the replicated state: random numbers, the time, and a node's record of
// accesses. A script's try as a read and its run in the log may see different ones.
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <set>

#include "base/rng.h"
#include "tests/judge/shortcut_requests.h"

namespace kvorum::judge {
namespace {

// The keys, and the members of the collections in keys 0 to 2, are the numbers below this one.
constexpr int kOutcomes = 20;
constexpr size_t kCallsOfLottery = 1200;
// Two samples of one distribution are so many standard deviations apart once in 150,000 tries.
constexpr double kMostDeviations = 4.5;

// Lua expressions for one of kOutcomes numbers.
constexpr const char* kRandomInputs[] = {
    "math.random(0, 19)",
    "math.floor(math.random() * 20)",
    "redis.call('RANDOMKEY')",
    "redis.call('SRANDMEMBER', 0)",
    "redis.call('SRANDMEMBER', 0, -2)[2]",
    "redis.call('HRANDFIELD', 1)",
    "redis.call('HRANDFIELD', 1, 1, 'WITHVALUES')[1]",
    "redis.call('ZRANDMEMBER', 2)",
    "redis.pcall('ZRANDMEMBER', 2, 1)[1]",
};
// Each increments key 3. The text of the last one does not show that it writes.
constexpr const char* kCountingWrites[] = {"redis.call('INCR', 3)", "redis.pcall(\"incrby\", 3, 1)",
                                           "redis.call('IN' .. 'CR', 3)"};

std::vector<Words> NumberedData() {
  std::vector<Words> commands;
  for (int i = 0; i < kOutcomes; ++i) {
    const std::string number = std::to_string(i);
    commands.push_back({"SADD", "0", number});
    commands.push_back({"HSET", "1", number, "value"});
    commands.push_back({"ZADD", "2", "1", number});
    if (i > 2) commands.push_back({"SET", number, "0"});
  }
  return commands;
}

Words LoadInAnyForm(TwinClusters& twins, size_t client, Rng& rng, const std::string& code) {
  Words call = LoadScript(twins, client, kScriptForms[rng.Below(std::size(kScriptForms))], code);
  call.emplace_back("run");
  return call;
}

void FillTwins(TwinClusters& twins) {
  twins.direct.Send(0, NumberedData());
  twins.logged.Send(0, NumberedData());
}

// Both the replies and the counter say how many calls have written.
double Wins(TwinCluster& cluster, const RawReplies& replies) {
  const auto wins = std::ranges::count(replies, ":1\r\n");
  EXPECT_EQ(wins + std::ranges::count(replies, ":0\r\n"), std::ssize(replies)) << replies[0];
  EXPECT_EQ(cluster.Send(0, {{"INCRBY", "3", "0"}})[0], ":" + std::to_string(wins) + "\r\n");
  return static_cast<double>(wins);
}

void CompareLottery(Rng& rng, const std::string& input) {
  TwinClusters twins;
  twins.Advance(rng.Between(1, 50) * 1000);
  FillTwins(twins);
  const size_t client = rng.Below(TwinCluster::kClients);
  const std::string code = "if (" + input + " + " + std::to_string(rng.Below(kOutcomes)) +
                           ") % 20 >= " + std::to_string(rng.Between(1, 2)) +
                           " then return 0 end " +
                           kCountingWrites[rng.Below(std::size(kCountingWrites))] + " return 1";
  const Words call = LoadInAnyForm(twins, client, rng, code);
  SCOPED_TRACE(call[0] + " by client " + std::to_string(client) + ": " + code);
  RawReplies direct_replies;
  RawReplies logged_replies;
  for (size_t i = 0; i < kCallsOfLottery; ++i) {
    direct_replies.push_back(twins.direct.Send(client, {call})[0]);
    logged_replies.push_back(twins.logged.SendThroughLog(client, {call})[0]);
  }
  const double direct = Wins(twins.direct, direct_replies);
  const double logged = Wins(twins.logged, logged_replies);
  EXPECT_GT(logged, 0);
  EXPECT_LE(std::abs(direct - logged), kMostDeviations * std::sqrt(direct + logged))
      << direct << " of " << kCallsOfLottery << " calls wrote, but " << logged
      << " through the log";
}

TEST(ShortcutInputs, AScriptThatWritesByChanceDoesSoAsOftenAsThroughTheLog) {
  for (const uint64_t seed : ShortcutSeeds(100)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Rng rng(seed);
    for (const char* const input : kRandomInputs) CompareLottery(rng, input);
  }
}

void CompareLocalInput(Rng& rng, const std::string& input, const std::string& policy) {
  TwinClusters twins;
  twins.Prepare(0, {"CONFIG", "SET", "maxmemory-policy", policy});
  FillTwins(twins);
  const size_t client = rng.Below(TwinCluster::kClients);
  for (int64_t i = rng.Between(5, 30); i > 0; --i) twins.Prepare(client, {"GET", "4"});
  twins.Advance(rng.Between(2'000, 3'000) * 1000);
  for (const char* const condition : {"> 0", "== 0", "< 0"}) {
    const std::string code = "local seen = " + input + " if tonumber(seen) " + condition +
                             " then " + kCountingWrites[rng.Below(2)] + " end return seen";
    const Words call = LoadInAnyForm(twins, client, rng, code);
    EXPECT_EQ(twins.direct.Send(client, {call}), twins.logged.SendThroughLog(client, {call}))
        << code;
    ASSERT_EQ(twins.direct.Digest(), twins.logged.Digest()) << code;
  }
}

TEST(ShortcutInputs, AScriptThatNamesAWriteSeesNothingOfItsNode) {
  for (const uint64_t seed : ShortcutSeeds(50)) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Rng rng(seed);
    CompareLocalInput(rng, "redis.call('OBJECT', 'IDLETIME', 4)", "allkeys-lru");
    CompareLocalInput(rng, "redis.call('OBJECT', 'FREQ', 4)", "allkeys-lfu");
    for (const char* const input :
         {"redis.call('MEMORY', 'USAGE', 0)", "redis.call('TIME')[1]", "os.clock()"}) {
      CompareLocalInput(rng, input, "noeviction");
    }
  }
}

// Restarts a node from its files.
void RestartNode(server::TestGroup& group, uint64_t id) {
  const server::Config config = group.at(id).config();
  const auto image = group.at(id).files().Save();
  group.Destroy(NodeId(id));
  group.Add(
      NodeId(id), [&](server::Config& next) { next = config; },
      [&](disk::MemoryFiles& files, server::Config&) { files.Restore(*image); });
  group.ElectLeader();
  group.Advance(100'000);
}

RawReplies Picks(server::TestGroup& group, uint64_t id, const Words& command) {
  constexpr size_t kPicks = 40;
  server::TestClient& client = group.at(id).Connect(server::PortKind::kProxy);
  RawReplies picks(kPicks);
  for (std::string& pick : picks)
    pick = Exchange(group, group.at(id), client, server::Multibulk(command));
  return picks;
}

TEST(ShortcutInputs, EachStartOfEachNodeMakesOtherPicks) {
  std::vector<Words> commands = {
      {"RANDOMKEY"}, {"SRANDMEMBER", "0"}, {"HRANDFIELD", "1"}, {"ZRANDMEMBER", "2", "-1"}};
  for (const std::string input : kRandomInputs)
    commands.push_back({"EVAL_RO", "return " + input, "0"});
  for (const Words& command : commands) {
    TwinCluster cluster;
    cluster.Send(0, NumberedData());
    std::set<RawReplies> samples;
    for (uint64_t id = 1; id <= TwinCluster::kClients; ++id) {
      EXPECT_TRUE(samples.insert(Picks(cluster.group(), id, command)).second)
          << "node " << id << " repeats another node's picks" << Shown({command});
      RestartNode(cluster.group(), id);
      EXPECT_TRUE(samples.insert(Picks(cluster.group(), id, command)).second)
          << "node " << id << " repeats picks after a restart" << Shown({command});
    }
  }
}

}  // namespace
}  // namespace kvorum::judge
