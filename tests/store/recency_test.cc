// SPDX-License-Identifier: Apache-2.0
//
// The ages of keys: what OBJECT IDLETIME shows, and what the LRU policies evict.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "store/keyspace/use_clock.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

class Recency : public StoreTest {
 protected:
  Recency() { Pass(0); }
  void Pass(int64_t seconds) { store_.machine().TellTime(now_ += seconds * 1'000'000); }
  std::vector<Victim> Choose(size_t most) {
    std::vector<Victim> victims;
    while (victims.empty() && store_.machine().ChooseVictims(SIZE_MAX, most, victims)) {
    }
    return victims;
  }

  Micros now_ = 0;
};

TEST_F(Recency, IdletimeCountsFromTheLastReadOrWrite) {
  for (const char* use : {"GET k", "TOUCH k", "STRLEN k", "APPEND k 1", "SET k 2", "SETNX k 3",
                          "EXPIRE k 999999", "PERSIST k"}) {
    Line("SET k 1");
    Pass(70);
    for (const char* look : {"EXISTS k", "TYPE k", "TTL k", "OBJECT ENCODING k"}) Line(look);
    EXPECT_EQ(Line("OBJECT IDLETIME k"), "(integer) 70");
    Line(use);
    Pass(3);
    EXPECT_EQ(Line("OBJECT IDLETIME k"), "(integer) 3") << use;
  }
}

TEST_F(Recency, EntriesOfTheLogSeeNoAge) {
  Line("SET k 1");
  Pass(70);
  EXPECT_EQ(Run({"EVAL", "return redis.call('OBJECT', 'IDLETIME', 'k')", "0"}), "(integer) 0");
}

TEST_F(Recency, TheExpiryOfAFieldIsNoUse) {
  Line("HSET k a 1 b 2");
  Line("HPEXPIRE k 5 FIELDS 1 a");
  Pass(70);
  Advance(10);
  store_.Pulse();
  EXPECT_EQ(Line("OBJECT IDLETIME k"), "(integer) 70");
}

TEST_F(Recency, RestoreSetsTheAgeOrTheCounter) {
  Line("SET k 1");
  std::string dump = store_.Bytes({"DUMP", "k"});
  dump = dump.substr(dump.find('\n') + 1);
  dump.resize(dump.size() - 2);
  Run({"RESTORE", "old", "0", dump, "IDLETIME", "1000"});
  EXPECT_EQ(Line("OBJECT IDLETIME old"), "(integer) 1000");
  Run({"RESTORE", "ancient", "0", dump, "IDLETIME", "100000000"});
  Pass(10);
  EXPECT_EQ(Line("OBJECT IDLETIME ancient"), "(integer) 33554441");
  store_.Configure("maxmemory-policy", "allkeys-lfu");
  Run({"RESTORE", "hot", "0", dump, "FREQ", "100"});
  EXPECT_EQ(Line("OBJECT FREQ hot"), "(integer) 100");
  Pass(640);
  EXPECT_EQ(Line("OBJECT FREQ hot"), "(integer) 90");
}

TEST_F(Recency, AgesSurviveAChangeOfThePolicyToTheMinute) {
  store_.Configure("maxmemory-policy", "allkeys-lfu");
  Line("SET k 1");
  Pass(6400);
  store_.Configure("maxmemory-policy", "allkeys-lru");
  EXPECT_EQ(Line("OBJECT IDLETIME k"), "(integer) 6400");
  Line("GET k");
  store_.Configure("maxmemory-policy", "allkeys-lfu");
  EXPECT_EQ(Line("OBJECT FREQ k"), "(integer) 0");
}

// Hash tags and TTLs put keys of the same age side by side.
TEST_F(Recency, AVictimIsAmongTheOldestEighth) {
  for (const std::string policy : {"allkeys-lru", "volatile-lru"}) {
    Rng rng(1);
    Line("FLUSHALL");
    store_.Configure("maxmemory-policy", policy);
    std::map<std::pair<uint8_t, std::string>, int> last_uses;
    for (int step = 0; step < 2500; ++step) {
      Pass(1);
      store_.SetDatabase(static_cast<uint8_t>(step / 300 % 3));
      const std::string key = "{" + std::to_string(step / 100) + "}" + std::to_string(step);
      store_.Bytes({"SET", key, "v", "EX", std::to_string(1'000'000 - step)});
      last_uses[{store_.database(), key}] = step;
      auto& [read, its_use] = *std::next(last_uses.begin(), rng.Below(last_uses.size()));
      store_.SetDatabase(read.first);
      store_.Bytes({"GET", read.second});
      its_use = step;
      if (last_uses.size() <= 400) continue;
      for (const Victim& victim : Choose(1 + rng.Below(4))) {
        const int used = last_uses.at({victim.database, victim.key});
        const auto older =
            std::ranges::count_if(last_uses, [&](auto& k) { return k.second < used; });
        ASSERT_LT(older, 400 / 8) << policy << " " << step;
        store_.SetDatabase(victim.database);
        store_.Bytes({"DEL", victim.key});
        last_uses.erase({victim.database, victim.key});
      }
    }
  }
}

TEST_F(Recency, ACacheThatTurnsOverWithinASecondKeepsItsNewestKeys) {
  constexpr size_t kMaxmemory = 400'000;
  store_.Configure("maxmemory-policy", "allkeys-lru");
  store_.machine().SetLocalLimits({.maxmemory = kMaxmemory});
  for (int i = 0; i < 1500; ++i) {
    store_.Bytes({"SET", std::to_string(i), std::string(1000, 'v')});
    if (store_.machine().MemoryBytes() < kMaxmemory) continue;
    for (const Victim& victim : Choose(2)) {
      ASSERT_LT(std::stoi(victim.key), i - 200);
      store_.Bytes({"DEL", victim.key});
    }
  }
  EXPECT_EQ(Line("OBJECT IDLETIME 1400"), "(integer) 0");
}

TEST_F(Recency, LoadedKeysAreOlderThanAllThatAreUsedAfterwards) {
  store_.Configure("maxmemory-policy", "allkeys-lru");
  for (int i = 0; i < 100; ++i) store_.Bytes({"SET", std::to_string(i), "v"});
  store_.Reload();
  Pass(0);
  for (int i = 0; i < 50; ++i) store_.Bytes({"GET", std::to_string(i)});
  const std::vector<Victim> victims = Choose(100);
  EXPECT_EQ(victims.size(), 50U);
  for (const Victim& victim : victims) EXPECT_GE(std::stoi(victim.key), 50);
}

TEST(UseClock, ExtraTicksTakeNoTime) {
  Rng rng(2);
  UseClock clock;
  std::vector<uint64_t> ticks;  // one of each second
  constexpr int64_t kSeconds = 20'000;
  for (int64_t second = 0; second <= kSeconds; ++second) {
    clock.TellTime(second * 1'000'000);
    for (uint64_t extra = rng.OneIn(1, 2) ? rng.Below(5) : 0; extra > 0; --extra) clock.AddTick();
    ticks.push_back(clock.now());
  }
  for (uint64_t age = 0; age <= kSeconds; ++age) {
    const auto seconds = static_cast<double>(clock.SecondsSince(ticks[kSeconds - age]));
    ASSERT_NEAR(seconds, static_cast<double>(age), age < 1000 ? 0 : static_cast<double>(age) / 20);
  }
  for (uint64_t age = 0; age < 1000; ++age) ASSERT_EQ(clock.TickBefore(age), ticks[kSeconds - age]);
}

}  // namespace
}  // namespace kvorum::store
