// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "store/command/opcode.h"
#include "store/migration/staging.h"
#include "tests/store/moving_slots.h"
#include "tests/store/random_words.h"

namespace kvorum::store {
namespace {

using PieceKind = MigrationPiece::Kind;
using JobState = MigrationJob::State;

// The tags {a} and {t} move, {c} stays at the source, and {b} is the target's own.
constexpr SlotRange kMoving{8192, 16383};
constexpr SlotRange kOfTarget{3300, 3300};

void ExpectArrival(MovingSlots& move) {
  move.Close();
  ASSERT_EQ(move.arriving().failure, "");
  const auto sent = ContentIn(move.source.machine(), kMoving);
  move.Give();
  move.Adopt();
  EXPECT_EQ(ContentIn(move.target.machine(), kMoving), sent);
  EXPECT_EQ(move.source.machine().migration().jobs.back().state, JobState::kSuccess);
}

void WriteAtRandom(Store& store, Rng& rng) {
  store.SetDatabase(rng.OneIn(1, 5) ? 1 : 0);
  store.Advance(rng.Between(0, 3));
  const Words sort{"SORT", RandomKey(rng, 20), "ALPHA", "STORE", RandomKey(rng, 20)};
  Words words = rng.OneIn(1, 20) ? sort : RandomWriteOfAnyType(rng, 20);
  if (rng.OneIn(1, 10))
    words.insert(words.begin(), {"EVAL", "return redis.pcall(unpack(ARGV))", "0"});
  if (words[0] != "SWAPDB") store.Bytes(words);
}

TEST(SlotMigration, RandomWritesDuringTheCopyArriveExactly) {
  for (uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Rng rng(seed);
    MovingSlots move(kMoving, kOfTarget);
    move.target.Advance(rng.Between(-1000, 1000));
    for (int i = 0; i < 200; ++i) WriteAtRandom(move.source, rng);
    move.Begin();
    for (uint64_t steps = rng.Below(500); steps > 0; --steps) {
      WriteAtRandom(move.source, rng);
      if (rng.OneIn(1, 3)) move.keys().Walk(rng.Below(200));
      if (rng.OneIn(1, 2)) move.Send();
      if (rng.OneIn(1, 50)) move.target.Reload();
      if (rng.OneIn(1, 50)) move.target.Bytes({"FLUSHALL"});
      if (rng.OneIn(1, 300)) move.source.Bytes({"FLUSHDB"});
      if (rng.OneIn(1, 100))
        move.source.Configure("set-max-listpack-entries", std::to_string(rng.Below(5)));
      move.target.Advance(rng.Between(0, 5));
    }
    ExpectArrival(move);
  }
}

TEST(SlotMigration, ALargeCollectionTravelsOnceInPartsThatSurviveARestart) {
  MovingSlots move(kMoving);
  move.source.RunLine("EVAL \"for i = 1, 5000 do redis.call('hset', '{a}', i, i) end\" 0");
  move.Begin();
  move.keys().Walk(1000);
  for (int i = 1; i <= 300; ++i) {
    move.source.Bytes({"HINCRBY", "{a}", std::to_string(i), "1"});
    move.source.Bytes({"HPEXPIRE", "{a}", "2", "FIELDS", "1", std::to_string(5000 - i)});
    move.source.Advance(1);
    move.Send();
    if (i % 20 == 0) move.target.Reload();
  }
  EXPECT_LT(move.keys().copied_bytes(), move.source.machine().DataBytes() * 3 / 2);
  ExpectArrival(move);
}

// Each fills the key {a} with a type, and with all that the type keeps beside its elements.
constexpr const char* kLargeValues[] = {
    "for i = 1, 600 do redis.call('rpush', '{a}', i) end",
    "for i = 1, 600 do redis.call('sadd', '{a}', 'm' .. i) end",
    "for i = 1, 300 do redis.call('sadd', '{a}', i) end",
    "for i = 1, 600 do redis.call('zadd', '{a}', i % 7, i) end",
    "for i = 1, 600 do redis.call('hset', '{a}', i, i) end "
    "for i = 1, 200 do redis.call('hexpire', '{a}', 100 + i, 'FIELDS', 1, i) end",
    "for i = 1, 150 do redis.call('xadd', '{a}', 'IDMP', 'p' .. i % 9, i, '*', 'f' .. i % 2, i) "
    "end "
    "for g = 1, 3 do redis.call('xgroup', 'create', '{a}', g, 0) for c = 1, 20 do "
    "redis.call('xreadgroup', 'GROUP', g, c, 'COUNT', 5, 'STREAMS', '{a}', '>') end end",
};

TEST(SlotMigration, TheTargetHoldsAGrowingCollectionOnceAndSnapshotsIt) {
  for (const char* const script : kLargeValues) {
    SCOPED_TRACE(script);
    MovingSlots move(kMoving);
    ASSERT_EQ(move.source.Bytes({"EVAL", script, "0"}), "$-1\r\n");
    move.Begin();
    move.keys().Walk(1000);
    size_t pieces = 0;
    for (; move.keys().next() != SlotExport::Next::kNothing; ++pieces) {
      if (pieces % 3 == 0) move.target.Reload();
      Machine& target = move.target.machine();
      const uint64_t digest = target.Digest();
      target.BeginSnapshot();
      move.Send();
      ASSERT_LE(target.DataBytes(), move.source.machine().DataBytes());
      std::string stream;
      while (target.SnapshotStep(1 << 20, stream)) continue;
      Machine loaded;
      ASSERT_TRUE(Load(loaded, stream, Index(1)).ok());
      ASSERT_EQ(loaded.Digest(), digest);
    }
    EXPECT_GT(pieces, 2U);
    ExpectArrival(move);
  }
}

TEST(SlotMigration, APieceHasFewKeysOrElementsHoweverSmallTheyAre) {
  for (const char* const call : {"'set', i, 1", "'zadd', '{a}', i, i"}) {
    MovingSlots move(SlotRange{});
    move.source.Bytes(
        {"EVAL", std::string("for i = 1, 30000 do redis.call(") + call + ") end", "0"});
    move.Begin();
    size_t pieces = 0;
    for (; !move.keys().IsDrained(); ++pieces) {
      move.keys().Walk(SlotExport::kPieceWeight);
      move.Send();
    }
    EXPECT_GE(pieces, 6U) << call;
    ExpectArrival(move);
  }
}

TEST(SlotMigration, StagedKeysAreHiddenAndNeitherExpireNorFlush) {
  MovingSlots move(kMoving, kOfTarget);
  move.target.Log(Opcode::kKeepStream, {"", "1"});
  move.target.machine().changes().Listen(true);
  move.source.RunLine("SET {a} 1 PX 100");
  move.Begin();
  move.keys().Walk(1000);
  move.source.RunLine("INCR {a}");
  const uint64_t offset = move.target.machine().replication().offset();
  move.Send();
  EXPECT_EQ(move.target.machine().replication().offset(), offset);
  EXPECT_TRUE(move.target.machine().changes().Take().empty());
  EXPECT_EQ(move.target.Bytes({"DBSIZE"}), ":0\r\n");
  EXPECT_GT(move.target.machine().StagedBytes(), 0U);
  move.target.Advance(1000);
  move.target.RunLine("FLUSHALL");
  move.source.RunLine("PERSIST {a}");
  ExpectArrival(move);
  EXPECT_FALSE(move.target.machine().replication().on());
}

TEST(SlotMigration, AKeyThatChangesAfterTheLastPieceIsSentBeforeLast) {
  MovingSlots move(kMoving);
  move.source.RunLine("SET {c} 1");
  move.Begin();
  move.keys().Walk(1000);
  move.source.RunLine("RENAME {c} {a}");
  ExpectArrival(move);
}

TEST(SlotMigration, AValueThatIsSentAgainDoesNotCountAsTheCopy) {
  MovingSlots move(kMoving);
  move.source.RunLine("EVAL \"for i = 1, 500 do redis.call('rpush', '{c}', i) end\" 0");
  move.Begin();
  move.keys().Walk(100);
  move.source.RunLine("SORT {c} STORE {a}");
  move.keys().QueueStaleKeys();
  move.Send();
  EXPECT_EQ(move.keys().next(), SlotExport::Next::kManyChanges);
  EXPECT_EQ(move.keys().copied_bytes(), 0U);
  ExpectArrival(move);
}

TEST(SlotMigration, OwnAndAdoptedKeysExpireInOneOrder) {
  MovingSlots move(kMoving, kOfTarget);
  for (int i = 1; i <= 100; ++i) {
    const std::string ms = std::to_string(i);
    (i % 2 == 0 ? move.source : move.target)
        .Bytes({"SET", (i % 2 == 0 ? "{a}" : "{b}") + ms, "v", "PX", ms});
  }
  move.Begin();
  ExpectArrival(move);
  for (size_t left = 100; left > 0; --left) {
    ASSERT_EQ(move.target.machine().ExpiryCount(0), left);
    if (left < 60) move.target.machine().Housekeep(3);
    move.target.Advance(1);
    move.target.Pulse();
  }
  EXPECT_EQ(move.target.machine().DataBytes(), 0U);
}

TEST(SlotMigration, ASnapshotRunsThroughTheAdoption) {
  for (int steps = 0; steps < 60; steps += 3) {
    MovingSlots move(kMoving, kOfTarget);
    for (int i = 0; i < 100; ++i) {
      move.source.Bytes({"SET", "{a}" + std::to_string(i), "v"});
      move.target.Bytes({"SET", "{b}" + std::to_string(i), "v"});
    }
    move.Begin();
    move.Close();
    Machine& machine = move.target.machine();
    const uint64_t digest = machine.Digest();
    std::string stream;
    machine.BeginSnapshot();
    for (int i = 0; i < steps && machine.snapshot_running(); ++i) machine.SnapshotStep(100, stream);
    move.Give();
    move.Adopt();
    move.target.RunLine("DEL {a}1 {a}2 {a}3 {b}1");
    if (steps % 2 == 0) move.target.RunLine("FLUSHALL");
    while (machine.Housekeep(1000), machine.snapshot_running()) machine.SnapshotStep(100, stream);
    Machine loaded;
    ASSERT_TRUE(Load(loaded, stream, Index(1)).ok());
    EXPECT_EQ(loaded.Digest(), digest) << steps;
  }
}

TEST(SlotMigration, OnlyTheNextPieceOfThePresentRunCounts) {
  MovingSlots move(kMoving);
  move.Deliver({5, 0, PieceKind::kBegin, move.Header(/*target_epoch=*/2)});
  ASSERT_FALSE(move.arriving().arrival);
  move.Begin();
  move.Deliver({MovingSlots::kRun, 0, PieceKind::kSteps});
  move.Deliver({MovingSlots::kRun, 2, PieceKind::kSteps});
  move.Deliver({5, 1, PieceKind::kSteps});
  EXPECT_EQ(move.arriving().arrival->pieces, 1U);
}

TEST(SlotMigration, AReadyRunEndsOnlyByTheSourcesDecision) {
  MovingSlots move(kMoving);
  move.source.RunLine("SET {a} 1");
  move.Begin();
  move.Close();
  move.Deliver({MovingSlots::kRun, 0, PieceKind::kAbort});
  move.Deliver({5, 0, PieceKind::kBegin, move.Header()});
  ASSERT_TRUE(move.arriving().arrival && move.arriving().arrival->IsReady());
  const GroupState& source = move.source.machine().group();
  EXPECT_FALSE(move.arriving().arrival->IsDecidedBy(source.own));
  move.Keep();
  EXPECT_TRUE(move.arriving().arrival->IsDecidedBy(source.own));
  move.Deliver({MovingSlots::kRun, 0, PieceKind::kDrop});
  EXPECT_EQ(move.target.machine().DataBytes(), 0U);
}

TEST(SlotMigration, ASourceReceivesNothing) {
  MovingSlots move(kMoving, kOfTarget);
  const Machine& source = move.source.machine();
  const RunHeader back{{.slots = SlotSet::Of(kOfTarget)}, Branch(9), /*target_epoch=*/1};
  EXPECT_EQ(ArrivalObstacle(source.group(), source.migration(), true, back), "");
  move.Begin();
  EXPECT_EQ(ArrivalObstacle(source.group(), source.migration(), true, back), "is sending slots");
}

TEST(SlotMigration, ACancellationDuringTheCutWaitsForItsOutcome) {
  for (const bool gives : {false, true}) {
    MovingSlots move(kMoving);
    move.Begin();
    move.Close();
    move.source.Log(Opcode::kCancelSlotMigrations, {"", "cancelslotmigrations"});
    move.source.Reload();
    const MigrationJob& job = move.source.machine().migration().jobs.back();
    EXPECT_EQ(job.state, JobState::kHandingOver);
    gives ? move.Give() : move.Keep();
    EXPECT_EQ(job.state, gives ? JobState::kHandingOver : JobState::kCancelled);
    if (!gives) continue;
    move.Adopt();
    EXPECT_EQ(job.state, JobState::kSuccess);
  }
}

TEST(SlotMigration, NeitherShardRetiresBeforeTheAdoption) {
  MovingSlots move(SlotRange{});
  move.Begin();
  move.Close();
  move.Give();
  for (Store* const shard : {&move.source, &move.target}) {
    shard->Log(Opcode::kRetire, {"", "retire"});
    EXPECT_FALSE(shard->machine().group().own.retired);
  }
  move.Adopt();
  move.source.Log(Opcode::kRetire, {"", "retire"});
  EXPECT_NE(move.target.Bytes({"SWAPDB", "0", "1"}), "+OK\r\n");
  std::string tombstone;
  move.source.machine().group().own.Save(tombstone);
  move.target.Log(Opcode::kNoteGroup, {"", tombstone});
  move.target.Reload();
  EXPECT_EQ(move.target.Bytes({"SWAPDB", "0", "1"}), "+OK\r\n");
}

TEST(SlotMigration, TheBacklogIsBounded) {
  MovingSlots move(kMoving);
  move.Begin(/*most_backlog_bytes=*/10'000);
  move.keys().Walk(1000);
  move.source.RunLine("EVAL \"for i = 1, 5000 do redis.call('incr', '{a}') end\" 0");
  EXPECT_TRUE(move.keys().overflowed());
  EXPECT_LT(move.keys().backlog_bytes(), 11'000U);
}

TEST(SlotMigration, AMalformedPieceFailsItsRunAndLeavesNothing) {
  size_t failures = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Rng rng(seed);
    MovingSlots move(kMoving);
    for (int i = 0; i < 20; ++i) WriteAtRandom(move.source, rng);
    move.source.RunLine("SET {a} 1");
    move.Begin();
    move.keys().Walk(SlotExport::kPieceWeight);
    for (int i = 0; i < 10; ++i) WriteAtRandom(move.source, rng);
    std::string steps = move.keys().Take().bytes;
    steps[rng.Below(steps.size())] = static_cast<char>(rng.Next());
    move.Deliver({MovingSlots::kRun, 1, PieceKind::kSteps, steps});
    if (move.arriving().arrival) continue;
    ++failures;
    EXPECT_EQ(move.arriving().failed_run, MovingSlots::kRun);
    EXPECT_EQ(move.target.machine().DataBytes(), 0U);
  }
  EXPECT_GT(failures, 20U);
}

}  // namespace
}  // namespace kvorum::store
