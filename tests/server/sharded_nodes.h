// SPDX-License-Identifier: Apache-2.0
//
// Three shards at the newest feature level. Nodes 1 to 3 have the tag {b}, nodes 4 to 6 have {a},
// and node 7 has {c}.
#pragma once

#include <gtest/gtest.h>
#include <string>

#include "server/config/first_groups.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {

class ShardedNodes : public testing::Test {
 protected:
  struct Client {
    TestGroup& group;
    TestNode& node;
    TestClient& socket;
    // Sends inline commands, separated by '\n'. Returns what arrives within a few milliseconds.
    std::string operator()(const std::string& lines) const {
      const std::string first = Exchange(group, node, socket, lines + "\n");
      return first + After(5'000);
    }
    [[nodiscard]] std::string After(Micros us) const {
      group.Advance(us);
      return Exchange(group, node, socket, "");
    }
  };

  explicit ShardedNodes(const std::function<void(Config&)>& change = [](Config&) {})
      : group(7, [&](Config& config) {
          const std::string_view lines[] = {
              "0-7364 1=10.0.0.1:7001@17001 2=10.0.0.2:7002@17002 3=10.0.0.3:7003@17003",
              "7366-16383 4=10.0.0.4:7004@17004 5=10.0.0.5:7005@17005 6=10.0.0.6:7006@17006",
              "7365-7365 7=10.0.0.7:7007@17007"};
          config.cluster_nodes.clear();
          EXPECT_EQ(SetFirstGroups(config, lines), "");
          EXPECT_EQ(ChooseOwnGroup(config), "");
          change(config);
        }) {
    group.Advance(3'000'000);
  }
  Client At(uint64_t id, PortKind port = PortKind::kProxy) {
    return {group, group.at(id), group.at(id).Connect(port)};
  }
  // These two are in the shard of {b}.
  uint64_t Leader() { return group.at(1).node().member().core().leader().value(); }
  uint64_t Follower() { return Leader() % 3 + 1; }
  // Gives the only slot of node 7 to the shard of {a}.
  void DrainThirdShard() {
    const std::string target = At(4, PortKind::kCluster)("CLUSTER MYID").substr(5, 40);
    const Client admin = At(7, PortKind::kCluster);
    const std::string reply = admin("CLUSTER MIGRATESLOTS SLOTSRANGE 7365 7365 NODE " + target);
    EXPECT_EQ(reply + admin.After(2'000'000), "+OK\r\n");
  }

  TestGroup group;
};

}  // namespace kvorum::server
