// SPDX-License-Identifier: Apache-2.0
//
// The problems that a node reports, and when it is ready (server/commands/diagnosis.h).
#include "server/commands/diagnosis.h"

#include <gtest/gtest.h>
#include <string>

#include "base/rng.h"
#include "server/commands/problem_log.h"
#include "server/node/capacity/room.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class Problems : public ThreeNodes {
 protected:
  Problems()
      : ThreeNodes([](Config& config) {
          config.keep_log_bytes = 0;
          config.snapshot_rate = 100 << 10;
        }) {}

  // "ready" or "not ready", and the names of the problems.
  std::string Of(uint64_t id) {
    const Diagnosis diagnosis = Diagnose(group.at(id).node());
    std::string text = diagnosis.ready() ? "ready" : "not ready";
    for (const Diagnosis::Finding& one : diagnosis.findings) {
      text += " " + std::string(RowOf(one.problem).name);
    }
    return text;
  }
};

TEST_F(Problems, FullMemoryAndDisksLeaveANodeReady) {
  EXPECT_EQ(Of(leader) + ", " + Of(follower), "ready, ready");
  (void)At(leader).Patiently("CONFIG SET maxmemory 1");
  (void)At(follower).Patiently("SET k v");
  group.at(leader).node().room().SetDiskFull(true);
  EXPECT_EQ(Of(leader), "ready out_of_memory disk_full");
  EXPECT_EQ(Of(follower), "ready out_of_memory refusing_writes");
}

TEST_F(Problems, OneThatComesAndGoesIsRecordedAsOneEpisode) {
  TestNode& node = group.at(leader);
  ProblemLog log(node.node());
  const Client client = At(leader);
  const size_t before = node.recorded().size();
  for (const char* const limit : {"1", "0", "1", "0"}) {
    (void)client.Patiently(std::string("CONFIG SET maxmemory ") + limit);
    log.Follow(Diagnose(node.node()));
  }
  EXPECT_TRUE(node.logged().back().starts_with("problem out_of_memory: out of memory: maxmemory"));
  group.Advance(5'000'000);
  log.Follow(Diagnose(node.node()));
  EXPECT_EQ(node.logged().back(), "problem out_of_memory has ended");
  ASSERT_EQ(node.recorded().size(), before + 2);
  EXPECT_TRUE(node.recorded()[before].ends_with(R"("problem","name":"out_of_memory"})"));
  EXPECT_TRUE(node.recorded().back().ends_with(R"("problem-ended","name":"out_of_memory"})"));
}

TEST_F(Problems, RefusalsNearTheHardLimitMeanOutOfMemory) {
  const Client client = At(leader);
  group.Advance(1'000'000);
  (void)client.Patiently("CONFIG SET maxmemory-hard 8mb");
  EXPECT_TRUE(client("SETRANGE huge 9000000 x").starts_with("-OOM"));
  group.at(leader).node().room().LookAtMachine();
  EXPECT_EQ(Of(leader), "ready refusing_writes");
  for (int i = 0; i < 20; ++i) client("SETRANGE " + std::to_string(i) + " 500000 x");
  group.at(leader).node().room().LookAtMachine();
  EXPECT_EQ(Of(leader), "ready out_of_memory refusing_writes");
}

TEST_F(Problems, AVolatilePolicyCanEvictOnlyKeysWithATtl) {
  const Room& room = group.at(leader).node().room();
  At(leader)("CONFIG SET maxmemory-policy volatile-lru\nSET k v");
  EXPECT_FALSE(room.CanEvict());
  At(leader)("EXPIRE k 100");
  EXPECT_TRUE(room.CanEvict());
}

TEST_F(Problems, AFullCacheThatEvictsIsHealthy) {
  const Client client = At(leader);
  client("CONFIG SET maxmemory 1mb maxmemory-policy allkeys-lru");
  for (int i = 0; i < 40; ++i) client("SETRANGE " + std::to_string(i) + " 50000 x");
  group.Advance(200'000);
  EXPECT_EQ(client("INFO stats").find("evicted_keys:0\r"), std::string::npos);
  EXPECT_EQ(Of(leader) + ", " + Of(follower), "ready, ready");
}

TEST_F(Problems, AFollowerIsNotReadyUntilItHasItsSnapshot) {
  group.Cut({NodeId(follower)});
  const Client client = At(leader);
  Rng rng(1);
  for (int i = 0; i < 100; ++i) {
    std::string value;
    while (value.size() < 20'000) value += std::to_string(rng.Next());
    client("SET " + std::to_string(i) + " " + value);
  }
  client("SAVE");
  group.Advance(4'000'000);
  EXPECT_EQ(Of(leader), "ready member_down");
  EXPECT_TRUE(Of(follower).starts_with("not ready no_leader"));
  group.Heal();
  group.Advance(2'000'000);
  EXPECT_EQ(Of(leader), "ready member_lagging");
  EXPECT_EQ(Of(follower), "not ready catching_up");
  EXPECT_NE(client("INFO replication").find("state=send_bulk"), std::string::npos);
  const Client there{group, group.at(follower), group.at(follower).Connect()};
  const std::string info = there("INFO replication");
  EXPECT_NE(info.find("master_sync_in_progress:1\r\nmaster_sync_total_bytes:2"), std::string::npos);
  EXPECT_NE(info.find("master_sync_read_bytes:"), std::string::npos);
  EXPECT_EQ(info.find("master_sync_read_bytes:0"), std::string::npos);
  EXPECT_EQ(there("RAFT INFO").find("lag_entries\r\n:0\r"), std::string::npos);
  group.Advance(30'000'000);
  EXPECT_EQ(Of(leader) + ", " + Of(follower), "ready, ready");
}

TEST_F(Problems, ANewLeaderDoesNotKnowTheLagOfADeadNode) {
  (void)At(leader).Patiently("SET k v");
  group.Cut({NodeId(leader)});
  group.Advance(1'000'000);
  const uint64_t next = group.ElectLeader();
  EXPECT_EQ(LagOf(group.at(next).node(), NodeId(leader)), std::nullopt);
  EXPECT_EQ(LagOf(group.at(next).node(), NodeId(6 - leader - next)), 0U);
}

}  // namespace
}  // namespace kvorum::server
