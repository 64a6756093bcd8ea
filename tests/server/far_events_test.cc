// SPDX-License-Identifier: Apache-2.0
//
// A subscriber on a proxy port gets each keyspace notification of another shard once and in order,
// or is disconnected.
#include <format>

#include "base/rng.h"
#include "resp/reply_reader.h"
#include "server/node/push/notifications.h"
#include "tests/server/sharded_nodes.h"

namespace kvorum::server {
namespace {

class FarEventsTest : public ShardedNodes {
 protected:
  FarEventsTest() { At(7)("CONFIG SET notify-keyspace-events E$"); }

  Client Subscriber() {
    const Client client = At(7);
    EXPECT_NE(client("SUBSCRIBE __keyevent@0__:set"), "");
    return client;
  }
  // Sets so many new keys in the shard of {b}.
  void Write(size_t count, size_t padding = 0) {
    std::string lines;
    for (size_t i = 0; i < count; ++i) {
      written.push_back(std::format("{{b}}{}{}", written.size(), std::string(padding, '.')));
      lines += "SET " + written.back() + " 1\n";
    }
    ASSERT_EQ(At(Leader())(lines).size(), 5 * count);
  }
  static std::vector<std::string> KeysIn(const std::string& messages) {
    std::vector<std::string> keys = resp::ValuesIn(messages);
    std::erase_if(keys, [](const std::string& value) { return !value.starts_with("{b}"); });
    return keys;
  }
  // The leader is cut off before it can send the events of these writes.
  void LoseLeaderAfter(size_t count, size_t padding = 0) {
    const NodeId leader(Leader());
    group.Lose(leader, NodeId(7));
    Write(count, padding);
    group.Cut({leader});
    group.Advance(2'000'000);
  }

  std::vector<std::string> written;
};

TEST_F(FarEventsTest, NoneIsLostOrRepeatedThroughFailoversAndBrokenLinks) {
  Rng rng(1);
  const Client subscriber = Subscriber();
  for (int step = 0; step < 40; ++step) {
    const size_t count = 1 + rng.Below(20);
    switch (rng.Below(4)) {
      case 0:
        LoseLeaderAfter(count);
        break;
      case 1:
        Write(count);
        At(Leader())("RAFT TRANSFER");
        break;
      case 2:
        group.Cut({NodeId(7)});
        for (uint64_t id = 1; id <= 6; ++id) group.at(id).node().OnLinkReset(NodeId(7));
        Write(count);
        break;
      default:
        Write(count);
    }
    group.Advance(static_cast<Micros>(rng.Below(300'000)));
    group.Heal();
    group.Advance(500'000);
  }
  EXPECT_EQ(KeysIn(subscriber.After(3'000'000)), written);
  EXPECT_FALSE(subscriber.socket.closed);
}

TEST_F(FarEventsTest, ANewSubscriberGetsAllLaterEventsAndNoEarlierOne) {
  Write(300, 10'000);
  group.Advance(1'000'000);
  written.clear();
  // The leader learns of the wish only after the writes.
  group.Lose(NodeId(7), NodeId(Leader()));
  const Client subscriber = At(7);
  subscriber("SUBSCRIBE __keyevent@0__:set");
  EXPECT_NE(subscriber.After(300'000), "");
  Write(3);
  group.Heal();
  EXPECT_EQ(KeysIn(subscriber.After(1'000'000)), written);
  EXPECT_FALSE(subscriber.socket.closed);
}

TEST_F(FarEventsTest, ALeaderThatHasBegunWithASnapshotDisconnectsNobody) {
  const Client subscriber = Subscriber();
  Write(1);
  At(Leader())("DEL {b}without-an-event\nSADD {b}set member");
  group.Advance(300'000);
  const uint64_t next = Follower();
  group.at(next).node().notifications().StateReplaced();
  At(Leader())("RAFT TRANSFER " + std::to_string(next));
  group.Advance(1'000'000);
  ASSERT_EQ(Leader(), next);
  Write(1);
  EXPECT_EQ(KeysIn(subscriber.After(1'000'000)), written);
  EXPECT_FALSE(subscriber.socket.closed);
}

TEST_F(FarEventsTest, AGapDisconnectsOnlyTheEarlierSubscribersOfEvents) {
  const Client subscriber = Subscriber();
  const Client of_messages = At(7);
  of_messages("SUBSCRIBE news");
  LoseLeaderAfter(300, 10'000);
  EXPECT_TRUE(subscriber.socket.closed);
  EXPECT_FALSE(of_messages.socket.closed);
  const Client later = Subscriber();
  group.Heal();
  group.Advance(2'000'000);
  written.clear();
  Write(1);
  EXPECT_EQ(KeysIn(later.After(100'000)), written);
  EXPECT_FALSE(later.socket.closed);
}

}  // namespace
}  // namespace kvorum::server
