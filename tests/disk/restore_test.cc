// SPDX-License-Identifier: Apache-2.0
//
// What kvorum-tool restore takes from a data directory. tests/e2e/restore_test.py has whole
// clusters.
#include "disk/restore.h"

#include <gtest/gtest.h>

#include "disk/identity.h"
#include "disk/snapshot_format.h"
#include "disk/snapshot_store.h"
#include "tests/disk/log_model.h"

namespace kvorum::disk {
namespace {

class RestoreLog : public ::testing::Test {
 protected:
  // A data directory with entries 1 to 5 of term 1, and a snapshot.
  void Make(uint64_t snapshot_index, uint64_t snapshot_term) {
    ASSERT_TRUE(EnsureIdentity(files_, "old", {kTestCluster, NodeId(7), 1}).ok());
    Recovered fresh;
    auto wal = Wal::Open(files_, "old/wal", TestOptions(), &fresh).value();
    raft::Save save;
    for (uint64_t i = 1; i <= 5; ++i) save.entries.push_back(MakeEntry(i, 1, "v"));
    ASSERT_TRUE(wal->Append({&save, 1}).ok() && wal->Sync().ok());
    auto store = SnapshotStore::Open(files_, "old/snapshots", kTestCluster).value();
    auto writer = store->Create(MetaAt(snapshot_index, snapshot_term)).value();
    ASSERT_TRUE(writer->Add("content").ok() && writer->Finish().ok());
  }
  // The new node's last entry names its members.
  Index LastIndex() { return Restore(files_, "old", "new", {2, NodeId(1), 3}).value().index; }

  MemoryFiles files_;
};

TEST_F(RestoreLog, WhatIsBehindTheSnapshotIsKept) {
  Make(3, 1);
  EXPECT_EQ(LastIndex(), Index(6));
}

// The node died after it had installed the snapshot, and before it had reset its log.
TEST_F(RestoreLog, WhatTheSnapshotReplacesIsNot) {
  Make(3, 2);
  EXPECT_EQ(LastIndex(), Index(4));
}

TEST_F(RestoreLog, AnInterruptedOneIsNoNodeAndLeavesNothingToTheNext) {
  Make(3, 1);
  const std::string backup = "old/snapshots/" + SnapshotName(MetaAt(3, 1));
  auto store = SnapshotStore::Open(files_, "older", kTestCluster).value();
  auto writer = store->Create(MetaAt(2, 1)).value();
  ASSERT_TRUE(writer->Add("older content").ok() && writer->Finish().ok());
  const auto before = files_.Save();
  for (uint64_t stop = 1;; ++stop) {
    SCOPED_TRACE(stop);
    files_.Restore(*before);
    files_.StopAtChange(stop);
    if (Restore(files_, backup, "new", {2, NodeId(1), 3}).ok()) break;
    Rng rng(stop);
    files_.Crash(rng, stop % 2 == 0 ? CrashMode::kProcess : CrashMode::kRandomSectors);
    const auto identity = ReadIdentity(files_, "new");
    if (identity.ok() && identity.value()) continue;  // only its last sync was missing
    if (identity.ok()) {
      EXPECT_FALSE(files_.Exists("new/snapshots").value()) << "it has not begun";
    }
    const auto again =
        Restore(files_, "older/" + SnapshotName(MetaAt(2, 1)), "new", {2, NodeId(1), 4});
    ASSERT_TRUE(again.ok()) << again.status().message();
    EXPECT_EQ(files_.List("new/snapshots").value(), std::vector{SnapshotName(MetaAt(2, 1))});
    EXPECT_EQ(ReadIdentity(files_, "new").value()->incarnation, 4U);
  }
}

TEST_F(RestoreLog, WithoutASourceTheTargetStaysUsable) {
  EXPECT_FALSE(Restore(files_, "none", "new", {2, NodeId(1), 3}).ok());
  EXPECT_TRUE(ReadIdentity(files_, "new").ok());
}

TEST_F(RestoreLog, AfterADamagedSourceNoNodeStartsAndOtherFilesStay) {
  Make(3, 1);
  files_.Put("old/damaged", "x");
  EXPECT_FALSE(Restore(files_, "old/damaged", "new", {2, NodeId(1), 3}).ok());
  EXPECT_EQ(ReadIdentity(files_, "new").status().code(), StatusCode::kInvalid);
  files_.Put("new/server.log", "x");
  files_.Put("new/snapshots/mine.bak", "x");
  EXPECT_EQ(LastIndex(), Index(6));
  EXPECT_TRUE(files_.Exists("new/snapshots/mine.bak").value());
}

TEST_F(RestoreLog, UnmarkedFilesInTheTargetsFoldersAreRefused) {
  Make(3, 1);
  ASSERT_TRUE(files_.MakeDir("new/snapshots").ok());
  files_.Put("new/snapshots/" + SnapshotName(MetaAt(9, 1)), "x");
  EXPECT_EQ(Restore(files_, "old", "new", {2, NodeId(1), 3}).status().message(), "new: not empty");
}

}  // namespace
}  // namespace kvorum::disk
