// SPDX-License-Identifier: Apache-2.0
#include "raft/codec.h"

#include <gtest/gtest.h>

#include "base/rng.h"
#include "raft/core.h"
#include "tests/raft/trace_cluster.h"

namespace kvorum::raft {
namespace {

std::string Bytes(const Message& message) {
  std::string out;
  Encode(message, out);
  return out;
}

Configuration Everything() {
  Configuration c{NodeId(1), NodeId(2)};
  c.old_voters = {NodeId(1), NodeId(3)};
  c.learners = {NodeId(3), NodeId(9)};
  c.joining = {NodeId(9)};
  c.removed_up_to = NodeId(8);
  c.addresses = {{NodeId(1), "a:1@2"}, {NodeId(9), "[::1]:3@4"}};
  return c;
}

std::vector<Message> Samples() {
  Append append{.term = Term(7),
                .prev_index = Index(10),
                .prev_term = Term(6),
                .commit = Index(9),
                .round = Round(99)};
  append.entries.push_back(
      {Term(6), Index(11), EntryType::kBatch, Payload(std::string("a\0b", 3))});
  append.entries.push_back({Term(7), Index(12), EntryType::kNoop, Payload()});
  std::string configuration;
  EncodeConfiguration(Everything(), configuration);
  append.entries.push_back({Term(7), Index(13), EntryType::kConfig, Payload(configuration)});
  return {PreVote{Term(3), Index(4), Term(2)},
          PreVoteReply{Term(3), true},
          Vote{Term(3), Index(4), Term(2), true},
          VoteReply{Term(3), false},
          append,
          AppendReply{Term(7), Round(99), true, Index(12), Index(), Index(), Term()},
          AppendReply{Term(7), Round(99), false, Index(), Index(10), Index(8), Term(5)},
          Heartbeat{Term(7), Index(9), Round(100), 150'000, 1'700'000'000'123},
          HeartbeatReply{Term(7), Round(100), 3, 1'700'000'000'456},
          InstallSnapshot{Term(7), {Index(5), Term(4), {NodeId(1), NodeId(2)}}, 3, 10, "bytes"},
          InstallSnapshot{Term(7), {Index(5), Term(4), Everything()}, 3, 10, "bytes"},
          InstallSnapshotReply{Term(7), Index(5), 8, true},
          TimeoutNow{Term(7)},
          ReadIndex{Term(7), 12, ReadId(3), true},
          ReadIndexReply{Term(7), 12, ReadId(3), Index(9)},
          MatchLost{Term(7), Index(12)},
          SpaceQuery{Term(7), true},
          SpaceReport{Term(7), Index(12), 3000, 2000, 1000, true}};
}

TEST(Codec, EveryMessageComesBack) {
  for (const Message& message : Samples()) {
    const std::optional<Message> back = Decode(Bytes(message));
    ASSERT_TRUE(back.has_value()) << Describe(message);
    EXPECT_EQ(back->index(), message.index());
    EXPECT_EQ(Bytes(*back), Bytes(message)) << Describe(message);
  }
}

TEST(Codec, EveryTruncationIsRefused) {
  for (const Message& message : Samples()) {
    const std::string bytes = Bytes(message);
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(Decode(bytes.substr(0, size)).has_value()) << Describe(message);
    }
    EXPECT_FALSE(Decode(bytes + "x").has_value());
  }
}

TEST(Codec, SpaceMessagesMayEndWithOneMoreNumber) {
  const auto query = Decode(Bytes(SpaceQuery{Term(7), false, 0}));
  EXPECT_EQ(std::get<SpaceQuery>(query.value()).wanted_bytes, 0U);
  const std::string report = Bytes(SpaceReport{Term(7), Index(12), 3, 2, 1, true, 4000});
  EXPECT_EQ(std::get<SpaceReport>(Decode(report).value()).cuttable_bytes, 4000U);
  EXPECT_FALSE(Decode(report + "x").has_value());
  EXPECT_FALSE(Decode(Bytes(SpaceQuery{Term(7), false, UINT64_MAX})).has_value());
}

// Bad input 57: numbers at the end of their range, terms that do not ascend, false counts.
TEST(Codec, ImpossibleNumbersAreRefused) {
  EXPECT_FALSE(Decode(Bytes(Heartbeat{Term::Max(), Index(1), Round(1)})).has_value());
  EXPECT_FALSE(Decode(Bytes(Heartbeat{Term(1), Index::Max(), Round(1)})).has_value());
  EXPECT_FALSE(Decode(Bytes(Heartbeat{Term(), Index(1), Round(1)})).has_value());
  EXPECT_FALSE(Decode(Bytes(Heartbeat{Term(1), Index(1), Round(1), 1, INT64_MAX})).has_value());
  EXPECT_FALSE(Decode(Bytes(HeartbeatReply{Term(1), Round(1), 1, -1})).has_value());
  Append descending{.term = Term(5), .prev_index = Index(1), .prev_term = Term(4)};
  descending.entries.push_back({Term(3), Index(2), EntryType::kNoop, Payload()});
  EXPECT_FALSE(Decode(Bytes(descending)).has_value());
  Append from_the_future{.term = Term(5), .prev_index = Index(1), .prev_term = Term(4)};
  from_the_future.entries.push_back({Term(6), Index(2), EntryType::kNoop, Payload()});
  EXPECT_FALSE(Decode(Bytes(from_the_future)).has_value());
  std::string count = Bytes(Append{.term = Term(5)});
  count.back() = 0x7F;
  EXPECT_FALSE(Decode(count).has_value());
  EXPECT_FALSE(
      Decode(Bytes(InstallSnapshot{Term(1), {Index(1), Term(1), {NodeId(1)}}, 9, 10, "xx"}))
          .has_value());
}

// A member refuses right after its start, while a promise of its previous process may still hold.
TEST(Codec, PeersCanReadAllThatAMemberWithoutATermAnswers) {
  for (const Message& message : Samples()) {
    Core core({.id = NodeId(1), .bootstrap = {NodeId(1), NodeId(2), NodeId(3)}}, {}, 0);
    core.Step(NodeId(2), message);
    Output out;
    core.Take(out);
    for (const Outgoing& answer : out.send_now)
      EXPECT_TRUE(Decode(Bytes(answer.message)).has_value()) << Describe(answer.message);
  }
}

TEST(Codec, ConfigurationsThatMakeNoSenseAreRefused) {
  const auto refused = [](const Configuration& configuration) {
    std::string bytes;
    EncodeConfiguration(configuration, bytes);
    Append append{.term = Term(5), .prev_index = Index(1), .prev_term = Term(4)};
    append.entries.push_back({Term(5), Index(2), EntryType::kConfig, Payload(bytes)});
    return !DecodeConfiguration(bytes).has_value() && !Decode(Bytes(append)).has_value();
  };
  EXPECT_FALSE(refused(Everything()));
  Configuration c = Everything();
  c.voters = {NodeId(2), NodeId(1)};
  EXPECT_TRUE(refused(c)) << "out of order";
  c = Everything();
  c.voters.clear();
  EXPECT_TRUE(refused(c)) << "nobody votes";
  c = Everything();
  c.learners.push_back(NodeId(2));
  EXPECT_TRUE(refused(c)) << "voter and learner";
  c = Everything();
  c.joining = {NodeId(4)};
  EXPECT_TRUE(refused(c)) << "joins and is no learner";
  c = Everything();
  c.addresses[NodeId(4)] = "d:1@2";
  EXPECT_TRUE(refused(c)) << "the address of a stranger";
  c = Everything();
  for (uint64_t id = 10; id < 10 + kMaxMembers; ++id) c.learners.push_back(NodeId(id));
  EXPECT_TRUE(refused(c)) << "too many";
  c = Everything();
  c.addresses[NodeId(1)] = std::string(kMaxAddressBytes + 1, 'h');
  EXPECT_TRUE(refused(c)) << "a long address";
}

TEST(Codec, RandomBytesNeverCrash) {
  Rng rng(57);
  const std::vector<Message> samples = Samples();
  for (int i = 0; i < 200'000; ++i) {
    std::string bytes = Bytes(samples[rng.Below(samples.size())]);
    const uint64_t flips = 1 + rng.Below(4);
    for (uint64_t f = 0; f < flips; ++f)
      bytes[rng.Below(bytes.size())] = static_cast<char>(rng.Next());
    const std::optional<Message> message = Decode(bytes);
    EXPECT_TRUE(!message.has_value() || !Bytes(*message).empty());
  }
}

// Released nodes read only the short forms.
TEST(Codec, ALongLeaseIsAnOptionalEndOfAHeartbeat) {
  const std::string plain = Bytes(Heartbeat{Term(7), Index(9), Round(100), 1, 2});
  const std::string asks = Bytes(Heartbeat{Term(7), Index(9), Round(100), 1, 2, 80'000, 5});
  EXPECT_EQ(asks.substr(0, asks.size() - 16), plain);
  EXPECT_EQ(std::get<Heartbeat>(Decode(asks).value()).lease_us, 80'000);
  EXPECT_EQ(std::get<Heartbeat>(Decode(asks).value()).sent_at, 5);
  EXPECT_FALSE(Decode(asks.substr(0, asks.size() - 8)).has_value());
  EXPECT_FALSE(Decode(plain + std::string(16, '\0')).has_value());
  const std::string grants = Bytes(HeartbeatReply{Term(7), Round(100), 3, 4, 80'005});
  EXPECT_EQ(std::get<HeartbeatReply>(Decode(grants).value()).lease_until, 80'005);
}

TEST(Codec, OnlyPriorityZeroCarriesAFitness) {
  for (const Micros lease : {0, 80'005}) {
    const auto bytes = [lease](uint8_t priority, Fitness fitness) {
      return Bytes(HeartbeatReply{Term(7), Round(100), priority, 4, lease, fitness});
    };
    EXPECT_EQ(bytes(1, Fitness::kFit), bytes(1, Fitness::kUnknown));
    const std::string plain = bytes(0, Fitness::kUnknown);
    EXPECT_EQ(bytes(0, Fitness::kFit), plain + '\3');
    EXPECT_FALSE(Decode(plain + '\1').has_value());
    EXPECT_FALSE(Decode(plain + '\4').has_value());
    const auto full = std::get<HeartbeatReply>(Decode(plain + '\0').value());
    EXPECT_EQ(full.fitness, Fitness::kFull);
    EXPECT_EQ(full.lease_until, lease);
  }
}

}  // namespace
}  // namespace kvorum::raft
