// SPDX-License-Identifier: Apache-2.0
//
// Changes of the members that not every node has heard of yet.
#include <gtest/gtest.h>

#include "server/node/cluster/neighbours.h"
#include "tests/server/node_fixture.h"
#include "tests/server/sharded_nodes.h"

namespace kvorum::server {
namespace {

// The new leader is asked to remove the old one. The third node's answers are lost for `silent_us`.
std::string RemoveAfterTransfer(Micros silent_us, const std::string& option = "") {
  TestGroup group(3);
  const uint64_t old = group.ElectLeader();
  const uint64_t next = old % 3 + 1;
  group.Advance(500'000);
  group.Lose(NodeId(next % 3 + 1), NodeId(next));
  Exchange(group, group.at(old), group.at(old).Connect(),
           "RAFT TRANSFER " + std::to_string(next) + "\r\n");
  group.Advance(20'000);
  EXPECT_TRUE(group.at(next).LeadsAndServes());
  TestClient& client = group.at(next).Connect();
  group.at(next).Push(client, "RAFT REMOVE " + std::to_string(old) + option + "\r\n");
  group.Advance(silent_us);
  const bool is_proposed = group.at(next).node().member().core().configuration().IsJoint();
  group.Heal();
  group.Advance(200'000);
  return is_proposed ? "proposed" : client.received;
}

TEST(NewLeader, WaitsForALateVoter) { EXPECT_EQ(RemoveAfterTransfer(20'000), "+OK\r\n"); }

TEST(NewLeader, RefusesToDependOnADeadVoter) {
  EXPECT_TRUE(RemoveAfterTransfer(1'000'000).starts_with("-ERR too few of the remaining voters"));
}

TEST(NewLeader, DoesNotWaitWithForce) {
  EXPECT_EQ(RemoveAfterTransfer(20'000, " FORCE"), "proposed");
}

// Until another shard hears of a new member, it takes an id below one that it has removed for a
// removed one. Only automatic ids tell it whose they are.
TEST_F(ShardedNodes, OnlyItsOwnShardCanTellANodeThatItWasRemoved) {
  const uint64_t id = Follower();
  Neighbours& neighbours = group.at(id).node().neighbours();
  for (const uint64_t other : {4U, 7U}) neighbours.ToldRemoved(NodeId(other));
  group.Advance(3'000'000);
  EXPECT_FALSE(neighbours.Removed());
  EXPECT_EQ(At(id)("SET b 1"), "+OK\r\n");

  neighbours.ToldRemoved(NodeId(Leader()));
  EXPECT_TRUE(neighbours.Removed());
}

}  // namespace
}  // namespace kvorum::server
