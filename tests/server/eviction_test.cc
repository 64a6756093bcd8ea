// SPDX-License-Identifier: Apache-2.0
//
// A group that is full.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "server/node/capacity/room.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

constexpr size_t kLimit = 400'000;

class Eviction : public testing::Test {
 protected:
  std::string Ask(const std::string& command) {
    return Exchange(group_, group_.at(leader_), client_, command + "\r\n");
  }
  void Limit(const std::string& policy) {
    EXPECT_EQ(Ask("CONFIG SET maxmemory " + std::to_string(kLimit) + " maxmemory-policy " + policy),
              "+OK\r\n");
  }
  // Returns the first reply that is not OK, or "".
  std::string Write(const std::string& prefix, int keys, const std::string& more = "") {
    for (int i = 0; i < keys; ++i) {
      const std::string key = prefix + std::to_string(i);
      const std::string reply = Ask("SET " + key + " " + std::string(100, 'v') + more);
      if (reply != "+OK\r\n") return reply;
    }
    return "";
  }

  TestGroup group_{3};
  uint64_t leader_ = group_.ElectLeader();
  TestClient& client_ = group_.at(leader_).Connect(PortKind::kCluster);
};

TEST_F(Eviction, KeysThatNobodyReadsGo) {
  Limit("allkeys-lru");
  EXPECT_EQ(Ask("SET hot v"), "+OK\r\n");
  for (int i = 0; i < 60; ++i) {
    ASSERT_EQ(Write("k" + std::to_string(i) + ":", 100), "");
    for (int reads = 0; reads < 3; ++reads) EXPECT_EQ(Ask("GET hot"), "$1\r\nv\r\n") << i;
  }
  group_.Advance(1'000'000);
  const uint64_t digest = group_.at(leader_).node().machine().Digest();
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_LE(group_.at(node).node().machine().MemoryBytes(), kLimit) << node;
    EXPECT_EQ(group_.at(node).node().machine().Digest(), digest) << node;
  }
  EXPECT_EQ(Ask("EXISTS k59:99"), ":1\r\n");
}

// People often set the limit first and the policy later. Once, writes were refused for a while
// after that.
TEST_F(Eviction, APolicyThatComesLateCountsAtOnce) {
  EXPECT_EQ(Write("k", 5'000), "");
  EXPECT_EQ(Ask("CONFIG SET maxmemory " + std::to_string(kLimit)), "+OK\r\n");
  EXPECT_TRUE(Write("more", 1).starts_with("-OOM"));
  EXPECT_EQ(Ask("CONFIG SET maxmemory-policy volatile-lru"), "+OK\r\n");
  EXPECT_TRUE(Write("more", 10).starts_with("-OOM"));
  EXPECT_EQ(Ask("CONFIG SET maxmemory-policy allkeys-lru"), "+OK\r\n");
  EXPECT_EQ(Write("more", 10), "");
}

// The large value once stayed for ever, and all other keys went.
TEST_F(Eviction, AValueLargerThanTheLimitGoes) {
  Limit("allkeys-lru");
  EXPECT_EQ(Write("k", 5'000), "");
  EXPECT_EQ(Exchange(group_, group_.at(leader_), client_,
                     Multibulk({"SET", "large", std::string(3 * kLimit, 'v')})),
            "+OK\r\n");
  int refused = 0;
  for (int i = 0; i < 10'000; ++i) refused += Write("more" + std::to_string(i), 1).empty() ? 0 : 1;
  EXPECT_EQ(Ask("EXISTS large"), ":0\r\n");
  EXPECT_EQ(refused, 0);
  EXPECT_LE(group_.at(leader_).node().machine().MemoryBytes(), kLimit + 10'000);
}

// Clients wrote large values faster than evictions of small ones made room.
TEST_F(Eviction, WritesWaitForEvictions) {
  Limit("allkeys-lru");
  for (int i = 0; i < 5'000; ++i) Ask("SET s" + std::to_string(i) + " v");
  TestNode& leader = group_.at(leader_);
  std::string pipeline;
  for (int i = 0; i < 1'000; ++i) {
    pipeline += Multibulk({"SET", "l" + std::to_string(i), std::string(5'000, 'v')});
  }
  const size_t before = client_.received.size();
  leader.Push(client_, pipeline);
  size_t largest = 0;
  while (leader.Busy() || group_.at(leader_ % 3 + 1).Busy()) {
    for (uint64_t node = 1; node <= 3; ++node) group_.at(node).Turn();
    largest = std::max(largest, leader.node().machine().MemoryBytes());
  }
  EXPECT_EQ(client_.received.size() - before, 1'000U * 5);
  EXPECT_LT(largest, kLimit + 3 * kBatchBytes);
}

TEST_F(Eviction, AWriteDoesNotWaitForTheExcessOverALoweredLimit) {
  EXPECT_EQ(Ask("EVAL \"for i = 1, 40000 do redis.call('set', i, i) end\" 0"), "$-1\r\n");
  TestNode& leader = group_.at(leader_);
  const auto until_replied = [&](const std::string& request) {
    leader.Push(client_, request);
    for (client_.received.clear(); client_.received.empty();) {
      for (uint64_t node = 1; node <= 3; ++node) group_.at(node).Turn();
    }
    EXPECT_EQ(client_.received, "+OK\r\n");
  };
  until_replied("CONFIG SET maxmemory 400000 maxmemory-policy allkeys-lru\r\n");
  until_replied("SET first v\r\n");
  EXPECT_GT(leader.node().machine().KeyCount(0), 30'000U);
  // Writes that never pause must not keep the excess alive.
  for (int i = 0; i < 200; ++i)
    until_replied(Multibulk({"SET", "l" + std::to_string(i), std::string(50'000, 'v')}));
  EXPECT_LT(leader.node().machine().MemoryBytes(), kLimit + 150'000);
}

TEST_F(Eviction, ReadsOfAClientWithNoTouchDoNotCount) {
  Limit("allkeys-lfu");
  EXPECT_EQ(Ask("SET k v\r\nCLIENT NO-TOUCH ON\r\nGET k\r\nOBJECT FREQ k"),
            "+OK\r\n+OK\r\n$1\r\nv\r\n:0\r\n");
  EXPECT_EQ(Ask("TOUCH k\r\nOBJECT FREQ k"), ":1\r\n:1\r\n");
  EXPECT_EQ(Ask("CLIENT NO-TOUCH OFF\r\nSTRLEN k\r\nOBJECT FREQ k"), "+OK\r\n:1\r\n:2\r\n");
}

// Followers tell the leader what their clients read, because the leader chooses the keys to evict.
TEST_F(Eviction, AKeyThatIsReadAtAFollowerStays) {
  Limit("allkeys-lru");
  EXPECT_EQ(Ask("SET hot v"), "+OK\r\n");
  const uint64_t follower = leader_ % 3 + 1;
  TestClient& reader = group_.at(follower).Connect(PortKind::kProxy);
  for (int i = 0; i < 60; ++i) {
    ASSERT_EQ(Write("k" + std::to_string(i) + ":", 100), "");
    group_.Advance(100'000);
    EXPECT_EQ(Exchange(group_, group_.at(follower), reader, "GET hot\r\n"), "$1\r\nv\r\n") << i;
    group_.Advance(100'000);
  }
}

TEST_F(Eviction, KeysThatAreOnlyPolledWithoutALogEntryStay) {
  Limit("allkeys-lru");
  Ask("SET lock v\r\nXGROUP CREATE read g $ MKSTREAM\r\nXGROUP CREATE claimed g $ MKSTREAM");
  TestNode& follower = group_.at(leader_ % 3 + 1);
  TestClient& worker = follower.Connect(PortKind::kProxy);
  for (int i = 0; i < 40; ++i) {
    ASSERT_EQ(Write("k" + std::to_string(i) + ":", 150), "");
    group_.Advance(100'000);
    ASSERT_EQ(Exchange(group_, follower, worker,
                       "SETNX lock w\r\nXREADGROUP GROUP g c STREAMS read >\r\nXAUTOCLAIM claimed "
                       "g c 0 0\r\n"),
              ":0\r\n*-1\r\n*3\r\n$3\r\n0-0\r\n*0\r\n*0\r\n")
        << i;
  }
}

// Its count at the follower is at the maximum before there is a limit.
TEST_F(Eviction, AKeyThatWasHotAtAFollowerBeforeTheLimitStays) {
  EXPECT_EQ(Ask("SET hot v EX 100"), "+OK\r\n");
  TestNode& follower = group_.at(leader_ % 3 + 1);
  TestClient& reader = follower.Connect(PortKind::kProxy);
  for (int i = 0; i < 60; ++i) {
    if (i == 5) Limit("volatile-lru");
    ASSERT_EQ(Write("k" + std::to_string(i) + ":", i > 10 ? 100 : 0, " EX 200"), "");
    group_.Advance(100'000);
    EXPECT_EQ(Exchange(group_, follower, reader, "GET hot\r\n"), "$1\r\nv\r\n") << i;
  }
}

// A percentage refers to the smallest of the voters' machines.
TEST_F(Eviction, ALimitInPercent) {
  for (uint64_t node = 1; node <= 3; ++node) {
    group_.at(node).node().config().machine_memory = node * 1'000'000;
  }
  EXPECT_EQ(Ask("CONFIG SET maxmemory 101%").substr(0, 4), "-ERR");
  EXPECT_EQ(Ask("CONFIG SET maxmemory 40% maxmemory-policy allkeys-lru"), "+OK\r\n");
  EXPECT_EQ(Ask("CONFIG GET maxmemory"), "*2\r\n$9\r\nmaxmemory\r\n$3\r\n40%\r\n");
  group_.Advance(1'000'000);
  EXPECT_EQ(group_.at(leader_).node().room().Limit(), 400'000U);
  EXPECT_EQ(Write("k", 6'000), "");
  EXPECT_LE(group_.at(leader_).node().machine().MemoryBytes(), 400'000U);
}

TEST_F(Eviction, VolatilePoliciesSpareWhatHasNoDeadline) {
  Limit("volatile-ttl");
  EXPECT_EQ(Write("lasting", 500), "");
  EXPECT_EQ(Write("passing", 5'000, " EX 1000"), "");
  EXPECT_EQ(Ask("EXISTS lasting0 lasting250 lasting499"), ":3\r\n");
  EXPECT_TRUE(Write("more", 5'000).starts_with("-OOM"));
  EXPECT_EQ(Ask("EXISTS lasting0 lasting250 lasting499"), ":3\r\n");
}

// No client waits for the leader's own entries. Such an entry that took long once ended the
// process.
TEST_F(Eviction, EntriesThatTakeLong) {
  group_.at(leader_).SetCommandUs(10'000);
  Limit("allkeys-lru");
  EXPECT_EQ(Write("k", 3'000), "");
  EXPECT_GT(group_.at(leader_).node().machine().stats().evicted_keys.Get(), 0U);
}

TEST_F(Eviction, WithoutAPolicyWritesAreRefused) {
  Limit("noeviction");
  EXPECT_TRUE(Write("k", 5'000).starts_with("-OOM"));
  EXPECT_EQ(Ask("DEL k0"), ":1\r\n");
}

TEST_F(Eviction, ALimitOfOneByteRefusesTheFirstWrite) {
  EXPECT_EQ(Ask("CONFIG SET maxmemory 1"), "+OK\r\n");
  EXPECT_TRUE(Ask("EVAL \"return redis.call('set', 'a', 1)\" 0").starts_with("-OOM"));
  EXPECT_TRUE(Ask("SET a 1").starts_with("-OOM"));
  EXPECT_EQ(Ask("CONFIG SET maxmemory 0"), "+OK\r\n");
  EXPECT_EQ(Ask("EVAL \"return redis.call('set', 'a', 1)\" 0"), "+OK\r\n");
}

// As in Redis: a script may read and delete. A script that has begun to write may finish.
TEST_F(Eviction, ScriptsKnowThatMemoryIsShort) {
  EXPECT_EQ(
      Ask("FUNCTION LOAD \"#!lua name=f\\nredis.register_function('put', function(k) return "
          "redis.call('set', k[1], 1) end) redis.register_function{function_name='get', "
          "callback=function(k) return redis.call('exists', k[1]) end, flags={'no-writes'}}\""),
      "$1\r\nf\r\n");
  Limit("noeviction");
  EXPECT_TRUE(Write("k", 5'000).starts_with("-OOM"));
  EXPECT_TRUE(Ask("EVAL \"return redis.call('set', 'a', 1)\" 0")
                  .starts_with("-OOM command not allowed when used memory > 'maxmemory'. script"));
  EXPECT_EQ(Ask("EVAL \"redis.call('del', 'k1') return redis.call('set', 'a', "
                "string.rep('x', 999))\" 0"),
            "+OK\r\n");
  EXPECT_EQ(Ask("EVAL \"return redis.call('exists', 'a')\" 0"), ":1\r\n");
  EXPECT_TRUE(Ask("EVAL \"#!lua\\nreturn 1\" 0").starts_with("-OOM allow-oom flag is not set"));
  EXPECT_EQ(Ask("EVAL \"#!lua flags=allow-oom\\nreturn redis.call('set', 'b', 1)\" 0"), "+OK\r\n");
  EXPECT_TRUE(Ask("FCALL put 1 c").starts_with("-OOM allow-oom flag is not set"));
  EXPECT_EQ(Ask("FCALL get 1 c"), ":0\r\n");
  // A new limit counts for the next script.
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Ask("CONFIG SET maxmemory 0"), "+OK\r\n");
    EXPECT_EQ(Ask("FCALL put 1 c"), "+OK\r\n");
    EXPECT_EQ(Ask("CONFIG SET maxmemory 1"), "+OK\r\n");
    EXPECT_TRUE(Ask("FCALL put 1 c").starts_with("-OOM"));
  }
}

}  // namespace
}  // namespace kvorum::server
