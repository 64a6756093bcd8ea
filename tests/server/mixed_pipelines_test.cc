// SPDX-License-Identifier: Apache-2.0
//
// The request queue at the leader and at a follower. The simulator's scenarios from 190 on cover
// lost and late messages.
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class MixedPipelines : public ThreeNodes, public testing::WithParamInterface<bool> {
 protected:
  Index Last() { return group.at(leader).node().member().core().log().last_index(); }
  static std::string Times(int count, const std::string& text) {
    std::string all;
    for (int i = 0; i < count; ++i) all += text;
    return all;
  }
  static std::string Message(const std::string& text) { return Multibulk({"message", "c", text}); }
  Client Subscriber() {
    const Client subscriber = At(here);
    subscriber("SUBSCRIBE c");
    return subscriber;
  }

  uint64_t here = GetParam() ? leader : follower;
  Client client = At(here);
};

INSTANTIATE_TEST_SUITE_P(At, MixedPipelines, testing::Bool(),
                         [](const auto& run) { return run.param ? "Leader" : "Follower"; });

TEST_P(MixedPipelines, TakeOneEntry) {
  client("SET k 1");
  const std::pair<std::string, std::string> turns[] = {
      {"GET k\nSET k 1\n", "$1\r\n1\r\n+OK\r\n"},
      {"SET k 1\nPING\nSELECT 0\nCLIENT SETNAME me\n", "+OK\r\n+PONG\r\n+OK\r\n+OK\r\n"},
      {"SET k 1\nPUBLISH c m\n", "+OK\r\n:0\r\n"},
      {"SET k 1\nGET\n", "+OK\r\n-ERR wrong number of arguments for 'get' command\r\n"},
      {"MULTI\nSET k 1\nPUBLISH c m\nEXEC\n", "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:0\r\n"}};
  for (const auto& [requests, replies] : turns) {
    const Index before = Last();
    EXPECT_EQ(client(Times(50, requests)), Times(50, replies));
    EXPECT_EQ(Last(), before + 1) << requests;
  }
}

TEST_P(MixedPipelines, EachReadSeesTheWritesBeforeItAndNoLaterOne) {
  EXPECT_EQ(client("GET n\nINCR n\nGET n\nGET n\nINCR n\nSELECT 1\nGET n\nSELECT 0\nGET n"),
            "$-1\r\n:1\r\n$1\r\n1\r\n$1\r\n1\r\n:2\r\n+OK\r\n$-1\r\n+OK\r\n$1\r\n2\r\n");
}

TEST_P(MixedPipelines, OtherLocalCommandsWaitForEarlierWrites) {
  const std::string replies = client("SET k 1\nINFO keyspace\nDEL k");
  EXPECT_NE(replies.find("db0:keys=1"), std::string::npos) << replies;
}

TEST_P(MixedPipelines, MessagesKeepTheirOrder) {
  const Client subscriber = Subscriber();
  client(
      "SET k 1\nPUBLISH c 1\nMULTI\nPUBLISH c 2\nSET k 2\nEXEC\nMULTI\nPUBLISH c 3\nEXEC\n"
      "EVAL \"redis.call('publish', 'c', 4)\" 0\nPUBLISH c 5");
  EXPECT_EQ(subscriber.Heard(),
            Message("1") + Message("2") + Message("3") + Message("4") + Message("5"));
}

TEST_P(MixedPipelines, ATransactionThatIsNotExecutedPublishesNothing) {
  const Client subscriber = Subscriber();
  const std::string transaction = "MULTI\nSET k 1\nPUBLISH c no\nEXEC";
  EXPECT_TRUE(client("WATCH k\nMULTI\nSELECT 1\nPUBLISH c no\nEXEC").ends_with("keys\r\n"));
  group.at(here).config().election_park_timeout_ms = 30'000;  // the node keeps its clients
  group.Cut({NodeId(here)});
  std::string replies = client(transaction);
  group.Advance(20'000'000);
  replies += client.Heard();
  EXPECT_NE(replies.find("-INDOUBT"), std::string::npos) << replies;
  EXPECT_TRUE(client(transaction).ends_with("+QUEUED\r\n"));
  EXPECT_EQ(subscriber.Heard(), "");
  EXPECT_EQ(client.socket.session->epilogues.size(), 1U);
  group.Advance(20'000'000);
  EXPECT_TRUE(client.Heard().starts_with("-CLUSTERDOWN"));
  EXPECT_EQ(subscriber.Heard(), "(closed)");
}

TEST_P(MixedPipelines, AWatchCountsForATransactionOfLocalCommands) {
  const Client subscriber = Subscriber();
  EXPECT_TRUE(client("WATCH k\nSET k 1\nMULTI\nPUBLISH c no\nEXEC").ends_with("*-1\r\n"));
  EXPECT_TRUE(client("WATCH k\nMULTI\nPUBLISH c yes\nEXEC").ends_with("*1\r\n:1\r\n"));
  EXPECT_EQ(subscriber.Heard(), Message("yes"));
}

TEST_P(MixedPipelines, AMutedTransactionOfAClientThatHasLeftPublishes) {
  const Client subscriber = Subscriber();
  client.node.Push(client.socket,
                   "CLIENT REPLY OFF\nMULTI\nSET k 1\nPUBLISH c 1\nEXEC\nPUBLISH c 2\n");
  client.node.Turn();
  group.at(leader).Turn();
  client.node.Disconnect(client.socket);
  group.Advance(100'000);
  EXPECT_EQ(subscriber.Heard(), Message("1") + Message("2"));
}

TEST_P(MixedPipelines, ReadsAndMessagesCheckThePermissionWhenTheyRun) {
  At(leader)("ACL SETUSER app on >pw +@all ~* &*");
  group.Advance(100'000);
  EXPECT_EQ(client("AUTH app pw\nSET k 1"), "+OK\r\n+OK\r\n");
  const std::string replies = client("ACL SETUSER app -get -publish\nGET k\nPUBLISH c m");
  EXPECT_TRUE(replies.starts_with("+OK\r\n-NOPERM")) << replies;
  EXPECT_NE(replies.find("'publish'"), std::string::npos) << replies;
}

TEST_P(MixedPipelines, AWriteWaitsForLargeReadsBeforeIt) {
  group.at(here).config().output_soft_limit = 1 << 20;
  const std::string value(500'000, 'x');
  At(leader)(Multibulk({"SET", "old", value}));
  group.Advance(100'000);
  for (const std::string key : {"old", "new"}) {
    client.socket.reads = false;
    client(Multibulk({"SET", "new", key == "new" ? value : ""}) + Times(30, "GET " + key + "\n") +
           "SET a 1");
    EXPECT_LT(ClientMemory::BytesOf(*client.socket.session), 2'000'000U) << key;
    client.socket.reads = true;
    client.node.Resume(client.socket);
    EXPECT_EQ(client.Heard().size(), 10 + 30 * (value.size() + 11));
  }
}

TEST_P(MixedPipelines, RepliesOfWritesWaitInTheQueueWhileTheOutputIsFull) {
  group.at(here).config().output_soft_limit = 1 << 20;
  const std::string value(500'000, 'x');
  At(leader)(Multibulk({"SET", "k", value}));
  for (const bool leaves : {false, true}) {
    const Client slow = At(here);
    slow.socket.reads = false;
    slow(Times(20, "GETEX k PERSIST\n") + "PING");
    EXPECT_LT(slow.socket.session->output.size(), 2'000'000U);
    const uint64_t id = slow.socket.session->id;
    slow.socket.reads = true;
    leaves ? slow.node.Disconnect(slow.socket) : slow.node.Resume(slow.socket);
    EXPECT_EQ(slow.Heard().size(),
              leaves ? std::size("(closed)") - 1 : 20 * (value.size() + 11) + 7);
    slow.node.Turn();
    EXPECT_NE(slow.node.node().sessions().all().contains(id), leaves);
  }
}

TEST_P(MixedPipelines, RequestsThatWaitCountAsTheClientsMemory) {
  group.at(here).config().output_soft_limit = 100'000;
  group.Cut({NodeId(here)});
  client("SET k 1\n" + Times(10, Multibulk({"ECHO", std::string(40'000, 'x')})));
  const Session& session = *client.socket.session;
  EXPECT_LT(session.queue.bytes(), 150'000U);
  EXPECT_GE(ClientMemory::BytesOf(session), 400'000U);
}

}  // namespace
}  // namespace kvorum::server
