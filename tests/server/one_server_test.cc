// SPDX-License-Identifier: Apache-2.0
//
// Behind a load balancer, the proxy ports are one server.
#include "base/rng.h"
#include "store/keyspace/subscriber_counts.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class OneServer : public ThreeNodes {
 protected:
  explicit OneServer(const std::function<void(Config&)>& change = [](Config&) {})
      : ThreeNodes(change) {
    group.Advance(300'000);
  }
  static std::string Count(size_t subscribers) {
    return "*2\r\n$1\r\nc\r\n:" + std::to_string(subscribers) + "\r\n";
  }
  void AtEachNode(const std::string& lines) {
    for (uint64_t id = 1; id <= 3; ++id) At(id)(lines);
  }
  std::string After(Micros us, const Client& client) {
    group.Advance(us);
    return client.Heard();
  }
  bool CountsAreLogged() { return group.at(leader).node().machine().subscribers().exists(); }

  uint64_t third = follower % 3 + 1;
};

TEST_F(OneServer, PubsubCoversAllNodesAtOnceAndOnlyOnTheProxyPort) {
  AtEachNode("SUBSCRIBE c\nPSUBSCRIBE c*\nSSUBSCRIBE c");
  At(third)("SUBSCRIBE b");
  const Client client = At(follower);
  EXPECT_EQ(client("MULTI\nPUBSUB CHANNELS\nEXEC"),
            "+OK\r\n+QUEUED\r\n*1\r\n*2\r\n$1\r\nb\r\n$1\r\nc\r\n");
  EXPECT_EQ(client("PUBSUB NUMSUB c\nPUBSUB NUMPAT\nPUBLISH c m"), Count(3) + ":1\r\n:6\r\n");
  EXPECT_EQ(client("PUBSUB SHARDNUMSUB c\nSPUBLISH c m"), Count(3) + ":3\r\n");
  const Client cluster{group, group.at(leader), group.at(leader).Connect()};
  EXPECT_EQ(cluster("PUBSUB NUMSUB c\nPUBLISH c m"), Count(1) + ":2\r\n");
}

TEST_F(OneServer, CountsStayExactThroughLostLinksAndNewLeaders) {
  Rng rng(1);
  std::string many = "SUBSCRIBE";
  for (int i = 0; i < 30; ++i) many += " " + std::string(2000, 'a') + std::to_string(i);
  AtEachNode(many + "\nP" + many);
  std::vector<Client> listeners;
  for (int step = 0; step < 300; ++step) {
    const uint64_t at = 1 + rng.Below(3);
    const uint64_t other = at % 3 + 1;
    const bool loses = rng.OneIn(1, 5);
    if (loses) group.Lose(NodeId(at), NodeId(other));
    if (listeners.empty() || rng.OneIn(3, 5)) {
      listeners.emplace_back(At(at))("SUBSCRIBE c");
    } else {
      while (listeners.back().socket.session->output_held) group.Advance(10'000);
      listeners.back()("UNSUBSCRIBE c");
      listeners.pop_back();
    }
    group.Advance(static_cast<Micros>(rng.Below(15'000)));
    group.Heal();
    if (loses && rng.OneIn(1, 2)) group.at(at).node().OnLinkReset(NodeId(other));
    if (rng.OneIn(1, 30)) At(at)("RAFT TRANSFER");
    if (!rng.OneIn(1, 4)) continue;
    const Client asker = At(other);
    const std::string at_once = asker("PUBSUB NUMSUB c");
    ASSERT_EQ(at_once + After(300'000, asker), Count(listeners.size())) << step;
  }
}

TEST_F(OneServer, ASubscriptionIsConfirmedWhenTheOtherNodesCountIt) {
  group.at(follower).SetLinkDelay(20'000);
  const Client listener = At(third);
  EXPECT_EQ(listener("SUBSCRIBE c"), "");
  EXPECT_EQ(At(leader)("PUBLISH c early"), ":1\r\n");
  EXPECT_EQ(listener("SUBSCRIBE d"), "");
  EXPECT_EQ(After(25'000, listener),
            "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n" + Multibulk({"message", "c", "early"}));
  EXPECT_EQ(At(follower)("PUBLISH c m"), ":1\r\n");
  EXPECT_NE(After(25'000, listener), "");
  EXPECT_EQ(listener("UNSUBSCRIBE c"), "");
  EXPECT_NE(After(25'000, listener), "");
  EXPECT_EQ(At(follower)("PUBLISH c m"), ":0\r\n");
  const Client cluster{group, group.at(third), group.at(third).Connect()};
  EXPECT_NE(cluster("SUBSCRIBE c"), "");
}

TEST_F(OneServer, ASilentNodeDelaysOnlyTheFirstSubscription) {
  group.Lose(NodeId(follower), NodeId(third));
  const Client listener = At(third);
  EXPECT_EQ(listener("SUBSCRIBE c"), "");
  EXPECT_NE(After(300'000, listener), "");
  EXPECT_NE(At(third)("SUBSCRIBE c"), "");
}

TEST_F(OneServer, ACutOffNodeIsLeftOutOnlyAfterItHasClosedItsSubscribers) {
  const Client listener = At(third);
  listener("SUBSCRIBE c");
  group.Cut({NodeId(third)});
  const Client client = At(follower);
  EXPECT_EQ(client("PUBLISH c m\nPUBSUB NUMSUB c\nPUBSUB NUMSUB c\nPUBSUB NUMSUB c"), ":1\r\n");
  EXPECT_EQ(After(4'000'000, client), "");
  EXPECT_FALSE(listener.socket.closed);
  EXPECT_TRUE(After(3'000'000, client).starts_with("-CLUSTERDOWN"));
  EXPECT_TRUE(listener.socket.closed);
  EXPECT_EQ(At(leader)("PUBLISH c m"), ":0\r\n");
  EXPECT_TRUE(After(5'000'000, client).ends_with(Count(0)));
  EXPECT_EQ(client("PUBSUB NUMSUB c"), Count(0));
}

TEST_F(OneServer, OneBrokenLinkLeavesNobodyOut) {
  At(third)("SUBSCRIBE c");
  group.Lose(NodeId(third), NodeId(follower));
  group.Advance(15'000'000);
  const Client client = At(follower);
  EXPECT_EQ(client("PUBSUB NUMSUB c"), "");
  EXPECT_TRUE(After(6'000'000, client).starts_with("-CLUSTERDOWN"));
  client("MULTI\nINCR n\nPUBSUB NUMSUB c\nEXEC");
  EXPECT_TRUE(After(6'000'000, client).starts_with("-CLUSTERDOWN"));
  EXPECT_EQ(At(leader)("PUBSUB NUMSUB c\nEXISTS n"), Count(1) + ":0\r\n");
}

TEST_F(OneServer, ANodeThatWasTakenForDeadClosesItsSubscribers) {
  const Client listener = At(third);
  listener("SUBSCRIBE c");
  group.Cut({NodeId(third)});
  group.at(leader).node().PeerRefuses(NodeId(third));
  const Client client = At(follower);
  EXPECT_EQ(client("PUBSUB NUMSUB c"), "");
  EXPECT_EQ(After(500'000, client), Count(0));
  group.Heal();
  group.Advance(200'000);
  EXPECT_TRUE(listener.socket.closed);
}

TEST_F(OneServer, CountsEnterTheLogOnlyForScriptsThatUseThem) {
  AtEachNode("SUBSCRIBE c");
  const Client client = At(follower);
  EXPECT_EQ(client.Patiently("EVAL \"return redis.call('INCR', 'n')\" 0"), ":1\r\n");
  EXPECT_EQ(client("EVAL_RO \"return redis.call('PUBSUB', 'NUMSUB', 'c')\" 0"), Count(3));
  EXPECT_FALSE(CountsAreLogged());
  EXPECT_TRUE(
      client.Patiently("MULTI\nEVAL \"return redis.call(ARGV[1], 'c', 'm')\" 0 Publish\nEXEC")
          .ends_with(":3\r\n"));
  EXPECT_TRUE(CountsAreLogged());
}

TEST_F(OneServer, ANewLeaderCorrectsTheLoggedCounts) {
  const std::string script =
      "EVAL \"return redis.call('INCRBY', 'n', redis.call('PUBLISH', 'c', 'm'))\" 0";
  const Client listener = At(third);
  listener("SUBSCRIBE c");
  EXPECT_EQ(At(follower).Patiently(script), ":1\r\n");
  listener("UNSUBSCRIBE c");
  EXPECT_EQ(At(leader).Patiently("RAFT TRANSFER"), "+OK\r\n");
  EXPECT_EQ(At(follower).Patiently(script), ":1\r\n");
  AtEachNode("SUBSCRIBE c");
  EXPECT_EQ(At(follower).Patiently(script), ":4\r\n");
  EXPECT_EQ(group.at(third).node().machine().Digest(), group.at(leader).node().machine().Digest());
}

TEST_F(OneServer, AnIdOfAnotherNodeNamesNobodyHere) {
  std::set<uint64_t> ids;
  for (uint64_t i = 0; i < 90; ++i)
    EXPECT_TRUE(ids.insert(At(1 + i % 3).socket.session->id).second);
  const std::string id = std::to_string(At(third).socket.session->id);
  const Client cluster{group, group.at(follower), group.at(follower).Connect()};
  EXPECT_EQ(cluster("CLIENT KILL ID " + id + " SKIPME no\nCLIENT UNBLOCK " + id), ":0\r\n:0\r\n");
  EXPECT_TRUE(At(follower)("CLIENT TRACKING ON REDIRECT " + id).starts_with("-ERR"));
}

TEST_F(OneServer, AStandaloneProxyPortIsAMasterWithoutReplicas) {
  AtEachNode("CONFIG SET proxy-role standalone");
  group.Cut({NodeId(third)});
  std::set<std::string> run_ids;
  for (uint64_t id = 1; id <= 3; ++id) {
    const std::string info = At(id)("INFO server replication\nROLE");
    EXPECT_NE(info.find("role:master\r\nconnected_slaves:0\r\n"), std::string::npos);
    EXPECT_TRUE(info.ends_with("*0\r\n"));
    run_ids.insert(info.substr(info.find("run_id:"), 47));
  }
  EXPECT_EQ(run_ids.size(), 1U);
}

TEST_F(OneServer, TheSlowlogNamesTheClientOfAForwardedCommand) {
  AtEachNode("CONFIG SET slowlog-log-slower-than 0");
  const Client client = At(follower);
  const auto expect_logged = [&](uint64_t at, const std::string& name) {
    EXPECT_EQ(client.Patiently("CLIENT SETNAME " + name + "\nSET k v\nSET k w"),
              "+OK\r\n+OK\r\n+OK\r\n");
    EXPECT_TRUE(At(at)("SLOWLOG GET 1")
                    .ends_with(client.socket.session->peer_address + "\r\n$1\r\n" + name + "\r\n"));
  };
  expect_logged(leader, "a");
  expect_logged(leader, "b");
  EXPECT_EQ(At(leader).Patiently("RAFT TRANSFER " + std::to_string(third)), "+OK\r\n");
  expect_logged(third, "b");
}

}  // namespace
}  // namespace kvorum::server
