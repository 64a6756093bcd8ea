// SPDX-License-Identifier: Apache-2.0
//
// Whose reads a leader may confirm without a round, in each kind of configuration.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "raft/core.h"

namespace kvorum::raft {
namespace {

constexpr NodeId kLeader(1);

class ConfirmedRead : public testing::Test {
 protected:
  // Node 1 leads the voters 1 to `voters`, and has committed nothing.
  void Elect(uint64_t voters) {
    Options options{.id = kLeader};
    for (uint64_t id = 1; id <= voters; ++id) options.bootstrap.voters.emplace_back(id);
    core_.emplace(options, Restart(), 0);
    core_->Tick(core_->NextWakeup());
    FromAll(PreVoteReply{Term(1), true});
    FromAll(VoteReply{Term(1), true});
    ASSERT_TRUE(core_->IsLeader());
  }
  // Commits the entries that exist now.
  void Commit() {
    FromAll(AppendReply{.term = Term(1), .ok = true, .match = core_->log().last_index()});
  }
  void Propose(Change::Kind kind, uint64_t id) {
    const Change change{.kind = kind, .id = NodeId(id), .force = true};
    ASSERT_TRUE(std::holds_alternative<Proposed>(core_->ProposeChange(change)));
  }
  // The nodes whose reads need no round.
  [[nodiscard]] std::string Confirmed() const {
    std::string ids;
    for (uint64_t id = 1; id <= 6; ++id) {
      const std::optional<Index> point = core_->ConfirmedRead(NodeId(id));
      if (point) ids += std::to_string(id);
      EXPECT_EQ(point.value_or(core_->commit()), core_->commit());
    }
    return ids;
  }

 private:
  void FromAll(const Message& message) {
    Output out;
    core_->Take(out);
    core_->Persisted(out.save.number);
    for (const NodeId id : core_->configuration().Members()) core_->Step(id, message);
  }

  std::optional<Core> core_;
};

TEST_F(ConfirmedRead, NeedsACommittedEntryOfTheTerm) {
  Elect(3);
  EXPECT_EQ(Confirmed(), "");
  Commit();
  EXPECT_EQ(Confirmed(), "23");
}

TEST_F(ConfirmedRead, ASoleVoterConfirmsEverybody) {
  Elect(1);
  Commit();
  EXPECT_EQ(Confirmed(), "123456");
}

TEST_F(ConfirmedRead, FourVotersNeedARound) {
  Elect(4);
  Commit();
  EXPECT_EQ(Confirmed(), "");
}

TEST_F(ConfirmedRead, AJointConfigurationNeedsBothMajoritiesAndALearnerNeverCounts) {
  Elect(4);
  Commit();
  Propose(Change::Kind::kDemote, 4);
  EXPECT_EQ(Confirmed(), "");
  Commit();
  EXPECT_EQ(Confirmed(), "23");
  Commit();
  Propose(Change::Kind::kPromote, 4);
  EXPECT_EQ(Confirmed(), "");
}

TEST_F(ConfirmedRead, ALeaderThatIsBeingRemovedDoesNotCountItself) {
  Elect(3);
  Commit();
  Propose(Change::Kind::kRemove, 1);
  EXPECT_EQ(Confirmed(), "");
  Commit();
  EXPECT_EQ(Confirmed(), "");
}

}  // namespace
}  // namespace kvorum::raft
