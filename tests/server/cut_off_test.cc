// SPDX-License-Identifier: Apache-2.0
//
// The clients of a node without a leader, and the nodes' reports about each other
// (server/node/cluster/leader_watch.h, liveness.h).
#include <gtest/gtest.h>
#include <string>

#include "server/node/cluster/liveness.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class CutOff : public ThreeNodes {
 protected:
  CutOff() : ThreeNodes([](Config& config) { config.election_park_timeout_ms = 4'000; }) {}

  Client AtClusterPort(uint64_t id) { return {group, group.at(id), group.at(id).Connect()}; }
  void Isolate(uint64_t id, Micros length) {
    group.Cut({NodeId(id)});
    group.Advance(length);
  }
  static bool Has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
  }
  static std::string PortOf(uint64_t id) { return std::to_string(7000 + id); }

  const std::string down = "-" + std::string(kClusterDown) + "\r\n";
  const uint64_t third = follower % 3 + 1;
};

TEST_F(CutOff, ClientsStayThroughAnElectionAndGoAfterTheParkTimeout) {
  const Client subscriber = At(leader);
  const Client cache = At(leader);
  const Client writer = At(leader);
  const Client worker = At(leader);
  subscriber("SUBSCRIBE news");
  cache("HELLO 3\nCLIENT TRACKING ON\nGET k\nPING");
  writer("SET k v");
  worker("BLPOP jobs 0");
  (void)cache.Heard();
  Isolate(leader, 3'000'000);
  for (const Client& client : {subscriber, cache, writer, worker}) EXPECT_EQ(client.Heard(), "");
  group.Advance(2'000'000);
  for (const Client& client : {subscriber, cache, writer}) EXPECT_EQ(client.Heard(), "(closed)");
  EXPECT_EQ(worker.Heard(), down + "(closed)");
}

TEST_F(CutOff, SubscribersAndWritersStayLongerWhileTheOtherProcessesAreDown) {
  const Client subscriber = At(leader);
  const Client cache = At(leader);
  const Client writer = At(leader);
  subscriber("SUBSCRIBE news");
  cache("HELLO 3\nCLIENT TRACKING ON\nGET k\nPING");
  (void)cache.Heard();
  Isolate(leader, 1'000'000);
  for (const uint64_t id : {leader % 3 + 1, (leader + 1) % 3 + 1})
    group.at(leader).node().PeerRefuses(NodeId(id));
  writer("SET k v");
  group.Advance(8'000'000);
  EXPECT_EQ(cache.Heard(), "(closed)");
  EXPECT_EQ(subscriber.Heard(), "");
  EXPECT_EQ(writer.Heard(), down);
  group.Advance(4'000'000);
  for (const Client& client : {subscriber, writer}) EXPECT_EQ(client.Heard(), "(closed)");
}

TEST_F(CutOff, EveryRequestOfAPipelineIsAnsweredBeforeTheConnectionCloses) {
  Isolate(follower, 5'000'000);
  const Client writer = At(follower);
  EXPECT_EQ(writer("SET k v\nPING\nMULTI\nINCR n\nEXEC\nGET k"), "");
  group.Advance(200'000);
  EXPECT_EQ(writer.Heard(), down + "+PONG\r\n+OK\r\n+QUEUED\r\n" + down + down + "(closed)");
}

TEST_F(CutOff, MessagesAreRefusedAndNewSubscribersSoonClosed) {
  Isolate(follower, 5'000'000);
  const Client publisher = At(follower);
  const Client transaction = At(follower);
  const Client subscriber = At(follower);
  publisher("PUBLISH news m");
  EXPECT_EQ(transaction("MULTI\nPUBLISH news m\nEXEC"), "+OK\r\n+QUEUED\r\n");
  EXPECT_TRUE(Has(subscriber("SUBSCRIBE news"), "subscribe"));
  group.Advance(1'100'000);
  EXPECT_EQ(publisher.Heard(), down + "(closed)");
  EXPECT_EQ(transaction.Heard(), down + "(closed)");
  EXPECT_EQ(subscriber.Heard(), "(closed)");
}

TEST_F(CutOff, StaleReadsMonitoringAndAdministrationGoOn) {
  (void)At(leader).Patiently("SET k v");
  const Client reader = AtClusterPort(follower);
  const Client admin = At(follower);
  EXPECT_EQ(reader("READONLY\nGET k"), "+OK\r\n$1\r\nv\r\n");
  admin("INFO");
  Isolate(follower, 6'000'000);
  EXPECT_EQ(reader("GET k"), "$1\r\nv\r\n");
  admin("DBSIZE");
  group.Advance(200'000);
  EXPECT_EQ(admin("CONFIG SET timeout 0"), down + "+OK\r\n");
  EXPECT_TRUE(Has(admin("INFO replication"), "master_link_status:down"));
}

TEST_F(CutOff, AnOldLeaderStopsNamingItselfUntilItHasALeaderAgain) {
  const Client client = AtClusterPort(leader);
  const std::string ask = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";
  Isolate(leader, 1'000'000);
  EXPECT_TRUE(Has(client("CLUSTER NODES"), "myself,master"));
  EXPECT_TRUE(Has(client("CLUSTER INFO"), "cluster_state:ok"));
  EXPECT_FALSE(Has(client("ROLE"), PortOf(leader)));
  group.Advance(8'000'000);
  EXPECT_TRUE(client(ask).starts_with("*2") && !Has(client(ask), PortOf(leader))) << client(ask);
  EXPECT_EQ(client("SENTINEL MASTERS"), "*0\r\n");
  EXPECT_TRUE(Has(client("CLUSTER INFO"), "cluster_state:fail"));
  const std::string nodes = client("CLUSTER NODES");
  EXPECT_TRUE(Has(nodes, "myself,slave") && Has(nodes, " 0-16383") && !Has(nodes, "fail")) << nodes;
  group.Heal();
  group.Advance(1'000'000);
  EXPECT_TRUE(client(ask).starts_with("*2"));
  EXPECT_TRUE(Has(client("CLUSTER INFO"), "cluster_state:ok"));
  EXPECT_EQ(At(leader)("SET k v"), "+OK\r\n");
}

TEST_F(CutOff, ABlockingCommandIsAnsweredSoonAfterItsTimeout) {
  (void)At(leader).Patiently("RPUSH full job\nXADD stream * f v");
  Isolate(follower, 1'000'000);
  for (const char* const command :
       {"BLPOP empty 0.1", "BLPOP full 0.1", "XREAD BLOCK 100 STREAMS stream 0"}) {
    const Client worker = At(follower);
    EXPECT_EQ(worker(command), "");
    group.Advance(450'000);
    EXPECT_EQ(worker("PING"), down + "+PONG\r\n") << command;
  }
  group.Heal();
  group.Advance(1'000'000);
  EXPECT_EQ(At(follower)("LLEN full"), ":1\r\n");
}

TEST_F(CutOff, AllLiveNodesDropAFailedFollowerFromTheMapUntilItReturns) {
  Isolate(follower, 3'000'000);
  EXPECT_TRUE(Has(AtClusterPort(leader)("CLUSTER SLOTS"), PortOf(follower)));
  group.Advance(5'000'000);
  for (const uint64_t id : {leader, third}) {
    EXPECT_FALSE(Has(AtClusterPort(id)("CLUSTER SLOTS"), PortOf(follower)));
    EXPECT_TRUE(Has(AtClusterPort(id)("CLUSTER NODES"), "slave,fail"));
  }
  group.Heal();
  group.Advance(2'000'000);
  for (const uint64_t id : {leader, third}) {
    EXPECT_TRUE(Has(AtClusterPort(id)("CLUSTER SLOTS"), PortOf(follower)));
  }
}

TEST_F(CutOff, ForwardedCommandsThatMayBlockGetAnAnswer) {
  (void)At(leader).Patiently("RPUSH jobs a");
  const Client worker = At(follower);
  const Client waiter = At(follower);
  group.Lose(NodeId(follower), NodeId(leader));
  worker("BLPOP jobs 1");
  waiter("WAIT 2 1000");
  Isolate(follower, 1'500'000);
  EXPECT_EQ(waiter.Heard(), ":1\r\n");
  group.Advance(5'000'000);
  EXPECT_EQ(worker.Heard(), "-" + std::string(kInDoubt) + "\r\n(closed)");
}

TEST_F(CutOff, AFollowerThatTheLeaderDoesNotHearLetsItsClientsGoButHasNotFailed) {
  const Client reader = At(follower);
  const Client worker = At(follower);
  group.Lose(NodeId(follower), NodeId(leader));
  EXPECT_EQ(reader("GET k\nWATCH k") + worker("BLPOP jobs 0.1"), "");
  group.Advance(1'100'000);
  EXPECT_EQ(worker.Heard(), down);
  group.Advance(10'000'000);
  EXPECT_EQ(reader.Heard(), down + down + "(closed)");
  EXPECT_TRUE(AtClusterPort(follower)("GET k").starts_with("-MOVED"));
  for (const uint64_t id : {leader, third}) {
    EXPECT_FALSE(group.at(id).node().liveness().HasFailed(NodeId(follower)));
  }
  group.Heal();
  group.Advance(2'500'000);
  EXPECT_EQ(At(follower).Patiently("SET k v\nGET k"), "+OK\r\n$1\r\nv\r\n");
}

TEST_F(CutOff, TimeoutsHoldAtAFollowerThatTheLeaderDoesNotHear) {
  const Client reader = At(follower);
  const Client waiter = At(follower);
  const Client disk_waiter = At(follower);
  group.Lose(NodeId(follower), NodeId(leader));
  EXPECT_EQ(reader("XREAD BLOCK 100 STREAMS stream $\nPING"), "");
  EXPECT_EQ(waiter("WAIT 2 100\nPING") + disk_waiter("WAITAOF 1 2 100"), "");
  group.Advance(450'000);
  EXPECT_EQ(waiter.Heard(), ":1\r\n+PONG\r\n");
  EXPECT_EQ(disk_waiter.Heard(), "*2\r\n:1\r\n:1\r\n");
  group.Advance(650'000);
  EXPECT_EQ(reader.Heard(), down + "+PONG\r\n");
  group.Heal();
  group.Advance(500'000);
  EXPECT_EQ(waiter.Patiently("INCR n"), ":1\r\n");
  EXPECT_EQ(reader.Patiently("GET n"), "$1\r\n1\r\n");
}

TEST_F(CutOff, AWaitThatTheFollowerHasAnsweredDelaysNoLaterWrite) {
  const Client waiter = At(follower);
  group.at(follower).SetQueuedBytes(kCarriedBytes);
  EXPECT_EQ(waiter("WAIT 5 1000"), "");
  group.Advance(1'000'000);
  group.at(follower).SetQueuedBytes(0);
  group.Advance(400'000);
  EXPECT_EQ(waiter.Heard(), ":1\r\n");
  EXPECT_EQ(waiter.Patiently("INCR n"), ":1\r\n");
}

TEST_F(CutOff, ANodeThatReturnsKeepsItsNewClients) {
  Isolate(follower, 10'000'000);
  group.Heal();
  group.Advance(300'000);
  const Client subscriber = At(follower);
  subscriber("SUBSCRIBE news");
  group.Advance(5'000'000);
  EXPECT_EQ(subscriber.Heard(), "");
}

}  // namespace
}  // namespace kvorum::server
