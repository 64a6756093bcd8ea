// SPDX-License-Identifier: Apache-2.0
//
// Reads that wait for their confirmation, at the leader and at a follower of three nodes.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>

#include "tests/server/node_fixture.h"

namespace kvorum::server {
namespace {

class WaitingReads : public testing::TestWithParam<bool> {
 protected:
  // A follower that has just started forwards its reads.
  WaitingReads() { group_.Advance(500'000); }

  std::string Send(const std::string& bytes) { return Exchange(group_, node_, client_, bytes); }
  size_t SentMessages() {
    return group_.at(1).sent_messages() + group_.at(2).sent_messages() +
           group_.at(3).sent_messages();
  }
  void TurnOthers() {
    for (uint64_t id = 1; id <= 3; ++id) {
      if (&group_.at(id) != &node_) group_.at(id).Turn();
    }
  }
  uint64_t Misses() { return node_.node().machine().stats().keyspace_misses.Get(); }

  TestGroup group_{3};
  uint64_t leader_ = group_.ElectLeader();
  TestNode& node_ = group_.at(GetParam() ? leader_ : leader_ % 3 + 1);
  TestClient& client_ = node_.Connect(PortKind::kProxy);
};

// Without any delay on the links, a leader loses patience with one follower at once, and asks both.
TEST_P(WaitingReads, ShareOneConfirmation) {
  const auto messages_for = [this](const std::string& reads, const std::string& replies) {
    const size_t before = SentMessages();
    EXPECT_EQ(Send(reads), replies);
    return SentMessages() - before;
  };
  const size_t for_one = messages_for("GET a\r\n", "$-1\r\n");
  EXPECT_TRUE(GetParam() || for_one == 2) << for_one;
  EXPECT_LE(messages_for("GET a\r\nMGET b c\r\nRPOP d\r\n", "$-1\r\n*2\r\n$-1\r\n$-1\r\n$-1\r\n"),
            for_one);
}

TEST_P(WaitingReads, KeepTheirOrder) {
  EXPECT_EQ(Send("GET k\r\nPING\r\nGET k\r\nSET k 1\r\nGET k\r\nPING\r\nGET k\r\n"),
            "$-1\r\n+PONG\r\n$-1\r\n+OK\r\n$1\r\n1\r\n+PONG\r\n$1\r\n1\r\n");
}

TEST_P(WaitingReads, StayBehindWait) {
  EXPECT_EQ(Send("WAIT 3 100\r\nGET k\r\nSET k 1\r\nGET k\r\n"), "");
  group_.Advance(102'000);
  EXPECT_EQ(Send(""), ":2\r\n$-1\r\n+OK\r\n$1\r\n1\r\n");
}

// The queue keeps short arguments in another way than long ones.
TEST_P(WaitingReads, KeepArgumentsOfEachLengthThroughAChangeOfLeader) {
  std::string reads;
  std::string values;
  for (size_t length = 0; length <= 300; ++length) {
    const std::string key(length, static_cast<char>(length));
    const std::string value = std::to_string(1000 + length);
    ASSERT_EQ(Send(Multibulk({"SET", key, value})), "+OK\r\n");
    reads += Multibulk({"GET", key}) + Multibulk({"EXISTS", "", key, key});
    values += "$4\r\n" + value + "\r\n:3\r\n";
  }
  EXPECT_EQ(Send(reads), values);
  group_.Cut({NodeId(leader_)});
  EXPECT_EQ(Send(reads), "");
  group_.Advance(600'000);
  group_.Heal();
  group_.Advance(300'000);
  EXPECT_EQ(Send(""), values);
}

// As on a single node, the light client waits for one slow command. The first burst is admitted
// before its cost is known, so one of its commands runs in each of the read's two turns.
TEST_P(WaitingReads, DoNotQueueBehindSlowOnes) {
  node_.SetMissUs(1'000);
  ASSERT_EQ(Send("SET k 1\r\n"), "+OK\r\n");
  group_.Advance(500'000);
  TestClient& greedy = node_.Connect(PortKind::kProxy);
  const auto turn_until = [this](const std::function<bool()>& is_done) {
    for (int turn = 0; turn < 1000 && !is_done(); ++turn) {
      node_.Turn();
      TurnOthers();
    }
    EXPECT_TRUE(is_done());
  };
  for (const uint64_t most_slow_ones : {2U, 1U}) {
    const uint64_t first = Misses();
    for (int i = 0; i < 100; ++i) node_.Push(greedy, "LRANGE none 0 -1\r\n");
    turn_until([&] { return Misses() >= first + 10; });
    for (int read = 0; read < 10; ++read) {
      const uint64_t before = Misses();
      node_.Push(client_, "GET k\r\n");
      turn_until([this] { return !client_.received.empty(); });
      EXPECT_EQ(std::exchange(client_.received, {}), "$1\r\n1\r\n");
      EXPECT_LE(Misses() - before, most_slow_ones);
      node_.Turn();
    }
    EXPECT_GE(Misses(), first + 20);
    turn_until([&] { return Misses() == first + 100; });
  }
}

TEST_P(WaitingReads, KeepTheTurnsOfTheConfirmingNodeShort) {
  const auto asked_nodes = [this] {
    int count = 0;
    for (uint64_t id = 1; id <= 3; ++id) count += group_.at(id).node().member().IsAskedOften();
    return count;
  };
  group_.Advance(500'000);
  EXPECT_EQ(asked_nodes(), 0);
  for (int read = 0; read < 3; ++read) Send("GET k\r\n");
  EXPECT_GE(asked_nodes(), 1);
  group_.Advance(200'000);
  EXPECT_EQ(asked_nodes(), 0);
}

INSTANTIATE_TEST_SUITE_P(AtTheLeaderOrNot, WaitingReads, testing::Bool());

TEST(SoleVoter, AnswersAReadInTheTurnOfItsArrival) {
  OneNode node;
  TestClient& client = node.Connect();
  node.node().Push(client, "GET k\r\n");
  node.node().Turn();
  EXPECT_EQ(client.received, "$-1\r\n");
  EXPECT_EQ(node.node().node().member().stats().reads_by_lease.Get(), 0U);
}

}  // namespace
}  // namespace kvorum::server
