// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "resp/format.h"
#include "store/command/families.h"
#include "store/keyspace/slot.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

struct Page {
  uint64_t next = 0;
  std::vector<std::string> keys;
};

// Executes one SCAN and reads its reply without the printable form.
Page Scan(Machine& machine, uint64_t cursor, int64_t count) {
  const std::string cursor_text = std::to_string(cursor);
  const std::string count_text = std::to_string(count);
  const std::vector<std::string_view> argv = {"SCAN", cursor_text, "COUNT", count_text};
  std::string out;
  resp::Reply reply(&out);
  machine.Read(*StoreIndex().Find("scan"), argv, 0, 0, reply);
  std::vector<std::string> words;
  std::string_view rest = out;
  while (!rest.empty()) {
    const size_t end = rest.find("\r\n");
    if (rest[0] != '$' && rest[0] != '*') words.emplace_back(rest.substr(0, end));
    rest.remove_prefix(end + 2);
  }
  Page page;
  page.next = resp::ParseUnsigned(words[0]).value();
  page.keys.assign(words.begin() + 1, words.end());
  return page;
}

// Half the keys share one slot and half are spread, so that SCAN crosses directories and empty
// slots.
std::string KeyName(uint64_t i) { return (i % 2 == 0 ? "{tag}" : "k") + std::to_string(i); }

TEST(Scan, WhatStaysIsReturnedExactlyOnceWhateverElseHappens) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    Rng rng(seed);
    Store store;
    std::set<std::string> always;
    for (uint64_t i = 0; i < 600; ++i) {
      always.insert(KeyName(i));
      store.Run({"SET", KeyName(i), "v"});
    }
    std::map<std::string, int> seen;
    uint64_t cursor = 0;
    bool growing = seed % 2 == 0;
    do {
      const Page page = Scan(store.machine(), cursor, 10);
      EXPECT_LE(page.keys.size(), 10U + 64U);
      for (const std::string& key : page.keys) ++seen[key];
      cursor = page.next;
      for (int i = 0; i < 30; ++i) {
        const std::string other = KeyName(1000 + rng.Below(3000));
        if (rng.OneIn(growing ? 9 : 1, 10)) {
          store.Run({"SET", other, "v"});
        } else {
          store.Run({"DEL", other});
        }
      }
      if (rng.OneIn(1, 20)) growing = !growing;
      // A restart, or another node with the same seed: the cursor stays valid.
      if (rng.OneIn(1, 30)) store.Reload();
    } while (cursor != 0);
    for (const std::string& key : always) EXPECT_EQ(seen[key], 1) << key;
  }
}

// Lua keeps the cursor as a double, and prints it with 14 digits.
constexpr std::string_view kCountingWalk = R"(
  local cursor, count = tonumber(ARGV[2]), 0
  repeat
    local page = KEYS[1] and redis.call(ARGV[1], KEYS[1], tostring(cursor), 'COUNT', 1)
                         or redis.call(ARGV[1], tostring(cursor), 'COUNT', 1)
    cursor, count = tonumber(page[1]), count + #page[2]
  until cursor == 0
  return count)";

TEST(Scan, CursorsSurviveAsNumbers) {
  Store store;
  for (int i = 0; i < 600; ++i) {
    const std::string name = "m" + std::to_string(i);
    store.Run({"SADD", "set", name});
    store.Run({"HSET", "hash", name, "1"});
    store.Run({"ZADD", "zset", "1", name});
    store.Run({"SET", name, "1"});
  }
  const std::string walk(kCountingWalk);
  EXPECT_EQ(store.Run({"EVAL", walk, "1", "set", "SSCAN", "0"}), "(integer) 600");
  EXPECT_EQ(store.Run({"EVAL", walk, "1", "hash", "HSCAN", "0"}), "(integer) 1200");
  EXPECT_EQ(store.Run({"EVAL", walk, "1", "zset", "ZSCAN", "0"}), "(integer) 1200");
  EXPECT_EQ(store.Run({"EVAL", walk, "0", "SCAN", "0"}), "(integer) 603");
}

// Returns each page's cursor and keys.
constexpr const char* kPagesOfScript = R"(local cursor, pages = '0', {}
  repeat
    local page = redis.call('SCAN', cursor, 'COUNT', ARGV[1])
    assert(#page[2] <= tonumber(ARGV[2]), 'a page is too large')
    cursor = page[1]
    table.insert(pages, cursor .. ' ' .. table.concat(page[2], ' '))
  until cursor == '0'
  return pages)";

TEST(Scan, AScriptGetsTheSameSmallPagesOfAHashTagOnEveryNode) {
  Store grown({}, kFeatureLevel, Store::Seeds::kEqual);
  Store shrunk({}, kFeatureLevel, Store::Seeds::kEqual);
  constexpr int kKeys = 3'000;
  const auto name = [](int i) { return (i % 10 == 0 ? "k" : "{tag}k") + std::to_string(i); };
  for (int i = 0; i < kKeys; ++i) grown.Run({"SET", name(i), "1"});
  for (int i = 4 * kKeys - 1; i >= 0; --i) shrunk.Run({"SET", name(i), "1"});
  for (int i = kKeys; i < 4 * kKeys; ++i) shrunk.Run({"DEL", name(i)});
  for (const std::string count : {"1", "7", "100", "2999", "3000", "5000"}) {
    const std::string most = std::to_string(std::stoi(count) + 2);  // other keys may share a slot
    const std::string pages = grown.Run({"EVAL", kPagesOfScript, "0", count, most});
    EXPECT_EQ(std::ranges::count(pages, 'k'), kKeys) << pages.substr(0, 200);
    EXPECT_EQ(shrunk.Run({"EVAL", kPagesOfScript, "0", count, most}), pages);
    shrunk.Reload();
  }
}

TEST(Scan, AScriptThatDeletesItsPagesGetsEachKeyOnce) {
  Store store({}, kFeatureLevel, Store::Seeds::kEqual);
  for (int i = 0; i < 1'000; ++i) store.Run({"SET", "{tag}" + std::to_string(i), "1"});
  const std::string clear = R"(local cursor, gone = '0', 0
    repeat
      local page = redis.call('SCAN', cursor, 'COUNT', 30)
      if page[2][1] then gone = gone + redis.call('DEL', unpack(page[2])) end
      cursor = page[1]
    until cursor == '0'
    return gone)";
  EXPECT_EQ(store.Run({"EVAL", clear, "0"}), "(integer) 1000");
}

TEST(Scan, AScriptGetsWholeSlotsAtEarlierLevels) {
  Store store({}, kScriptPagesLevel - 1);
  for (int i = 0; i < 500; ++i) store.Run({"SET", "{tag}" + std::to_string(i), "1"});
  EXPECT_EQ(store.Run({"EVAL", "return #redis.call('SCAN', 0, 'COUNT', 1)[2]", "0"}),
            "(integer) 500");
}

TEST(Scan, AWalkGoesOnWhenTheCursorsBecomeShort) {
  Store store({}, kNewCommandsLevel - 1);
  for (uint64_t i = 0; i < 600; ++i) store.Run({"SET", KeyName(i), "v"});
  const Page first = Scan(store.machine(), 0, 100);
  EXPECT_GT(first.next, uint64_t{1} << 53);
  store.RaiseFeatureLevel(kNewCommandsLevel);
  const Page second = Scan(store.machine(), first.next, 100);
  EXPECT_LT(second.next, uint64_t{1} << 46);
  const Page last = Scan(store.machine(), second.next, 1000);
  EXPECT_EQ(first.keys.size() + second.keys.size() + last.keys.size(), 600U);
}

TEST(Scan, CountBoundsTheWork) {
  Store store;
  for (uint64_t i = 0; i < 2000; ++i) store.Run({"SET", KeyName(i), "v"});
  size_t calls = 0;
  uint64_t cursor = 0;
  do {
    cursor = Scan(store.machine(), cursor, 100).next;
    ++calls;
  } while (cursor != 0);
  EXPECT_GE(calls, 2000U / (100 + 32));
  EXPECT_LE(calls, 2000U / 100 + 1);
}

TEST(Scan, AnEmptyTypeIsATypeThatNothingHas) {
  Store store;
  store.Run({"SET", "k", "v"});
  EXPECT_EQ(store.Run({"SCAN", "0", "TYPE", "STRING"}), store.Run({"SCAN", "0"}));
  EXPECT_EQ(store.Run({"SCAN", "0", "TYPE", ""}), store.Run({"SCAN", "0", "TYPE", "list"}));
  EXPECT_NE(store.Run({"SCAN", "0", "TYPE", ""}), store.Run({"SCAN", "0"}));
}

// The sample meets some of these huge keys, and misses others.
TEST(Slots, AHugeKeyCountsAtMostOnce) {
  Store store;
  const std::string huge(2 << 20, 'v');
  const auto bytes = [&store] { return store.machine().SizeOfSlot(SlotOf("tag")).bytes; };
  for (int i = 0; i < 100; ++i) store.Run({"SET", "{tag}" + std::to_string(i), "v"});
  size_t most = 0;
  for (int i = 0; i < 20; ++i) {
    store.Run({"SET", "{tag}" + std::to_string(i), huge});
    most = std::max(most, bytes());
    store.Run({"SET", "{tag}" + std::to_string(i), "v"});
  }
  EXPECT_EQ(most / huge.size(), 1U);
  // If they are common, the others are probably as large.
  for (int i = 0; i < 100; ++i) store.Run({"SET", "{tag}" + std::to_string(i), huge});
  EXPECT_GE(bytes(), 100 * huge.size());
}

TEST(Slots, CountAndKeys) {
  Store store;
  for (int i = 0; i < 100; ++i) store.Run({"SET", "{tag}" + std::to_string(i), "v"});
  store.Run({"SET", "other", "v"});
  const uint16_t slot = SlotOf("tag");
  EXPECT_EQ(store.machine().CountKeysInSlot(slot), 100U);
  EXPECT_EQ(store.machine().CountKeysInSlot(static_cast<uint16_t>(slot + 1)), 0U);
  EXPECT_EQ(store.machine().CountKeysInSlot(20000), 0U);
  std::string out;
  resp::Reply reply(&out);
  store.machine().KeysInSlot(slot, 7, reply);
  EXPECT_TRUE(out.starts_with("*7\r\n"));
  out.clear();
  store.machine().KeysInSlot(slot, 1000, reply);
  EXPECT_TRUE(out.starts_with("*100\r\n"));
  out.clear();
  store.machine().KeysInSlot(20000, 1000, reply);
  EXPECT_EQ(out, "*0\r\n");
}

}  // namespace
}  // namespace kvorum::store
