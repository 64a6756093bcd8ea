// SPDX-License-Identifier: Apache-2.0
//
// Changes of the voters that arrive before every voter has answered a new leader.
#include <gtest/gtest.h>

#include "tests/server/node_fixture.h"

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

}  // namespace
}  // namespace kvorum::server
