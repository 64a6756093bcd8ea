// SPDX-License-Identifier: Apache-2.0
//
// Released nodes compare these texts while they bootstrap and join, so none of them may change.
#include "server/startup/startup.h"

#include <gtest/gtest.h>

#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

TEST(StartupTexts, OfAWaitingNode) {
  EXPECT_EQ(kEmptyNode,
            "-LOADING This node is empty, and waits for the others of cluster-nodes\r\n");
  EXPECT_EQ(kNodeWithData,
            "-LOADING This node has data, and waits for the others of cluster-nodes\r\n");
  disk::MemoryFiles files;
  Config config{.cluster_nodes = {TestGroup::AddressOf(NodeId(1)), TestGroup::AddressOf(NodeId(2))},
                .auto_id = true,
                .node_address = TestGroup::AddressOf(NodeId(1))};
  Startup startup(files, config, [] { return 0xAB; });
  ASSERT_TRUE(startup.Hear({}).ok());
  EXPECT_EQ(startup.Next().own_reply, "+EMPTY 00000000000000ab 0000000000000000\r\n");
  ASSERT_TRUE(startup.Hear({{{config.cluster_nodes[1], {}, "-CLUSTERDOWN\r\n"}}}).ok());
  EXPECT_EQ(startup.Next().own_reply, "+JOINS\r\n");
}

TEST(StartupTexts, OfARunningNode) {
  TestGroup group(3);
  const uint64_t leader = group.ElectLeader();
  const uint64_t follower = leader % 3 + 1;
  const auto expect = [&](uint64_t id, const std::string& command, std::string_view start) {
    TestNode& node = group.at(id);
    EXPECT_EQ(Exchange(group, node, node.Connect(), command + "\r\n").substr(0, start.size()),
              start);
  };
  const std::string join = "RAFT JOIN h:1@2 INCARNATION 00000000000000ab";
  expect(follower, join, "-TRYAGAIN ask the leader at 10.0.0.");
  expect(leader, join + " FORMERLY 9 00000000000000cd", "-ERR this node has never met ");
  expect(leader, "RAFT ADD 2 h:1@2", "-ERR this id is a member already");
  expect(leader, "RAFT ADD 4 h:1@2 NEWER", "-ERR syntax error");
  expect(leader, "RAFT NODES", "*3\r\n*32\r\n$2\r\nid\r\n:1\r\n");
}

// Returns the number of words in each RAFT ADD, and then "ok" or "refused".
std::string JoinWithReplies(const std::vector<std::string>& replies) {
  disk::MemoryFiles files;
  Config config{
      .node_id = NodeId(4), .cluster_nodes = {TestGroup::AddressOf(NodeId(4))}, .cluster_id = 7};
  FixedJoin join(files, config, "h:1@2", /*incarnation=*/1, /*has_identity=*/false);
  const std::string nodes =
      "*1\r\n" + Multibulk({"id", "1", "address", "h:1", "peer_address", "h:2", "role", "leader"});
  std::string trace;
  for (size_t used = 0; !join.done();) {
    const Question question = join.Next().questions.at(0);
    const bool adds = question.argv.size() > 2;
    if (adds) trace += std::to_string(question.argv.size()) + " ";
    const Status status =
        join.Hear({{{question.to, {}, adds ? replies.at(used++) + "\r\n" : nodes}}});
    EXPECT_TRUE(status.ok() || !files.Exists("joining").value());
    if (!status.ok()) return trace + "refused";
  }
  return trace + "ok";
}

TEST(StartupTexts, ThatAJoiningNodeUnderstands) {
  const std::string member = "-ERR this id is a member already";
  EXPECT_EQ(JoinWithReplies({"-ERR the change was not made", "-ERR only the leader", "+OK"}),
            "8 8 8 ok");
  EXPECT_EQ(JoinWithReplies({"-INDOUBT", member}), "8 8 refused");
}

}  // namespace
}  // namespace kvorum::server
