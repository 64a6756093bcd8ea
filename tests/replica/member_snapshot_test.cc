// SPDX-License-Identifier: Apache-2.0
//
// Taking snapshots, cutting the log behind them, and replacing the state by a received one.
#include <gtest/gtest.h>

#include <algorithm>
#include <limits>

#include "replica/limits.h"
#include "tests/replica/member_fixture.h"

namespace kvorum::replica {
namespace {

constexpr size_t kLogBytes = 8'192;
constexpr size_t kKeepBytes = 2'048;

class MemberSnapshot : public ::testing::Test {
 protected:
  MemberSnapshot() { node_.Settle(); }
  // Proposes entries, makes them durable and applies them. Background jobs do not run.
  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string key = "key" + std::to_string(++written_);
      node_.Turn([&] { ASSERT_FALSE(node_.Propose(1, {"SET", key, std::string(200, 'v')})); });
      NoteBegin();
      node_.Persist();
      NoteBegin();
    }
  }
  // Notes the content that the snapshot must have. Later writes do not belong to it.
  void NoteBegin() {
    if (running_ != node_.member().taker().running() && !running_) {
      cut_ = node_.member().applied();
      digest_ = node_.machine().Digest();
    }
    running_ = node_.member().taker().running();
  }
  void WriteUntilFull() {
    while (!node_.member().taker().running()) Write(1);
  }
  [[nodiscard]] Index snapshot() { return node_.member().core().snapshot().index; }
  [[nodiscard]] Index base() { return node_.member().core().log().base_index(); }

  TestMember node_{{.voters = 1, .snapshot_log_bytes = kLogBytes, .keep_log_bytes = kKeepBytes}};
  int written_ = 0;
  bool running_ = false;
  Index cut_;
  uint64_t digest_ = 0;
};

TEST_F(MemberSnapshot, IsTakenWhenTheLogIsLargeAndTheTailIsKept) {
  node_.Turn([] {}, 2'000'000);
  Write(3);
  EXPECT_FALSE(node_.member().taker().running());
  WriteUntilFull();
  const Index cut = cut_;
  EXPECT_EQ(base(), Index());
  Write(2);  // writes during the snapshot
  node_.Settle();
  EXPECT_EQ(snapshot(), cut);
  EXPECT_EQ(node_.member().taker().stats().taken.Get(), 1U);
  ASSERT_EQ(node_.snapshots().List().size(), 1U);
  EXPECT_TRUE(node_.snapshots().Verify(node_.snapshots().List()[0]).ok());

  ASSERT_EQ(node_.compactions().size(), 1U);
  const Index on_disk = node_.compactions()[0].index;
  EXPECT_LT(on_disk, cut);
  const uint64_t kept = node_.wal().stored().Size(on_disk, Index::Max()).disk;
  EXPECT_LE(kept, kKeepBytes);
  EXPECT_GT(kept, kKeepBytes / 2);
  EXPECT_GT(base(), Index());
}

TEST(MemberSnapshotOfSmallWrites, PaddingCountsOnTheDiskButNotInTheMemory) {
  TestMember node({.voters = 1,
                   .snapshot_log_bytes = kLogBytes,
                   .keep_log_bytes = kKeepBytes,
                   .sector_bytes = disk::kBlockBytes});
  node.Settle();
  for (int i = 0; i < 3; ++i) {
    node.Turn([&] { ASSERT_FALSE(node.Propose(1, {"SET", "k", "v"})); });
    node.Settle();
  }
  EXPECT_EQ(node.member().taker().stats().taken.Get(), 1U);
  EXPECT_EQ(node.member().stored_log().base, node.member().core().snapshot().index);
  EXPECT_EQ(node.member().core().log().base_index(), Index());
}

TEST_F(MemberSnapshot, TheDiskKeepsEntriesForTheArchiveUntilTheNextOne) {
  node_.member().SetArchived(Index(1));
  WriteUntilFull();
  node_.Settle();
  const Index first = snapshot();
  EXPECT_TRUE(node_.compactions().empty());
  for (int i = 0; i < 2; ++i) {
    WriteUntilFull();
    node_.Settle();
  }
  ASSERT_FALSE(node_.compactions().empty());
  const Index held = node_.compactions().back().index;
  EXPECT_GT(held, first);
  EXPECT_EQ(held, node_.snapshots().List().back().index);
  node_.member().SetArchived(snapshot());
  node_.Pass(100'000);
  EXPECT_GT(node_.compactions().back().index, held);
}

// A group once wrote ten gigabytes of data for each 48 MiB of log.
TEST(MemberSnapshotOfMuchData, WaitsForALogThatIsWorthIt) {
  constexpr size_t kPercent = 25;
  TestMember node({.voters = 1,
                   .snapshot_log_bytes = kLogBytes,
                   .snapshot_log_percent = kPercent,
                   .keep_log_bytes = kKeepBytes});
  node.Settle();
  ASSERT_FALSE(node.Propose(1, {"SET", "much", std::string(20 * kLogBytes, 'v')}));
  node.Settle();
  const auto share = [&] { return node.machine().MemoryBytes() * kPercent / 100; };
  ASSERT_GT(share(), 2 * kLogBytes);
  const raft::Log& log = node.member().core().log();
  const uint64_t taken = node.member().taker().stats().taken.Get();
  ASSERT_EQ(log.bytes(), 0U);
  while (!node.member().taker().running()) {
    // An entry counts with its overhead, not only with its payload.
    ASSERT_LT(log.bytes(), share());
    node.Turn([&] { ASSERT_FALSE(node.Propose(1, {"SET", "k", std::string(1'400, 'v')})); });
    node.Persist();
  }
  EXPECT_GT(log.bytes(), share() * 8 / 10);
  node.Settle();
  EXPECT_EQ(node.member().taker().stats().taken.Get(), taken + 1);
}

// Twenty scripts of a second left a small log, and each start executed them all again.
TEST_F(MemberSnapshot, IsTakenWhenCommandsHaveTakenLong) {
  node_.SetCommandUs(kWorkWorthUs / 4);
  Write(3);
  EXPECT_FALSE(node_.member().taker().running());
  const Index before = snapshot();
  Write(1);
  node_.Settle();
  EXPECT_GT(snapshot(), before);
  EXPECT_EQ(node_.member().WorkToRepeat(), 0);
  Write(1);
  EXPECT_EQ(node_.member().WorkToRepeat(), kWorkWorthUs / 4);
}

// A probe may kill a start that takes long. The next one goes on where a snapshot was taken.
TEST(MemberSnapshotOfARestart, TheWorkThatIsRepeatedCounts) {
  raft::Restart restart;
  restart.hard_state = {Term(1), kSelf};
  for (uint64_t index = 1; index <= 20; ++index) {
    restart.entries.push_back(
        {Term(1), Index(index), raft::EntryType::kBatch, Envelope(1, {"INCR", "n"})});
  }
  TestMember node({.voters = 1, .restart = restart});
  node.SetCommandUs(1'000'000);
  while (node.machine().applied() < Index(10)) {
    node.Persist();
    node.RunJobs();
  }
  EXPECT_GE(node.member().core().snapshot().index, Index(5));
}

TEST_F(MemberSnapshot, IsTakenOfASmallLogWhenNobodyWrites) {
  node_.Turn([] {}, 2'000'000);
  const raft::Log& log = node_.member().core().log();
  const auto small = [&] {
    return node_.member().stored_log().since_snapshot < kKeepBytes + kLogBytes / 4;
  };
  Write(1);
  ASSERT_TRUE(small());
  node_.Turn([] {}, 2 * kQuietUs);
  EXPECT_FALSE(node_.member().taker().running()) << "not worth it";
  while (small()) Write(1);
  const Micros since = node_.now().boot_us;
  EXPECT_EQ(node_.member().NextWakeup(),
            std::min(since + kQuietUs, node_.member().core().NextWakeup()));
  node_.Turn([] {}, kQuietUs - 10'000);
  Write(1);
  node_.Turn([] {}, kQuietUs - 10'000);
  EXPECT_FALSE(node_.member().taker().running()) << "somebody has written";
  node_.Turn([] {}, 10'000);
  EXPECT_TRUE(node_.member().taker().running());
  node_.Settle();
  EXPECT_EQ(snapshot(), node_.member().applied());
  EXPECT_LE(log.bytes(), kKeepBytes);
  node_.Turn([] {}, 2 * kQuietUs);
  EXPECT_EQ(node_.member().taker().stats().taken.Get(), 1U) << "nothing is new";
}

TEST_F(MemberSnapshot, HoldsTheStateAsOfItsIndex) {
  node_.Turn([] {}, 2'000'000);
  WriteUntilFull();
  Write(5);
  node_.Settle();
  store::Machine copy;
  copy.BeginLoad();
  auto reader = node_.snapshots().Read(node_.member().core().snapshot());
  ASSERT_TRUE(reader.ok());
  std::string chunk;
  for (;;) {
    const Result<bool> more = reader.value()->Next(chunk);
    ASSERT_TRUE(more.ok());
    if (!more.value()) break;
    ASSERT_TRUE(copy.LoadChunk(chunk).ok());
  }
  ASSERT_TRUE(copy.FinishLoad(cut_).ok());
  EXPECT_EQ(copy.Digest(), digest_);
}

TEST_F(MemberSnapshot, OnRequest) {
  Write(1);
  node_.member().RequestSnapshot();
  node_.Turn();
  EXPECT_TRUE(node_.member().taker().running());
  node_.Settle();
  EXPECT_EQ(snapshot(), node_.member().applied());
  node_.member().RequestSnapshot();  // nothing new since the last one
  node_.Turn();
  EXPECT_FALSE(node_.member().taker().running());
}

class MemberSnapshotRests : public ::testing::Test {
 protected:
  // Writes a little more than three times the bytes that may wait for the disk.
  MemberSnapshotRests() {
    node_.Settle();
    const size_t most = 3 * kSnapshotJobsInFlight * kSnapshotBytesPerTurn;
    for (size_t bytes = 0; bytes < most; bytes += kValueBytes) {
      Write(std::string(kValueBytes, 'v'));
    }
    node_.member().RequestSnapshot();
    node_.Turn();
  }
  void Write(const std::string& value) {
    const std::string key = "key" + std::to_string(++written_);
    node_.Turn([&] { ASSERT_FALSE(node_.Propose(1, {"SET", key, value})); });
    node_.Persist();
  }
  [[nodiscard]] bool resting() {
    return node_.member().taker().NextWakeup() != std::numeric_limits<Micros>::max();
  }

  static constexpr size_t kValueBytes = size_t{300} << 10;
  TestMember node_{{.voters = 1}};
  int written_ = 0;
};

TEST_F(MemberSnapshotRests, AsLongAsItWaitedForTheDiskWhileTheLogGrows) {
  while (node_.member().WantsTurn()) Write("small");
  const Micros waits_since = node_.now().boot_us;
  for (int turn = 0; turn < 2; ++turn) Write("small");
  EXPECT_FALSE(resting());
  node_.RunJobs();
  const Micros now = node_.now().boot_us;
  EXPECT_EQ(node_.member().taker().NextWakeup() - now, now - waits_since);
  EXPECT_EQ(node_.member().NextWakeup(), node_.member().taker().NextWakeup());
  EXPECT_FALSE(node_.member().WantsTurn());
  while (node_.now().boot_us + 1'000 < node_.member().taker().NextWakeup()) {
    node_.Turn();
    ASSERT_FALSE(node_.member().WantsTurn());
  }
  node_.Turn();
  EXPECT_FALSE(resting());
  node_.Settle();
  EXPECT_EQ(node_.member().taker().stats().taken.Get(), 1U);
}

TEST_F(MemberSnapshotRests, NeverWhileItKeepsManyRemovedKeys) {
  for (int i = 0; i < 100; ++i) Write(std::string(kValueBytes, 'v'));
  node_.Settle();
  node_.member().RequestSnapshot();
  node_.Turn();
  for (int key = written_; key > 0; --key) {
    node_.Turn([&] { ASSERT_FALSE(node_.Propose(1, {"DEL", "key" + std::to_string(key)})); });
    node_.Persist();
  }
  while (node_.member().WantsTurn()) Write("small");
  for (int turn = 0; turn < 2; ++turn) Write("small");
  const size_t kept = node_.machine().ReclaimableBytes();
  ASSERT_GT(kept, size_t{20} << 20);
  node_.RunJobs();
  EXPECT_FALSE(resting());
  EXPECT_LT(node_.machine().ReclaimableBytes(), kept - (size_t{2} << 20));
}

TEST_F(MemberSnapshotRests, NeverWhenTheDiskKeepsUp) {
  while (node_.member().taker().stats().taken.Get() == 0) {
    Write("small");
    node_.RunJobs();
    EXPECT_FALSE(resting());
  }
}

TEST_F(MemberSnapshotRests, NeverWhenNobodyWrites) {
  while (node_.member().taker().running()) {
    node_.RunJobs();
    EXPECT_FALSE(resting());
  }
  EXPECT_EQ(node_.member().taker().stats().taken.Get(), 1U);
}

// Scenario 61. Any operation may fail: no half file is visible, the log stays, and the member tries
// again.
TEST_F(MemberSnapshot, Scenario61ADiskThatIsFullIsTriedAgain) {
  using disk::Operation;
  node_.Turn([] {}, 2'000'000);
  uint64_t failed = 0;
  for (const Operation operation :
       {Operation::kOpen, Operation::kWrite, Operation::kSync, Operation::kRename}) {
    node_.files().FailNth(operation, 1, disk::FaultKind::kNoSpace, true);
    WriteUntilFull();
    const Index before = base();
    const std::vector<std::string> names = SnapshotFiles(node_.files());
    node_.Settle();
    EXPECT_EQ(node_.member().taker().stats().failed.Get(), ++failed);
    EXPECT_EQ(base(), before);
    EXPECT_EQ(SnapshotFiles(node_.files()), names);
    node_.Turn([] {}, 500'000);  // not immediately
    EXPECT_FALSE(node_.member().taker().running());
    node_.files().ClearFaults();
    node_.Turn([] {}, 600'000);
    EXPECT_TRUE(node_.member().taker().running());
    node_.Settle();
    EXPECT_GT(base(), before);
    EXPECT_EQ(node_.member().taker().stats().taken.Get(), failed);
    node_.Turn([] {}, 2'000'000);
  }
  for (const raft::SnapshotMeta& meta : node_.snapshots().List()) {
    EXPECT_TRUE(node_.snapshots().Verify(meta).ok());
  }
  EXPECT_EQ(SnapshotFiles(node_.files()).size(), node_.snapshots().List().size());
}

TEST_F(MemberSnapshot, Scenario61SpaceThatRunsOutInTheMiddle) {
  node_.Turn([] {}, 2'000'000);
  node_.files().SetCapacity(node_.files().UsedBytes() + 150);  // enough for the header only
  WriteUntilFull();
  node_.Settle();
  EXPECT_EQ(node_.member().taker().stats().failed.Get(), 1U);
  EXPECT_TRUE(SnapshotFiles(node_.files()).empty());
  node_.files().SetCapacity(UINT64_MAX);
  node_.Turn([] {}, 1'000'000);
  node_.Settle();
  EXPECT_EQ(node_.member().taker().stats().taken.Get(), 1U);
}

// ---- received -----------------------------------------------------------------------------------

class MemberRestore : public ::testing::Test {
 protected:
  // A leader's snapshot at (index, term). Its state is one key.
  raft::InstallSnapshot Whole(uint64_t index, uint64_t term,
                              raft::Configuration members = {kSelf, kPeer, kOther}) {
    disk::MemoryFiles files;
    auto store = disk::SnapshotStore::Open(files, "snapshots", 1);
    store::Machine machine;
    for (uint64_t i = 1; i < index; ++i) machine.ApplyNoop(Index(i));
    machine.Apply(Index(index), Envelope(1, {"SET", "restored", "yes"}).view(), nullptr);
    digest_ = machine.Digest();
    const raft::SnapshotMeta meta{Index(index), Term(term), std::move(members)};
    WriteSnapshot(*store.value(), meta, machine);
    raft::InstallSnapshot piece{.term = Term(term), .meta = meta, .offset = 0};
    piece.bytes = files.Contents("snapshots/" + SnapshotFiles(files).at(0));
    piece.total = piece.bytes.size();
    return piece;
  }

  TestMember node_;
  uint64_t digest_ = 0;
};

TEST_F(MemberRestore, ReplacesTheStateAndIsAnsweredWhenTheLogKnowsOfIt) {
  node_.Receive(kPeer, Whole(9, 3));
  EXPECT_TRUE(node_.Sent<raft::InstallSnapshotReply>(kPeer).empty());
  node_.Persist();  // saves the term
  node_.RunJobs();  // writes the file
  EXPECT_EQ(node_.Events(), "replaced\n");
  for (const auto& reply : node_.Sent<raft::InstallSnapshotReply>(kPeer)) {
    EXPECT_EQ(reply.index, Index()) << "says more than that it is busy";
  }
  node_.Persist();  // saves that the log starts behind it
  const auto replies = node_.Sent<raft::InstallSnapshotReply>(kPeer);
  ASSERT_EQ(replies.size(), 1U);
  EXPECT_TRUE(replies[0].installed);
  EXPECT_TRUE(node_.member().restoring());
  node_.Settle();
  EXPECT_FALSE(node_.member().restoring());
  EXPECT_EQ(node_.member().applied(), Index(9));
  EXPECT_EQ(node_.machine().Digest(), digest_);
}

TEST_F(MemberRestore, FreesTheOldKeysBeforeItLoads) {
  node_.Receive(kPeer, raft::Append{.term = Term(3),
                                    .commit = Index(1),
                                    .round = Round(1),
                                    .entries = {{Term(3), Index(1), raft::EntryType::kBatch,
                                                 Envelope(1, {"SET", "old", "v"})}}});
  node_.Settle();
  ASSERT_EQ(node_.machine().KeyCount(0), 1U);
  node_.Receive(kPeer, Whole(9, 3));
  node_.RunJobs();
  ASSERT_TRUE(node_.member().restoring());
  EXPECT_EQ(node_.machine().MemoryBytes(), 0U);
  node_.Settle();
  EXPECT_EQ(node_.machine().Digest(), digest_);
}

// Entries that were read from the disk outlive the log that the snapshot replaces.
TEST_F(MemberRestore, EndsAReplayFromTheDisk) {
  constexpr Index kCommit{4 * kApplyEntriesPerTurn};
  TestMember node({.log_memory_bytes = 2'048});
  raft::Append append{.term = Term(3), .commit = kCommit};
  for (Index index(1); index <= kCommit; ++index)
    append.entries.push_back({Term(3), index, raft::EntryType::kBatch, Envelope(1, {"INCR", "n"})});
  node.Receive(kPeer, std::move(append));
  node.Persist();
  node.RunJobs();  // reads ahead
  node.Receive(kPeer, Whole(kCommit.value() + 9, 3));
  ASSERT_TRUE(node.member().replays());
  ASSERT_TRUE(node.member().WantsTurn()) << "entries are ready to be applied";
  const uint64_t applied = node.member().stats().entries_applied.Get();
  node.RunJobs();  // writes the file
  ASSERT_TRUE(node.member().restoring());
  node.Settle();
  EXPECT_EQ(node.member().stats().entries_applied.Get(), applied);
  EXPECT_EQ(node.machine().Digest(), digest_);
}

TEST_F(MemberRestore, ReadsGoToTheLeaderDuringTheTransfer) {
  node_.Receive(kPeer, raft::Heartbeat{.term = Term(3), .round = Round(1), .log_ms = 1'000});
  node_.Settle();
  const auto is_local = [&] {
    bool local = false;
    node_.Turn([&] { local = std::holds_alternative<ReadLater>(node_.member().StartRead()); });
    return local;
  };
  ASSERT_TRUE(is_local());
  raft::InstallSnapshot piece = Whole(9, 3);
  piece.bytes.resize(10);
  node_.Receive(kPeer, std::move(piece));
  EXPECT_FALSE(is_local());
  node_.Receive(kPeer, Whole(9, 3));
  node_.Settle();
  EXPECT_TRUE(is_local());
}

// The new voter was still loading a snapshot, and the whole group waited for it.
TEST_F(MemberRestore, AMemberSaysThatItIsBusyUntilTheStateIsLoaded) {
  constexpr Micros kBeat = 50'000;
  const auto busy = [&] {
    const auto replies = node_.Sent<raft::InstallSnapshotReply>(kPeer);
    return std::ranges::count_if(replies, [](const auto& reply) {
      return reply.index == Index() && !reply.installed && reply.received == 0;
    });
  };
  node_.Receive(kPeer, Whole(9, 3, {kPeer, kOther}));
  node_.Persist();
  EXPECT_EQ(busy(), 0);
  node_.RunJobs();
  ASSERT_TRUE(node_.member().restoring());
  EXPECT_EQ(busy(), 1) << "before the leader hears that it has the snapshot";
  node_.Turn();
  EXPECT_EQ(busy(), 0);
  for (int beat = 0; beat < 3; ++beat) {
    node_.Turn([] {}, kBeat);
    EXPECT_EQ(busy(), 1);
  }
  node_.Settle();
  ASSERT_FALSE(node_.member().restoring());
  busy();
  node_.Turn([] {}, kBeat);
  EXPECT_EQ(busy(), 0);
}

TEST_F(MemberRestore, LeavesProposalsThatItCoversUnknownAndOthersNever) {
  node_.BecomeLeader();
  node_.Turn([&] {
    for (ProposalId id = 2; id <= 7; ++id) ASSERT_FALSE(node_.Propose(id, {"INCR", "n"}));
  });
  node_.Persist();  // proposal n is at index n
  node_.Receive(kPeer, Whole(5, 2));
  node_.Settle();
  EXPECT_EQ(node_.Events(),
            "unknown 2\nunknown 3\nunknown 4\nunknown 5\nnever 6\nnever 7\nreplaced\n");
}

// Scenario 57.
TEST_F(MemberRestore, Scenario57OldOnesAreRefusedBeforeTheStateIsTouched) {
  node_.Receive(kPeer, Whole(9, 3));
  node_.Settle();
  node_.Sent<raft::InstallSnapshotReply>(kPeer);
  node_.Events();
  const uint64_t digest = digest_;
  node_.Receive(kOther, Whole(12, 2));  // from a former leader
  node_.Receive(kPeer, Whole(7, 3));    // older than this member's state
  node_.Settle();
  EXPECT_EQ(node_.Events(), "");
  EXPECT_EQ(node_.member().applied(), Index(9));
  EXPECT_EQ(node_.machine().Digest(), digest);
  const auto replies = node_.Sent<raft::InstallSnapshotReply>(kPeer);
  ASSERT_EQ(replies.size(), 1U);  // tells the leader to stop
  EXPECT_TRUE(replies[0].installed);
  const auto refusals = node_.Sent<raft::InstallSnapshotReply>(kOther);
  ASSERT_EQ(refusals.size(), 1U);  // tells the old leader the newer term
  EXPECT_FALSE(refusals[0].installed);
  EXPECT_EQ(refusals[0].term, Term(3));
}

// Scenario 58.
TEST_F(MemberRestore, Scenario58MessagesWhileItIsLoaded) {
  node_.Receive(kPeer, Whole(9, 3));
  node_.Persist();
  node_.RunJobs();
  ASSERT_TRUE(node_.member().restoring());
  node_.Receive(kPeer, raft::Append{.term = Term(3),
                                    .prev_index = Index(9),
                                    .prev_term = Term(3),
                                    .commit = Index(10),
                                    .round = Round(2),
                                    .entries = {{Term(3), Index(10), raft::EntryType::kBatch,
                                                 Envelope(2, {"SET", "k", "v"})}}});
  EXPECT_EQ(node_.member().applied(), Index());
  node_.Receive(kPeer, Whole(12, 3));  // a newer snapshot arrives before the first is loaded
  node_.Settle();
  EXPECT_EQ(node_.member().applied(), Index(12));
  EXPECT_EQ(node_.machine().Digest(), digest_);
}

}  // namespace
}  // namespace kvorum::replica
