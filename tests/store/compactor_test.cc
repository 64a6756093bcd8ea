// SPDX-License-Identifier: Apache-2.0
//
// Blocks move without any change of the state, and the heap shrinks with the data.
#include "store/keyspace/compactor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/rng.h"
#include "store/command/families.h"
#include "store/command/index.h"
#include "tests/store/fixture.h"
#include "tests/store/moving_slots.h"
#include "tests/store/random_words.h"

namespace kvorum::store {
namespace {

constexpr size_t kOneMegabyte = size_t{1} << 20;

void FinishHousekeeping(Machine& machine) {
  while (machine.Housekeep(1000)) {
  }
}

// The machine must have a short key.
const RecordHeap& HeapOf(const Machine& machine) {
  const Record* any = nullptr;
  machine.ForEachRecord([&](uint8_t, const Record& record) {
    if (record.BlockBytes() <= RecordHeap::kMostSlabBytes) any = &record;
  });
  return RecordHeap::Of(any);
}

size_t ResidentBytes(const RecordHeap& heap) {
  return (heap.pool().in_use() + heap.pool().warm()) * block_sizes::kSlabBytes;
}

Words RandomStreamWrite(Rng& rng) {
  const std::string key = "stream" + std::to_string(rng.Below(3));
  switch (rng.Below(6)) {
    case 0:
      return {"XGROUP", "CREATE", key, "g", "0", "MKSTREAM"};
    case 1:
      return {"XREADGROUP", "GROUP", "g", "c", "COUNT", "3", "CLAIM", "50", "STREAMS", key, ">"};
    case 2:
      return {"XADD", key, "IDMPAUTO", "producer", "*", "field", RandomValue(rng)};
    default:
      return {"XADD", key, "MAXLEN", "300", "*", "field", RandomValue(rng)};
  }
}

// Trees of three levels, whose nodes COPY shares, and fields with deadlines.
Words RandomLargeWrite(Rng& rng) {
  const std::vector<std::string> commands{"RPUSH", "SADD", "HSET", "ZADD"};
  const std::string& command = commands[rng.Below(commands.size())];
  const std::string key = command + std::to_string(rng.Below(2));
  if (rng.OneIn(1, 5)) return {"COPY", command + "0", command + "1", "REPLACE"};
  if (rng.OneIn(1, 5)) {
    return {"HSETEX", "HSET0",          "PX", std::to_string(rng.Between(1, 2000)), "FIELDS",
            "1",      RandomValue(rng), "v"};
  }
  Words words{command, key};
  for (int i = 0; i < 60; ++i) words.push_back(std::to_string(rng.Next()));
  for (size_t i = 3; i < words.size(); i += 2) words[i].resize(100 + rng.Below(400), 'x');
  return words;
}

Words RandomWriteOfAnySize(Rng& rng) {
  const uint64_t kind = rng.Below(12);
  if (kind == 0) return RandomLargeWrite(rng);
  if (kind == 1) return {"SET", RandomKey(rng, 200), std::string(rng.Below(40'000), 'v')};
  if (kind < 4) return RandomStreamWrite(rng);
  // Without flushes, so that the trees grow.
  for (;;) {
    Words words = RandomWriteOfAnyType(rng, 200);
    if (!words[0].starts_with("FLUSH")) return words;
  }
}

TEST(Compactor, MovesChangeNoReplySnapshotOrNotification) {
  for (uint64_t seed = 0; seed < 2; ++seed) {
    Rng rng(seed);
    Store moved;
    Store still;
    std::string stream;
    uint64_t digest_at_cut = 0;
    for (Store* const store : {&moved, &still}) store->machine().changes().Listen(true, false);
    for (int step = 0; step < 1200; ++step) {
      const Words words = RandomWriteOfAnySize(rng);
      const int64_t ms = rng.Between(0, 5);
      moved.Advance(ms);
      still.Advance(ms);
      ASSERT_EQ(moved.Bytes(words), still.Bytes(words)) << seed << " " << step << " " << words[0];
      Machine& machine = moved.machine();
      machine.MoveEverything();
      machine.Housekeep(rng.Below(20));
      ASSERT_EQ(machine.changes().Take().size(), still.machine().changes().Take().size());
      if (step % 300 == 100 && !machine.snapshot_running()) {
        digest_at_cut = machine.Digest();
        stream.clear();
        machine.BeginSnapshot();
      }
      if (!machine.snapshot_running() || machine.SnapshotStep(8000, stream)) continue;
      Machine loaded;
      ASSERT_TRUE(Load(loaded, stream, Index(1)).ok());
      ASSERT_EQ(loaded.Digest(), digest_at_cut);
    }
    EXPECT_GT(moved.machine().stats().compacted_bytes.Get(), 10 * moved.machine().MemoryBytes());
    EXPECT_GT(moved.machine().stats().snapshots.Get(), 1U);
    EXPECT_EQ(moved.machine().Digest(), still.machine().Digest());
  }
}

// A block that no pass finds would keep its old slab beside the new one of its size.
TEST(Compactor, OnePassFindsEveryBlock) {
  Rng rng(3);
  Store store;
  for (int step = 0; step < 600; ++step) store.Bytes(RandomWriteOfAnySize(rng));
  for (int i = 0; i < 100; ++i) store.Bytes({"SET", "{one}" + std::to_string(i), "v", "EX", "99"});
  Machine& machine = store.machine();
  // The first pass ends all sharing.
  for (int pass = 0; pass < 2; ++pass) {
    FinishHousekeeping(machine);
    const RecordHeap& heap = HeapOf(machine);
    machine.MoveEverything();
    while (machine.compacts()) machine.Housekeep(0);
    if (pass == 1) {
      EXPECT_EQ(heap.SurplusSlabs(), 0U);
    }
  }
}

TEST(Compactor, SlotsMoveWhileBothShardsCompact) {
  constexpr SlotRange kRange{0, 9000};
  Rng rng(4);
  MovingSlots move(kRange, {16000, 16383});
  for (int step = 0; step < 400; ++step) move.source.Bytes(RandomWriteOfAnySize(rng));
  move.Begin();
  for (int step = 0; step < 300; ++step) {
    move.source.Bytes(rng.OneIn(1, 4) ? RandomLargeWrite(rng) : RandomStreamWrite(rng));
    move.keys().Walk(2000);
    move.keys().QueueStaleKeys();
    move.Send();
    for (Store* const store : {&move.source, &move.target}) {
      store->machine().MoveEverything();
      store->machine().Housekeep(5);
    }
  }
  const auto content = ContentIn(move.source.machine(), kRange);
  move.Close();
  move.Give();
  move.Adopt();
  FinishHousekeeping(move.target.machine());
  EXPECT_GT(move.target.machine().stats().compacted_bytes.Get(), 0U);
  EXPECT_TRUE(ContentIn(move.target.machine(), kRange) == content);
  // The source removes the slots that it has given away.
  Machine& source = move.source.machine();
  while (source.group().sweeps()) move.source.Pulse();
  const uint64_t digest = source.Digest();
  FinishHousekeeping(source);
  source.MoveEverything();
  FinishHousekeeping(source);
  EXPECT_EQ(source.Digest(), digest);
}

// One machine that gets each command as an entry and one turn of housekeeping, as in a node.
class Ageing {
 public:
  void Run(const Words& words, UnixMs later = 1) {
    writer_.Add(StoreIndex().Find(words[0])->opcode, 0, nullptr,
                std::vector<std::string_view>(words.begin(), words.end()));
    Turn(later);
  }
  void Turn(UnixMs later = 1) {
    now_ += later;
    machine.TellTime(now_ * 1000);
    machine.Apply(machine.applied() + 1, writer_.Finish(now_, 1), nullptr);
    machine.Housekeep(100);
    std::string part;
    if (machine.snapshot_running()) machine.SnapshotStep(30'000, part);
  }
  void Rest() {
    while (machine.snapshot_running()) Turn();
    Turn(10'000);  // the longest pause of the compactor
    FinishHousekeeping(machine);
  }

  Machine machine;

 private:
  EnvelopeWriter writer_;
  UnixMs now_ = 1'000'000;
};

// Adds or removes one element. Collections have many of them, and strings one.
Words Element(uint64_t type, bool adds, const std::string& name, size_t bytes) {
  const std::string key = std::to_string(type) + ":" + name.substr(name.size() - 1);
  std::string value = name;
  value.resize(bytes, 'v');
  switch (type) {
    case 0:
      return adds ? Words{"SET", name, value} : Words{"DEL", name};
    case 1:
      return adds ? Words{"SET", name, value, "EX", "100000"} : Words{"PEXPIRE", name, "5"};
    case 2:
      return adds ? Words{"HSET", name, "field", value} : Words{"DEL", name};
    case 3:
      return adds ? Words{"HSET", key, name, value} : Words{"HDEL", key, name};
    case 4:
      return adds ? Words{"ZADD", key, "1", value} : Words{"ZREM", key, value};
    case 5:
      return adds ? Words{"SADD", key, value} : Words{"SREM", key, value};
    case 6:
      return adds ? Words{"RPUSH", key, value} : Words{"LREM", key, "1", value};
    default:
      return adds ? Words{"XADD", key, name, "field", value} : Words{"XDEL", key, name};
  }
}

// A pass must walk over all small keys, but each write frees only one block.
TEST(Compactor, APassKeepsUpWithLargeValuesAmongManySmallKeys) {
  constexpr size_t kPhaseBytes = 16 * kOneMegabyte;
  Rng rng(5);
  Ageing cache;
  cache.Run({"EVAL", "for i = 1, 200000 do redis.call('SET', i, '') end", "0"});
  std::vector<std::string> keys;
  for (const size_t bytes : {10'000, 14'000, 20'000, 28'000}) {
    std::vector<std::string> old = std::exchange(keys, {});
    const size_t count = kPhaseBytes / bytes;
    for (size_t i = 0, kept = old.size() / 8, all = old.size(); i < count; ++i) {
      while (old.size() > std::max(kept, all - all * (i + 1) / count)) {
        std::swap(old[rng.Below(old.size())], old.back());
        cache.Run({"DEL", old.back()}, /*later=*/0);
        old.pop_back();
      }
      keys.push_back(std::to_string(bytes) + ":" + std::to_string(i));
      cache.Run({"SET", keys.back(), std::string(bytes, 'v')}, /*later=*/0);
      ASSERT_LT(cache.machine.ReclaimableBytes(), 10 * kOneMegabyte) << bytes;
    }
  }
}

// Each phase replaces most of the elements by ones of another size. Without compaction, the few
// that stay would keep 12 MB for each phase.
TEST(Compactor, MemoryFollowsTheDataThroughAnyHistory) {
  constexpr size_t kPhaseBytes = 12 * kOneMegabyte;
  constexpr size_t kAllowedBytes = 6 * kOneMegabyte;  // whatever the size of the data
  for (uint64_t type = 0; type < 8; ++type) {
    Rng rng(type);
    Ageing cache;
    std::vector<Words> removals;
    uint64_t names = 1'000'000;
    const auto remove_one = [&] {
      std::swap(removals[rng.Below(removals.size())], removals.back());
      cache.Run(removals.back());
      removals.pop_back();
    };
    for (int phase = 0; phase < 3; ++phase) {
      const auto bytes = static_cast<size_t>(rng.Between(6000, 32768));
      const size_t count = kPhaseBytes / bytes;
      std::vector<Words> later;
      if (rng.OneIn(1, 2) && !cache.machine.snapshot_running()) cache.machine.BeginSnapshot();
      for (size_t i = 0, old = removals.size(); i < count; ++i) {
        while (removals.size() > old - old * (i + 1) / count) remove_one();
        const std::string name = std::to_string(++names);
        cache.Run(Element(type, true, name, bytes));
        if (!rng.OneIn(1, 8)) later.push_back(Element(type, false, name, bytes));
        if (cache.machine.snapshot_running()) continue;
        ASSERT_LT(cache.machine.ReclaimableBytes(), cache.machine.MemoryBytes() / 4 + kAllowedBytes)
            << type;
      }
      removals = std::move(later);
    }
    while (!removals.empty()) remove_one();
    cache.Turn(10);
    cache.Rest();
    EXPECT_LT(cache.machine.MemoryBytes(), kPhaseBytes) << type;
    EXPECT_LT(cache.machine.ReclaimableBytes(), kAllowedBytes) << type;
    EXPECT_GT(cache.machine.stats().compacted_bytes.Get(), 0U) << type;
  }
}

class SparseHeap : public testing::Test {
 protected:
  SparseHeap() {
    store_.Bytes({"EVAL",
                  "for i = 1, 4000 do redis.call('RPUSH', i, string.rep('v', 3000)) end "
                  "redis.call('SET', 'short', 'v')",
                  "0"});
  }
  // One key in ten stays.
  void Delete() {
    store_.Bytes(
        {"EVAL", "for i = 1, 4000 do if i % 10 > 0 then redis.call('DEL', i) end end", "0"});
  }
  Machine& machine() { return store_.machine(); }
  uint64_t Moved() { return machine().stats().compacted_bytes.Get(); }

  Store store_;
};

TEST_F(SparseHeap, APassHasShortStepsAndNeedsNoMemory) {
  Delete();
  const RecordHeap& heap = HeapOf(machine());
  const size_t before = ResidentBytes(heap);
  for (uint64_t moved = 0; machine().Housekeep(100); moved = Moved()) {
    ASSERT_LT(Moved() - moved, Compactor::kLeastVisits * 256 + 3 * 3100);
    ASSERT_LE(ResidentBytes(heap), before);
  }
  EXPECT_LT(ResidentBytes(heap), before / 2);
  EXPECT_LT(Moved(), machine().MemoryBytes());
}

TEST_F(SparseHeap, APassRestsBetweenItsStepsUnlessMemoryIsTight) {
  Delete();
  machine().TellTime(5'000'000);
  while (!machine().compacts()) ASSERT_TRUE(machine().Housekeep(100));
  EXPECT_EQ(machine().HousekeepAt(), 5'000'000 + Compactor::kRestUs);
  machine().SetLocalLimits({.is_tight = true});
  machine().Housekeep(100);
  EXPECT_EQ(machine().HousekeepAt(), 5'000'000);
  FinishHousekeeping(machine());
  EXPECT_EQ(machine().HousekeepAt(), std::nullopt);
}

TEST_F(SparseHeap, WhatASnapshotHoldsIsReclaimedAfterIt) {
  machine().BeginSnapshot();
  Delete();
  FinishHousekeeping(machine());
  const RecordHeap& heap = HeapOf(machine());
  const size_t held = ResidentBytes(heap);
  EXPECT_GT(machine().ReclaimableBytes(), 10 * kOneMegabyte);
  machine().AbortSnapshot();
  machine().TellTime(10'000'000);
  FinishHousekeeping(machine());
  EXPECT_LT(ResidentBytes(heap), held / 2);
}

TEST_F(SparseHeap, EntriesWaitOnlyWhileMemoryIsComingBack) {
  machine().BeginSnapshot();
  Delete();
  FinishHousekeeping(machine());
  EXPECT_FALSE(machine().ReclaimsFirst());
  machine().SetLocalLimits({.is_tight = true, .must_reclaim = true});
  for (std::string stream; machine().ReclaimsFirst(); machine().Housekeep(100)) {
    if (machine().snapshot_running()) machine().SnapshotStep(100'000, stream);
  }
  EXPECT_LT(machine().ReclaimableBytes(), 2 * kOneMegabyte);
}

// Values of 30 KB replace each other, as in a full cache, while the snapshot writes nothing.
TEST_F(SparseHeap, EntriesWaitForASnapshotThatAFullCacheOutruns) {
  const std::string value(30'000, 'v');
  const auto key = [](int number) { return "key" + std::to_string(number); };
  for (int i = 0; i < 1000; ++i) store_.Bytes({"SET", key(i), value});
  machine().SetLocalLimits({.maxmemory = machine().MemoryBytes()});
  machine().BeginSnapshot();
  int replaced = 0;
  for (; replaced < 1000 && !machine().ReclaimsFirst(); ++replaced) {
    store_.Bytes({"DEL", key(replaced)});
    store_.Bytes({"SET", key(1000 + replaced), value});
  }
  EXPECT_NEAR(replaced, 16.0 * kOneMegabyte / static_cast<double>(value.size()), 20);
  std::string stream;
  machine().SnapshotStep(kOneMegabyte, stream);
  EXPECT_FALSE(machine().ReclaimsFirst());
}

TEST_F(SparseHeap, ALoweredMaxmemoryWaitsForNoSnapshot) {
  for (int i = 0; i < 1000; ++i)
    store_.Bytes({"SET", "key" + std::to_string(i), std::string(30'000, 'v')});
  machine().BeginSnapshot();
  machine().SetLocalLimits({.maxmemory = kOneMegabyte});
  for (int i = 0; i < 1000; ++i) store_.Bytes({"DEL", "key" + std::to_string(i)});
  EXPECT_GT(machine().ReclaimableBytes(), 25 * kOneMegabyte);
  EXPECT_FALSE(machine().ReclaimsFirst());
}

TEST_F(SparseHeap, ATightProcessKeepsLessWaste) {
  Delete();
  FinishHousekeeping(machine());
  EXPECT_GT(machine().ReclaimableBytes(), 2 * kOneMegabyte);
  machine().SetLocalLimits({.is_tight = true});
  FinishHousekeeping(machine());
  EXPECT_LT(machine().ReclaimableBytes(), 2 * kOneMegabyte);
}

}  // namespace
}  // namespace kvorum::store
