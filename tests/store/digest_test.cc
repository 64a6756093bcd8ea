// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/digest.h"

#include <gtest/gtest.h>

#include "tests/store/fixture.h"
#include "tests/store/moving_slots.h"

namespace kvorum::store {
namespace {

constexpr size_t kDenseKeys = 10 * kDigestKeys;
// With one spare part, the parts are a little smaller than kDigestKeys.
constexpr uint64_t kTurnsPerRound = kDenseKeys / kDigestKeys + 1;

// The keys are spread over the first databases. Both stores log the same number of entries.
void FillDensely(Store& store, size_t tags, size_t databases, size_t odd_key = SIZE_MAX) {
  for (size_t database = 0; database < databases; ++database) {
    Words words{"MSET"};
    for (size_t key = database; key < kDenseKeys; key += databases) {
      words.push_back("{" + std::to_string(key % tags) + "}" + std::to_string(key));
      words.emplace_back(key == odd_key ? "x" : "v");
    }
    store.SetDatabase(static_cast<uint8_t>(database));
    store.Bytes(words);
  }
}

size_t TurnsThatDiffer(Store& one, Store& other, uint64_t turns) {
  size_t differing = 0;
  for (uint64_t turn = 0; turn < turns; ++turn) {
    if (one.machine().DigestOfPart(turn).digest != other.machine().DigestOfPart(turn).digest)
      ++differing;
  }
  return differing;
}

TEST(DigestOfPart, EachKeyIsInOnePartAndEvenOneSlotIsDivided) {
  for (const auto& [tags, databases] : {std::pair(1, 1), {7, 3}, {5000, 2}}) {
    Store right;
    FillDensely(right, tags, databases);
    for (size_t odd_key = 0; odd_key < kDenseKeys; odd_key += 251) {
      Store wrong;
      FillDensely(wrong, tags, databases, odd_key);
      EXPECT_EQ(TurnsThatDiffer(right, wrong, kTurnsPerRound), 1U) << tags << " " << odd_key;
    }
  }
}

TEST(DigestOfPart, AReplicaThatHasLoadedASnapshotHasTheSameParts) {
  Store replayed;
  Store loaded;
  for (Store* const store : {&replayed, &loaded}) {
    FillDensely(*store, 2, 1);
    store->RunLine("EVAL \"for i = 0, 3000 do redis.call('del', '{0}' .. i) end\" 0");
  }
  loaded.Reload();
  EXPECT_EQ(TurnsThatDiffer(replayed, loaded, kTurnsPerRound), 0U);
}

TEST(DigestOfPart, ALongStringIsHashedInWindows) {
  constexpr size_t kWindows = 4;
  // A part of one key has room for two.
  const std::string text(kWindows * kDigestBytes / 2, 'v');
  Store right;
  right.Bytes({"SET", "key", text});
  for (const size_t at : {size_t{0}, text.size() / 2, text.size() - 1}) {
    std::string flipped = text;
    flipped[at] = 'x';
    Store wrong;
    wrong.Bytes({"SET", "key", flipped});
    EXPECT_EQ(TurnsThatDiffer(right, wrong, kWindows), 1U) << at;
  }
}

TEST(DigestOfPart, ArrivingKeysAreDividedToo) {
  MovingSlots move(SlotRange{});
  FillDensely(move.source, kDenseKeys, 1);
  move.Begin();
  move.Close();
  for (uint64_t turn = 0; turn < kTurnsPerRound; ++turn) {
    const PartDigest part = move.target.machine().DigestOfPart(turn);
    const SlotRange slots{static_cast<uint16_t>(part.first_slot),
                          static_cast<uint16_t>(part.first_slot + part.slots - 1)};
    const size_t keys = ContentIn(move.source.machine(), slots).size();
    EXPECT_GT(keys, kDigestKeys / 2);
    EXPECT_LE(keys, kDigestKeys);
  }
}

TEST(DigestOfPart, OlderLevelsHashTheSlotsThatTheirReleasesChoose) {
  Store store({}, kEvenDigestLevel - 1);
  FillDensely(store, 1, 1);
  const PartDigest part = store.machine().DigestOfPart(3);
  EXPECT_EQ(part.slots, 1638U);
  EXPECT_EQ(part.first_slot, 3 * 1638U);
  EXPECT_EQ(part.digest, store.machine().DigestOfSlots(part.first_slot, part.slots));
}

}  // namespace
}  // namespace kvorum::store
