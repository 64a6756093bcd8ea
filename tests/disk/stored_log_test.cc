// SPDX-License-Identifier: Apache-2.0
//
// Reading entries from the segments, and recovery with damage that a snapshot covers.
#include <gtest/gtest.h>

#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"
#include "tests/disk/log_model.h"

namespace kvorum::disk {
namespace {

// Appends, truncates or resets.
raft::Save RandomSave(Rng& rng, const LogModel& model, uint64_t& term) {
  raft::Save save;
  uint64_t next = model.last_index() + 1;
  if (rng.OneIn(1, 6)) {
    next -= rng.Below(std::min<uint64_t>(model.entries.size(), 8) + 1);
    ++term;
    if (rng.OneIn(1, 8)) save.reset_to = MetaAt(next++, term);
  }
  for (uint64_t count = 1 + rng.Below(4); count > 0; --count) {
    const size_t bytes = rng.Below(rng.OneIn(1, 10) ? 20'000 : 100);
    save.entries.push_back(
        MakeEntry(next++, term, std::string(bytes, static_cast<char>(rng.Next()))));
  }
  return save;
}

TEST(StoredLog, ReturnsTheLiveCopyAfterTruncationsCompactionsAndRecoveries) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    TestLog log;
    log.options.segment_bytes = seed % 2 == 0 ? 16 << 10 : 128 << 10;
    log.files.SetSectorBytes(seed % 3 == 0 ? kBlockBytes : kSectorBytes);
    ASSERT_TRUE(log.Open().ok());
    LogModel model;
    uint64_t term = 1;
    for (int step = 0; step < 60; ++step) {
      std::vector<raft::Save> saves;
      for (uint64_t count = 1 + rng.Below(3); count > 0; --count)
        model.Apply(saves.emplace_back(RandomSave(rng, model, term)));
      ASSERT_TRUE(log.wal->Append(saves).ok());
      ASSERT_TRUE((rng.OneIn(1, 6) ? log.Open() : log.wal->Sync()).ok());
      const raft::Entry some = model.entries[rng.Below(model.entries.size())];
      ASSERT_EQ(log.wal->stored().Read(some.index, some.index, 0).value(), std::vector{some});
      if (rng.OneIn(1, 10)) {
        model.Compact(MetaAt(some.index.value(), some.term.value()));
        ASSERT_TRUE(log.wal->Compact(model.base).ok());
        EXPECT_EQ(log.wal->stored().Read(some.index, some.index, 0).status().code(),
                  StatusCode::kNotFound);
      }
      ASSERT_EQ(ReadAll(*log.wal).value(), model.entries);
    }
  }
}

// Ten segments with four entries each.
class LongLog : public ::testing::Test {
 protected:
  LongLog() {
    log_.options.snapshots = "snapshots";
    EXPECT_TRUE(log_.Open().ok());
    Write(40);
  }
  void Write(int count) {
    for (; count > 0; --count) {
      const uint64_t next = log_.wal->last_index().value() + 1;
      ASSERT_TRUE(log_.Write({SaveOf({MakeEntry(next, 1, std::string(900, 'x'))})}).ok());
    }
  }
  void Snapshot(uint64_t index, uint64_t cluster = kTestCluster) {
    const auto store = SnapshotStore::Open(log_.files, "snapshots", cluster);
    ASSERT_TRUE(store.value()->Create(MetaAt(index, 1)).value()->Finish().ok());
  }
  [[nodiscard]] const StoredLog& stored() const { return log_.wal->stored(); }

  TestLog log_;
};

TEST_F(LongLog, IsMeasuredAndReadInBoundedParts) {
  EXPECT_EQ(stored().Size(Index(10), Index(99)).payload, 30U * 900);
  EXPECT_EQ(stored().Size(Index(1), Index(4)).disk, 3U * 1024);
  EXPECT_EQ(stored().Back(Index(40), 1'801, &LogSize::payload), Index(37));
  EXPECT_EQ(stored().Back(Index(40), 1 << 20), Index());
  EXPECT_EQ(stored().SegmentEnd(Index(5)), Index(8));
  EXPECT_EQ(stored().Read(Index(3), Index(40), 5'000).value().size(), 5U);
}

TEST_F(LongLog, NeverReturnsACorruptEntry) {
  log_.files.Corrupt(log_.SegmentPath(2), kSegmentHeaderBytes + 1'500);
  EXPECT_EQ(stored().Read(Index(1), Index(40), 1 << 20).value().back().index, Index(5));
  EXPECT_EQ(stored().Read(Index(6), Index(40), 1 << 20).status().message(),
            log_.SegmentPath(2) + " at offset 5120: the checksum of a record does not match");
}

TEST_F(LongLog, NeverReturnsEntriesOfASegmentThatWasRecycledWhileOpen) {
  log_.files.Put(log_.SegmentPath(2), log_.files.Contents(log_.SegmentPath(9)));
  for (Index index(5); index <= Index(8); ++index)
    EXPECT_EQ(stored().Read(index, index, 0).status().code(), StatusCode::kCorrupt);
}

TEST_F(LongLog, IsShortenedByDamageThatASnapshotCoversWhereverThatStartCrashes) {
  Snapshot(22);
  const auto image = log_.files.Save();
  Rng rng(1);
  for (const uint64_t offset : {0, 20, 5'000}) {
    bool finished = false;
    for (uint64_t change = 1; !finished; ++change) {
      log_.wal.reset();
      log_.files.Restore(*image);
      log_.files.Corrupt(log_.SegmentPath(3), offset);
      if (offset == 0) {
        ASSERT_TRUE(log_.files.Remove(log_.SegmentPath(3)).ok());
      }
      log_.files.StopAtChange(change);
      finished = log_.Open().ok();
      if (finished) {
        EXPECT_NE(log_.recovered.note.find("nothing is lost"), std::string::npos);
      }
      log_.wal.reset();
      log_.files.Crash(rng, CrashMode::kRandomSectors);
      log_.files.Resume();
      ASSERT_TRUE(log_.Open().ok()) << change;
      EXPECT_EQ(log_.recovered.base, MetaAt(22, 1));
      EXPECT_EQ(log_.recovered.entries.size(), 18U);
    }
    LogContents strict;
    EXPECT_TRUE(ReadLog(log_.files, kLogDir, {}, &strict).ok());
  }
}

TEST_F(LongLog, SkipsDamageInTheSegmentOfTheSnapshotOnlyUpToItsIndex) {
  const auto image = log_.files.Save();
  for (uint64_t damaged = 33; damaged < 40; ++damaged) {
    for (uint64_t snapshot = 33; snapshot <= 40; ++snapshot) {
      log_.wal.reset();
      log_.files.Restore(*image);
      Snapshot(snapshot);
      log_.files.Corrupt(log_.SegmentPath((damaged + 3) / 4),
                         kSegmentHeaderBytes + (damaged - 1) % 4 * 1024 + 99);
      ASSERT_EQ(log_.Open().ok(), damaged <= snapshot) << damaged << " " << snapshot;
      if (damaged > snapshot) continue;
      Write(1);
      ASSERT_TRUE(log_.Open().ok());
      EXPECT_EQ(log_.recovered.entries.size(), 41 - snapshot);
    }
  }
}

TEST_F(LongLog, IsCompactedPastAMissingSegment) {
  ASSERT_TRUE(log_.files.Remove(log_.SegmentPath(2)).ok());
  EXPECT_TRUE(log_.wal->Compact(MetaAt(20, 1)).ok());
  Write(30);
}

TEST_F(LongLog, IsRefusedIfNoIntactSnapshotOfItsClusterCoversTheDamage) {
  log_.files.Corrupt(log_.SegmentPath(3), 5'000);
  const auto image = log_.files.Save();
  Snapshot(8);
  EXPECT_EQ(log_.Open().code(), StatusCode::kCorrupt);
  Snapshot(22);
  const std::string path = "snapshots/" + SnapshotName(MetaAt(22, 1));
  log_.files.Corrupt(path, log_.files.Contents(path).size() - 1);
  EXPECT_EQ(log_.Open().code(), StatusCode::kCorrupt);
  log_.files.Restore(*image);
  Snapshot(22, kTestCluster + 1);
  EXPECT_EQ(log_.Open().code(), StatusCode::kCorrupt);
}

}  // namespace
}  // namespace kvorum::disk
