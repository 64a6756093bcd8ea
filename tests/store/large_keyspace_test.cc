// SPDX-License-Identifier: Apache-2.0
//
// Work that must not grow with the keys of a database or of one slot.
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

class LargeKeyspace : public StoreTest {
 protected:
  static constexpr int kBatchKeys = 10'000;

  // Each batch is a second younger than the one before it.
  void FillOneSlot(int batches) {
    for (int batch = 0; batch < batches; ++batch) {
      machine().TellTime(now_ += 1'000'000);
      Words words{"MSET"};
      for (int i = 0; i < kBatchKeys; ++i)
        words.insert(words.end(), {"{a}" + std::to_string(batch * kBatchKeys + i), "v"});
      store_.Bytes(words);
    }
  }
  int SlicesOfFreeing() {
    int slices = 0;
    for (; machine().Housekeep(1000) && !machine().compacts(); ++slices) {
    }
    return slices;
  }
  Machine& machine() { return store_.machine(); }

 private:
  Micros now_ = 0;
};

TEST_F(LargeKeyspace, TheFirstVictimsAreOldAndNeedNoWalkOverAllKeys) {
  store_.Configure("maxmemory-policy", "allkeys-lru");
  FillOneSlot(25);
  std::vector<Victim> victims;
  for (int calls = 0; calls < 13 && victims.empty(); ++calls)
    machine().ChooseVictims(SIZE_MAX, 500, victims);
  ASSERT_EQ(victims.size(), 500U);
  for (const Victim& victim : victims) ASSERT_LT(std::stoi(victim.key.substr(3)), 250'000 / 8);
  std::set<std::string> drawn;
  for (int i = 0; i < 100; ++i) drawn.insert(Line("RANDOMKEY"));
  EXPECT_GT(drawn.size(), 95U);
}

TEST_F(LargeKeyspace, OneSlotIsFreedInSlices) {
  FillOneSlot(5);
  Line("FLUSHALL");
  EXPECT_GT(SlicesOfFreeing(), 30);
}

TEST_F(LargeKeyspace, TheAverageOfDistantDeadlinesDoesNotOverflow) {
  for (int i = 0; i < 2000; ++i)
    store_.Bytes({"SET", std::to_string(i), "v", "PXAT", "9000000000000000000"});
  EXPECT_EQ(machine().AverageTtl(0), 9'000'000'000'000'000'000 - store_.now());
}

}  // namespace
}  // namespace kvorum::store
