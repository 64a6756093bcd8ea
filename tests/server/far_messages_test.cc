// SPDX-License-Identifier: Apache-2.0
//
// The receiver's side of messages that scripts of another shard publish.
#include "server/node/push/notifications.h"
#include "tests/server/three_nodes.h"

namespace kvorum::server {
namespace {

class FarMessagesTest : public ThreeNodes {
 protected:
  using Use = EntryMessage::Use;

  // Each leader has the term of its id.
  std::optional<Published> Receive(uint64_t from, Index entry, Use use = Use::kFirst,
                                   Branch shard = Branch(7)) {
    return group.at(1).node().notifications().far().Receive(NodeId(from), Branch(7),
                                                            {shard, Term(from), use, {entry}});
  }
};

TEST_F(FarMessagesTest, EachEntryIsDeliveredOnceAndInOrder) {
  EXPECT_TRUE(Receive(4, Index(10)));
  EXPECT_TRUE(Receive(4, Index(10)));
  EXPECT_FALSE(Receive(5, Index(10), Use::kRepeated));
  EXPECT_TRUE(Receive(5, Index(11), Use::kRepeated));
  EXPECT_FALSE(Receive(4, Index(11)));
  EXPECT_FALSE(Receive(6, Index(14), Use::kExpired));
  EXPECT_FALSE(Receive(5, Index(13)));
  EXPECT_TRUE(Receive(9, store::GroupRecord::VersionOf(1, Index(2))));
}

TEST_F(FarMessagesTest, ALateMessageIsOvertakenUnlessItWasRepeated) {
  const auto receive = [&](uint64_t from, uint64_t entry, uint32_t ordinal, Use use) {
    const auto message = group.at(1).node().notifications().far().Receive(
        NodeId(from), Branch(7), {Branch(7), Term(from), use, {Index(entry)}, ordinal});
    return std::string(!message ? "dropped" : message->is_overtaken ? "overtaken" : "delivered");
  };
  EXPECT_EQ(receive(4, 10, 1, Use::kFirst), "delivered");
  EXPECT_EQ(receive(5, 10, 1, Use::kRepeated), "dropped");
  EXPECT_EQ(receive(5, 10, 2, Use::kRepeated), "delivered");
  EXPECT_EQ(receive(5, 12, 1, Use::kFirst), "delivered");
  EXPECT_EQ(receive(4, 10, 2, Use::kFirst), "dropped");
  EXPECT_EQ(receive(4, 11, 1, Use::kFirst), "overtaken");
}

TEST_F(FarMessagesTest, ANewLeadersRepeatsWaitWhileTheFormerOneSends) {
  FarMessages& far = group.at(1).node().notifications().far();
  const auto receive = [&](uint64_t from, uint32_t ordinal, Use use) {
    return far.Receive(NodeId(from), Branch(7), {Branch(7), Term(from), use, {Index(9)}, ordinal});
  };
  EXPECT_FALSE(receive(5, 4, Use::kRepeated));
  EXPECT_FALSE(receive(5, 5, Use::kRepeated));
  for (uint32_t ordinal = 1; ordinal <= 4; ++ordinal) {
    group.Advance(300'000);
    EXPECT_FALSE(
        receive(4, ordinal, Use::kFirst).value_or(Published{.is_overtaken = true}).is_overtaken);
  }
  EXPECT_EQ(far.TakeReleased().size(), 1U);
  EXPECT_FALSE(receive(4, 5, Use::kFirst));
}

TEST_F(FarMessagesTest, ANewProcessTakesNoRepeats) {
  EXPECT_FALSE(Receive(5, Index(10), Use::kRepeated));
}

TEST_F(FarMessagesTest, MessagesOfANewShardWaitForThoseOfTheOwnLog) {
  EXPECT_FALSE(Receive(4, Index(90), Use::kRepeated, Branch()));
  EXPECT_EQ(Receive(4, Index(95)).value_or(Published()).seen, Index(90));
}

}  // namespace
}  // namespace kvorum::server
