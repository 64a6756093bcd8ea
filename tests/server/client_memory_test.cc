// SPDX-License-Identifier: Apache-2.0
//
// Each request gets its reply, and maxmemory-clients bounds all clients together.
#include "server/node/session/sessions.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

constexpr size_t kJobBytes = 1'000'000;
constexpr size_t kJobReplyBytes = kJobBytes + 12;

class ClientBuffers : public ThreeNodes {
 protected:
  static std::string Repeated(const std::string& line, int times) {
    std::string lines = line;
    for (int i = 1; i < times; ++i) lines += "\n" + line;
    return lines;
  }
  void Publish(int messages) {
    const Client publisher = At(leader);
    for (int i = 0; i < messages; ++i) publisher("PUBLISH news " + std::string(50'000, 'x'));
  }
  Client StalledSubscriber() {
    const Client subscriber = At(leader);
    subscriber("SUBSCRIBE news");
    subscriber.socket.reads = false;
    return subscriber;
  }
  Config& config() { return group.at(leader).node().config(); }
};

TEST_F(ClientBuffers, IdleClientsTogetherKeepA64thOfTheMemory) {
  config().machine_memory = 64'000'000;
  std::vector<Client> idle;
  size_t kept = 0;
  for (int i = 0; i < 50; ++i) {
    idle.push_back(At(leader));
    EXPECT_EQ(idle.back()(Multibulk({"SET", "k", std::string(100'000, 'v')})), "+OK\r\n");
    kept += idle.back().socket.session->input.capacity();
  }
  EXPECT_GT(kept, 800'000U);
  EXPECT_LT(kept, 1'001'000U);
  for (const Client& client : idle) client.node.Disconnect(client.socket);
  group.Settle();
  EXPECT_EQ(group.at(leader).node().sessions().memory().bytes(), 0U);
}

TEST_F(ClientBuffers, AWorkerIsReadAgainAfterItsTimeoutWhileMemoryIsShort) {
  const Client worker = At(leader);
  EXPECT_EQ(worker.Patiently("BLPOP jobs 0.01"), "*-1\r\n");
  worker.socket.session->throttled = true;
  EXPECT_TRUE(worker.socket.session->WantsInput(kJobBytes));
}

TEST_F(ClientBuffers, AReadBetweenWritesIsAnsweredWhileExpiredFieldsAreLeft) {
  const Client client = At(leader);
  client("HSET 1 name n token t\nHPEXPIRE 1 50 FIELDS 1 token");
  // DUMP keeps the deadline, so the restored hash has an expired field at once.
  const std::string dump = client("DUMP 1");
  const size_t begin = dump.find('\n') + 1;
  group.Advance(1'000'000);
  const std::string restore =
      Multibulk({"RESTORE", "again", "0", dump.substr(begin, dump.size() - begin - 2)});
  EXPECT_EQ(client(restore + "HGET again name\nHGET again token\nSET x 1\nECHO end"),
            "+OK\r\n$1\r\nn\r\n$-1\r\n+OK\r\n$3\r\nend\r\n");
}

// At a follower, these are more replies than the leader keeps for it.
TEST_F(ClientBuffers, APipelineOfWritesGetsAllItsLargeReplies) {
  config().output_hard_limit = config().output_soft_limit;
  At(leader)("SETRANGE job " + std::to_string(kJobBytes - 1) + " x");
  for (const uint64_t id : {leader, follower}) {
    const Client client = At(id);
    client("INCR small");
    const size_t bytes = client(Repeated("GETEX job", 80)).size();
    group.Advance(100'000);
    EXPECT_EQ(bytes + client.Heard().size(), 80 * kJobReplyBytes) << id;
  }
}

TEST_F(ClientBuffers, UnreadMessagesHaveTheirOwnLimit) {
  config().output_hard_limit = 1 << 20;
  const Client subscriber = StalledSubscriber();
  Publish(15);
  EXPECT_FALSE(subscriber.socket.closed);
  Publish(15);
  EXPECT_TRUE(subscriber.socket.closed);
}

TEST_F(ClientBuffers, TheLargestClientsAreEvicted) {
  config().maxmemory_clients = 2'000'000;
  const Client protected_one = At(leader);
  protected_one("CLIENT NO-EVICT ON\nSUBSCRIBE news");
  protected_one.socket.reads = false;
  const Client largest = StalledSubscriber();
  Publish(25);
  const Client smaller = StalledSubscriber();
  const Client reader = At(leader);
  reader("SUBSCRIBE news");
  Publish(15);
  EXPECT_TRUE(largest.socket.closed);
  EXPECT_FALSE(smaller.socket.closed || protected_one.socket.closed || reader.socket.closed);
  EXPECT_NE(At(leader)("INFO stats").find("evicted_clients:1\r"), std::string::npos);
}

TEST_F(ClientBuffers, AClientThatHasStoppedReadingGoesFirst) {
  config().maxmemory_clients = 2'000'000;
  const Client larger = StalledSubscriber();
  Publish(10);
  const Client stalled = StalledSubscriber();
  stalled.socket.session->unread_since = group.now().boot_us;
  group.Advance(1'000'000);
  Publish(16);
  EXPECT_TRUE(stalled.socket.closed);
  EXPECT_FALSE(larger.socket.closed);
}

TEST_F(ClientBuffers, OneValueMayExceedTheLimit) {
  config().maxmemory_clients = 200'000;
  const Client client = At(leader);
  client("SETRANGE job " + std::to_string(kJobBytes - 1) + " x");
  client.socket.reads = false;
  client("GET job");
  EXPECT_EQ(At(leader)("PING\nINCR n"), "+PONG\r\n:1\r\n");
  EXPECT_EQ(client.socket.session->output.size(), kJobReplyBytes);
}

TEST_F(ClientBuffers, OnlyOneValueAtATimeMayExceedTheFreeMemory) {
  const Client first = At(leader);
  const Client second = At(leader);
  first("SETRANGE page 9999999 x");
  config().machine_memory = 40'000'000;
  first.socket.reads = false;
  first("GET page");
  EXPECT_EQ(second("GET page\nGETEX page EX 100\nTTL page"),
            "-ERR reply too large\r\n-ERR reply too large; the command was executed\r\n:100\r\n");
  first.socket.reads = true;
  group.at(leader).Resume(first.socket);
  EXPECT_EQ(first.Heard().size(), 10'000'013U);
  EXPECT_EQ(second("GET page").size(), 10'000'013U);
}

TEST_F(ClientBuffers, OnAFullNodeAPipelineWaitsSoonerForItsReader) {
  const Client client = At(leader);
  client("SETRANGE job " + std::to_string(kJobBytes - 1) + " x");
  config().machine_memory = 16'000'000;
  client.socket.reads = false;
  client(Repeated("GET job", 30));
  EXPECT_LE(client.socket.session->output.size(), 4 * kJobReplyBytes);
  client.socket.reads = true;
  group.at(leader).Resume(client.socket);
  group.Settle();
  EXPECT_EQ(client.Heard().size(), 30 * kJobReplyBytes);
}

TEST_F(ClientBuffers, RelayedCommandsWaitWhileTheirLinkIsFull) {
  constexpr uint64_t kClients = 30;
  At(leader)("SETRANGE job " + std::to_string(kJobBytes - 1) + " x");
  for (const uint64_t id : {leader, follower}) {
    TestNode& host = group.at(id);
    Relayed relayed{{.start = 1}};
    for (uint64_t client = 1; client <= kClients; ++client) {
      relayed.forward.commands.push_back({.sequence = 1, .client = client, .argv = {"GET", "job"}});
    }
    host.SetQueuedBytes(kCarriedBytes);
    host.Input([&] { host.node().OnPeer(NodeId(id % 3 + 1), relayed, host.now()); });
    group.Advance(10'000);
    EXPECT_EQ(host.relayed_reply_bytes(), 0U) << id;
    EXPECT_LE(ClientMemory::BytesOf(host.node().sessions().all()), 3 * kJobReplyBytes) << id;
    host.SetQueuedBytes(0);
    group.Advance(100'000);
    EXPECT_EQ(host.relayed_reply_bytes(), kClients * kJobReplyBytes) << id;
  }
}

TEST_F(ClientBuffers, RepliesOfUnexpectedLengthDoNotStarveOtherRelayedCommands) {
  At(leader)("SETRANGE page 99999 x");
  At(leader)(R"lua(EVAL "redis.call('HSET', 'h', 'f', ('x'):rep(2^21))" 0)lua");
  TestNode& host = group.at(leader);
  Relayed relayed{{.start = 1}};
  for (uint64_t client = 1; client <= 5; ++client) {
    relayed.forward.commands.push_back(
        {.sequence = 1, .client = client, .argv = {"HGET", "h", "f"}});
  }
  relayed.forward.commands.push_back({.sequence = 1, .client = 6, .argv = {"GETDEL", "page"}});
  ASSERT_EQ(At(leader)("HSTRLEN h f"), ":2097152\r\n");
  host.SetQueuedBytes(kCarriedBytes);
  host.Input([&] { host.node().OnPeer(NodeId(follower), relayed, host.now()); });
  group.Advance(10'000);
  EXPECT_EQ(At(leader)("EXISTS page"), ":0\r\n");
}

TEST_F(ClientBuffers, ARelayedCommandWithAShortReplyPassesAFullLink) {
  TestNode& host = group.at(leader);
  const Relayed relayed{
      {.start = 1, .commands = {{.sequence = 1, .client = 1, .argv = {"INCR", "n"}}}}};
  host.SetQueuedBytes(kCarriedBytes);
  host.Input([&] { host.node().OnPeer(NodeId(follower), relayed, host.now()); });
  group.Advance(10'000);
  EXPECT_EQ(At(leader)("GET n"), "$1\r\n1\r\n");
}

TEST_F(ClientBuffers, AClientThatDoesNotReadShowsInTheLogAndInInfo) {
  config().output_hard_limit = 1 << 20;
  const std::string address = StalledSubscriber().socket.session->peer_address;
  Publish(25);
  EXPECT_NE(group.at(leader).logged().back().find(address), std::string::npos);
  EXPECT_NE(At(leader)("INFO stats").find("client_output_buffer_limit_disconnections:1\r"),
            std::string::npos);
}

TEST_F(ClientBuffers, OpenTransactionsCount) {
  EXPECT_EQ(At(leader)("CONFIG SET maxmemory 10000000 maxmemory-clients 5%"), "+OK\r\n");
  const Client client = At(leader);
  client("MULTI");
  for (int i = 0; i < 20 && !client.socket.closed; ++i) client("SET k " + std::string(50'000, 'x'));
  EXPECT_TRUE(client.socket.closed);
}

}  // namespace
}  // namespace kvorum::server
