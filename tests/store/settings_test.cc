// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/settings.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "store/command/opcode.h"
#include "store/entry/envelope.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

std::string Parsed(std::string_view name, std::string_view text) {
  const SettingRow& row = *FindSetting(name);
  int64_t value = 0;
  const std::string fault = ParseSetting(row, text, value);
  return fault.empty() ? SettingText(row, value) : fault;
}

// Applies one entry, as a leader proposes it.
void Change(Machine& machine, const std::vector<std::string_view>& words) {
  std::vector<std::string_view> argv{"config|set"};
  argv.insert(argv.end(), words.begin(), words.end());
  EnvelopeWriter writer;
  writer.Add(Opcode::kConfigSet, 0, nullptr, argv);
  const std::string envelope = writer.Finish(1, 0);
  ASSERT_TRUE(EnvelopeReader::Validate(envelope).ok());
  machine.Apply(machine.applied() + 1, envelope, nullptr);
}

TEST(Settings, TextsAreRedisOwn) {
  EXPECT_EQ(Parsed("maxmemory", "100mb"), "104857600");
  EXPECT_EQ(Parsed("maxmemory", "-1"), "argument must be a memory value");
  EXPECT_EQ(Parsed("MAXMEMORY-policy", "NoEviction"), "noeviction");
  EXPECT_EQ(Parsed("maxmemory-policy", "foo"),
            "argument(s) must be one of the following: noeviction, allkeys-lru, allkeys-lfu, "
            "allkeys-random, volatile-lru, volatile-lfu, volatile-random, volatile-ttl");
  EXPECT_EQ(Parsed("hash-max-ziplist-entries", "7"), "7");
  EXPECT_EQ(Parsed("hash-max-listpack-entries", "1kb"),
            "argument couldn't be parsed into an integer");
  EXPECT_EQ(Parsed("list-max-listpack-size", "99999999999"),
            "argument must be between -2147483648 and 2147483647 inclusive");
}

TEST(Settings, EventClassesReadAsRedisWritesThem) {
  EXPECT_EQ(Parsed("notify-keyspace-events", "KEx"), "xKE");
  EXPECT_EQ(Parsed("notify-keyspace-events", "KEA"), "AKE");
  EXPECT_EQ(Parsed("notify-keyspace-events", "dtezxhsl$gKn"), "AnK");
  EXPECT_EQ(Parsed("notify-keyspace-events", ""), "");
  EXPECT_EQ(Parsed("notify-keyspace-events", "Q"),
            "Invalid event class character. Use 'Ag$lshzxeKEtmdnoc'.");
}

TEST(Settings, WhatIsGivenBackIsTaken) {
  const Settings settings;
  for (size_t i = 0; i < kSettingCount; ++i) {
    const SettingRow& row = RowOf(static_cast<Setting>(i));
    const std::string text = SettingText(row, settings.Get(row.setting));
    int64_t value = -77;
    EXPECT_EQ(ParseSetting(row, text, value), "") << row.name;
    EXPECT_EQ(value, row.by_default) << row.name;
  }
}

TEST(Settings, AreStateOfTheGroup) {
  Machine machine;
  const uint64_t before = machine.Digest();
  EXPECT_FALSE(machine.settings().IsSet(Setting::kMaxmemory));
  Change(machine, {"set", "maxmemory", "1000", "zset-max-ziplist-entries", "3"});
  EXPECT_EQ(machine.settings().Get(Setting::kMaxmemory), 1000);
  EXPECT_EQ(machine.settings().Get(Setting::kZsetMaxListpackEntries), 3);
  EXPECT_NE(machine.Digest(), before);

  Machine loaded;
  ASSERT_TRUE(Load(loaded, TakeSnapshot(machine), machine.applied()).ok());
  EXPECT_EQ(loaded.settings().Get(Setting::kMaxmemory), 1000);
  EXPECT_TRUE(loaded.settings().IsSet(Setting::kMaxmemory));
  EXPECT_FALSE(loaded.settings().IsSet(Setting::kHllSparseMaxBytes));
  EXPECT_EQ(loaded.Digest(), machine.Digest());
}

// The first leader's file sets them. The files of later leaders do not.
TEST(Settings, AreFoundedOnce) {
  Machine machine;
  Change(machine, {"found", "maxmemory", "1000"});
  Change(machine, {"found", "maxmemory", "2000", "hll-sparse-max-bytes", "5"});
  EXPECT_EQ(machine.settings().Get(Setting::kMaxmemory), 1000);
  EXPECT_EQ(machine.settings().Get(Setting::kHllSparseMaxBytes), 5);
  Change(machine, {"set", "maxmemory", "0"});
  Change(machine, {"found", "maxmemory", "3000"});
  EXPECT_EQ(machine.settings().Get(Setting::kMaxmemory), 0);
}

TEST(Settings, ChangeTogetherOrNotAtAll) {
  Machine machine;
  Change(machine, {"set", "maxmemory", "1", "nosuch", "1"});
  const uint64_t before = machine.Digest();
  Change(machine, {"set", "maxmemory", "1", "hll-sparse-max-bytes", "x"});
  Change(machine, {"set", "maxmemory", "1", "hll-sparse-max-bytes"});
  EXPECT_FALSE(machine.settings().IsSet(Setting::kMaxmemory));
  EXPECT_EQ(machine.Digest(), before);
}

}  // namespace
}  // namespace kvorum::store
