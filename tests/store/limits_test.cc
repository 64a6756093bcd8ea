// SPDX-License-Identifier: Apache-2.0
//
// What the limits of an entry mean for its commands. tests/bounds runs every command within them.
#include "store/command/families.h"
#include "store/entry/exec.h"
#include "store/keyspace/record.h"
#include "tests/store/fixture.h"

namespace kvorum::store {
namespace {

constexpr size_t kAllowance = 10'000;
const std::string kOom = "-" + std::string(kErrMaxmemory) + "\r\n";
const std::string kOomHard = "-" + std::string(kErrMaxmemoryHard) + "\r\n";
constexpr std::string_view kTooLong = "-ERR the script took too long";

class Limits : public testing::Test {
 protected:
  // Applies the commands as one entry, and returns all replies.
  std::string Apply(const std::vector<Words>& commands, const std::optional<EntryLimits>& limits) {
    EnvelopeWriter writer;
    for (const Words& words : commands) {
      const std::vector<std::string_view> argv(words.begin(), words.end());
      const CommandRow& row = words[0] == "exec" ? ExecRow() : *StoreIndex().FindFor(argv);
      writer.Add(row.opcode, 0, nullptr, argv);
    }
    const std::string& envelope = writer.Finish(1000, 1, limits);
    EXPECT_TRUE(EnvelopeReader::Validate(envelope).ok());
    Replies replies(resp::Protocol::kResp2);
    machine_.Apply(machine_.applied() + 1, envelope, &replies);
    return replies.bytes();
  }
  std::string Read(const Words& words) {
    const std::vector<std::string_view> argv(words.begin(), words.end());
    std::string out;
    resp::Reply reply(&out);
    machine_.Read(*StoreIndex().FindFor(argv), argv, 0, 1000, reply);
    return out;
  }
  static Words Exec(const std::vector<Words>& commands) {
    Words exec{"exec", "", EncodeWatches(Index(), {})};
    for (const Words& words : commands) {
      exec.push_back(EncodeStep(0, std::vector<std::string_view>(words.begin(), words.end())));
    }
    return exec;
  }
  std::string Eval(const std::string& script, const std::optional<EntryLimits>& limits) {
    return Apply({{"EVAL", script, "0"}}, limits);
  }

  Limits() { machine_.Apply(Index(1), EncodeFeatureRaise(kFeatureLevel, 1000), nullptr); }

  Machine machine_{{.least_allowance = kAllowance}};
};

constexpr EntryLimits kOwing{.lua_bytes = kLeastLuaBytes, .reply = 5000};
std::string NotExecuted() { return "-" + std::string(kErrOwedReply) + "\r\n"; }
std::string Spared() { return "-" + std::string(kErrSparedKey) + "\r\n"; }

class OwingLimits : public Limits {
 protected:
  // The list q has twenty elements of 1,000 bytes, and the node itself allows short replies only.
  OwingLimits() {
    Eval("for i = 1, 20 do redis.call('RPUSH', 'q', string.rep('x', 1000)) end", std::nullopt);
    machine_.SetLocalLimits({.headroom = 0});
  }
  std::string InExec(const std::vector<Words>& steps, const EntryLimits& limits = kOwing) {
    return Apply({Exec(steps)}, limits);
  }
  static size_t ElementsIn(std::string_view reply) { return std::ranges::count(reply, '$'); }
};

TEST_F(OwingLimits, TheEnvelopeHasVersion5) {
  EnvelopeWriter writer;
  const std::string envelope = writer.Finish(5, 6, kOwing);
  EXPECT_EQ(envelope.front(), 5);
  EXPECT_EQ(envelope.substr(envelope.size() - 8), std::string("\x88\x13\0\0\0\0\0\0", 8));
  EXPECT_EQ(EnvelopeReader(envelope).limits(), kOwing);
  EXPECT_FALSE(Machine({.level_known = kOwedRepliesLevel - 1}).DemandOf(envelope).ok());
}

TEST_F(OwingLimits, LargePopsOfOneEntryShareTheLimitAndSmallOnesAlwaysRun) {
  Apply({{"RPUSH", "small", "a"}}, std::nullopt);
  const std::string replies = Apply({{"LPOP", "q", "3"},
                                     {"LPOP", "q", "3"},
                                     {"LPOP", "q"},
                                     {"LPOP", "q"},
                                     {"LPOP", "q"},
                                     {"LPOP", "small"}},
                                    kOwing);
  EXPECT_EQ(ElementsIn(replies), 6U);
  EXPECT_TRUE(replies.ends_with(NotExecuted() + "$1\r\na\r\n"));
  EXPECT_EQ(Read({"LLEN", "q"}), ":15\r\n");
}

TEST_F(OwingLimits, ASingleValueOfAnySizeCanBeRemoved) {
  const std::string value(size_t{2} << 20, 'v');
  Apply({{"SET", "k", value}}, std::nullopt);
  EXPECT_TRUE(Apply({{"GETDEL", "k"}}, kOwing).contains(value));
}

TEST_F(OwingLimits, AnEntryWithoutTheLimitRunsAsInEarlierReleases) {
  EXPECT_EQ(Apply({{"LPOP", "q", "20"}}, EntryLimits{}),
            "-ERR reply too large; the command was executed\r\n");
  EXPECT_EQ(Read({"EXISTS", "q"}), ":0\r\n");
}

TEST_F(OwingLimits, ATransferBetweenCountersStaysWhole) {
  EXPECT_EQ(InExec({{"SORT_RO", "q", "ALPHA"},
                    {"DECRBY", "a", "5"},
                    {"INCRBY", "b", "5"},
                    {"DEL", "q", "b"},
                    {"DEL", "a"}}),
            "*5\r\n-ERR reply too large\r\n:-5\r\n:5\r\n" + Spared() + ":1\r\n");
}

TEST_F(OwingLimits, AValueBeyondTheLimitRefusesNoLaterStep) {
  Apply({{"SET", "large", std::string(20'000, 'v')}, {"RPUSH", "small", "a"}}, std::nullopt);
  const std::string reply = InExec({{"EVAL", "return redis.call('DECR', 'a')", "0"},
                                    {"GETDEL", "large"},
                                    {"EVAL", "return redis.call('INCR', 'b')", "0"},
                                    {"LPOP", "small"}});
  EXPECT_TRUE(reply.ends_with("vvv\r\n:1\r\n$1\r\na\r\n"));
}

TEST_F(OwingLimits, ARefusedSortSparesTheKeysOfItsPatterns) {
  Apply({{"RPUSH", "ids", "1", "2"}, {"SET", "other", "v"}}, std::nullopt);
  Apply({{"MSET", "o:1", std::string(4000, 'v'), "o:2", std::string(4000, 'v')}}, std::nullopt);
  for (const char* const sort : {"SORT", "SORT_RO"}) {
    Apply({{"SET", "other", "v"}}, std::nullopt);
    const std::string reply =
        InExec({{sort, "ids", "GET", "o:*"}, {"DEL", "o:2"}, {"DEL", "other"}});
    EXPECT_TRUE(reply.ends_with(Spared() + ":1\r\n")) << sort << reply.substr(0, 200);
  }
}

TEST_F(OwingLimits, OnlyWhatAScriptSendsCountsAsItsResult) {
  const Words script{"EVAL", "local t = {1, 2} t.owner = t return t", "1", "q"};
  EXPECT_EQ(InExec({script, {"DEL", "q"}}), "*2\r\n*2\r\n:1\r\n:2\r\n:1\r\n");
}

TEST_F(OwingLimits, AFullSmallNodeGivesHalfOfItsFreeMemoryToACommand) {
  Apply({{"JSON.SET", "k", "$", '"' + std::string(4000, 'v') + '"'}}, std::nullopt);
  for (const uint64_t free : {6000, 9000}) {
    machine_.SetLocalLimits({.headroom = 0, .free = free});
    EXPECT_EQ(Read({"JSON.GET", "k"}) == kOomHard, free == 6000);
    const EntryLimits limits{.hard = 0, .lua_bytes = kLeastLuaBytes, .reply = free / 3};
    EXPECT_EQ(InExec({{"JSON.GET", "k"}}, limits).ends_with(kOomHard), free == 6000);
  }
}

TEST_F(OwingLimits, ASparedKeyCanStillGetAnotherTtl) {
  EXPECT_EQ(InExec({{"LRANGE", "q", "0", "-1"}, {"EXPIRE", "q", "100"}, {"PERSIST", "q"}}),
            "*3\r\n-ERR reply too large\r\n:1\r\n:1\r\n");
}

TEST_F(OwingLimits, NoLaterStepDestroysWhatARefusedOneWasToRead) {
  const Words reads[] = {{"LRANGE", "q", "0", "-1"},
                         {"COPY", "q", "kept"},
                         {"EVAL", "return redis.pcall('LRANGE', KEYS[1], 0, -1)", "1", "q"},
                         {"EVAL_RO", "return redis.call('LRANGE', KEYS[1], 0, 7)", "1", "q"}};
  const Words removals[] = {{"UNLINK", "q"},   {"LTRIM", "q", "1", "0"},
                            {"SET", "q", "v"}, {"EXPIRE", "q", "0"},
                            {"FLUSHALL"},      {"EVAL", "return redis.pcall('DEL', 'q')", "0"}};
  EntryLimits limits = kOwing;
  limits.hard = machine_.DataBytes() + 1000;
  for (const Words& read : reads) {
    for (const Words& removal : removals) {
      EXPECT_TRUE(InExec({read, removal}, limits).ends_with(Spared())) << read[0] << removal[0];
      ASSERT_EQ(Read({"LLEN", "q"}), ":20\r\n");
    }
  }
  EXPECT_EQ(InExec({{"DEL", "q"}}, limits), "*1\r\n:1\r\n") << "the next transaction is free";
}

TEST_F(OwingLimits, AReadThatIsTooLargeLosesNoOtherStepsElement) {
  const std::string reply = InExec({{"LPOP", "q"}, {"LRANGE", "q", "0", "-1"}, {"LLEN", "q"}});
  EXPECT_EQ(ElementsIn(reply), 1U);
  EXPECT_TRUE(reply.ends_with("-ERR reply too large\r\n:19\r\n")) << reply;
}

TEST_F(OwingLimits, TheResultOfAScriptThatHasWrittenIsDelivered) {
  const Words drain{
      "EVAL", "local all = {} for i = 1, 12 do all[i] = redis.call('LPOP', 'q') end return all",
      "0"};
  const std::string replies = Apply({drain, drain, {"EVAL", "return 7", "0"}}, kOwing);
  EXPECT_EQ(ElementsIn(replies), 12U);
  EXPECT_TRUE(replies.ends_with(NotExecuted() + ":7\r\n"));
  EXPECT_EQ(Read({"LLEN", "q"}), ":8\r\n");
  EXPECT_EQ(Eval("redis.call('DEL', 'k') local t = {'x'} for i = 1, 99 do t = {t, t} end return t",
                 kOwing),
            "-ERR reply too large; the command was executed\r\n");
}

TEST_F(Limits, TheEnvelopeCarriesThem) {
  EnvelopeWriter writer;
  const std::string_view argv[] = {"del", "k"};
  writer.Add(StoreIndex().Find("del")->opcode, 0, nullptr, argv);
  const std::string plain = writer.Finish(5, 6);
  writer.Add(StoreIndex().Find("del")->opcode, 0, nullptr, argv);
  const std::string limited = writer.Finish(5, 6, EntryLimits{1, 2, 3});
  const std::string numbers("\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0", 24);
  EXPECT_EQ(limited, "\3" + plain.substr(1, kEnvelopeHeaderBytes - 1) + numbers +
                         plain.substr(kEnvelopeHeaderBytes));
  EXPECT_EQ(EnvelopeReader(limited).limits(), (EntryLimits{1, 2, 3}));
  EXPECT_EQ(EnvelopeReader(plain).limits(), EntryLimits{});
  EXPECT_FALSE(EnvelopeReader::Validate(limited.substr(0, kEnvelopeHeaderBytes + 20)).ok());
  EXPECT_TRUE(machine_.DemandOf(limited).ok());
  EXPECT_FALSE(Machine({.level_known = kGroupsLevel}).DemandOf(limited).ok());
}

TEST_F(Limits, DataBytesFollowTheContent) {
  Apply({{"SET", "key", "value", "PX", "5000"}}, {});
  EXPECT_EQ(machine_.DataBytes(), Record::kKeyWeight + Record::kDeadlineWeight + 3 + 5);
  Apply({{"SET", "key", "VALUE", "PX", "5000"}, {"RPUSH", "list", "a", "bc"}, {"DEL", "key"}}, {});
  EXPECT_EQ(machine_.DataBytes(), Record::kKeyWeight + Record::kCollectionWeight + 4 + 2 + 3);
  Apply({{"SWAPDB", "0", "1"}, {"FLUSHALL"}}, {});
  EXPECT_EQ(machine_.DataBytes(), 0U);
}

TEST_F(Limits, DataBytesAreNearTheMemoryOfSmallKeys) {
  for (const std::string call :
       {"'SET', i, 1", "'SET', i, 1, 'EX', 99", "'SADD', i, 1", "'RPUSH', i, 1", "'ZADD', i, 1, 1",
        "'HSET', i, 1, 1", "'HSETEX', i, 'EX', 99, 'FIELDS', 1, 1, 1", "'XADD', i, '*', 1, 1",
        "'XGROUP', 'CREATE', i, 1, 0, 'MKSTREAM'"}) {
    const size_t data = machine_.DataBytes();
    const size_t memory = machine_.MemoryBytes();
    Apply({{"EVAL", "for i = 1, 30000 do local i = ARGV[1] .. i redis.call(" + call + ") end", "0",
            std::to_string(data)}},
          std::nullopt);
    EXPECT_GT(machine_.DataBytes() - data, (machine_.MemoryBytes() - memory) * 2 / 3) << call;
  }
}

TEST_F(Limits, TheCommandThatCrossesTheSoftLimitIsTheLast) {
  const Words grow{"SETRANGE", "a", "2000", "x"};
  EXPECT_EQ(Apply({grow,
                   {"SET", "b", "1"},
                   Exec({{"SET", "b", "1"}}),
                   Exec({{"DEL", "a"}, {"DEL", "b"}}),
                   {"SET", "b", "1"}},
                  EntryLimits{.soft = 1000}),
            ":2001\r\n" + kOom + "-EXECABORT Transaction discarded because of: " + kOom.substr(1) +
                "*2\r\n:1\r\n:0\r\n+OK\r\n");
}

TEST_F(Limits, ATransactionOrScriptThatHasBegunPassesTheSoftLimit) {
  const Words set{"EVAL", "return redis.call('SET', 'c', 1)", "0"};
  EXPECT_EQ(Apply({Exec({{"SETRANGE", "a", "2000", "x"}, {"SET", "b", "1"}, set})},
                  EntryLimits{.soft = 1000}),
            "*3\r\n:2001\r\n+OK\r\n+OK\r\n");
  EXPECT_TRUE(Apply({set}, EntryLimits{.soft = 1000}).starts_with("-OOM command not allowed"));
  EXPECT_EQ(
      Eval("redis.call('DEL', 'b') return redis.call('SET', 'd', 1)", EntryLimits{.soft = 1000}),
      "+OK\r\n");
}

TEST_F(Limits, TheHardLimitRefusesGrowthAndNeverDeletion) {
  const EntryLimits limits{.hard = 3000};
  EXPECT_EQ(Apply({{"SETRANGE", "a", "2000", "x"},
                   {"COPY", "a", "b"},
                   {"SETBIT", "c", "80000", "1"},
                   Exec({{"SET", "d", "1"}, {"APPEND", "a", std::string(1000, 'x')}})},
                  limits),
            ":2001\r\n" + kOomHard + kOomHard + "*2\r\n+OK\r\n" + kOomHard);
  EXPECT_EQ(Read({"EXISTS", "b", "c"}), ":0\r\n");
  EXPECT_EQ(Apply({{"DEL", "a", "d"}}, EntryLimits{.hard = 0}), ":2\r\n");
  EXPECT_EQ(machine_.stats().refused_for_memory.Get(), 3U);
}

TEST_F(Limits, AScriptCannotGrowTheDataByCommandsThatAreNeverRefused) {
  Apply({{"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"}}, {});
  const std::string reply =
      Eval("for i = 1, 1e9 do pcall(redis.call, 'XCLAIM', 's', 'g', 'consumer' .. i, 0, '1-1') end",
           EntryLimits{.hard = 5000});
  EXPECT_TRUE(reply.starts_with("-OOM command would exceed 'maxmemory-hard'. The script was"))
      << reply;
  EXPECT_LT(machine_.DataBytes(), 5100U);
}

TEST_F(Limits, AReplyThatIsTooLargeBecomesAnErrorAndTheWriteStands) {
  machine_.SetLocalLimits({.headroom = 0});
  const std::string value(2 * kAllowance, 'x');
  Apply({{"SET", "k", value}, {"RPUSH", "list", value, value}}, {});
  EXPECT_EQ(Read({"GET", "k"}).size(), value.size() + 10);
  EXPECT_EQ(Read({"MGET", "k", "k"}), "-ERR reply too large\r\n");
  EXPECT_EQ(Apply({{"INCR", "n"}, {"LPOP", "list", "2"}, {"INCR", "n"}}, {}),
            ":1\r\n-ERR reply too large; the command was executed\r\n:2\r\n");
  EXPECT_EQ(Read({"EXISTS", "list"}), ":0\r\n");
  EXPECT_EQ(Read({"EVAL_RO", "local t = {} for i = 1, 100 do t = {t, t} end return t", "0"}),
            "-ERR reply too large\r\n");
}

// One node's figures must not decide what a script sees.
TEST_F(Limits, OnlyTheEntryLimitsTheRepliesToAScript) {
  machine_.SetLocalLimits({.headroom = 0});
  Apply({{"SET", "k", std::string(kAllowance, 'x')}}, {});
  const std::string script = "return #redis.call('MGET', 'k', 'k', 'k')";
  EXPECT_EQ(Eval(script, {}), ":3\r\n");
  EXPECT_TRUE(Eval(script, EntryLimits{.hard = 0}).starts_with("-ERR reply too large script"));
}

TEST_F(Limits, TheWorkLimitStopsEndlessScripts) {
  Eval("for i = 1, 2000 do redis.call('SADD', 'set', 'member' .. i) end", {});
  for (const char* const script : {
           "while true do redis.call('SUNIONSTORE', 'copy', 'set') end",
           "local s = '' while true do s = s .. 'x' end",
           "while true do pcall(error, 'x') end",
           "while true do pcall(function() while true do end end) end",
           "string.rep('', 2^31 - 1)",
           "table.insert({}, -2^31, 1)",
           "local function f(d) for i = 1, d > 0 and 5 or 0 do coroutine.wrap(f)(d - 1) end end "
           "f(99)",
           "error(setmetatable({}, {__index = function() while true do end end}))",
       }) {
    EXPECT_TRUE(Eval(script, EntryLimits{.work = 1'000'000}).starts_with(kTooLong)) << script;
  }
  EXPECT_EQ(machine_.stats().scripts_stopped.Get(), 8U);
  EXPECT_GE(machine_.stats().script_work_peak_ns.Get(), 1'000'000);
  EXPECT_EQ(Apply({{"FUNCTION", "LOAD", "#!lua name=l\nlocal s = (''):rep(2^31 - 1)"}},
                  EntryLimits{.work = 1'000'000}),
            "-ERR Error registering functions: ERR FUNCTION LOAD timeout\r\n");
}

TEST_F(Limits, AStoppedScriptDoesNotStartAgainInItsEntry) {
  const Words endless{"EVAL", "redis.call('INCR', 'n') while true do end", "0"};
  const std::string replies =
      Apply({endless, endless, {"EVAL", "return 7", "0"}}, EntryLimits{.work = 100'000});
  EXPECT_TRUE(replies.ends_with(
      "-ERR the script was not started, because it has just taken too long\r\n:7\r\n"))
      << replies;
  EXPECT_TRUE(Apply({endless}, EntryLimits{.work = 100'000}).starts_with(kTooLong));
  EXPECT_EQ(Read({"GET", "n"}), "$1\r\n2\r\n");
}

TEST_F(Limits, NestedReplacementsShareOneBuffer) {
  const std::string script =
      "local s = string.rep('x', 2^22) "
      "local function f(depth) local n = 0 "
      "  return (string.gsub('123456', '.', function() n = n + 1 "
      "    if n == 6 and depth < 4 then f(depth + 1) end return n < 6 and s or '' end)):len() end "
      "return f(1)";
  EXPECT_NE(Eval(script, EntryLimits{.work = 1'000'000'000}).find("not enough memory"),
            std::string::npos);
}

TEST_F(Limits, AnErrorObjectMayFailInItsMetamethods) {
  const auto raise = [&](const std::string& index) {
    const std::string reply = Eval("error(setmetatable({}, {__index = " + index + "}))", {});
    return reply.substr(0, reply.find(" script: "));
  };
  EXPECT_EQ(raise("function(_, name) error('no field ' .. name) end"), "-ERR unknown error");
  EXPECT_EQ(raise("function() return redis.call('SET', 'late', 1) end"), "-ERR unknown error");
  EXPECT_EQ(raise("function() redis.setresp(3) end"), "-ERR unknown error");
  EXPECT_EQ(raise("{err = 'CUSTOM inherited'}"), "-CUSTOM inherited");
  EXPECT_EQ(Read({"EXISTS", "late"}), ":0\r\n");
}

// After a stack overflow Lua shrinks its call stack, outside of lua_pcall.
TEST_F(Limits, AFullLuaRegionEndsOnlyTheScript) {
  const std::string reply = Eval(
      "local kept = {} "
      "local function fill() for size = 22, 6, -1 do "
      "  pcall(function() while true do kept[#kept + 1] = #kept .. string.rep('x', 2^size) end "
      "end) "
      "end return {} end "
      "local function deep() return 1 + deep() end "
      "error(setmetatable({}, {__newindex = function() xpcall(deep, fill) end, __index = fill}))",
      {});
  EXPECT_TRUE(reply.starts_with("-ERR ")) << reply;
  EXPECT_EQ(Eval("return 1", {}), ":1\r\n");
}

TEST_F(Limits, TheFeedOfChangesCollapses) {
  machine_.SetLocalLimits({.headroom = 0});
  machine_.changes().Listen(true);
  Eval("for i = 1, 1000 do redis.call('SET', 'key' .. i, 1) redis.call('PUBLISH', 'c', i) end", {});
  const ChangeFeed::Dropped dropped = machine_.changes().TakeDropped();
  EXPECT_TRUE(dropped.messages && dropped.events);
  const std::vector<Change> changes = machine_.changes().Take();
  EXPECT_LT(changes.size(), kAllowance / 32);
  EXPECT_TRUE(changes.front().whole_database);
  EXPECT_EQ(changes.back().message, "1000");
}

TEST_F(Limits, AnOlderLevelRefusesTheNewSettings) {
  Store older({}, kGroupsLevel);
  older.Configure("script-work-limit", "5");
  EXPECT_FALSE(older.machine().settings().IsSet(Setting::kScriptWorkLimit));
  older.RaiseFeatureLevel(kBoundsLevel);
  older.Configure("script-work-limit", "5");
  EXPECT_EQ(older.machine().settings().Get(Setting::kScriptWorkLimit), 5);
}

}  // namespace
}  // namespace kvorum::store
