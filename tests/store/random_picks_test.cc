// SPDX-License-Identifier: Apache-2.0
//
// Commands that pick random members.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "base/rng.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

// One machine of the fixture applies every entry. The other is replaced by one that has loaded a
// snapshot, so its trees have other nodes. The digests must stay equal.
TEST(RandomPicks, AreTheSameWhetherAReplicaHasLoadedASnapshotOrNot) {
  Rng rng(2);
  for (const int members : {5, 100, 5000}) {
    Store store;
    for (int i = 0; i < members; ++i) {
      store.Run({"SADD", "s", (members == 5 ? "" : "m") + std::to_string(rng.Below(100'000))});
    }
    for (int round = 0; round < 20; ++round) {
      store.Reload();
      store.Run({"SPOP", "s"});
      store.Run({"SPOP", "s", std::to_string(members / 30)});
      store.Run({"SADD", "s", std::to_string(rng.Below(100'000))});
    }
  }
}

// The same for what scripts read of the keyspace, and write again.
void ExpectTheSameKeysOnEachReplica(Store& store, int tagged) {
  Rng rng(4);
  for (int i = 0; i < tagged; ++i) store.Run({"SET", "{tag}" + std::to_string(i), "v"});
  for (int i = 0; i < 300; ++i) store.Run({"SET", std::to_string(rng.Below(1'000'000)), "v"});
  for (int round = 0; round < 10; ++round) {
    store.Reload();
    for (const char* const script :
         {"redis.call('SET', 'all', table.concat(redis.call('KEYS', '*')))",
          "redis.call('SET', 'one', redis.call('RANDOMKEY'))",
          "local from, text = '0', '' repeat local page = redis.call('SCAN', from, 'COUNT', 7) "
          "from = page[1] text = text .. #page[2] .. table.concat(page[2]) until from == '0' "
          "redis.call('SET', 'scanned', text)"}) {
      EXPECT_EQ(store.Run({"EVAL", script, "0"}), "(nil)");
    }
    store.Run({"DEL", "{tag}" + std::to_string(rng.Below(300))});
  }
}

// The seed matters only where SCAN stops within a large slot.
TEST(RandomPicks, ScriptsGetTheSameKeysOnEachReplica) {
  Store earlier({}, kScriptPagesLevel - 1);
  ExpectTheSameKeysOnEachReplica(earlier, 300);
  Store small;
  ExpectTheSameKeysOnEachReplica(small, 120);
  Store large({}, kFeatureLevel, Store::Seeds::kEqual);
  ExpectTheSameKeysOnEachReplica(large, 300);
}

TEST(RandomPicks, RandomkeyIsUniform) {
  Store store;
  std::map<std::string, int> picks;
  for (int i = 0; i < 10; ++i) picks["\"" + std::to_string(i * i) + "\""] = 0;
  for (int i = 0; i < 10; ++i) picks["\"{tag}" + std::to_string(i) + "\""] = 0;
  for (const auto& [key, times] : picks) store.Run({"SET", key.substr(1, key.size() - 2), "v"});
  for (int i = 0; i < 20'000; ++i) ++picks.at(store.Run({"RANDOMKEY"}));
  for (const auto& [key, times] : picks) EXPECT_NEAR(times, 1000, 150) << key;
}

// The promise of SSCAN, for a large set that changes meanwhile.
TEST(ElementScan, GivesWhatIsThereAllTheTimeExactlyOnce) {
  Rng rng(3);
  Store store;
  for (int i = 0; i < 3000; ++i) store.Run({"SADD", "s", "stays" + std::to_string(i)});
  std::multiset<std::string> seen;
  std::string cursor = "0";
  int calls = 0;
  do {
    const std::string reply = store.Run({"SSCAN", "s", cursor, "COUNT", "50", "MATCH", "stays*"});
    // 1) "cursor"\n2) 1) "member"\n ...
    size_t at = reply.find('"') + 1;
    cursor = reply.substr(at, reply.find('"', at) - at);
    while ((at = reply.find("\"stays", at)) != std::string::npos) {
      seen.insert(reply.substr(at + 1, reply.find('"', at + 1) - at - 1));
      ++at;
    }
    for (int i = 0; i < 20; ++i) {
      store.Run({"SADD", "s", "goes" + std::to_string(rng.Below(2000))});
      store.Run({"SREM", "s", "goes" + std::to_string(rng.Below(2000))});
    }
    ++calls;
  } while (cursor != "0");
  EXPECT_EQ(seen.size(), 3000U);
  EXPECT_EQ(std::set<std::string>(seen.begin(), seen.end()).size(), 3000U);
  EXPECT_GT(calls, 30);
}

}  // namespace
}  // namespace kvorum::store
