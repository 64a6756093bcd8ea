// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/coding.h"
#include "base/rng.h"
#include "store/command/opcode.h"
#include "store/keyspace/recent_changes.h"
#include "store/keyspace/snapshot_format.h"
#include "tests/store/fixture.h"
#include "tests/store/random_words.h"

namespace kvorum::store {
namespace {

// A snapshot must load into the state at the cut, whatever was written meanwhile.
TEST(Snapshot, IsTheStateAtTheCutUnderConcurrentWrites) {
  int flushed = 0;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    Rng rng(seed);
    Store store;
    const uint64_t keys = seed % 3 == 0 ? 2000 : 60;
    const auto write = [&](int times) {
      for (; times > 0; --times) {
        if (rng.OneIn(1, 20)) store.Advance(rng.Between(0, 100));
        store.SetDatabase(static_cast<uint8_t>(rng.OneIn(3, 4) ? 0 : rng.Below(3)));
        store.Run(RandomWriteOfAnyType(rng, keys));
      }
    };
    write(static_cast<int>(rng.Below(600)));
    Machine& machine = store.machine();
    for (int round = 0; round < 3; ++round) {
      const uint64_t digest = machine.Digest();
      const Index cut = machine.applied();
      machine.BeginSnapshot();
      EXPECT_TRUE(machine.snapshot_running());
      std::string stream;
      const size_t budget = rng.Below(2000) + 1;
      while (machine.SnapshotStep(budget, stream)) {
        write(static_cast<int>(rng.Below(5)));
        if (rng.OneIn(1, 30)) {
          store.Run({rng.OneIn(1, 2) ? "FLUSHALL" : "FLUSHDB"});
          ++flushed;
        }
        if (rng.OneIn(1, 30)) store.Run({"SWAPDB", "0", "1"});
        machine.Housekeep(rng.Below(50));
      }
      EXPECT_FALSE(machine.snapshot_running());
      Machine loaded;
      const Status status = Load(loaded, stream, cut, rng.Below(300) + 1);
      ASSERT_TRUE(status.ok()) << status.message();
      ASSERT_EQ(loaded.Digest(), digest) << "seed " << seed << " round " << round;
      EXPECT_EQ(loaded.applied(), cut);
      write(20);
    }
  }
  EXPECT_GT(flushed, 10);
}

TEST(Snapshot, AbortedOnesLeaveNoTrace) {
  Rng rng(5);
  Store store;
  Machine& machine = store.machine();
  for (int round = 0; round < 200; ++round) {
    for (int i = 0; i < 10; ++i) store.Run(RandomWriteOfAnyType(rng, 100));
    machine.BeginSnapshot();
    std::string ignored;
    for (uint64_t steps = rng.Below(4); steps > 0 && machine.snapshot_running(); --steps) {
      machine.SnapshotStep(200, ignored);
      store.Run(RandomWriteOfAnyType(rng, 100));
    }
    machine.AbortSnapshot();
    while (machine.Housekeep(1000)) {
    }
  }
  const uint64_t digest = machine.Digest();
  Machine loaded;
  ASSERT_TRUE(Load(loaded, TakeSnapshot(machine), machine.applied()).ok());
  EXPECT_EQ(loaded.Digest(), digest);
}

TEST(Snapshot, EpochsMayWrap) {
  Machine machine;
  EnvelopeWriter writer;
  const std::vector<std::string_view> argv = {"SET", "k", "v"};
  writer.Add(Opcode::kSet, 0, nullptr, argv);
  machine.Apply(Index(1), writer.Finish(1, 1), nullptr);
  for (int i = 0; i < 140000; ++i) {
    machine.BeginSnapshot();
    machine.AbortSnapshot();
    if (i % 20000 == 0 || i == 511 || i == 1024 || i == 1538) {
      Machine loaded;
      ASSERT_TRUE(Load(loaded, TakeSnapshot(machine), Index(1)).ok());
      ASSERT_EQ(loaded.KeyCount(0), 1U) << i;
    }
  }
}

TEST(Snapshot, ReplacesTheStateAndGoesOn) {
  Store store;
  store.Run({"SET", "a", "1"});
  const std::string stream = TakeSnapshot(store.machine());
  Machine other;
  EnvelopeWriter writer;
  const std::vector<std::string_view> argv = {"SET", "b", "2"};
  writer.Add(Opcode::kSet, 3, nullptr, argv);
  other.Apply(Index(1), writer.Finish(1, 1), nullptr);
  other.BeginSnapshot();
  ASSERT_TRUE(Load(other, stream, Index(40)).ok());
  EXPECT_FALSE(other.snapshot_running());
  EXPECT_EQ(other.KeyCount(0), 1U);
  EXPECT_EQ(other.KeyCount(3), 0U);
  EXPECT_EQ(other.Digest(), store.machine().Digest());
  EXPECT_EQ(other.log_time(), store.now());
  other.ApplyNoop(Index(41));
  while (other.Housekeep(1)) {
  }
  EXPECT_EQ(TakeSnapshot(other), stream);
}

// A database that is empty is there on one replica, and not on one that has loaded a snapshot.
TEST(Snapshot, FlushingAnEmptyDatabaseChangesNothing) {
  for (const char* flush : {"FLUSHALL", "FLUSHDB"}) {
    Store store;
    store.Run({"SET", "k", "v"});
    store.Run({"DEL", "k"});
    store.Reload();
    store.Run({flush});  // the store compares its two machines at its end
  }
}

TEST(Snapshot, ABudgetIsKeptButForOneRecord) {
  Store store;
  for (int i = 0; i < 500; ++i) store.Run({"SET", std::to_string(i), std::string(100, 'x')});
  store.machine().BeginSnapshot();
  std::string out;
  int steps = 0;
  for (bool more = true; more; ++steps) {
    out.clear();
    more = store.machine().SnapshotStep(1000, out);
    // The first step also contains the recent changes.
    EXPECT_LE(out.size(), 1000U + 120U + (steps == 0 ? 10 * RecentChanges::kRemembered : 0));
  }
  EXPECT_GT(steps, 50);
}

std::string RandomBytes(Rng& rng, size_t size) {
  std::string bytes;
  while (bytes.size() < size) PutFixed(bytes, rng.Next());
  bytes.resize(size);
  return bytes;
}

TEST(Snapshot, LargeStringsAreWrittenInPiecesAsTheyWereAtTheCut) {
  constexpr size_t kBudget = 20'000;
  const std::vector<Words> writes = {
      {"SETRANGE", "", "99000", "x"}, {"APPEND", "", "x"},  {"DEL", ""},
      {"EXPIRE", "", "100"},          {"SET", "", "small"}, {"RENAME", "", "other"}};
  for (uint64_t seed = 0; seed < 100; ++seed) {
    Rng rng(seed);
    Store store;
    // The hash tag puts all keys into one page.
    const auto key = [](uint64_t number) { return "{t}" + std::to_string(number); };
    for (uint64_t i = 0; i < 4; ++i)
      store.Run({"SET", key(i), RandomBytes(rng, 100'000 * (i + 1))});
    store.Run({"SET", key(4), "small"});
    for (int i = 0; i < 50; ++i) store.Run({"RPUSH", key(5), RandomBytes(rng, 1000)});
    Machine& machine = store.machine();
    const uint64_t digest = machine.Digest();
    const Index cut = machine.applied();
    machine.BeginSnapshot();
    std::string stream;
    for (size_t before = 0; machine.SnapshotStep(kBudget, stream); before = stream.size()) {
      ASSERT_LT(stream.size() - before, 2 * kBudget) << "seed " << seed;
      Words write = writes[rng.Below(writes.size())];
      write[1] = key(rng.Below(6));
      if (rng.OneIn(1, 3)) store.Run(write);
      if (rng.OneIn(1, 100)) store.Run({"FLUSHALL"});
      machine.Housekeep(100);
      if (!rng.OneIn(1, 300)) continue;
      machine.AbortSnapshot();
      stream.clear();
      break;
    }
    Machine loaded;
    if (!stream.empty()) {
      ASSERT_TRUE(Load(loaded, stream, cut).ok()) << "seed " << seed;
      ASSERT_EQ(loaded.Digest(), digest) << "seed " << seed;
    }
    ASSERT_TRUE(Load(loaded, TakeSnapshot(machine), machine.applied()).ok()) << "seed " << seed;
    ASSERT_EQ(loaded.Digest(), machine.Digest()) << "seed " << seed;
  }
}

TEST(Snapshot, AVeryLargeStringIsSavedAndLoadedInPieces) {
  constexpr size_t kSize = size_t{18} << 20;
  Rng rng(1);
  Store store;
  store.Run({"SET", "large", RandomBytes(rng, kSize), "EX", "100"});
  store.Run({"MSET", "a", "1", "b", "2", "c", "3"});
  const uint64_t digest = store.machine().Digest();
  store.machine().BeginSnapshot();
  std::string stream;
  while (store.machine().SnapshotStep(100'000, stream))
    store.Run({"SETRANGE", "large", "9000000", "x"});
  for (const size_t piece : {size_t{7777}, kSize - 1000, 2 * kSize}) {
    Machine loaded;
    ASSERT_TRUE(Load(loaded, stream, store.machine().applied(), piece).ok()) << piece;
    EXPECT_EQ(loaded.Digest(), digest) << piece;
  }
  const std::string_view cut_short = std::string_view(stream).substr(0, kSize - 1000);
  Machine machine;
  EXPECT_EQ(Load(machine, cut_short, Index(1)).code(), StatusCode::kCorrupt);
  Machine strict({.max_string_bytes = kSize - 1});
  EXPECT_EQ(Load(strict, stream, Index(1)).code(), StatusCode::kCorrupt);
}

// These bytes are on disks: they may never change.
TEST(Snapshot, GoldenBytes) {
  Machine machine;
  EnvelopeWriter writer;
  writer.Add(Opcode::kSet, 2, nullptr,
             std::vector<std::string_view>{"SET", "k", "v", "PXAT", "256"});
  machine.Apply(Index(1), writer.Finish(5, 1), nullptr);
  const unsigned char expected[] = {
      // header
      1, 17, 3, 1, 5, '0', '.', '1', '.', '0', 5, 0, 0, 0, 0, 0, 0, 0, 16,
      // the key that was changed recently, behind a hash of all changes
      6, 19, 132, 229, 25, 219, 39, 241, 17, 60, 0, 1, 1, 115, 252, 161, 10, 172, 47, 203, 31,
      // no scripts
      7, 8, 0, 0, 0, 0, 0, 0, 0, 0,
      // record
      2, 15, 2, 1, 1, 1, 0, 1, 0, 0, 0, 0, 0, 0, 1, 'k', 'v',
      // end
      3, 1, 1};
  EXPECT_EQ(TakeSnapshot(machine), std::string(std::begin(expected), std::end(expected)));
}

TEST(Snapshot, HostileStreamsGiveAStatus) {
  Rng rng(6);
  Store store;
  for (int i = 0; i < 40; ++i) store.Run(RandomWriteOfAnyType(rng, 30));
  const std::string stream = TakeSnapshot(store.machine());
  Machine machine;
  const uint64_t empty = machine.Digest();
  for (size_t size = 0; size < stream.size(); ++size) {
    EXPECT_EQ(Load(machine, stream.substr(0, size), Index(1)).code(), StatusCode::kCorrupt);
  }
  EXPECT_EQ(Load(machine, stream + "x", Index(1)).code(), StatusCode::kCorrupt);
  EXPECT_EQ(Load(machine, stream + stream, Index(1)).code(), StatusCode::kCorrupt);
  int refused = 0;
  for (int round = 0; round < 2000; ++round) {
    std::string bytes = stream;
    for (uint64_t flips = rng.Below(3) + 1; flips > 0; --flips) {
      bytes[rng.Below(bytes.size())] = static_cast<char>(rng.Below(256));
    }
    Machine victim;
    refused += Load(victim, bytes, Index(1), rng.Below(100) + 1).ok() ? 0 : 1;
  }
  EXPECT_GT(refused, 500);
  EXPECT_EQ(machine.Digest(), empty);
  // A false length of some gigabytes is refused before memory is allocated for it.
  std::string huge;
  AppendSnapshotHeader(huge, {1, 16});
  huge += "\x02\xff\xff\xff\xff\xff\x0f";
  EXPECT_EQ(Load(machine, huge, Index(1)).code(), StatusCode::kCorrupt);
}

}  // namespace
}  // namespace kvorum::store
