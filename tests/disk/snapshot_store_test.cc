// SPDX-License-Identifier: Apache-2.0
//
// Scenarios 53, 54, 56, 59, 61, 71: snapshot files.
#include "disk/snapshot_store.h"

#include <gtest/gtest.h>

#include "base/coding.h"
#include "base/crc32c.h"
#include "disk/limits.h"
#include "disk/snapshot_format.h"
#include "tests/disk/log_model.h"

namespace kvorum::disk {
namespace {

constexpr const char* kDir = "snapshots";

std::string ContentOf(uint64_t seed, size_t size) {
  Rng rng(seed);
  std::string bytes(size, '\0');
  for (char& c : bytes) c = static_cast<char>(rng.Next());
  return bytes;
}

std::unique_ptr<SnapshotStore> MustOpen(MemoryFiles& files) {
  Result<std::unique_ptr<SnapshotStore>> store = SnapshotStore::Open(files, kDir, kTestCluster);
  EXPECT_TRUE(store.ok()) << store.status().message();
  return store.ok() ? std::move(store).value() : nullptr;
}

Status WriteSnapshot(SnapshotStore& store, const raft::SnapshotMeta& meta, std::string_view bytes) {
  Result<std::unique_ptr<SnapshotWriter>> writer = store.Create(meta);
  if (!writer.ok()) return writer.status();
  while (!bytes.empty()) {
    const size_t n = std::min<size_t>(bytes.size(), 100000);
    if (Status s = writer.value()->Add(bytes.substr(0, n)); !s.ok()) return s;
    bytes.remove_prefix(n);
  }
  return writer.value()->Finish();
}

Result<std::string> ReadSnapshot(SnapshotStore& store, const raft::SnapshotMeta& meta) {
  Result<std::unique_ptr<SnapshotReader>> reader = store.Read(meta);
  if (!reader.ok()) return reader.status();
  std::string all;
  std::string chunk;
  while (true) {
    Result<bool> more = reader.value()->Next(chunk);
    if (!more.ok()) return more.status();
    if (!more.value()) return all;
    all += chunk;
  }
}

std::string PathOf(const raft::SnapshotMeta& meta) { return JoinPath(kDir, SnapshotName(meta)); }

TEST(SnapshotStore, RoundTripOfEveryShape) {
  MemoryFiles files;
  auto store = MustOpen(files);
  EXPECT_FALSE(store->Latest().has_value());
  uint64_t index = 1;
  for (const size_t size : {size_t{0}, size_t{1}, size_t{kSnapshotChunkBytes},
                            size_t{kSnapshotChunkBytes} + 1, size_t{3} * kSnapshotChunkBytes - 1}) {
    const std::string content = ContentOf(size, size);
    const raft::SnapshotMeta meta = MetaAt(index++, 2);
    ASSERT_TRUE(WriteSnapshot(*store, meta, content).ok());
    EXPECT_EQ(store->Latest(), meta);
    Result<std::string> read = ReadSnapshot(*store, meta);
    ASSERT_TRUE(read.ok()) << read.status().message();
    EXPECT_EQ(read.value(), content);
  }
  ASSERT_TRUE(store->Prune().ok());
  EXPECT_EQ(store->List(), (std::vector{MetaAt(5, 2), MetaAt(4, 2)}));
  EXPECT_EQ(files.List(kDir).value().size(), 2u);
  EXPECT_EQ(MustOpen(files)->List(), store->List());
  EXPECT_EQ(store->bytes(), files.UsedBytes());
}

TEST(SnapshotStore, WhatRepeatsIsPacked) {
  MemoryFiles files;
  auto store = MustOpen(files);
  std::string content;
  while (content.size() < 3 * kSnapshotChunkBytes)
    content += "session:" + ContentOf(content.size(), 1);
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(1, 1), content).ok());
  EXPECT_LT(store->bytes(), content.size() / 2);
  EXPECT_EQ(ReadSnapshot(*store, MetaAt(1, 1)).value(), content);
  const std::string noise = ContentOf(7, 2 * kSnapshotChunkBytes);
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(2, 1), noise).ok());
  EXPECT_GT(files.Contents(PathOf(MetaAt(2, 1))).size(), noise.size());
  EXPECT_LT(files.Contents(PathOf(MetaAt(2, 1))).size(), noise.size() + 200);
}

TEST(SnapshotStore, FilesOfVersion2AreRead) {
  MemoryFiles files;
  auto store = MustOpen(files);
  const std::string noise =
      ContentOf(3, 300000);  // noise cannot be packed, so the file looks as in version 2
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(2, 1), noise).ok());
  const std::string path = PathOf(MetaAt(2, 1));
  std::string header =
      files.Contents(path).substr(0, EncodeSnapshotHeader({kTestCluster, MetaAt(2, 1)}).size() - 4);
  header[8] = 2;
  PutU32(header, Crc32c(0, header));
  files.PutAt(path, 0, header);
  EXPECT_EQ(ReadSnapshot(*MustOpen(files), MetaAt(2, 1)).value(), noise);
}

TEST(SnapshotStore, APackedChunkThatIsNoneIsRefused) {
  std::string room;
  std::string content;
  const std::string text(1000, 'x');
  const WrittenChunk chunk = EncodeChunk(0, text, room);
  ASSERT_EQ(chunk.bytes.data(), room.data()) << "it is packed";
  const std::string packed(chunk.bytes);
  ASSERT_TRUE(UnpackChunk(packed, content));
  EXPECT_EQ(content, text);
  const std::string block = packed.substr(4);
  const auto with_length = [&](uint32_t length) {
    std::string bytes;
    PutU32(bytes, length);
    return bytes + block;
  };
  EXPECT_FALSE(UnpackChunk("", content));
  EXPECT_FALSE(UnpackChunk("abc", content));
  EXPECT_FALSE(UnpackChunk(with_length(0), content));
  EXPECT_FALSE(UnpackChunk(with_length(999), content));
  EXPECT_FALSE(UnpackChunk(with_length(1001), content));
  EXPECT_FALSE(UnpackChunk(with_length(kMaxSnapshotChunkBytes + 1), content));
  EXPECT_FALSE(UnpackChunk(with_length(UINT32_MAX), content));
  for (size_t cut = 0; cut < packed.size(); ++cut) {
    EXPECT_FALSE(UnpackChunk(std::string_view(packed).substr(0, cut), content)) << cut;
  }
}

// A large file is removed piece by piece. A crash in between leaves nothing that counts.
TEST(SnapshotStore, AnOldOneIsRemovedInShortSteps) {
  MemoryFiles files;
  auto store = MustOpen(files);
  const std::string noise = ContentOf(1, kSnapshotChunkBytes);
  Result<std::unique_ptr<SnapshotWriter>> writer = store->Create(MetaAt(1, 1));
  ASSERT_TRUE(writer.ok());
  for (uint64_t bytes = 0; bytes < 2 * kSnapshotRemoveBytes; bytes += noise.size()) {
    ASSERT_TRUE(writer.value()->Add(noise).ok());
  }
  ASSERT_TRUE(writer.value()->Finish().ok());
  writer.value().reset();
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(2, 1), "second").ok());
  EXPECT_FALSE(store->PruneSome().value()) << "two are kept";
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(3, 1), "third").ok());
  int steps = 0;
  for (bool more = true; more; ++steps) {
    const uint64_t before = files.UsedBytes();
    const Result<bool> pruned = store->PruneSome();
    ASSERT_TRUE(pruned.ok()) << pruned.status().message();
    more = pruned.value();
    EXPECT_LE(before - files.UsedBytes(), kSnapshotRemoveBytes);
    EXPECT_EQ(store->List(), (std::vector{MetaAt(3, 1), MetaAt(2, 1)}));
    MemoryFiles restarted;
    restarted.Restore(*files.Save());
    EXPECT_EQ(MustOpen(restarted)->List(), store->List());
    EXPECT_EQ(restarted.List(kDir).value().size(), 2U);
  }
  EXPECT_EQ(steps, 5) << "removed, cut twice, closed, nothing left";
  EXPECT_EQ(files.List(kDir).value().size(), 2U);
}

TEST(SnapshotStore, AnOldOneStaysWholeForItsReader) {
  MemoryFiles files;
  auto store = MustOpen(files);
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(1, 1), "first").ok());
  const std::string path = JoinPath(kDir, SnapshotName(MetaAt(1, 1)));
  files.Resize(path, 2 * kSnapshotRemoveBytes);
  const auto reader = files.Open(path, OpenMode::kRead).value();
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(2, 1), "second").ok());
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(3, 1), "third").ok());
  ASSERT_TRUE(store->Prune().ok());
  EXPECT_FALSE(files.Exists(path).value());
  EXPECT_EQ(reader->Size().value(), 2 * kSnapshotRemoveBytes);
}

TEST(SnapshotStore, ASparedOneStaysUntilTheDiskIsFull) {
  MemoryFiles files;
  auto store = MustOpen(files);
  store->Spare({Index(1)});
  for (uint64_t index = 1; index <= 4; ++index)
    ASSERT_TRUE(WriteSnapshot(*store, MetaAt(index, 1), "content").ok());
  ASSERT_TRUE(store->Prune().ok());
  EXPECT_EQ(store->List(), (std::vector{MetaAt(4, 1), MetaAt(3, 1), MetaAt(1, 1)}));
  ASSERT_TRUE(store->TendRoom(UINT64_MAX).ok());
  EXPECT_EQ(store->List(), (std::vector{MetaAt(4, 1)}));
}

TEST(SnapshotStore, Scenario53CrashAtEveryStepLeavesTheOldOrTheNewOne) {
  const std::string content = ContentOf(1, 300000);
  for (const CrashMode mode : {CrashMode::kDropUnsynced, CrashMode::kKeepUnsynced,
                               CrashMode::kRandomSectors, CrashMode::kProcess}) {
    for (uint64_t stop = 1; stop < 20; ++stop) {
      for (uint64_t seed = 1; seed <= 5; ++seed) {
        MemoryFiles files;
        ASSERT_TRUE(WriteSnapshot(*MustOpen(files), MetaAt(5, 1), "old").ok());
        files.StopAtChange(stop);
        bool finished = false;
        {
          Result<std::unique_ptr<SnapshotStore>> store =
              SnapshotStore::Open(files, kDir, kTestCluster);
          finished = store.ok() && WriteSnapshot(*store.value(), MetaAt(9, 1), content).ok();
        }
        Rng rng(seed);
        files.Crash(rng, mode);
        auto store = MustOpen(files);
        ASSERT_NE(store, nullptr);
        const raft::SnapshotMeta latest = store->Latest().value();
        ASSERT_TRUE(!finished || latest == MetaAt(9, 1));
        const Result<std::string> read = ReadSnapshot(*store, latest);
        ASSERT_TRUE(read.ok()) << read.status().message();
        EXPECT_EQ(read.value(), latest == MetaAt(9, 1) ? content : "old");
        EXPECT_EQ(store->note(), "");
        const std::vector<std::string> names = files.List(kDir).value();
        for (const std::string& name : names) {
          EXPECT_FALSE(name.ends_with(".tmp"));
        }
      }
    }
  }
}

TEST(SnapshotStore, Scenario59And71EveryFlippedByteIsFound) {
  MemoryFiles files;
  const raft::SnapshotMeta meta = MetaAt(9, 3);
  ASSERT_TRUE(WriteSnapshot(*MustOpen(files), meta, ContentOf(2, 700)).ok());
  const auto image = files.Save();
  const uint64_t size = files.UsedBytes();
  for (uint64_t offset = 0; offset < size; ++offset) {
    files.Restore(*image);
    files.Corrupt(PathOf(meta), offset, static_cast<uint8_t>(1u << (offset % 8)));
    auto store = MustOpen(files);
    const Status s = store->Verify(meta);
    ASSERT_EQ(s.code(), StatusCode::kCorrupt) << offset;
    EXPECT_NE(s.message().find("offset"), std::string::npos);
  }
  for (uint64_t cut = 0; cut < size; cut += 13) {
    files.Restore(*image);
    files.Resize(PathOf(meta), cut);
    EXPECT_EQ(MustOpen(files)->Verify(meta).code(), StatusCode::kCorrupt);
  }
}

TEST(SnapshotStore, Scenario71AnOlderOneServesOnlyWhileTheLogReachesBackToIt) {
  MemoryFiles files;
  auto store = MustOpen(files);
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(10, 1), ContentOf(1, 1000)).ok());
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(20, 1), ContentOf(2, 1000)).ok());
  std::string note;
  const auto verdict = [&](uint64_t log_base) {
    const auto chosen = store->ChooseForRecovery(&note).value();
    return store->CheckChoice(chosen, Index(log_base), note).code();
  };
  EXPECT_EQ(store->ChooseForRecovery(&note).value(), MetaAt(20, 1));
  EXPECT_EQ(verdict(20), StatusCode::kOk);
  files.Corrupt(PathOf(MetaAt(20, 1)), 500);
  EXPECT_EQ(store->ChooseForRecovery(&note).value(), MetaAt(10, 1));
  EXPECT_NE(note.find("offset"), std::string::npos);
  EXPECT_EQ(verdict(10), StatusCode::kOk);
  EXPECT_EQ(verdict(20), StatusCode::kCorrupt);
  files.Corrupt(PathOf(MetaAt(10, 1)), 500);
  EXPECT_EQ(store->ChooseForRecovery(&note).value(), std::nullopt);
  EXPECT_EQ(verdict(10), StatusCode::kCorrupt);
  EXPECT_EQ(verdict(0), StatusCode::kOk) << "the log has everything";
}

// A snapshot is loaded while it is verified. After a damaged one, the sink starts anew with the
// next.
TEST(SnapshotStore, Scenario71WhatIsChosenWasGivenToTheSink) {
  MemoryFiles files;
  auto store = MustOpen(files);
  const std::string older = ContentOf(1, 2 * kSnapshotChunkBytes + 7);
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(10, 1), older).ok());
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(20, 1), ContentOf(2, 3 * kSnapshotChunkBytes)).ok());
  std::string loaded;
  int begun = 0;
  SnapshotSink sink;
  sink.begin = [&] {
    loaded.clear();
    ++begun;
  };
  sink.chunk = [&](std::string_view chunk) {
    loaded += chunk;
    return Status::Ok();
  };
  files.Corrupt(PathOf(MetaAt(20, 1)), 2 * kSnapshotChunkBytes + 500);
  std::string note;
  EXPECT_EQ(store->ChooseForRecovery(&note, sink).value(), MetaAt(10, 1));
  EXPECT_EQ(begun, 2);
  EXPECT_EQ(loaded, older);
  // An error of the sink is no damage of the file, so an older file would not help.
  sink.chunk = [](std::string_view) { return Status(StatusCode::kCorrupt, "not for me"); };
  const auto refused = store->ChooseForRecovery(&note, sink);
  EXPECT_EQ(refused.status().message(), "not for me");
}

TEST(SnapshotStore, TheSinkGetsAllChunksInOrderAcrossBatches) {
  for (const size_t chunks : {7, 8, 9, 16, 17}) {
    MemoryFiles files;
    auto store = MustOpen(files);
    const std::string content = ContentOf(chunks, chunks * kSnapshotChunkBytes);
    ASSERT_TRUE(WriteSnapshot(*store, MetaAt(10, 1), content).ok());
    std::string loaded;
    std::string note;
    const auto add = [&](std::string_view chunk) {
      loaded += chunk;
      return Status::Ok();
    };
    EXPECT_EQ(store->ChooseForRecovery(&note, {.begin = {}, .chunk = add}).value(), MetaAt(10, 1));
    EXPECT_TRUE(loaded == content) << chunks;
  }
}

TEST(SnapshotStore, Scenario61FailedWritesLeaveNothingVisible) {
  for (const Operation operation :
       {Operation::kWrite, Operation::kSync, Operation::kRename, Operation::kOpen}) {
    MemoryFiles files;
    auto store = MustOpen(files);
    files.FailNth(operation, 1, FaultKind::kNoSpace);
    EXPECT_EQ(WriteSnapshot(*store, MetaAt(5, 1), "x").code(), StatusCode::kNoSpace);
    EXPECT_FALSE(store->Latest().has_value());
    EXPECT_TRUE(files.List(kDir).value().empty());
    EXPECT_TRUE(WriteSnapshot(*store, MetaAt(5, 1), "x").ok()) << "retried with space";
  }
}

TEST(SnapshotStore, Scenario56And59TransferInPieces) {
  MemoryFiles sender_files;
  auto sender = MustOpen(sender_files);
  const raft::SnapshotMeta meta = MetaAt(9, 3);
  const std::string content = ContentOf(7, 600000);
  ASSERT_TRUE(WriteSnapshot(*sender, meta, content).ok());
  const uint64_t size = sender->FileBytes(meta).value();
  const auto piece = [&](uint64_t offset) {
    std::string bytes;
    EXPECT_TRUE(sender->ReadRaw(meta, offset, 100000, bytes).ok());
    return bytes;
  };
  MemoryFiles files;
  auto store = MustOpen(files);
  auto receiver = store->Receive(meta).value();
  EXPECT_EQ(receiver->WriteRaw(100000, piece(100000)).code(), StatusCode::kInvalid) << "a gap";
  while (receiver->received() < size) {
    const uint64_t at = receiver->received();
    ASSERT_TRUE(receiver->WriteRaw(at, piece(at)).ok());
    ASSERT_TRUE(receiver->WriteRaw(at, piece(at)).ok()) << "repeated";
    ASSERT_TRUE(receiver->WriteRaw(at / 2, piece(at / 2)).ok()) << "overlapping";
  }
  ASSERT_TRUE(receiver->Finish().ok());
  EXPECT_EQ(files.Contents(PathOf(meta)), sender_files.Contents(PathOf(meta)));
  EXPECT_EQ(store->Latest(), meta);
  EXPECT_EQ(ReadSnapshot(*store, meta).value(), content);

  // A file that is damaged, incomplete or not the announced one is refused and removed.
  for (int kind = 0; kind < 3; ++kind) {
    MemoryFiles other;
    auto target = MustOpen(other);
    auto bad = target->Receive(kind == 2 ? MetaAt(9, 4) : meta).value();
    std::string bytes = sender_files.Contents(PathOf(meta));
    if (kind == 0) bytes[300000] = static_cast<char>(bytes[300000] ^ 1);
    if (kind == 1) bytes.resize(bytes.size() - 1);
    ASSERT_TRUE(bad->WriteRaw(0, bytes).ok());
    EXPECT_EQ(bad->Finish().code(), StatusCode::kCorrupt);
    bad.reset();
    EXPECT_TRUE(other.List(kDir).value().empty());
    EXPECT_FALSE(target->Latest().has_value());
  }
}

TEST(SnapshotStore, AnotherClustersFileIsRefused) {
  MemoryFiles files;
  ASSERT_TRUE(WriteSnapshot(*MustOpen(files), MetaAt(1, 1), "x").ok());
  EXPECT_EQ(SnapshotStore::Open(files, kDir, 1).status().code(), StatusCode::kInvalid);
}

TEST(SnapshotStore, FuzzedFilesAreReadWithoutHarm) {
  MemoryFiles files;
  const raft::SnapshotMeta meta = MetaAt(9, 3);
  ASSERT_TRUE(WriteSnapshot(*MustOpen(files), meta, ContentOf(2, 2000)).ok());
  const std::string good = files.Contents(PathOf(meta));
  for (uint64_t seed = 1; seed <= 2000; ++seed) {
    Rng rng(seed);
    std::string bytes = good;
    for (uint64_t n = rng.Below(6); n > 0; --n) {
      bytes[rng.Below(bytes.size())] = static_cast<char>(rng.Next());
    }
    if (rng.OneIn(1, 3)) bytes.resize(rng.Below(bytes.size() + 1));
    files.Put(PathOf(meta), bytes);
    auto store = MustOpen(files);
    ASSERT_NE(store, nullptr);
    EXPECT_EQ(store->Verify(meta).ok(), bytes == good);
  }
}

// ---- little room --------------------------------------------------------------------------------

TEST(SnapshotStore, AnOlderOneGoesWhenRoomIsShort) {
  MemoryFiles files;
  auto store = MustOpen(files);
  for (const uint64_t index : {10, 20}) {
    ASSERT_TRUE(WriteSnapshot(*store, MetaAt(index, 1), ContentOf(index, 300'000)).ok());
  }
  files.SetCapacity(files.UsedBytes() + 100'000);
  EXPECT_EQ(store->TendRoom(50'000).value().free, 100'000u) << "enough";
  EXPECT_EQ(store->List().size(), 2u);
  const SnapshotStore::Room room = store->TendRoom(200'000).value();
  EXPECT_GT(room.free, 390'000u);
  EXPECT_GT(room.newest, 300'000u);
  ASSERT_EQ(store->List().size(), 1u);
  EXPECT_EQ(store->Latest()->index, Index(20));
}

TEST(SnapshotStore, ALargeOneIsVerifiedInStepsAndANewerOneFromItsBeginning) {
  MemoryFiles files;
  auto store = MustOpen(files);
  const std::string large(size_t{70} << 20, 'x');
  for (const uint64_t index : {10, 20})
    ASSERT_TRUE(WriteSnapshot(*store, MetaAt(index, 1), large).ok());
  EXPECT_TRUE(store->TendRoom(UINT64_MAX).value().is_growing);
  ASSERT_TRUE(WriteSnapshot(*store, MetaAt(30, 1), large).ok());
  EXPECT_TRUE(store->TendRoom(UINT64_MAX).value().is_growing);
  EXPECT_GT(store->List().size(), 1U);
  EXPECT_FALSE(store->TendRoom(UINT64_MAX).value().is_growing);
  EXPECT_EQ(store->List(), std::vector{MetaAt(30, 1)});
}

TEST(SnapshotStore, AnOlderOneStaysWhenTheNewestIsDamaged) {
  MemoryFiles files;
  auto store = MustOpen(files);
  for (const uint64_t index : {10, 20}) {
    ASSERT_TRUE(WriteSnapshot(*store, MetaAt(index, 1), ContentOf(index, 300'000)).ok());
  }
  files.Corrupt(PathOf(MetaAt(20, 1)), 150'000, 1);
  ASSERT_TRUE(store->TendRoom(UINT64_MAX).ok());
  EXPECT_EQ(store->List().size(), 2u);
}

TEST(SnapshotStore, IsNotWrittenIntoTheRoomOfTheLog) {
  MemoryFiles files;
  auto store = MustOpen(files);
  files.SetCapacity(files.UsedBytes() + 1'000'000);
  store->LeaveFree(500'000, 0);
  const Status status = WriteSnapshot(*store, MetaAt(10, 1), ContentOf(1, 900'000));
  EXPECT_EQ(status.code(), StatusCode::kNoSpace);
  EXPECT_EQ(store->TendRoom(0).value().free, 1'000'000u) << "the part that was written is gone";
  EXPECT_TRUE(WriteSnapshot(*store, MetaAt(10, 1), ContentOf(1, 400'000)).ok());
}

TEST(SnapshotStore, TakesTheRoomOfTheFallbackIfTheNewestIsIntact) {
  for (const bool is_intact : {true, false}) {
    MemoryFiles files;
    auto store = MustOpen(files);
    for (const uint64_t index : {10, 20}) {
      ASSERT_TRUE(WriteSnapshot(*store, MetaAt(index, 1), ContentOf(index, 900'000)).ok());
    }
    if (!is_intact) files.Corrupt(PathOf(MetaAt(20, 1)), 150'000, 1);
    files.SetCapacity(files.UsedBytes() + 1'000'000);
    store->LeaveFree(500'000, 0);
    EXPECT_EQ(WriteSnapshot(*store, MetaAt(30, 1), ContentOf(30, 900'000)).ok(), is_intact);
    EXPECT_EQ(store->List(), is_intact ? (std::vector{MetaAt(30, 1), MetaAt(20, 1)})
                                       : (std::vector{MetaAt(20, 1), MetaAt(10, 1)}));
  }
}

}  // namespace
}  // namespace kvorum::disk
