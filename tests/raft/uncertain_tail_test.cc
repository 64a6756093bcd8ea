// SPDX-License-Identifier: Apache-2.0
//
// Node 1 has only entry 1 after a power loss. It may have acknowledged more.
#include <gtest/gtest.h>

#include "raft/core.h"

namespace kvorum::raft {
namespace {

constexpr Micros kTimeoutUs = 1'000'000;

class AfterAReboot : public ::testing::Test {
 protected:
  void Start(Configuration members = {NodeId(1), NodeId(2), NodeId(3)}, Micros lease_most_us = 0) {
    Restart restart;
    restart.hard_state.term = Term(1);
    restart.entries.push_back({Term(1), Index(1), EntryType::kNoop, Payload()});
    restart.has_rebooted = true;
    Options options{
        .id = NodeId(1), .bootstrap = std::move(members), .election_timeout_us = kTimeoutUs};
    options.lease_most_us = lease_most_us;
    options.clock_drift_percent = 0;
    core_ = std::make_unique<Core>(options, std::move(restart), 0);
    Pass(2 * kTimeoutUs);
  }
  void Pass(Micros us) {
    for (const Micros until = now_ + us; now_ < until; now_ += 1'000) {
      core_->Tick(now_);
      Take();
    }
  }
  bool GrantsPreVote(uint64_t from, uint64_t last_index) {
    core_->Step(NodeId(from), PreVote{core_->term() + 1, Index(last_index), Term(1)});
    return std::get<PreVoteReply>(Take().send_now.back().message).granted;
  }
  Output Take() {
    Output out;
    core_->Take(out);
    if (!out.save.empty()) core_->Persisted(out.save.number);
    return out;
  }
  Core& core() { return *core_; }

 private:
  std::unique_ptr<Core> core_;
  Micros now_ = 0;
};

TEST_F(AfterAReboot, AMemberSupportsOnlyTheBestLog) {
  Start();
  EXPECT_FALSE(GrantsPreVote(2, 2));
  EXPECT_TRUE(GrantsPreVote(3, 3));
  EXPECT_FALSE(GrantsPreVote(2, 2));
}

TEST_F(AfterAReboot, AMemberRefusesAVoteWithoutAPreVoteToo) {
  Start();
  core().Step(NodeId(2), Vote{Term(2), Index(1), Term(1), false});
  EXPECT_EQ(Take().save.hard_state, (HardState{Term(2), NodeId()}));
}

TEST_F(AfterAReboot, ACandidateNeedsOneMorePreVote) {
  Start();
  core().Step(NodeId(2), PreVoteReply{Term(2), true});
  EXPECT_EQ(core().term(), Term(1));
  core().Step(NodeId(3), PreVoteReply{Term(2), true});
  EXPECT_EQ(core().term(), Term(2));
}

TEST_F(AfterAReboot, TheFifthVoterMayHaveTheOnlyIntactCopy) {
  Start({NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)});
  EXPECT_FALSE(GrantsPreVote(2, 1));
  EXPECT_FALSE(GrantsPreVote(3, 1));
  EXPECT_FALSE(GrantsPreVote(4, 1));
  EXPECT_TRUE(GrantsPreVote(5, 2));
}

TEST_F(AfterAReboot, TheBestLogHasTimeToWinAfterTheWait) {
  Start({NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)});
  EXPECT_FALSE(GrantsPreVote(2, 2));
  Pass(4 * kTimeoutUs);
  EXPECT_FALSE(GrantsPreVote(3, 1));
  EXPECT_TRUE(GrantsPreVote(2, 2));
  Pass(5 * kTimeoutUs);
  EXPECT_TRUE(GrantsPreVote(3, 1));
}

TEST_F(AfterAReboot, TheWaitOutlastsALongLeasePromise) {
  Start({NodeId(1), NodeId(2), NodeId(3)}, 6 * kTimeoutUs);
  Pass(6 * kTimeoutUs);
  EXPECT_FALSE(GrantsPreVote(2, 1));
  Pass(2 * kTimeoutUs);
  EXPECT_TRUE(GrantsPreVote(2, 1));
}

TEST_F(AfterAReboot, AMemberDoesNotWaitForEver) {
  Start();
  EXPECT_FALSE(GrantsPreVote(2, 1));
  Pass(4 * kTimeoutUs);
  EXPECT_TRUE(GrantsPreVote(2, 1));
}

TEST_F(AfterAReboot, AMemberThatHasCaughtUpDelaysNoFailover) {
  Start();
  core().Step(
      NodeId(3),
      Append{.term = Term(1), .prev_index = Index(1), .prev_term = Term(1), .commit = Index(1)});
  core().Step(NodeId(3), Heartbeat{Term(1), Index(1), Round(1)});
  Pass(2 * kTimeoutUs);
  EXPECT_TRUE(GrantsPreVote(2, 1));
}

TEST_F(AfterAReboot, ASoleVoterLeadsAtOnce) {
  Start({NodeId(1)});
  EXPECT_TRUE(core().IsLeader());
}

}  // namespace
}  // namespace kvorum::raft
