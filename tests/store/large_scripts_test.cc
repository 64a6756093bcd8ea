// SPDX-License-Identifier: Apache-2.0
//
// Scripts in entries with a limit for Lua's memory, beside those in older entries.
#include <sys/mman.h>
#include <unistd.h>

#include "store/command/opcode.h"
#include "store/lua/lua_meter.h"
#include "store/lua/lua_region.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

constexpr EntryLimits kOlder{.work = 30'000'000'000};
constexpr EntryLimits kLeast{.work = kOlder.work, .lua_bytes = kLeastLuaBytes};
constexpr EntryLimits kRoomy{.work = kOlder.work, .lua_bytes = 4 * kLeastLuaBytes};
constexpr std::string_view kStopped = "-ERR the script took too long";
constexpr std::string_view kNoMemory = "-ERR not enough memory";

class LargeScripts : public testing::Test {
 protected:
  LargeScripts() { machine_.Apply(Index(1), EncodeFeatureRaise(kFeatureLevel, 1000), nullptr); }

  // The script starts with so many MiB in use. These also make instructions expensive for the
  // budget.
  std::string Eval(int mebibytes, const std::string& code, const EntryLimits& limits) {
    const std::string script = "local held, part = {}, string.rep('x', 2^20 - 99) for i = 1, " +
                               std::to_string(mebibytes) + " do held[i] = i .. part end " + code;
    EnvelopeWriter writer;
    writer.Add(Opcode::kEval, 0, nullptr, std::vector<std::string_view>{"eval", script, "0"});
    Replies replies(resp::Protocol::kResp2);
    machine_.Apply(machine_.applied() + 1, writer.Finish(1000, 1, limits), &replies);
    return replies.bytes();
  }

  Machine machine_;
};

TEST_F(LargeScripts, TheEnvelopeCarriesTheMemoryLimit) {
  EnvelopeWriter writer;
  const std::string older = writer.Finish(5, 6, kOlder);
  const std::string newer = writer.Finish(5, 6, kLeast);
  EXPECT_EQ(newer, "\4" + older.substr(1) + std::string("\0\0\0\4\0\0\0\0", 8));
  EXPECT_EQ(EnvelopeReader(newer).limits(), kLeast);
  EXPECT_FALSE(Machine({.level_known = kBoundsLevel}).DemandOf(newer).ok());
  for (const uint64_t bytes : {kLeastLuaBytes - 1, kMostLuaBytes + 1})
    EXPECT_FALSE(
        EnvelopeReader::Validate(writer.Finish(5, 6, EntryLimits{.lua_bytes = bytes})).ok());
}

TEST_F(LargeScripts, OnlyOlderEntriesStopAtTheBudget) {
  const std::string loop = "for i = 1, 1e7 do end return 1";
  EXPECT_TRUE(Eval(40, loop, kOlder).starts_with(kStopped));
  EXPECT_EQ(Eval(40, loop, kLeast), ":1\r\n");
  EXPECT_EQ(Eval(40, loop, {.lua_bytes = kLeastLuaBytes}), ":1\r\n");
}

TEST_F(LargeScripts, StepsOfLibraryFunctionsCountBeyondTheBudget) {
  const EntryLimits limits{.work = 20'000'000, .lua_bytes = kLeastLuaBytes};
  const std::string search = "for i = 1, 30 do part:find('x*') end return 1";
  EXPECT_EQ(Eval(40, search, limits), ":1\r\n");
  EXPECT_TRUE(Eval(40, "for i = 1, 1e7 do end " + search, limits).starts_with(kStopped));
}

TEST(LuaMeterEffort, ACommandRenewsItUpToTheCeiling) {
  constexpr uint64_t kStep = LuaMeter::kEffortWithoutCommand - 1;
  const LuaMeter::WorkLimit unlimited(kNoLimit);
  LuaMeter::Begin(3 * kStep);
  LuaMeter::Charge(kStep);
  EXPECT_THROW(LuaMeter::Charge(1), ScriptExhausted);
  LuaMeter::Begin(3 * kStep);
  for (int i = 0; i < 2; ++i) {
    LuaMeter::Charge(kStep);
    LuaMeter::CommandRan();
  }
  EXPECT_THROW(LuaMeter::Charge(kStep), ScriptExhausted);
  LuaMeter::Begin();
}

TEST_F(LargeScripts, WhatFittedHasTheSameAddresses) {
  const std::string code =
      "local s = '' for i = 1, 2000 do s = s .. tostring({}) end return redis.sha1hex(s)";
  EXPECT_EQ(Eval(10, code, kRoomy), Eval(10, code, kOlder));
}

TEST_F(LargeScripts, FreedBlocksServeOtherSizes) {
  const std::string join =
      "local s, p = '', part:sub(1, 1e4) for i = 1, 300 do s = s .. p end return #s";
  EXPECT_TRUE(Eval(3, join, kOlder).starts_with(kNoMemory));
  EXPECT_EQ(Eval(3, join, kLeast), ":3000000\r\n");
}

TEST_F(LargeScripts, MergedBlocksDoNotOverlap) {
  const std::string churn = R"(
    local kept, sums = {}, {}
    for i = 1, 6000 do
      local at = math.random(300)
      assert(kept[at] == nil or redis.sha1hex(kept[at]) == sums[at])
      kept[at] = i .. part:sub(1, 2 ^ (math.random() * i / 330))
      sums[at] = redis.sha1hex(kept[at])
    end
    return tostring({}))";
  const std::string address = Eval(64, churn, kRoomy);
  EXPECT_TRUE(address.starts_with('$')) << address;
  EXPECT_EQ(Eval(64, churn, kRoomy), address);
}

TEST_F(LargeScripts, TheEntryLimitsTheMemoryAndThePagesAreReturned) {
  EXPECT_TRUE(Eval(100, "return 1", kLeast).starts_with(kNoMemory));
  EXPECT_EQ(Eval(100, "return 1", kRoomy), ":1\r\n");
  std::vector<unsigned char> resident(kLeastLuaBytes / static_cast<size_t>(getpagesize()));
  // Under qemu-user, mincore refuses pages that cannot be read.
  void* const beyond = reinterpret_cast<void*>(LuaRegion::kAddress + kLeastLuaBytes);
  ASSERT_EQ(mprotect(beyond, kLeastLuaBytes / 2, PROT_READ), 0);
  ASSERT_EQ(mincore(reinterpret_cast<void*>(LuaRegion::kAddress + kLeastLuaBytes / 2),
                    kLeastLuaBytes, resident.data()),
            0);
  EXPECT_EQ(std::ranges::count(resident, 1), 0);
  EXPECT_EQ(mprotect(beyond, kLeastLuaBytes / 2, PROT_NONE), 0);
}

TEST_F(LargeScripts, EffectsBeyondTheHeadroomEndTheStreamForReplicas) {
  const std::string code = "for i = 1, 30 do redis.call('SET', 'k', part) end";
  machine_.replication().Begin(1, 1);
  Eval(0, code, {.hard = kLeastAllowanceBytes});
  Eval(0, code, kLeast);
  EXPECT_TRUE(machine_.replication().on());
  Eval(0, code, {.hard = kLeastAllowanceBytes, .lua_bytes = kLeastLuaBytes});
  EXPECT_FALSE(machine_.replication().on());
}

TEST_F(LargeScripts, TheyCanCollectGarbage) {
  const std::string code = "held = nil collectgarbage() return collectgarbage('count') < 5000";
  EXPECT_EQ(Eval(20, code, kLeast), ":1\r\n");
  EXPECT_NE(Eval(0, code, kOlder).find("nonexistent global"), std::string::npos);
}

TEST_F(LargeScripts, OnlyALimitAfterAWriteCountsAsHalfDone) {
  const EntryLimits brief{.work = 2'000'000, .lua_bytes = kLeastLuaBytes};
  Eval(0, "while true do end", brief);
  Eval(0, "redis.call('INCR', 'n') error('a worker has not enough memory')", brief);
  EXPECT_EQ(machine_.stats().scripts_half_done.Get(), 0U);
  Eval(0, "redis.call('INCR', 'n') while true do end", brief);
  Eval(0, "redis.call('INCR', 'n') while true do part = part .. part end", kLeast);
  EXPECT_EQ(machine_.stats().scripts_half_done.Get(), 2U);
}

}  // namespace
}  // namespace kvorum::store
