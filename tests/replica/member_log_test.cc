// SPDX-License-Identifier: Apache-2.0
//
// A member whose log is mostly on the disk.
#include <gtest/gtest.h>

#include "replica/limits.h"
#include "tests/replica/member_fixture.h"

namespace kvorum::replica {
namespace {

constexpr size_t kLogMemory = 2'048;

// kPeer has all entries. kOther has the first ten, and has been silent since.
class LaggingFollower : public ::testing::Test {
 protected:
  static constexpr size_t kLimit = 64 << 10;
  static constexpr Index kHas{10};

  LaggingFollower() {
    node_.BecomeLeader();
    Write(9);
    node_.Receive(kOther, node_.Acknowledge(kHas));
    Write(110);
    node_.Settle();
    node_.Events();
  }
  void Write(int count, bool other_is_heard = false) {
    for (; count > 0; --count) {
      node_.Turn([&] { ASSERT_FALSE(node_.Propose(1, {"SET", "k", std::string(200, 'v')})); });
      node_.Persist();
      node_.Receive(kPeer, node_.Acknowledge(log_.last_index()));
      if (other_is_heard) node_.Receive(kOther, raft::HeartbeatReply{core_.term(), Round(), 0});
    }
  }
  // Both followers answer for a while. Returns the last entry that kOther has got.
  Index CatchUp() {
    Index match = kHas;
    node_.Turn([&] { node_.member().PeerUnreachable(kOther); });
    node_.Sent<raft::Append>(kOther);  // lost
    for (int round = 0; round < 400; ++round) {
      node_.Receive(kPeer, node_.Acknowledge(log_.last_index()));
      node_.Receive(kOther, node_.Acknowledge(match));
      node_.RunJobs();
      for (const raft::Append& append : node_.Sent<raft::Append>(kOther)) {
        EXPECT_EQ(append.prev_index, match);
        EXPECT_NE(append.prev_mark, 0U);
        match = match + append.entries.size();
      }
    }
    return match;
  }
  [[nodiscard]] bool GotSnapshot() { return !node_.Sent<raft::InstallSnapshot>(kOther).empty(); }

  TestMember node_{
      {.snapshot_log_bytes = kLimit, .keep_log_bytes = 0, .log_memory_bytes = kLogMemory}};
  const raft::Core& core_ = node_.member().core();
  const raft::Log& log_ = core_.log();
};

TEST_F(LaggingFollower, HoldsNoMemoryAndIsServedFromTheDisk) {
  EXPECT_LE(log_.bytes(), kLogMemory);
  EXPECT_EQ(CatchUp(), log_.last_index());
  EXPECT_FALSE(GotSnapshot());
}

TEST_F(LaggingFollower, DelaysNoSnapshotAndKeepsItsEntriesUpToALimit) {
  while (node_.member().taker().stats().taken.Get() < kCatchUpLogs - 1) {
    Write(1, /*other_is_heard=*/true);
    node_.RunJobs();
  }
  EXPECT_LE(log_.base_index(), kHas);
  Write(kLimit / 400, /*other_is_heard=*/true);
  EXPECT_GT(log_.base_index(), kHas);
}

TEST_F(LaggingFollower, GetsTheExistingSnapshotAndTheLogAfterIt) {
  Write(20);
  node_.Settle();
  const Index snapshot = core_.snapshot().index;
  Write(50);
  ASSERT_GT(log_.evicted_index(), snapshot);
  EXPECT_EQ(CatchUp(), kHas);
  EXPECT_EQ(node_.Sent<raft::InstallSnapshot>(kOther).at(0).meta.index, snapshot);
  node_.Receive(kOther, raft::InstallSnapshotReply{core_.term(), snapshot, 0, true});
  node_.Receive(kOther, node_.Acknowledge(snapshot));
  node_.RunJobs();
  EXPECT_EQ(node_.Sent<raft::Append>(kOther).back().entries.back().index, log_.last_index());
}

TEST_F(LaggingFollower, GetsASnapshotInPlaceOfACorruptEntry) {
  const std::string path = "wal/" + disk::SegmentName(2);
  node_.wal_files().Corrupt(path, 8'192 + 100);
  EXPECT_LT(CatchUp(), Index(40));
  EXPECT_TRUE(
      node_.Events().starts_with("warning cannot read the Raft log: " + path + " at offset 8192"));
  EXPECT_TRUE(GotSnapshot());
  EXPECT_FALSE(node_.wal_files().Exists(path).value());
}

TEST_F(LaggingFollower, NeedsNoSnapshotAfterOneReadError) {
  node_.wal_files().FailNth(disk::Operation::kRead, 1, disk::FaultKind::kIoError);
  EXPECT_EQ(CatchUp(), log_.last_index());
  EXPECT_EQ(node_.wal().stored().errors().Get(), 1U);
}

TEST_F(LaggingFollower, IsNotSlowedByTheSnapshotRate) {
  node_.member().SetSnapshotRate(1);
  EXPECT_EQ(CatchUp(), log_.last_index());
}

class NewLearner : public ::testing::Test {
 protected:
  static constexpr NodeId kNew{4};

  NewLearner() {
    node_.BecomeLeader();
    node_.member().SetSnapshotRate(1);
  }
  void Write(int megabytes) {
    for (int i = 0; i < 4 * megabytes; ++i) {
      node_.Turn([&] { ASSERT_FALSE(node_.Propose(1, {"SET", "k", std::string(250'000, 'v')})); });
      node_.Persist();
      node_.Receive(kPeer, node_.Acknowledge(log_.last_index()));
    }
  }
  void Join() {
    node_.Turn([&] {
      (void)node_.member().ProposeChange(
          {.id = kNew, .address = "new:1@2", .force = true, .stays_learner = true});
    });
    node_.Persist();
  }
  // The learner answers for a while.
  void Copy() {
    for (int round = 0; round < 400; ++round) {
      node_.Receive(kPeer, node_.Acknowledge(log_.last_index()));
      node_.RunJobs();
      for (const raft::Append& append : node_.Sent<raft::Append>(kNew)) {
        const bool fits = append.prev_index <= match_;
        if (fits) match_ = append.prev_index + append.entries.size();
        raft::AppendReply reply = node_.Acknowledge(fits ? match_ : Index());
        reply.ok = fits;
        reply.prev_index = append.prev_index;
        node_.Receive(kNew, reply);
      }
    }
  }

  TestMember node_{{.log_memory_bytes = kLogMemory}};
  const raft::Log& log_ = node_.member().core().log();
  Index match_;
};

TEST_F(NewLearner, GetsTheExistingLogAtTheSnapshotRate) {
  Write(3);
  Join();
  Copy();
  EXPECT_LT(match_.value(), log_.last_index().value() / 2);
  node_.member().SetSnapshotRate(16 << 20);
  Copy();
  EXPECT_EQ(match_, log_.last_index());
}

TEST_F(NewLearner, GetsLaterEntriesAtFullSpeed) {
  Write(1);
  Join();
  node_.member().SetSnapshotRate(16 << 20);
  Copy();
  node_.member().SetSnapshotRate(1);
  const uint64_t read_before = node_.member().stats().log_read_bytes.Get();
  Write(8);
  Copy();
  EXPECT_EQ(match_, log_.last_index());
  EXPECT_GT(node_.member().stats().log_read_bytes.Get(), read_before + (2 << 20));
}

TEST(HugeEntry, StaysInMemoryForAWhile) {
  TestMember node({.voters = 1, .log_memory_bytes = kLogMemory});
  node.Settle();
  ASSERT_FALSE(node.Propose(1, {"SET", "k", std::string(2 * kLogMemory, 'v')}));
  node.Settle();
  node.Pass(kQuietUs / 2);
  EXPECT_GT(node.member().core().log().bytes(), kLogMemory);
  node.Pass(kQuietUs);
  EXPECT_EQ(node.member().core().log().bytes(), 0U);
}

// A follower gets more entries than it applies in a turn.
class ApplyBacklog : public ::testing::Test {
 protected:
  static constexpr Index kCommit{4 * kApplyEntriesPerTurn};

  ApplyBacklog() {
    raft::Append append{.term = Term(1), .commit = kCommit};
    for (Index index(1); index <= kCommit + 100; ++index)
      append.entries.push_back(
          {Term(1), index, raft::EntryType::kBatch, Envelope(1, {"INCR", "n"})});
    node_.Receive(kPeer, std::move(append));
    node_.Persist();
    node_.Events();
  }

  TestMember node_{{.log_memory_bytes = kLogMemory}};
};

TEST_F(ApplyBacklog, LeavesTheMemoryAsFarAsItIsCommitted) {
  EXPECT_EQ(node_.member().core().log().evicted_index(), kCommit);
  EXPECT_TRUE(node_.member().replays());
  EXPECT_FALSE(node_.member().WantsTurn()) << "it waits for the disk";
  node_.Settle();
  EXPECT_EQ(node_.member().applied(), kCommit);
}

TEST_F(ApplyBacklog, HaltsTheMemberIfItIsCorrupt) {
  node_.wal_files().SetReadFault(disk::ReadFault::kFlippedBit);
  node_.Settle();
  EXPECT_TRUE(node_.Events().starts_with("halt cannot read the Raft log: wal/wal-"));
  EXPECT_LT(node_.member().applied(), kCommit);
}

}  // namespace
}  // namespace kvorum::replica
