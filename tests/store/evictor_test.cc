// SPDX-License-Identifier: Apache-2.0
//
// Which keys a full cache removes. recency_test.cc has the LRU policies.
#include "store/keyspace/evictor.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "store/command/opcode.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

constexpr size_t kRoom = 200;  // keys

class EvictorTest : public testing::Test {
 protected:
  EvictorTest() { store_.Configure("maxmemory-policy", "allkeys-lfu"); }

  static std::string Key(const std::string& prefix, size_t i) { return prefix + std::to_string(i); }
  void Write(const std::string& key) { store_.Run({"SET", key, std::string(50, 'v')}); }
  void Read(const std::string& key) { store_.Run({"GET", key}); }
  [[nodiscard]] size_t Keys() { return store_.machine().KeyCount(0); }
  // Evicts keys until at most kRoom are left.
  void MakeRoom() {
    while (Keys() > kRoom) {
      std::vector<Victim> victims;
      ASSERT_TRUE(store_.machine().ChooseVictims(1, 1, victims));
      ASSERT_EQ(victims.size(), 1U);
      store_.Run({"DEL", victims[0].key});
      ++evicted_[victims[0].key.substr(0, 1)];
    }
  }

  Store store_;
  std::map<std::string, size_t> evicted_;  // by the first letter
};

TEST_F(EvictorTest, KeysThatAreReadStay) {
  for (size_t i = 0; i < kRoom; ++i) Write(Key(i % 2 == 0 ? "read" : "left", i));
  for (size_t i = 0; i < kRoom; i += 2) Read(Key("read", i));
  for (size_t i = 0; i < kRoom / 3; ++i) {
    Write(Key("new", i));
    MakeRoom();
  }
  EXPECT_EQ(evicted_["r"], 0U);
}

// A hash tag fills the table's pages, as many keys do.
TEST_F(EvictorTest, AllUnusedKeysOfAPageGoBeforeAUsedOne) {
  for (size_t i = 0; i < 2 * kRoom; ++i) Write(Key(i % 2 == 0 ? "read{a}" : "left{a}", i));
  for (size_t i = 0; i < 2 * kRoom; i += 2) Read(Key("read{a}", i));
  MakeRoom();
  EXPECT_EQ(evicted_["l"], kRoom);
}

// A scan's keys enter the queue of newcomers, and are evicted at its end.
TEST_F(EvictorTest, AScanPushesOutItself) {
  for (size_t i = 0; i < kRoom; ++i) Write(Key("kept", i));
  for (size_t round = 0; round < 30; ++round) {
    for (size_t i = 0; i < kRoom; ++i) Read(Key("kept", i));
    for (size_t i = 0; i < kRoom; ++i) {
      Write(Key("scanned", round * kRoom + i));
      MakeRoom();
    }
  }
  EXPECT_LT(evicted_["k"], kRoom / 3);
}

TEST_F(EvictorTest, AKeyThatComesBackIsNoNewcomer) {
  for (size_t i = 0; i < kRoom; ++i) Write(Key("kept", i));
  for (size_t i = 0; i < kRoom / 2; ++i) {
    Write(Key("new", i));
    MakeRoom();
  }
  // The key was just evicted, and somebody asks for it again: it is wanted.
  Write("new0");
  for (size_t i = 0; i < kRoom / 4; ++i) {
    Write(Key("other", i));
    MakeRoom();
  }
  EXPECT_EQ(store_.Run({"EXISTS", "new0"}), "(integer) 1");
}

TEST_F(EvictorTest, AFollowerContinuesWithTheChoicesOfItsLeader) {
  constexpr size_t kBatch = 10;
  Store follower;
  follower.Configure("maxmemory-policy", "allkeys-lfu");
  const auto choose = [](Store& store) {
    std::vector<Victim> victims;
    EXPECT_TRUE(store.machine().ChooseVictims(SIZE_MAX, kBatch, victims));
    Words command{"", std::to_string(store.machine().applied().value())};
    for (const Victim& victim : victims) command.push_back(victim.key);
    return command;
  };
  Rng rng(1);
  for (size_t i = 0; i < 20 * kRoom; ++i) {
    const std::string key = Key("k", rng.Below(rng.Below(5 * kRoom) + 1));
    for (Store* const store : {&store_, &follower}) store->Run({"SET", key, "v", "NX"});
    if (Keys() <= kRoom) continue;
    const Words eviction = choose(store_);
    for (Store* const store : {&store_, &follower}) store->Log(Opcode::kEvict, eviction);
  }
  EXPECT_EQ(choose(follower), choose(store_));
}

// The queue names the database of each key.
TEST_F(EvictorTest, DatabasesThatChangePlaces) {
  for (size_t i = 0; i < kRoom; ++i) Write(Key("kept", i));
  Write("one more");
  MakeRoom();
  for (size_t i = 0; i < kRoom / 10; ++i) Write(Key("swapped", i));
  store_.Run({"SWAPDB", "0", "1"});
  std::vector<Victim> victims;
  ASSERT_TRUE(store_.machine().ChooseVictims(SIZE_MAX, 2 * kRoom, victims));
  std::set<std::string> keys;
  for (const Victim& victim : victims) {
    EXPECT_EQ(victim.database, 1);
    EXPECT_TRUE(keys.insert(victim.key).second) << victim.key << " was chosen twice";
  }
  EXPECT_GT(keys.size(), kRoom / 4);
}

TEST_F(EvictorTest, VolatileTtlTakesTheEarliestDeadlinesOfAllDatabases) {
  store_.Configure("maxmemory-policy", "volatile-ttl");
  store_.Run({"HSETEX", "fields", "EX", "1", "FIELDS", "1", "f", "v"});
  for (size_t i = 0; i < kRoom; ++i) {
    store_.SetDatabase(static_cast<uint8_t>(i % 3));
    store_.Run({"SET", Key("k", i), "v", "EX", std::to_string(1000 - i)});
  }
  std::vector<Victim> victims;
  ASSERT_TRUE(store_.machine().ChooseVictims(SIZE_MAX, 10, victims));
  ASSERT_EQ(victims.size(), 10U);
  for (size_t i = 0; i < victims.size(); ++i) EXPECT_EQ(victims[i].key, Key("k", kRoom - 1 - i));
}

// One call passes at most kMostPassed records, so it could not find them all in the table.
TEST_F(EvictorTest, VolatilePoliciesDoNotLookAtKeysWithoutATtl) {
  store_.Run({"EVAL", "for i = 1, ARGV[1] do redis.call('SET', i, 1) end", "0",
              std::to_string(2 * Evictor::kMostPassed)});
  for (const std::string policy : {"volatile-lru", "volatile-lfu", "volatile-ttl"}) {
    store_.Configure("maxmemory-policy", policy);
    std::vector<Victim> victims;
    EXPECT_FALSE(store_.machine().ChooseVictims(1, 1, victims)) << policy;
    for (size_t i = 0; i < kRoom; ++i) store_.Run({"SET", Key("page", i), "v", "EX", "100"});
    ASSERT_TRUE(store_.machine().ChooseVictims(SIZE_MAX, kRoom, victims));
    std::set<std::string> keys;
    for (const Victim& victim : victims) keys.insert(victim.key);
    EXPECT_EQ(keys.size(), kRoom) << policy;
    for (const std::string& key : keys) store_.Run({"DEL", key});
  }
}

TEST_F(EvictorTest, VolatileKeysThatAreReadStay) {
  store_.Configure("maxmemory-policy", "volatile-lfu");
  for (size_t i = 0; i < 10 * kRoom; ++i) {
    store_.Run({"SET", Key(i < kRoom / 4 ? "read" : "new", i), "v", "EX", "100"});
    for (size_t read = 0; i % 20 == 0 && read < kRoom / 4; ++read) Read(Key("read", read));
    MakeRoom();
  }
  EXPECT_EQ(evicted_["r"], 0U);
}

TEST_F(EvictorTest, AWriteThatFindsItsWorkDoneIsAUse) {
  for (const Words& words : {Words{"PFADD", "visitors", "a"}, Words{"SETBIT", "bits", "1", "1"}}) {
    store_.Run(words);
    const int before = std::stoi(store_.Bytes({"OBJECT", "FREQ", words[1]}).substr(1));
    for (int i = 0; i < 3; ++i) store_.Run(words);
    EXPECT_EQ(std::stoi(store_.Bytes({"OBJECT", "FREQ", words[1]}).substr(1)), before + 3);
  }
}

TEST_F(EvictorTest, TheCounterOfAKeyGrowsEverMoreSlowly) {
  const auto counter = [this] {
    return std::stoi(store_.Bytes({"OBJECT", "FREQ", "k"}).substr(1));
  };
  Write("k");
  for (int reads = 0; reads <= 5; ++reads) {
    EXPECT_EQ(counter(), reads);
    Read("k");
  }
  for (int i = 0; i < 1000; ++i) Read("k");
  EXPECT_NEAR(counter(), 19, 6);
}

}  // namespace
}  // namespace kvorum::store
