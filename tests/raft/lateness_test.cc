// SPDX-License-Identifier: Apache-2.0
//
// A member whose process stood still has received nothing meanwhile. It must not take that for a
// dead leader.
#include <gtest/gtest.h>

#include "raft/core.h"

namespace kvorum::raft {
namespace {

constexpr Micros kTimeout = 100'000;
constexpr Micros kBeat = 40'000;
constexpr Micros kLong = 10 * kTimeout;  // the process stood still for so long

Options ThreeNodes() {
  return {.id = NodeId(1),
          .bootstrap = {NodeId(1), NodeId(2), NodeId(3)},
          .election_timeout_us = kTimeout,
          .heartbeat_us = kBeat};
}

class LateFollower : public ::testing::Test {
 protected:
  LateFollower() {
    Hear();
    Output new_term;
    core_.Take(new_term);
    core_.Persisted(new_term.save.number);
    Hear();
  }
  void Hear() { core_.Step(NodeId(2), Heartbeat{Term(1), Index(), Round(1)}); }

  Core core_{ThreeNodes(), {}, 0};
};

TEST_F(LateFollower, ListensBeforeItCampaigns) {
  core_.Tick(kLong);
  EXPECT_EQ(core_.role(), RoleKind::kFollower);
  Hear();
  core_.Tick(kLong + kBeat);
  EXPECT_EQ(core_.role(), RoleKind::kFollower);
  EXPECT_EQ(core_.leader(), NodeId(2));
}

TEST_F(LateFollower, CampaignsWhenNothingWasThere) {
  core_.Tick(kLong);
  EXPECT_LE(core_.NextWakeup(), kLong + kBeat);
  core_.Tick(kLong + kBeat);
  EXPECT_EQ(core_.role(), RoleKind::kCandidate);
}

TEST_F(LateFollower, DoesNotHelpToDeposeALeaderItHasNotListenedTo) {
  core_.Tick(kLong);
  core_.Step(NodeId(3), PreVote{Term(2), Index(), Term()});
  Output out;
  core_.Take(out);
  ASSERT_EQ(out.send_now.size(), 2U) << "the heartbeat's answer, and this";
  EXPECT_FALSE(std::get<PreVoteReply>(out.send_now.back().message).granted);
}

// Every turn of this member is late, and no peer answers.
TEST_F(LateFollower, BelievesInTheSilenceOfATurnThatHadTimeForAnAnswer) {
  core_.Tick(kLong);
  core_.Tick(2 * kLong);
  EXPECT_EQ(core_.role(), RoleKind::kFollower) << "what came since the first turn is not read yet";
  core_.Tick(3 * kLong);
  EXPECT_EQ(core_.role(), RoleKind::kCandidate);
}

TEST_F(LateFollower, WithOneLongCommandAfterAnotherFollowsWhomItHears) {
  for (int turn = 1; turn < 20; ++turn) {
    core_.Tick(turn * kLong);
    ASSERT_EQ(core_.leader(), NodeId(2)) << turn;
    if (turn % 2 == 0) Hear();
  }
}

// ---- a peer that is busy itself -----------------------------------------------------------------

TEST_F(LateFollower, HoldsOnToALeaderThatSaysItIsBusy) {
  for (Micros now = 0; now < kLong; now += kBeat) {
    core_.Tick(now);
    core_.PeerBusy(NodeId(2));
  }
  EXPECT_EQ(core_.leader(), NodeId(2));
  core_.Step(NodeId(3), PreVote{Term(2), Index(), Term()});
  Output out;
  core_.Take(out);
  EXPECT_FALSE(std::get<PreVoteReply>(out.send_now.back().message).granted);
}

TEST_F(LateFollower, MissesALeaderThatWasBusyAsSoonAsAnyOther) {
  core_.Tick(kTimeout / 2);
  core_.PeerBusy(NodeId(2));
  EXPECT_GT(core_.NextWakeup(), kTimeout / 2 + kTimeout);
  EXPECT_LE(core_.NextWakeup(), kTimeout / 2 + 2 * kTimeout);
  core_.Tick(core_.NextWakeup());
  EXPECT_EQ(core_.role(), RoleKind::kCandidate);
}

TEST_F(LateFollower, DoesNotBelieveInABusyLeaderWhoseProcessIsGone) {
  core_.PeerUnreachable(NodeId(2));
  core_.PeerBusy(NodeId(2));
  EXPECT_EQ(core_.leader(), NodeId());
  core_.Tick(core_.NextWakeup());
  EXPECT_EQ(core_.role(), RoleKind::kCandidate);
}

class LateLeader : public ::testing::Test {
 protected:
  LateLeader() {
    while (core_.role() == RoleKind::kFollower) core_.Tick(now_ = core_.NextWakeup());
    core_.Step(NodeId(2), PreVoteReply{Term(1), true});
    Take();
    core_.Step(NodeId(2), VoteReply{Term(1), true});
    Take();
    EXPECT_TRUE(core_.IsLeader());
  }
  void Take() {
    core_.Take(out_);
    core_.Persisted(out_.save.number);
  }

  Core core_{ThreeNodes(), {}, 0};
  Micros now_ = 0;
  Output out_;
};

TEST_F(LateLeader, ListensBeforeItStepsDown) {
  core_.Tick(now_ + kLong);
  EXPECT_TRUE(core_.IsLeader());
  core_.Step(NodeId(3), HeartbeatReply{Term(1), Round(1)});
  core_.Tick(now_ + kLong + kBeat);
  EXPECT_TRUE(core_.IsLeader());
}

TEST_F(LateLeader, StepsDownWhenNothingWasThere) {
  core_.Tick(now_ + kLong);
  Take();
  core_.Tick(now_ + kLong + kBeat);
  Take();
  EXPECT_TRUE(core_.IsLeader()) << "it has only just asked";
  core_.Tick(now_ + kLong + 2 * kBeat);
  Take();
  core_.Tick(now_ + kLong + kTimeout);
  EXPECT_FALSE(core_.IsLeader());
}

TEST_F(LateLeader, BelievesInTheSilenceOfATurnThatHadTimeForAnAnswer) {
  core_.Tick(now_ + kLong);
  core_.Tick(now_ + 2 * kLong);
  EXPECT_TRUE(core_.IsLeader()) << "the answers to the first turn's heartbeats are not read yet";
  core_.Tick(now_ + 3 * kLong);
  EXPECT_FALSE(core_.IsLeader());
}

TEST_F(LateLeader, WithOneLongCommandAfterAnotherLeadsOnWhileItIsAnswered) {
  for (int turn = 1; turn < 20; ++turn) {
    core_.Tick(now_ + turn * kLong);
    ASSERT_TRUE(core_.IsLeader()) << turn;
    if (turn % 2 == 0) core_.Step(NodeId(3), HeartbeatReply{Term(1), Round(1)});
  }
}

// All replicas execute the same long command.
TEST_F(LateLeader, IsNotDeposedBecauseItsFollowersAreBusy) {
  const Round before = core_.ProgressOf(NodeId(3))->acked_round();
  for (Micros passed = kBeat; passed < kLong; passed += kBeat) {
    core_.Tick(now_ + passed);
    core_.PeerBusy(NodeId(3));
    Take();
  }
  EXPECT_TRUE(core_.IsLeader());
  EXPECT_FALSE(core_.LeaseRead().has_value()) << "no answer, no lease";
  EXPECT_EQ(core_.ProgressOf(NodeId(3))->acked_round(), before);
  EXPECT_FALSE(core_.TransferLeadership(NodeId())) << "nobody has time to lead";
}

}  // namespace
}  // namespace kvorum::raft
