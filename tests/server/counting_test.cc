// SPDX-License-Identifier: Apache-2.0
//
// Each request is counted once, at its client's node (server/node/session/statistics.h).
#include <gtest/gtest.h>
#include <string>

#include "server/node/session/statistics.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

// The parameter: whether the client is at the leader.
class Counting : public ThreeNodes, public testing::WithParamInterface<bool> {
 protected:
  const CommandStats& StatsOf(uint64_t id, std::string_view command) {
    const Node& node = group.at(id).node();
    return node.stats().Of(*node.commands().Find(command));
  }
  const NodeCounters& CountersOf(uint64_t id) { return group.at(id).node().stats().count(); }
  uint64_t ExecutionUs(uint64_t id, std::string_view command) {
    const Node& node = group.at(id).node();
    return node.stats().SinceReset(*node.commands().Find(command)).us;
  }
  // The first two words of each entry that these requests cause, the newest first.
  std::string SlowLogOf(const std::string& lines) {
    SlowLog& log = group.at(here).node().stats().profiler().log(Profiler::LogKind::kSlow);
    log.Clear();
    (void)client.Patiently(lines);
    std::string text;
    for (const SlowLog::Entry& entry : log.entries()) {
      EXPECT_EQ(entry.client, client.socket.session->peer_address);
      text.append(entry.argv[0]).append(" ");
      if (entry.argv.size() > 1) text.append(entry.argv[1], 0, 5).append(" ");
    }
    return text;
  }
  template <class Read>
  uint64_t InAllNodes(Read read) {
    return read(1) + read(2) + read(3);
  }

  const uint64_t here = GetParam() ? leader : follower;
  const Client client = At(here);
};

TEST_P(Counting, CommandsAndLookupsInsideTransactionsAndScriptsCountOnce) {
  (void)client.Patiently(
      "SET a 1\nMULTI\nGET a\nINCR n\nPING\nEXEC\n"
      "EVAL \"redis.call('GET', 'none'); return redis.call('INCR', 'n')\" 0");
  // This script is first tried as a read.
  (void)client.Patiently("EVAL \"redis.call('GET', 'a'); return redis.call('INCR', 'n')\" 0");
  for (const auto& [command, calls] : {std::pair("set", 1U),
                                       {"get", 3U},
                                       {"incr", 3U},
                                       {"ping", 1U},
                                       {"exec", 1U},
                                       {"eval", 2U}}) {
    const std::string_view name = command;
    EXPECT_EQ(StatsOf(here, name).calls.Get(), calls) << name;
    EXPECT_EQ(InAllNodes([&](uint64_t id) { return StatsOf(id, name).calls.Get(); }), calls)
        << name;
  }
  EXPECT_EQ(CountersOf(here).reads.Get(), 3U);
  EXPECT_EQ(CountersOf(here).writes.Get(), 4U);
  EXPECT_EQ(CountersOf(here).keyspace_hits.Get(), 2U);
  EXPECT_EQ(InAllNodes([&](uint64_t id) { return CountersOf(id).keyspace_hits.Get(); }), 2U);
  EXPECT_EQ(InAllNodes([&](uint64_t id) { return CountersOf(id).keyspace_misses.Get(); }), 1U);
}

TEST_P(Counting, WritesThatReturnAValueCountTheirLookups) {
  (void)client.Patiently("SET a 1\nGETSET a 2\nGETDEL none");
  EXPECT_EQ(CountersOf(here).keyspace_hits.Get(), 1U);
  EXPECT_EQ(InAllNodes([&](uint64_t id) { return CountersOf(id).keyspace_misses.Get(); }), 1U);
}

TEST_P(Counting, LatencyLeavesOutTheWaitOfAnEarlierCommand) {
  client("WAIT 5 400\nGET a");
  group.Advance(500'000);
  EXPECT_EQ(StatsOf(here, "get").calls.Get(), 1U);
  EXPECT_LT(StatsOf(here, "get").us.SumUs(), 100'000U);
}

TEST_P(Counting, OnlyTheLeaderCountsExpiredKeys) {
  client("SET a 1 PX 10");
  group.Advance(1'000'000);
  EXPECT_EQ(CountersOf(leader).store.expired_keys.Get(), 1U);
  EXPECT_EQ(InAllNodes([&](uint64_t id) { return CountersOf(id).store.expired_keys.Get(); }), 1U);
}

TEST_P(Counting, RefusalsAreNoCallsAndErrorsCountByCode) {
  (void)client.Patiently("SET a 1\nLPUSH a x\nGET\nNOSUCH\nCONFIG SET maxmemory 1");
  (void)client.Patiently("SET b 1");
  EXPECT_EQ(StatsOf(here, "lpush").failed.Get(), 1U);
  EXPECT_EQ(StatsOf(here, "get").rejected.Get(), 1U);
  EXPECT_EQ(StatsOf(here, "set").calls.Get(), 1U);
  EXPECT_EQ(StatsOf(here, "set").rejected.Get(), 1U);
  EXPECT_EQ(InAllNodes([&](uint64_t id) { return CountersOf(id).error_replies.Get(); }), 4U);
  EXPECT_EQ(CountersOf(here).replies.Get(), 6U);
}

TEST_P(Counting, InventedErrorCodesDoNotCrowdOutKnownOnes) {
  for (int i = 0; i < 200; ++i) {
    client("EVAL \"return redis.error_reply('E" + std::to_string(i) + " x')\" 0");
  }
  (void)client.Patiently("SET a 1\nLPUSH a x");
  EXPECT_NE(client("INFO errorstats").find("errorstat_WRONGTYPE:count=1"), std::string::npos);
}

TEST_P(Counting, LatencyIncludesTheWaitForALeaderButNotForAnElement) {
  client("BLPOP jobs 0\nPING");
  group.Advance(2'000'000);
  (void)At(leader).Patiently("RPUSH jobs a");
  EXPECT_TRUE(client.Heard().ends_with("+PONG\r\n"));
  EXPECT_EQ(StatsOf(here, "blpop").calls.Get(), 1U);
  EXPECT_LT(StatsOf(here, "blpop").us.SumUs() + StatsOf(here, "ping").us.SumUs(), 200'000U);

  group.Cut({NodeId(here)});
  group.Advance(1'000'000);
  client("MULTI\nINCR n\nEXEC");
  group.Advance(1'000'000);
  group.Heal();
  group.Advance(1'000'000);
  EXPECT_EQ(StatsOf(here, "exec").calls.Get(), 1U);
  EXPECT_GE(StatsOf(here, "exec").us.SumUs(), 1'000'000U);
  EXPECT_NE(client("INFO latencystats").find("latency_percentiles_usec_exec:p50=1310720.000"),
            std::string::npos);
}

TEST_P(Counting, ExecutionTimeLeavesOutWaitingAndCountsOnce) {
  client("CLIENT PAUSE 500 WRITE\nINCR n");
  group.Advance(1'000'000);
  EXPECT_GE(StatsOf(here, "incr").us.SumUs(), 400'000U);
  EXPECT_EQ(ExecutionUs(here, "incr"), 0U);
  for (const uint64_t id : {leader, follower}) group.at(id).SetCommandUs(10);
  (void)client.Patiently("SET a 1\nKEYS *\nMULTI\nINCR n\nINCR n\nINCR n\nEXEC");
  for (const std::string_view name : {"set", "keys", "incr"}) {
    EXPECT_GT(ExecutionUs(here, name), 0U) << name;
    EXPECT_EQ(InAllNodes([&](uint64_t id) { return ExecutionUs(id, name); }),
              ExecutionUs(here, name));
  }
  EXPECT_GT(ExecutionUs(here, "exec"), ExecutionUs(here, "incr"));
  client("CONFIG RESETSTAT");
  EXPECT_EQ(ExecutionUs(here, "exec"), 0U);
}

TEST_P(Counting, TheTimeOfQuickReadsIsEstimated) {
  group.at(here).SetCommandUs(1);
  for (int i = 0; i < 62; ++i) client("GET a\nTTL a");
  client(R"(EVAL_RO "for i = 1, 62 do redis.call('STRLEN', 'a') end" 1 a)");
  for (const std::string_view name : {"get", "ttl", "strlen"})
    EXPECT_EQ(ExecutionUs(here, name), 62U) << name;
}

// Each reading of the clock adds the command time.
TEST_P(Counting, TheSlowlogShowsTheCommandsOfTransactionsAndScripts) {
  client("CONFIG SET slowlog-log-slower-than 200");
  group.at(here).SetCommandUs(200);
  EXPECT_EQ(SlowLogOf("MULTI\nGET a\nINCR n\nEXEC"), "INCR n EXEC ");
  // This script is first tried as a read.
  EXPECT_EQ(SlowLogOf(R"(EVAL "redis.call('KEYS', '*') redis.call('INCR', 'n') " 1 n)"),
            "eval redis INCR n KEYS * ");
  group.at(here).SetCommandUs(90);
  EXPECT_EQ(SlowLogOf("MULTI\nINCR n\nINCR n\nEXEC"), "exec ");
}

TEST_P(Counting, TheLargestBuffersAreRememberedForSomeSeconds) {
  const auto peak = [this](const std::string& field) {
    const std::string info = client("INFO clients");
    return std::stoul(info.substr(info.find(field) + field.size()));
  };
  const Client gone = At(here);
  gone("ECHO " + std::string(50'000, 'x'));
  gone("QUIT");
  group.Advance(4'000'000);
  EXPECT_GE(std::min(peak("max_input_buffer:"), peak("max_output_buffer:")), 50'000U);
  group.Advance(7'000'000);
  EXPECT_LT(std::max(peak("max_input_buffer:"), peak("max_output_buffer:")), 50'000U);
}

INSTANTIATE_TEST_SUITE_P(AtLeaderAndFollower, Counting, testing::Bool());

}  // namespace
}  // namespace kvorum::server
