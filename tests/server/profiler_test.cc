// SPDX-License-Identifier: Apache-2.0
//
// HOTKEYS, COMMANDLOG and CLUSTER SLOT-STATS. tests/scripts/server/profiles.txt has their replies.
#include <gtest/gtest.h>

#include <string>

#include "server/node/session/hot_keys.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

TEST(HeaviestKeys, FindsAKeyThatBecomesHotAmongManyOthers) {
  HeaviestKeys keys;
  for (int i = 0; i < 200'000; ++i) {
    keys.Add(std::to_string(i), 10);
    if (i > 100'000 && i % 200 == 0) keys.Add("late", 10);
    if (i % 100 == 0) keys.Add("steady", 10);
  }
  const auto top = keys.Top(SIZE_MAX);
  EXPECT_LT(top.size(), 2 * HeaviestKeys::kKept);
  EXPECT_EQ(top[0].first, "steady");
  EXPECT_EQ(top[0].second, 20'000U);
  EXPECT_EQ(top[1].first, "late");
}

using Profiles = ThreeNodes;

TEST_F(Profiles, TheLeaderSeesForwardedWritesAndAFollowerItsOwnReads) {
  const Client at_leader = At(leader);
  const Client at_follower = At(follower);
  for (const Client& client : {at_leader, at_follower}) client("HOTKEYS START METRICS 1 NET");
  (void)at_follower.Patiently("MULTI\nSET first 1\nSET second 2\nEXEC");
  (void)at_follower.Patiently("GET third");
  const std::string of_leader = at_leader("HOTKEYS GET");
  const std::string of_follower = at_follower("HOTKEYS GET");
  EXPECT_NE(of_leader.find("second"), std::string::npos);
  EXPECT_EQ(of_leader.find("third"), std::string::npos);
  EXPECT_EQ(of_follower.find("second"), std::string::npos);
  EXPECT_NE(of_follower.find("third"), std::string::npos);
}

}  // namespace
}  // namespace kvorum::server
