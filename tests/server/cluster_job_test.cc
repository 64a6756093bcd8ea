// SPDX-License-Identifier: Apache-2.0
#include "server/tool/cluster_job.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

// Three voters in term 5, of which the first leads. Each knows of `groups` shards.
ShardStatus ShardAmong(int groups) {
  ShardStatus shard{.id = "a", .slots = "0-9"};
  for (const char* const role : {"leader", "follower", "follower"}) {
    NodeStatus& node = shard.nodes.emplace_back();
    node.membership = "voter";
    node.role = role;
    node.raft = {{"term", "5"}, {"groups", std::to_string(groups)}};
  }
  shard.nodes[0].raft["serves"] = "1";
  return shard;
}

TEST(ConfirmShards, AcceptsASilentOrOutdatedMinority) {
  ClusterStatus shards{ShardAmong(2), ShardAmong(2)};
  shards[0].nodes[1].raft.clear();
  shards[1].nodes[2].raft = {{"term", "4"}, {"groups", "3"}};
  EXPECT_TRUE(ConfirmShards(shards).ok());
}

TEST(ConfirmShards, WaitsWhileALeaderMayHaveBeenReplaced) {
  ClusterStatus shards{ShardAmong(1)};
  shards[0].nodes[1].raft["term"] = "6";
  shards[0].nodes[2].raft.clear();
  NodeStatus learner = shards[0].nodes[0];
  learner.role = learner.membership = "learner";
  shards[0].nodes.push_back(learner);
  EXPECT_EQ(ConfirmShards(shards).code(), StatusCode::kBusy);
}

TEST(ConfirmShards, WaitsUntilANewLeaderServes) {
  ClusterStatus shards{ShardAmong(1)};
  shards[0].nodes[0].raft["serves"] = "0";
  EXPECT_EQ(ConfirmShards(shards).code(), StatusCode::kBusy);
}

TEST(ConfirmShards, WaitsWhileALeaderKnowsOfOtherShards) {
  EXPECT_EQ(ConfirmShards({ShardAmong(2), ShardAmong(3)}).code(), StatusCode::kBusy);
  EXPECT_EQ(ConfirmShards({ShardAmong(2), ShardAmong(1)}).code(), StatusCode::kBusy);
}

TEST(AwaitSnapshot, ShowsTheProgress) {
  NodeStatus node;
  node.id = 4;
  node.info = "# Replication\r\nmaster_sync_in_progress:1\r\n";
  EXPECT_TRUE(AwaitSnapshot(node).ok());
  node.info += "master_sync_total_bytes:4194304\r\nmaster_sync_read_bytes:1048576\r\n";
  EXPECT_EQ(AwaitSnapshot(node).message(),
            "node 4 to receive a snapshot of 4 MiB, limited by snapshot-rate: 25 %");
}

}  // namespace
}  // namespace kvorum::server
