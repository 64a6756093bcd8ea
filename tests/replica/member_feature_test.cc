// SPDX-License-Identifier: Apache-2.0
//
// The feature level rises when every member supports the next one, and never before. Only a shard
// below the minimum does not wait for members that are down.
#include <gtest/gtest.h>

#include "replica/limits.h"
#include "store/command/opcode.h"
#include "tests/replica/member_fixture.h"

namespace kvorum::replica {
namespace {

constexpr Micros kLong = kFeatureToldHoldsUs + 1;

constexpr store::FeatureLevel kOld = store::kMinimumLevel;
constexpr store::FeatureLevel kNew = store::kFeatureLevel;

class MemberFeature : public ::testing::Test {
 protected:
  explicit MemberFeature(FixtureOptions options = {}) : one_(std::move(options)) {
    one_.member().SetFeatureCan(kNew);
    one_.BecomeLeader();
    // The no-op of its term is committed and applied.
    AllAcknowledged();
  }

  [[nodiscard]] Index LastIndex() { return one_.member().core().log().last_index(); }
  // Only kPeer answers, and it repeats this level unless that is 0.
  void OutlastOther(store::FeatureLevel level) {
    const Micros step = one_.member().core().election_timeout_us() / 4;
    for (int i = 0; i < 8; ++i) {
      one_.TellWallClocks({{kPeer, 0}}, step);
      if (level != 0) Tells(kPeer, level);
      AllAcknowledged();
    }
  }
  void AllAcknowledged() {
    one_.Persist();
    const Index last = one_.member().core().log().last_index();
    one_.Receive(kPeer, one_.Acknowledge(last));
    one_.Settle();
  }
  void Tells(NodeId peer, store::FeatureLevel level) {
    one_.Turn([&] { one_.member().PeerCan(peer, level); });
  }
  [[nodiscard]] bool Proposed() {
    return one_.member().FeatureDemanded() > one_.machine().feature_level();
  }

  TestMember one_;
};

TEST_F(MemberFeature, IsRaisedWhenAllCan) {
  Tells(kPeer, kNew);
  EXPECT_FALSE(Proposed());
  Tells(kOther, kOld);
  EXPECT_FALSE(Proposed());
  Tells(kOther, kNew);
  EXPECT_TRUE(Proposed());
  EXPECT_EQ(one_.machine().feature_level(), kOld);
  const Index proposed = one_.member().core().log().last_index();
  one_.Turn();
  EXPECT_EQ(one_.member().core().log().last_index(), proposed) << "proposed once";
  AllAcknowledged();
  EXPECT_EQ(one_.machine().feature_level(), kNew);
  one_.Turn();
  EXPECT_EQ(one_.member().core().log().last_index(), proposed) << "and not again";
}

TEST_F(MemberFeature, WaitsForWhoHasNotSaidSoLately) {
  Tells(kPeer, kNew);
  one_.Turn([&] { one_.member().PeerLost(kPeer); });
  Tells(kOther, kNew);
  EXPECT_FALSE(Proposed());
  Tells(kPeer, kNew);
  EXPECT_TRUE(Proposed());
}

TEST_F(MemberFeature, OfItselfToo) {
  one_.Turn([&] { one_.member().SetFeatureCan(kOld); });
  Tells(kPeer, kNew);
  Tells(kOther, kNew);
  EXPECT_FALSE(Proposed());
}

TEST_F(MemberFeature, ALogThatNeedsMoreStopsTheMember) {
  store::EnvelopeWriter writer;
  const std::string newest = std::to_string(store::kFeatureLevel);
  const std::string unknown = std::to_string(store::kFeatureLevel + 1);
  const std::string_view raise[] = {"feature-level", unknown, "9.3.0"};
  writer.Add(store::Opcode::kRaiseFeatureLevel, 0, nullptr, raise);
  const Payload payload(writer.Finish(one_.now().wall_ms, 0));
  (void)one_.Events();
  one_.Turn([&] { (void)one_.member().Propose(payload, 7); });
  const Index before = one_.machine().applied();
  AllAcknowledged();
  EXPECT_EQ(one_.Events(), "halt the log needs feature level " + unknown +
                               ": Kvorum 9.3.0 or newer; this release can do level " + newest +
                               " at most\n");
  EXPECT_EQ(one_.machine().applied(), before);
  EXPECT_EQ(one_.machine().feature_level(), kOld);
}

TEST_F(MemberFeature, IsNotBelievedForLong) {
  Tells(kPeer, kNew);
  one_.Turn([] {}, kLong);
  EXPECT_EQ(one_.member().FeatureOf(kPeer), std::nullopt);
}

TEST_F(MemberFeature, WaitsForAMemberThatIsDown) {
  OutlastOther(kNew);
  EXPECT_EQ(one_.machine().feature_level(), kOld);
}

// The parameter is the level of its data. The modules are off.
class Conversion : public MemberFeature, public testing::WithParamInterface<store::FeatureLevel> {
 protected:
  Conversion() : MemberFeature({.raises = {2, GetParam()}}) {}
};

TEST_P(Conversion, ReachesTheNewestLevelIfAllMembersAllowIt) {
  for (const NodeId peer : {kPeer, kOther}) Tells(peer, kNew);
  for (int entries = 0; entries < 2; ++entries) {
    AllAcknowledged();
    one_.Turn();
  }
  EXPECT_TRUE(one_.member().Serves());
  EXPECT_EQ(one_.machine().feature_level(), kNew);
  EXPECT_EQ(LastIndex(), Index(3));
}

TEST_P(Conversion, NeedsOnlyAMajorityForTheMinimum) {
  EXPECT_FALSE(one_.member().Serves());
  OutlastOther(kNew);
  EXPECT_TRUE(one_.member().Serves());
  EXPECT_EQ(one_.machine().feature_level(), kOld);
}

class ConversionOfLevel : public Conversion {};

TEST_P(ConversionOfLevel, WaitsForAMemberThatAnswersAndNamesNoLevel) {
  Tells(kOther, kNew);
  OutlastOther(0);
  EXPECT_EQ(LastIndex(), Index(1));
}

TEST_P(ConversionOfLevel, WaitsForAMemberThatAllowsLess) {
  Tells(kOther, kNew);
  OutlastOther(kOld - 1);
  EXPECT_EQ(LastIndex(), Index(1));
  EXPECT_TRUE(one_.member().Leads());
  EXPECT_FALSE(one_.member().Serves());
}

INSTANTIATE_TEST_SUITE_P(ByLevel, Conversion, testing::Values(2, kOld - 1, kOld));
INSTANTIATE_TEST_SUITE_P(ByLevel, ConversionOfLevel, testing::Values(2, kOld - 1));

}  // namespace
}  // namespace kvorum::replica
