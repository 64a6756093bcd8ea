// SPDX-License-Identifier: Apache-2.0
//
// Messages between two nodes, cut into pieces of any size.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/rng.h"
#include "raft/limits.h"
#include "server/net/peer_codec.h"
#include "server/net/peer_frame.h"
#include "server/net/peer_queue.h"
#include "store/command/opcode.h"
#include "store/entry/envelope.h"
#include "tests/server/channel_pair.h"

namespace kvorum::server {
namespace {

raft::Entry BatchOf(uint64_t index, size_t value_bytes) {
  store::EnvelopeWriter writer;
  const std::string value(value_bytes, static_cast<char>('a' + index % 26));
  const std::vector<std::string_view> argv{"set", "key", value};
  writer.Add(store::Opcode::kSet, 0, nullptr, argv);
  return {Term(3), Index(index), raft::EntryType::kBatch, Payload(writer.Finish(1, 2))};
}

// Messages of all kinds and sizes: with no entry, one or more, small and large.
std::vector<PeerMessage> Messages(Rng& rng) {
  std::vector<PeerMessage> messages;
  uint64_t index = 0;
  for (int i = 0; i < 40; ++i) {
    if (rng.Below(4) == 0) {
      messages.emplace_back(raft::Message(raft::Heartbeat{.term = Term(3)}));
      continue;
    }
    raft::Append append{.term = Term(3), .prev_index = Index(index), .prev_term = Term(3)};
    for (uint64_t n = rng.Below(4); n > 0; --n) {
      const size_t bytes =
          rng.Below(2) == 0 ? rng.Below(2 * raft::kLeaveOutBytes) : rng.Below(size_t{300} << 10);
      append.entries.push_back(BatchOf(++index, bytes));
    }
    messages.emplace_back(raft::Message(std::move(append)));
  }
  return messages;
}

std::string BodyOf(const PeerMessage& message) {
  std::string body;
  EncodeMessage(message, body);
  return body;
}

TEST(PeerWire, AQueueGivesTheBytesOfItsMessagesInOrder) {
  Rng rng(20);
  for (int round = 0; round < 20; ++round) {
    const std::vector<PeerMessage> messages = Messages(rng);
    PeerQueue queue;
    std::string frames;
    std::string sent;
    size_t next = 0;
    while (next < messages.size() || queue.bytes() > 0) {
      if (next < messages.size() && (queue.bytes() == 0 || rng.Below(2) == 0)) {
        frames += PlainFrame(BodyOf(messages[next]));
        queue.Push(messages[next++]);
        continue;
      }
      const std::string_view offered = queue.Front();
      ASSERT_FALSE(offered.empty());
      ASSERT_LE(offered.size(), queue.bytes());
      const size_t taken = rng.Below(offered.size() + 1);
      sent.append(offered, 0, taken);
      queue.Pop(taken);
      ASSERT_EQ(queue.bytes(), frames.size() - sent.size());
    }
    ASSERT_TRUE(sent == frames) << "round " << round;
  }
}

TEST(PeerWire, ALargePayloadIsEncryptedFromWhereItLies) {
  raft::Append append{.term = Term(3), .prev_term = Term(3)};
  append.entries = {BatchOf(1, 100'000), BatchOf(2, 10)};
  PeerQueue queue;
  queue.Push(raft::Message(append));
  const std::string_view large = append.entries[0].payload.view();
  queue.Pop(queue.Front().size());
  EXPECT_TRUE(queue.Front().data() == large.data() && queue.Front().size() == large.size());
  std::string room(200'000, '\0');
  EXPECT_TRUE(queue.Gather(room).starts_with(large));
  EXPECT_EQ(queue.bytes(), 0U);
  EXPECT_TRUE(queue.Front().empty());
}

// Without its last byte, the body is no message.
void ExpectBytes(const PeerMessage& message, const std::string& body) {
  PeerMessage read;
  EXPECT_FALSE(DecodeMessage(body.substr(0, body.size() - 1), {}, &read));
  ASSERT_TRUE(DecodeMessage(body, {}, &read));
  EXPECT_EQ(BodyOf(message), body);
  EXPECT_EQ(BodyOf(read), body);
}

TEST(PeerWire, MessagesHaveTheseBytes) {
  using namespace std::string_literals;
  const auto eight = [](char low) { return low + std::string(7, '\0'); };
  const store::GroupRecord record{Branch(9), 1, Index(5), {{{1, 2}}}, NodeId(), {{NodeId(2), "y"}}};
  const ForwardedCommand command{.sequence = 1, .client = 3, .argv = {"X"}, .login = "u"};
  const std::pair<PeerMessage, std::string> golden[] = {
      {ForwardReply{7, {{1, true, {Index(5), 6}, "r"}}}, "\3" + eight(7) + "\1\1\1\5\6\1r"},
      {ForwardClose{300}, "\4\xac\2"},
      {ForwardClose{300, true}, "\x31\xac\2"},
      {StateDigest{Index(5), 9, true}, "\5\5" + eight(9) + "\1"},
      {Published{Index(5), true, "x", "y"}, "\6\5\1\1x\1y"},
      {Busy{}, "\7"},
      {FeatureAbility{300}, "\x08\xac\2"},
      {KeyUses{300, {7}}, "\x09\xac\2\1" + eight(7)},
      {Busy{Term(3), Index(9)}, "\x0a" + eight(3) + eight(9)},
      {TlsPorts{0x0201, 0x0403}, "\x0b\1\2\3\4"},
      {Forward{Term(4), true, 7, {command}, true},
       "\x0c" + eight(4) + '\1' + eight(7) + "\1\1\3\0\2\0\1\1X\1u"s},
      {Forward{.start = 7, .commands = {{.argv = {"x"}, .token = Index(9)}}, .has_logins = true},
       "\x16" + eight(0) + "\0"s + eight(7) + "\1\0\0\0\2\0\1\1x\0\x09"s},
      {Waiters{Term(4), Waiters::Step::kBegins, {{7, 2, {"x"}}, {3}}}, "\x28\4\1\7\2\1\1x\3\0\0"s},
      {WaiterCalls{WaiterCalls::Again::kNow, {7, 300}}, "\x29\1\2\7\xac\2"},
      {ClientQuery{7, {"x", "y"}}, char{42} + eight(7) + "\2\1x\1y"},
      {ClientAnswer{7, "r"}, char{43} + eight(7) + "\1r"},
      {CommitWish{}, std::string(1, char{44})},
      {CommitNotice{Term(4), Index(5)}, "\x2d\4\5"},
      {OnBranch{Branch(9)}, "\x0d" + eight(9)},
      {GroupNews{Term(4), NodeId(2), true, {1, 2, 3}, {record}},
       "\x0e\4\2\1" + eight(1) + eight(2) + eight(3) + eight(9) + "\1\5\1\1\0\2\0\0\1\2\1y"s},
      {Relayed{{.start = 7, .commands = {command}, .has_logins = true}},
       "\x0f" + eight(0) + '\0' + eight(7) + "\1\1\3\0\2\0\1\1X\1u"s},
      {SilentNodes{{NodeId(2), NodeId(300)}}, "\x12\2\xac\2"},
      {VoteWish{true}, "\x13\1"},
      {MemoryOverhead{300}, "\x27\xac\2"},
      {ShardMap{Index(5), true, {}}, "\x14\5\1"},
      {NewAddress{"a:1@2"}, "\x15\5a:1@2"},
      {RivalAddress{"a:1@2"}, "\x1d\5a:1@2"},
      {SnapshotNotice{}, "\x1e"},
      {UpgradeHold{0x04030201, 0x0605}, "\x23\1\2\3\4\5\6"},
      {LastBackup{Branch(7), 9}, char{36} + eight(7) + eight(9)},
      {SlotPiece{2, {7, 3, store::MigrationPiece::Kind::kSteps, "x"}},
       "\x25\2" + eight(7) + "\3\1\1x"},
      {SlotAck{7, SlotAck::State::kBusy, "x", 3, 2, Term(5), 9},
       char{38} + eight(7) + "\2\1x\3\2\5" + eight(9)},
      {LinkProbe{7, NodeId(3), "xy"}, "\x1f" + eight(7) + "\3\2xy"},
      {Forward{.start = 7, .commands = {{.argv = {"x"}, .caller = Caller{"h:1", "n"}}}},
       "\2" + eight(0) + '\0' + eight(7) + "\1\0\0\0\2\0\1\1x\0\3h:1\1n"s},
      {Forward{.start = 7, .commands = {{.argv = {"x"}, .refuses_partial = true}}},
       "\2" + eight(0) + '\0' + eight(7) + "\1\0\0\0\x82\0\1\1x"s},
      {EntryMessage{Branch(9), Term(4), EntryMessage::Use::kRepeated, {Index(5), false, "x", "y"}},
       "\x22" + eight(9) + "\4\1\6\5\0\1x\1y"s},
      {EntryMessage{.shard = Branch(9), .message = {.origin = SlotEpoch{300, 7}}},
       "\x32\xac\2\7" + eight(9) + "\0\0\6\0\0\0\0"s},
      {SubscriberQuery{7, 2, 3}, "\x20" + eight(7) + "\2\3"},
      {SubscriberReport{7, 1, "xy", 2, true, {NodeId(300)}},
       "\x21" + eight(7) + "\1\2xy\2\1\xac\2"},
      {RelayLeft{7, 3}, "\x10" + eight(7) + "\3"},
      {RelayLeft{7, 3, true}, "\x1c" + eight(7) + "\3"},
      {Relayed{{.start = 7, .commands = {{.argv = {"x"}, .token = Index(9)}}, .has_logins = true}},
       "\x17" + eight(0) + "\0"s + eight(7) + "\1\0\0\0\2\0\1\1x\0\x09"s},
      {GroupNews{.report = HostReport{9, Index(5), true, false, {1, 2, 3}}},
       "\x18\0\0\0"s + eight(0) + eight(0) + eight(0) + "\x09\0\5\1\0"s + eight(1) + eight(2) +
           eight(3)},
      {Fence{NodeId(1), NodeId(4), Index(5), true}, "\x19\1\4\5\1"},
      {SplitRiskReport{5, {{3, "e", "r"}}}, "\x1a\5\3\1e\1r"},
      {Published{.channel = "c", .text = "t", .far_event = true}, "\x1b\0\0\1c\1t"s},
      {RelayReplies{{{7, 3, 4, 1, VisitState::kEnded, {Index(5), 6}, "r"}}},
       "\x11" + eight(7) + "\3\4\1\1\5\6\0\0\0\1r"s}};
  for (const auto& [message, body] : golden) ExpectBytes(message, body);
}

TEST(PeerWire, MessagesOfLevel14HaveTheseBytes) {
  using namespace std::string_literals;
  ExpectBytes(SubscriberSync{7, true}, "\x35\7\0\0\0\0\0\0\0\1"s);
  ExpectBytes(KeyCounts{{{2, 300, 3, 4, 5}}}, "\x36\1\2\xac\2\3\4\5");
}

TEST(PeerWire, PagesOfUsesHaveTheseBytes) {
  using namespace std::string_literals;
  ExpectBytes(UseQuery{{1, 2, 3}}, "\x2e\1\2\3");
  ExpectBytes(UseAnswer{}, std::string(1, char{47}));
  ExpectBytes(UseAnswer{store::UsePage{{1, 2, 3}, {4, 5, 6}, 7, 1, {{2, 3}}, {{6, 4}}, {5}}, true},
              "\x30\1\1\2\3\4\5\6\7\1\1\2\3\1\6\0\0\0\0\0\0\0\4\0\0\0\1\5\0"s);
}

TEST(PeerWire, NumberedMessagesHaveTheseBytes) {
  using namespace std::string_literals;
  const auto eight = [](char low) { return low + std::string(7, '\0'); };
  const MessageStream stream{NodeId(1), 7, NodeId(2)};
  const auto expect = [&](NumberedMessage::Body body, const std::string& content) {
    ExpectBytes(NumberedMessage{stream, 3, 4, 5, 6, Branch(9), std::move(body)},
                "\x33\1\2" + eight(7) + "\3\4\5\6" + eight(9) + content);
  };
  expect({}, "\0"s);
  expect(Published{Index(5), true, "x", "y"}, "\1\6\5\1\1x\1y");
  expect(EntryMessage{.shard = Branch(8), .ordinal = 3}, "\2\3\x22" + eight(8) + "\0\0\6\0\0\0\0"s);
  expect(MissedSlot{300}, "\3\xac\2");
  ExpectBytes(MessageReceipt{stream, 3}, "\x34\1\2" + eight(7) + "\3");
}

TEST(PeerWire, AChannelTakesMessagesHoweverTheyArrive) {
  Rng rng(21);
  for (int round = 0; round < 20; ++round) {
    const std::vector<PeerMessage> messages = Messages(rng);
    ChannelPair link(PairOptions(), PairOptions());
    ASSERT_TRUE(link.Connect());
    PeerChannel& sender = link.dialler.channel;
    PeerChannel& receiver = link.listener.channel;
    std::vector<PeerMessage> arrived;
    size_t shared = 0;
    for (size_t next = 0; next < messages.size() || sender.queued() > 0;) {
      if (next < messages.size() && rng.OneIn(1, 3)) sender.Send(messages[next++]);
      const size_t most = rng.Below(3) == 0 ? 20 : 100'000;
      std::string_view input = sender.Output().substr(0, 1 + rng.Below(most));
      const size_t sent = input.size();
      while (receiver.Next(input) == PeerChannel::Event::kFrame) {
        const raft::Whole whole = receiver.whole();
        const auto owners = whole.bytes.use_count();
        ASSERT_TRUE(DecodeMessage(receiver.body(), whole, &arrived.emplace_back()));
        shared += whole.bytes.use_count() > owners ? 1 : 0;
      }
      ASSERT_TRUE(input.empty()) << receiver.fault();
      sender.Sent(sent);
    }
    ASSERT_TRUE(std::ranges::equal(arrived, messages, {}, BodyOf, BodyOf)) << "round " << round;
    EXPECT_GT(shared, 0U);
  }
}

}  // namespace
}  // namespace kvorum::server
