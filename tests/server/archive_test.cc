// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "server/archive/archive_writer.h"
#include "store/entry/envelope.h"
#include "tests/disk/memory_files.h"

namespace kvorum::server {
namespace {

// Entry i has the time 1000 i. Two nodes share the folder.
class ArchiveFolder : public testing::Test {
 protected:
  static constexpr History kHistory{7, 0};

  static std::vector<raft::Entry> Entries(uint64_t first, uint64_t last, UnixMs later = 0) {
    std::vector<raft::Entry> entries;
    for (uint64_t i = first; i <= last; ++i) {
      entries.push_back({Term(1), Index(i), raft::EntryType::kBatch,
                         Payload(store::EnvelopeWriter().Finish(
                             static_cast<UnixMs>(i) * 1000 + later, Rng(i).Next()))});
    }
    return entries;
  }
  // Plays the node, which writes a snapshot when it is asked to.
  ArchiveWriter::Outcome Give(ArchiveWriter& writer, std::vector<raft::Entry> entries) {
    const Index last = entries.back().index;
    rules.now = TimeOfEntry(entries.back());
    ArchiveWriter::Outcome outcome = writer.Round(entries, rules);
    if (outcome.wanted_snapshot != Index() && outcome.wanted_snapshot <= last) {
      const auto snapshot = snapshots->Create({last, Term(1), raft::Configuration({NodeId(1)})});
      outcome.goes_on =
          snapshot.ok() && snapshot.value()->Add("state").ok() && snapshot.value()->Finish().ok();
    }
    while (outcome.goes_on) outcome = writer.Round(entries, rules);
    return outcome;
  }
  ArchiveListing Listing() { return ListArchive(files, "archive").value()[kHistory]; }
  std::string Shape() {
    std::string text;
    const ArchiveListing listing = Listing();
    for (const ArchiveFile& file : listing.snapshots)
      text += "S" + std::to_string(file.last.value()) + " ";
    for (const ArchiveFile& file : listing.logs) {
      const auto read = ReadArchiveLog(files, "archive", file);
      EXPECT_TRUE(read.ok() && read.value() == Entries(file.first.value(), file.last.value()));
      text += std::to_string(file.first.value()) + "-" + std::to_string(file.last.value()) + " ";
    }
    return text;
  }

  disk::MemoryFiles files;
  std::unique_ptr<disk::SnapshotStore> snapshots =
      disk::SnapshotStore::Open(files, "snapshots", 7).value();
  ArchiveWriter::Rules rules{.max_age_ms = 10'000'000, .max_bytes = 1'000'000, .leads = true};
  ArchiveWriter one{files, "archive", "snapshots", kHistory, NodeId(1)};
  ArchiveWriter two{files, "archive", "snapshots", kHistory, NodeId(2)};
};

TEST_F(ArchiveFolder, NodesWriteEachEntryOnceAndFillGaps) {
  Give(one, Entries(1, 5));
  Give(two, Entries(1, 8));
  Give(one, Entries(6, 10));
  EXPECT_EQ(Shape(), "S5 1-5 6-10 ");
  EXPECT_EQ(Give(one, Entries(20, 25)).gaps.size(), 1U);
  EXPECT_TRUE(Give(two, Entries(9, 26)).gaps.empty());
  EXPECT_EQ(Shape(), "S5 S25 1-5 6-19 20-25 26-26 ");
}

TEST_F(ArchiveFolder, ItReachesBackAsFarAsItsAge) {
  rules.max_age_ms = 40'000;
  for (uint64_t i = 1; i < 100; i += 5) Give(one, Entries(i, i + 4));
  EXPECT_TRUE(Give(two, Entries(1, 100)).status.ok());
  EXPECT_EQ(Shape(), "S55 S65 S75 S85 S95 56-65 66-75 76-85 86-95 96-100 ");
}

TEST_F(ArchiveFolder, ItKeepsItsSizeButNeverLosesTheNewestState) {
  rules.max_bytes = 4'000;
  for (uint64_t i = 1; i < 1000; i += 10) {
    const auto outcome = Give(one, Entries(i, i + 9));
    EXPECT_TRUE(outcome.status.ok() && outcome.gaps.empty());
    EXPECT_LE(outcome.bytes, rules.max_bytes);
  }
  EXPECT_GE(Listing().snapshots.size(), 3U);
  rules.max_bytes = 10;
  EXPECT_TRUE(Give(one, Entries(1001, 1001)).status.message().starts_with("archive-max-size"));
  EXPECT_EQ(Shape(), "S1001 ");
}

TEST_F(ArchiveFolder, EntriesWaitWhileTheDiskIsFull) {
  Give(one, Entries(1, 5));
  std::vector<raft::Entry> entries = Entries(6, 9);
  files.FailNth(disk::Operation::kWrite, 1, disk::FaultKind::kNoSpace);
  EXPECT_EQ(one.Round(entries, rules).status.code(), StatusCode::kNoSpace);
  EXPECT_EQ(files.List("archive").value().size(), 2U);
  EXPECT_TRUE(one.Round(entries, rules).status.ok());
  EXPECT_EQ(Shape(), "S5 1-5 6-9 ");
}

TEST_F(ArchiveFolder, APowerLossTakesNothingThatWasWritten) {
  Rng rng(1);
  Give(one, Entries(1, 5));
  for (uint64_t i = 6; i < 100; ++i) {
    files.StopAtChange(1 + i % 10);
    Give(one, Entries(i, i));
    files.Crash(rng, disk::CrashMode::kRandomSectors);
    files.Resume();
    EXPECT_TRUE(Give(two, Entries(i, i)).status.ok());
    ASSERT_EQ(Shape(), "S5 1-5 6-" + std::to_string(i) + " ");
  }
}

TEST_F(ArchiveFolder, ASnapshotFollowsADamagedLog) {
  Give(one, Entries(1, 5));
  Give(one, Entries(6, 9));
  files.Corrupt("archive/" + Listing().logs.back().Name(), 30);
  EXPECT_EQ(Give(one, Entries(10, 11)).status.code(), StatusCode::kCorrupt);
  Give(one, Entries(10, 11));
  EXPECT_EQ(Shape(), "S5 S11 1-5 10-11 ");
}

TEST_F(ArchiveFolder, AnotherClusterWithTheSameIdAddsNothing) {
  Give(one, Entries(50, 55));
  for (const uint64_t first : {1, 52}) {
    (void)files.Remove("archive/" + kHistory.Name() + ".conflict");
    EXPECT_FALSE(Give(two, Entries(first, first, 900'000)).status.ok());
    EXPECT_FALSE(Give(two, Entries(56, 60, 900'000)).status.ok());
    EXPECT_EQ(Shape(), "S55 50-55 ");
  }
}

TEST_F(ArchiveFolder, AnotherTimelineLeavesTheOwnersHistoryAlone) {
  Give(one, Entries(1, 5));
  rules.timeline = {.id = 11};
  Give(one, Entries(6, 7));
  rules.timeline = {};
  std::vector<raft::Entry> others = Entries(1, 3, 900'000);
  EXPECT_TRUE(two.Round(others, rules).status.ok());
  EXPECT_EQ(others.size(), 3U) << "they wait for a timeline";
  rules.timeline = {.id = 13};
  EXPECT_TRUE(Give(two, others).status.ok());
  EXPECT_EQ(ListArchive(files, "archive").value()[(History{13, 0})].logs.at(0).first, Index(2));
  rules.timeline = {.id = 11};
  EXPECT_TRUE(Give(one, Entries(8, 9)).status.ok());
  EXPECT_EQ(Shape(), "S5 1-5 6-9 ");
}

TEST_F(ArchiveFolder, AHistoryWithoutOwnerIsNotContinuedByAnotherCluster) {
  Give(one, Entries(1, 5));
  rules.timeline = {.id = 13};
  EXPECT_TRUE(Give(two, Entries(4, 6, 900'000)).status.ok());
  // Its entries would fit behind the end.
  ArchiveWriter restored{files, "archive", "snapshots", kHistory, NodeId(3)};
  rules.timeline = {.id = 15, .restored = true};
  EXPECT_TRUE(Give(restored, Entries(6, 8, 900'000)).status.ok());
  rules.timeline = {};
  EXPECT_TRUE(Give(one, Entries(6, 7)).status.ok());
  EXPECT_EQ(Shape(), "S5 1-5 6-7 ");
  EXPECT_EQ(ListArchive(files, "archive").value().size(), 3U);
}

TEST_F(ArchiveFolder, ADiskThatIsSmallerThanTheLimitLosesOldGenerations) {
  files.SetCapacity(files.UsedBytes() + 40'000);
  for (uint64_t i = 1; i < 6'000; i += 50) {
    const auto outcome = Give(one, Entries(i, i + 49));
    ASSERT_TRUE(outcome.status.ok() && outcome.gaps.empty()) << i << outcome.status.message();
    ASSERT_TRUE(snapshots->Prune().ok());
  }
  EXPECT_GT(Listing().snapshots.front().last, Index(1'000));
}

TEST_F(ArchiveFolder, ADiskThatStaysFullGetsANewSnapshot) {
  rules.max_age_ms = 1'000'000'000;
  rules.max_bytes = 1'000'000'000;
  Give(one, Entries(1, 5));
  Give(one, Entries(6, 40'000));
  files.SetCapacity(files.UsedBytes() + 1'000);
  std::vector<raft::Entry> waiting = Entries(40'001, 41'000);
  EXPECT_EQ(one.Round(waiting, rules).status.code(), StatusCode::kNoSpace);
  EXPECT_EQ(Shape(), "S5 1-5 6-40000 ");
  rules.now += 60'000;
  EXPECT_EQ(one.Round(waiting, rules).status.code(), StatusCode::kNoSpace);
  EXPECT_TRUE(one.Round(waiting, rules).status.ok());
  // The next entries do not fit either, and do not wait for another minute.
  waiting = Entries(41'001, 99'000);
  EXPECT_EQ(one.Round(waiting, rules).status.code(), StatusCode::kNoSpace);
  EXPECT_TRUE(Give(one, waiting).status.ok());
  EXPECT_EQ(Shape(), "S5 S99000 99000-99000 ");
}

TEST_F(ArchiveFolder, GoldenBytes) {
  const raft::Entry entries[] = {{Term(3), Index(16), raft::EntryType::kConfig, Payload("ab")}};
  const ArchiveFile file{{7, 1}, Index(16), Index(16), 255};
  EXPECT_EQ(
      file.Name(),
      "0000000000000007-0000000000000001-0000000000000010-0000000000000010-00000000000000ff.log");
  const std::string bytes = EncodeArchiveLog(file, entries);
  EXPECT_EQ(bytes,
            std::string("KVRMARC1"
                        "\xa2\xf8\x87\xec\x05\x00\x00\x00\xb6\x82\xa1\x86\x03\x03\x02\x61\x62",
                        25));
  ASSERT_TRUE(files.MakeDir("archive").ok());
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string flipped = bytes;
    flipped[at] ^= '\x80';
    for (const std::string& bad : {flipped, bytes.substr(0, at)}) {
      files.Put("archive/" + file.Name(), bad);
      EXPECT_EQ(ReadArchiveLog(files, "archive", file).status().code(), StatusCode::kCorrupt);
    }
  }
}

}  // namespace

}  // namespace kvorum::server
