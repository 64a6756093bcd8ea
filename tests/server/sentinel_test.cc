// SPDX-License-Identifier: Apache-2.0
//
// The answers to clients of Redis Sentinel, on every node and through a change of leader.
#include <gtest/gtest.h>

#include <string>

#include "server/node/cluster/leader_watch.h"
#include "server/node/cluster/neighbours.h"
#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

class SentinelClients : public ::testing::Test {
 protected:
  SentinelClients() : leader_(group_.ElectLeader()), follower_(leader_ == 1 ? 2 : 1) {
    // The peer links would tell these: ports 8001 to 8003 are the proxy ports.
    for (uint64_t at = 1; at <= 3; ++at) {
      for (uint64_t of = 1; of <= 3; ++of) {
        const auto number = static_cast<uint16_t>(of);
        if (at == of) continue;
        group_.at(at).node().neighbours().Announced(
            NodeId(of), {"10.0.0." + std::to_string(of), static_cast<uint16_t>(7000 + number),
                         static_cast<uint16_t>(8000 + number)});
      }
    }
  }
  static std::string AddressOf(uint64_t id) {
    return "*2\r\n$8\r\n10.0.0." + std::to_string(id) + "\r\n$4\r\n800" + std::to_string(id) +
           "\r\n";
  }
  std::string Ask(uint64_t id, std::string_view bytes, PortKind kind = PortKind::kProxy) {
    return Exchange(group_, group_.at(id), group_.at(id).Connect(kind), bytes);
  }

  TestGroup group_{
      3, [](Config& config) { config.proxy_port = static_cast<uint16_t>(config.port + 1000); }};
  uint64_t leader_;
  uint64_t follower_;
};

constexpr std::string_view kAsk = "SENTINEL get-master-addr-by-name mymaster\r\n";

TEST_F(SentinelClients, FailoverAtAFollowerMakesItTheLeader) {
  EXPECT_EQ(Ask(follower_, "SENTINEL FAILOVER other\r\n"),
            "-ERR No such master with that name\r\n");
  Ask(follower_, "SENTINEL FAILOVER mymaster\r\n");
  group_.Advance(500'000);
  EXPECT_EQ(Ask(leader_, "SENTINEL get-primary-addr-by-name mymaster\r\n"), AddressOf(follower_));
}

TEST_F(SentinelClients, FailoverAtALearnerMovesTheLeadershipToAVoter) {
  EXPECT_EQ(Ask(leader_, "RAFT DEMOTE " + std::to_string(follower_) + "\r\n"), "+OK\r\n");
  group_.Advance(500'000);
  Ask(follower_, "SENTINEL FAILOVER mymaster\r\n");
  group_.Advance(500'000);
  const uint64_t other_voter = 1 + 2 + 3 - leader_ - follower_;
  EXPECT_EQ(Ask(leader_, kAsk), AddressOf(other_voter));
}

TEST_F(SentinelClients, EveryNodeNamesTheLeadersProxyPortOnBothPorts) {
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(Ask(id, kAsk), AddressOf(leader_));
    EXPECT_EQ(Ask(id, kAsk, PortKind::kCluster), AddressOf(leader_));
  }
}

TEST_F(SentinelClients, RoleAndInfoAgreeWithIt) {
  const std::string leader = std::to_string(leader_);
  Ask(follower_, "CONFIG SET proxy-role leader\r\n");
  const std::string role = Ask(follower_, "ROLE\r\n");
  EXPECT_TRUE(role.starts_with("*5\r\n$5\r\nslave\r\n$8\r\n10.0.0." + leader + "\r\n:800" + leader))
      << role;
  const std::string info = Ask(follower_, "INFO replication\r\n");
  EXPECT_NE(info.find("master_port:800" + leader), std::string::npos) << info;
  const std::string replicas = Ask(leader_, "INFO replication\r\n");
  EXPECT_NE(replicas.find("port=800" + std::to_string(follower_)), std::string::npos) << replicas;
  EXPECT_NE(Ask(follower_, "ROLE\r\n", PortKind::kCluster).find(":700" + leader), std::string::npos)
      << "clients of the cluster port are sent to cluster ports";
}

// Some clients write only to a master, and a follower's proxy port takes writes.
TEST_F(SentinelClients, AProxyPortIsAMasterWhileItReachesTheLeader) {
  const auto roles = [this](PortKind kind) {
    const std::string info = Ask(follower_, "INFO replication\r\n", kind);
    const std::string role = Ask(follower_, "ROLE\r\n", kind);
    const std::string hello = Ask(follower_, "HELLO 3\r\n", kind);
    const bool master = info.find("role:master") != std::string::npos;
    EXPECT_EQ(role.find("master") != std::string::npos, master) << role;
    EXPECT_EQ(hello.find("master") != std::string::npos, master) << hello;
    return master;
  };
  EXPECT_TRUE(roles(PortKind::kProxy));
  EXPECT_FALSE(roles(PortKind::kCluster)) << "this port redirects writes";
  group_.Cut({NodeId(follower_)});
  group_.Advance(1'000'000);
  EXPECT_FALSE(roles(PortKind::kProxy));
}

TEST_F(SentinelClients, APortOfItsOwnIsASentinelAndTheOthersAreNone) {
  for (const PortKind kind : {PortKind::kCluster, PortKind::kProxy}) {
    EXPECT_TRUE(Ask(follower_, "SENTINEL MASTERS\r\n", kind).starts_with("*1\r\n"));
  }
  for (uint64_t id = 1; id <= 3; ++id) group_.at(id).config().sentinel_port = 26379;
  for (const PortKind kind : {PortKind::kCluster, PortKind::kProxy}) {
    EXPECT_TRUE(Ask(follower_, "SENTINEL MASTERS\r\n", kind).starts_with("-ERR unknown command"));
  }
  const auto ask = [this](std::string_view bytes) {
    return Ask(follower_, bytes, PortKind::kSentinel);
  };
  EXPECT_EQ(ask(kAsk), AddressOf(leader_));
  EXPECT_NE(ask("INFO server\r\n").find("redis_mode:sentinel"), std::string::npos);
  EXPECT_NE(ask("HELLO 3\r\n").find("$4\r\nmode\r\n$8\r\nsentinel\r\n"), std::string::npos);
  EXPECT_EQ(ask("ROLE\r\n"), "*2\r\n$8\r\nsentinel\r\n*1\r\n$8\r\nmymaster\r\n");
  EXPECT_EQ(ask("PING\r\n"), "+PONG\r\n");
  EXPECT_TRUE(ask("GET k\r\n").starts_with("-ERR unknown command"));
  EXPECT_TRUE(ask("SET k v\r\n").starts_with("-ERR unknown command"));
  EXPECT_NE(ask("SENTINEL SENTINELS mymaster\r\n").find("$4\r\nport\r\n$5\r\n26379"),
            std::string::npos);
}

TEST_F(SentinelClients, SubscribersOfOtherNodesHearOfTheNextLeader) {
  TestClient& subscriber = group_.at(follower_).Connect();
  Exchange(group_, group_.at(follower_), subscriber, "SUBSCRIBE +switch-master\r\n");
  group_.Cut({NodeId(leader_)});
  group_.Advance(3'000'000);
  const NodeId next = group_.at(follower_).node().leader_watch().last_leader();
  ASSERT_NE(next, NodeId(leader_));
  const std::string from = std::to_string(leader_);
  const std::string to = std::to_string(next.value());
  EXPECT_EQ(subscriber.received,
            "*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n$36\r\nmymaster "
            "10.0.0." +
                from + " 800" + from + " 10.0.0." + to + " 800" + to + "\r\n");
  EXPECT_EQ(Ask(follower_, kAsk), AddressOf(next.value()));
  EXPECT_TRUE(Ask(follower_, "SENTINEL CKQUORUM mymaster\r\n").starts_with("+OK 2 usable"));
  EXPECT_TRUE(Ask(leader_, "SENTINEL CKQUORUM mymaster\r\n").starts_with("-NOQUORUM 1 usable"));
  const std::string replicas = Ask(follower_, "SENTINEL REPLICAS mymaster\r\n");
  EXPECT_NE(replicas.find("s_down,slave,disconnected"), std::string::npos) << replicas;
}

}  // namespace
}  // namespace kvorum::server
