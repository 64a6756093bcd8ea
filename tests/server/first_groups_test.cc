// SPDX-License-Identifier: Apache-2.0
//
// The directive cluster-group.
#include <gtest/gtest.h>

#include "server/config/cluster_id.h"
#include "server/config/cluster_nodes.h"
#include "tests/server/config_fixture.h"

namespace kvorum::server {
namespace {

constexpr const char* kLowerGroup = "cluster-group 0-99 1=a:1@2,2=b:1@2\n";

TEST_F(ConfigLoad, NodesOfAllFirstGroupsHaveOneClusterId) {
  const std::string upper = "cluster-group \"100-16383 3=c:7@8\"\r\n";
  ASSERT_EQ(LoadFile(kLowerGroup + upper + "node-id 1"), "ok");
  const Config first = config_;
  ASSERT_EQ(LoadFile(upper + kLowerGroup + "node-id 3"), "ok");
  EXPECT_EQ(ClusterIdOf(config_), ClusterIdOf(first));
  EXPECT_EQ(config_.port, 7);
  EXPECT_EQ(BootstrapOf(first).voters.size(), 2U);
  EXPECT_EQ(BootstrapOf(config_).group.slots.Text(), "100-16383");
  EXPECT_TRUE(BootstrapOf(config_).group.branch != BootstrapOf(first).group.branch);
  ASSERT_EQ(LoadFile("cluster-group 0-98 1=a:1@2 2=b:1@2 99-16383 3=c:7@8\nnode-id 1"), "ok");
  EXPECT_NE(ClusterIdOf(config_), ClusterIdOf(first));
}

TEST_F(ConfigLoad, ALineMayHaveSeveralRanges) {
  ASSERT_EQ(LoadFile("cluster-group 0-9 20-16383 1=a:1@2\ncluster-group 10-19 2=b:1@2\nnode-id 1"),
            "ok");
  EXPECT_EQ(BootstrapOf(config_).group.slots.Text(), "0-9 20-16383");
  EXPECT_EQ(config_.shard_seeds.size(), 2U);
}

TEST_F(ConfigLoad, WrongFirstGroupsAreNamed) {
  const std::pair<std::string, std::string> cases[] = {
      {"101-16383 3=c:1@2", "no shard has slot 100"},
      {"99-16383 3=c:1@2", "two shards have slot 99"},
      {"100-16384 3=c:1@2", "'100-16384' is not a slot range"},
      {"100-16383", "no nodes follow"},
      {"100-16383 2=c:1@2", "node 2 is listed twice"},
      {"100-16383 3=b:1@2", "has a port of node 2"},
      {"100-16383 3=c:1", "node 3 has no peer port"},
      {"100-16383 3=c:1@2\nnode-id 4", "no shard has node-id 4"},
      {"100-16383 3=c:1@2\ncluster-nodes 1=a:1@2", "it replaces cluster-nodes"},
      {"100-16383 3=c:1@2\nlearner yes", "learner needs join"}};
  for (const auto& [line, error] : cases) {
    const std::string said = LoadFile(kLowerGroup + ("node-id 1\ncluster-group " + line));
    EXPECT_NE(said.find(error), std::string::npos) << said;
  }
}

}  // namespace
}  // namespace kvorum::server
