// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "store/command/opcode.h"
#include "store/keyspace/capture_rules.h"
#include "store/keyspace/slot.h"
#include "store/streams/stream_value.h"
#include "tests/store/fixture.h"
#include "tests/store/moving_slots.h"

namespace kvorum::store {
namespace {

// A line for each entry: its number, and the values of its fields.
Words CapturedIn(Store& store, std::string_view stream) {
  Words lines;
  store.machine().ForEachRecord([&](uint8_t database, const Record& record) {
    if (database != store.database() || record.key() != stream) return;
    const auto& entries = *static_cast<const StreamValue*>(record.collection());
    entries.ForEach({}, StreamId::Max(), false, [&](const StreamValue::Entry& entry) {
      std::string& line = lines.emplace_back(std::to_string(entry.id.sequence));
      size_t field = 0;
      ForEachField(entry, [&](std::string_view text) {
        if (field++ % 2 == 1 && !text.empty()) line.append(" ").append(text);
      });
      return true;
    });
  });
  return lines;
}

class Capture : public StoreTest {
 protected:
  Words Events(std::string_view stream = "s") { return CapturedIn(store_, stream); }
  const CaptureRule& rule() { return store_.machine().captures().all().at(0); }
  void Lines(std::initializer_list<std::string_view> lines) {
    for (const std::string_view line : lines) Line(line);
  }
};

TEST_F(Capture, EventsAreNumberedAndHaveTheValueAfterTheCommand) {
  EXPECT_EQ(Line("xcapture s prefix k values"), "\"1700000000000-1\"");
  Lines({"set k1 a px 5", "set other b", "rpush k2 x", "incr k3", "rename k3 k4", "del k2 k4"});
  store_.Reload();
  Advance(5);
  store_.Pulse();
  EXPECT_EQ(Events(), (Words{"1 start", "2 set k1 a", "3 expire k1 a", "4 rpush k2",
                             "5 incrby k3 1", "6 rename_from k3", "7 rename_to k4 1", "8 del k2",
                             "9 del k4", "10 expired k1 a"}));
  EXPECT_EQ(Line("xcapture s values prefix k"), "\"1700000000005-10\"");
}

TEST_F(Capture, EachCommandOfAScriptHasItsOwnValue) {
  Line("xcapture s values");
  EXPECT_EQ(Line("eval \"redis.call('set','k',1) redis.call('incr','k') "
                 "return redis.call('xlen','s')\" 0"),
            "(integer) 3");
  EXPECT_EQ(Events(), (Words{"1 start", "2 set k 1", "3 incrby k 2"}));
  EXPECT_NE(Line("eval \"return redis.call('xuncapture','s')\" 0").find("not allowed"),
            std::string::npos);
}

TEST_F(Capture, AWriteThatMeetsAnExpiredKeyReportsItsValue) {
  Lines({"xcapture s prefix k events x values", "set text t", "sadd set m", "zadd z 1 m",
         "rpush list 1 2", "geoadd geo 1 1 m"});
  for (const std::string_view write : {"set k n",
                                       "set k n keepttl",
                                       "setex k 9 n",
                                       "mset k n",
                                       "msetex 1 k n",
                                       "getset k n",
                                       "incr k",
                                       "del k",
                                       "unlink k",
                                       "lpush k n",
                                       "copy text k replace",
                                       "sunionstore k set",
                                       "sinterstore k none",
                                       "zunionstore k 1 z",
                                       "zrangestore k z 0 -1",
                                       "sort list store k",
                                       "bitop not k text",
                                       "geosearchstore k geo frommember m byradius 1 m",
                                       "pfadd k n",
                                       "lmove list k left left",
                                       "rename text k"}) {
    for (size_t i = 0; i < kExpiredPerEntry; ++i) Run({"psetex", std::to_string(i), "1", "v"});
    Line("set k old px 2");
    const size_t before = Events().size();
    Advance(10);
    Line(write);
    ASSERT_EQ(Events().size(), before + 1) << write;
    EXPECT_EQ(Events().back(), std::to_string(before + 1) + " expired k old") << write;
  }
}

TEST_F(Capture, ATimerThatIsAlreadyDueExpiresWithItsValue) {
  Lines({"xcapture s prefix k events x values", "set k1 a pxat 1", "msetex 2 k2 b k3 c exat 1",
         "increx k4 byint 7 pxat 1", "mset k5 d k6 e k7 f other g", "getex k5 pxat 1",
         "expireat k6 -1", "pexpireat k7 1700000000000", "rpush k8 x", "expireat k8 1",
         "eval \"redis.call('restore','k9',1,redis.call('dump','other'),'absttl')\" 0"});
  EXPECT_EQ(Events(), (Words{"1 start", "2 expired k1 a", "3 expired k2 b", "4 expired k3 c",
                             "5 expired k4 7", "6 expired k5 d", "7 expired k6 e", "8 expired k7 f",
                             "9 expired k8", "10 expired k9 g"}));
  Lines({"expireat k1 1", "set k1 a xx pxat 1", "set k1 a", "expireat k1 1 xx", "expire k1 0"});
  EXPECT_EQ(Events().size(), 10U);
}

TEST_F(Capture, ADueTimerIsOneEventForEachRule) {
  Lines({"mset k old cancelled v", "xcapture s values", "xcapture generic events g",
         "set k new pxat 1", "set k again pxat 1", "pexpire cancelled -1"});
  EXPECT_EQ(Events(),
            (Words{"1 start", "2 expired k new", "3 expired k again", "4 del cancelled"}));
  EXPECT_EQ(Events("generic"), (Words{"1 start", "2 del k", "3 del cancelled"}));
}

TEST_F(Capture, AnEvictedTimerIsLostUnlessTheRuleSeesEvictions) {
  Lines({"xcapture s events x", "xcapture t events xe", "set timer v ex 9", "set plain v"});
  store_.Log(Opcode::kEvict,
             {"", std::to_string(store_.machine().applied().value()), "timer", "plain"});
  Line("set k v pxat 1");
  EXPECT_EQ(Events(), (Words{"1 start", "3 expired k"}));
  EXPECT_EQ(rule().lost, 1U);
  EXPECT_EQ(Events("t"), (Words{"1 start", "2 evicted timer", "3 evicted plain", "4 expired k"}));
  EXPECT_EQ(store_.machine().captures().all().at(1).lost, 0U);
}

TEST_F(Capture, OlderEntriesIgnoreDueAndEvictedTimers) {
  Store old({}, kLateTimersLevel - 1);
  for (const char* line :
       {"set k v", "set timer v ex 9", "xcapture s events gx", "expireat k 1", "set k v pxat 1"})
    old.RunLine(line);
  old.Log(Opcode::kEvict, {"", std::to_string(old.machine().applied().value()), "timer"});
  EXPECT_EQ(CapturedIn(old, "s"), (Words{"1 start", "2 del k"}));
  EXPECT_EQ(old.machine().captures().all().at(0).lost, 0U);
}

TEST_F(Capture, MarksIgnoreTheClasses) {
  Lines({"xcapture s events l", "xcapture s events l maxbytes 1mb", "xcapture s events h"});
  Run({"hset", std::string(CaptureRules::kMostFieldBytes + 1, 'k'), "f", "v"});
  EXPECT_EQ(Events(), (Words{"1 start", "2 start", "3 lost"}));
  EXPECT_EQ(rule().lost, 1U);
  Line("flushall");
  EXPECT_EQ(Events(), (Words{"4 flush"}));
  Lines({"swapdb 1 2", "swapdb 0 1"});
  EXPECT_EQ(Line("xuncapture s"), "(integer) 1");
  EXPECT_EQ(Line("xuncapture s"), "(integer) 0");
  Line("hset h f v");
  EXPECT_EQ(Events(), (Words{"5 swapdb", "6 stop"}));
}

TEST_F(Capture, StreamsOfRulesAndLongValuesAreLeftOut) {
  Lines({"xcapture s values", "xcapture t", "xadd t * f v", "xgroup create s g 0"});
  Run({"set", "k", std::string(CaptureRules::kMostFieldBytes + 1, 'v')});
  store_.SetDatabase(1);
  Line("set k 1");
  store_.SetDatabase(0);
  EXPECT_EQ(Events(), (Words{"1 start", "2 set k"}));
}

TEST_F(Capture, IdsFollowTheStreamAndLossesShowAsGaps) {
  Lines({"xadd s 1800000000000-7 f v", "xcapture s prefix k"});
  EXPECT_EQ(rule().last_ms, 1800000000001U);
  Lines({"set s text", "set k 1", "del s", "set k 2", "xadd s 18446744073709551615-4 f v",
         "set k 3", "set k 4"});
  EXPECT_EQ(Events(), (Words{"3 set k", "4 v", "5 set k"}));
  EXPECT_EQ(rule().lost, 2U);
}

TEST_F(Capture, TrimmingCountsWhatAGroupHasNotAcknowledged) {
  Lines({"xcapture s values maxbytes 64kb", "xgroup create s g 0"});
  const std::string value(1000, 'v');
  for (int i = 0; i < 9; ++i) Run({"set", "k", value});
  Lines({"xreadgroup group g c count 6 streams s >", "xack s g 1700000000000-2 1700000000000-5"});
  for (int i = 0; i < 190; ++i) Run({"set", "k", value});
  const Words events = Events();
  EXPECT_GT(events.size(), 40U);
  EXPECT_LT(events.size(), 66U);
  EXPECT_EQ(events.front(), std::to_string(201 - events.size()) + " set k " + value);
  EXPECT_EQ(rule().lost, 200 - events.size() - 2);
  const uint64_t lost = rule().lost;
  Line("xgroup destroy s g");
  for (int i = 0; i < 100; ++i) Run({"set", "k", value});
  EXPECT_EQ(rule().lost, lost);
}

TEST_F(Capture, AStreamDoesNotGrowAboveTheHardLimit) {
  Line("xcapture s");
  for (int i = 0; i < 20; ++i) Run({"set", "key" + std::to_string(10 + i), "v"});
  Machine machine;
  ASSERT_TRUE(Load(machine, TakeSnapshot(store_.machine()), store_.machine().applied()).ok());
  EnvelopeWriter writer;
  writer.Add(Opcode::kDel, 0, nullptr, std::vector<std::string_view>{"del", "key10", "key11"});
  machine.Apply(machine.applied() + 1, writer.Finish(store_.now(), 1, EntryLimits{.hard = 1}),
                nullptr);
  EXPECT_EQ(machine.stats().capture_events.Get(), 2U);
  EXPECT_LE(machine.Look(0, "s").value().size, 21U);
}

TEST_F(Capture, NoPolicyEvictsTheStream) {
  Lines({"xcapture s events e values", "expire s 10"});
  for (const char* const policy :
       {"allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-ttl", "volatile-lru"}) {
    store_.Configure("maxmemory-policy", policy);
    Line("set k v ex 100");
    std::vector<Victim> victims;
    for (int i = 0; i < 100 && victims.empty(); ++i) store_.machine().ChooseVictims(1, 1, victims);
    ASSERT_EQ(victims.size(), 1U) << policy;
    EXPECT_EQ(victims[0].key, "k") << policy;
    store_.Log(Opcode::kEvict, {"", std::to_string(store_.machine().applied().value()), "s", "k"});
    EXPECT_FALSE(store_.machine().ChooseVictims(1, 1, victims)) << policy;
  }
  EXPECT_EQ(Events().size(), 6U);
  EXPECT_EQ(Events().back(), "6 evicted k");
}

TEST_F(Capture, BadInputChangesNothing) {
  Lines({"set text v", "xcapture a prefix k", "xcapture b prefix k1", "xcapture c prefix k12",
         "xcapture d prefix k12", "xcapture e prefix k2"});
  const std::string rules = Line("xcaptures");
  const std::string too_long(CaptureRule::kMostNameBytes + 1, 'x');
  for (const std::string& words :
       Words{"s what", "s prefix", "s prefix a prefix a", "s values values", "s events \"\"",
             "s events K", "s events d", "s maxbytes 65535", "s maxbytes 5gb", "s maxbytes -1",
             "s maxbytes x", "text prefix z", "s", "s prefix k123", "e prefix k1", too_long,
             "s prefix " + too_long}) {
    EXPECT_TRUE(Line("xcapture " + words).starts_with("(error)")) << words;
  }
  EXPECT_EQ(Line("xcaptures"), rules);
  for (int i = 5; i < 64; ++i)
    Run({"xcapture", "s" + std::to_string(i), "prefix", std::to_string(100 + i)});
  EXPECT_EQ(Line("xcapture s prefix z"), "(error) ERR a shard can have 64 capture rules");
  EXPECT_EQ(Line("xcapture e prefix z"), "\"1700000000000-2\"");
}

TEST_F(Capture, AnImportNeedsAClusterWithoutRules) {
  Lines({"xcapture s", "del s"});
  EXPECT_NE(Line("replicaof host 1").find("XUNCAPTURE"), std::string::npos);
}

TEST_F(Capture, ReplicasGetTheEntries) {
  store_.Log(Opcode::kKeepStream, {"", "1"});
  Lines({"xcapture s events x", "set k v px 1"});
  const uint64_t offset = store_.machine().replication().offset();
  Advance(1);
  store_.Pulse();
  EXPECT_EQ(EffectsFrom(store_.machine(), offset),
            (std::vector<Words>{{"DEL", "k"},
                                {"XADD", "s", "1700000000001-2", "event", "expired", "key", "k"}}));
}

TEST_F(Capture, ShardingEndsRulesThatSpanSlots) {
  Lines({"xcapture {b}wide", "xcapture {b}s prefix {b}", "xcapture {a}s prefix {a}"});
  store_.ApplyGroup({Branch(), 1, Index(1), SlotSet::Of({0, 8191}), NodeId(), {{NodeId(1), "a"}}});
  EXPECT_EQ(Events("{b}wide").back(), "2 stop");
  ASSERT_EQ(store_.machine().captures().all().size(), 1U);
  EXPECT_EQ(rule().stream, "{b}s");
  for (const char* const prefix : {"", "{b", "{a}", "{}{b}"})
    EXPECT_TRUE(Run({"xcapture", "{b}t", "prefix", prefix}).starts_with("(error) CROSSSLOT"));
}

TEST(CaptureRules, LoadingRejectsMalformedRules) {
  const auto saved = [](const std::vector<CaptureRule>& list) {
    CaptureRules rules;
    for (size_t i = 0; i < list.size(); ++i) rules.Put({.stream = std::to_string(i)});
    std::ranges::copy(list, rules.writable().begin());
    std::string bytes;
    rules.Save(bytes);
    return bytes;
  };
  const std::string good = saved({{.stream = "a"}, {.stream = "b"}});
  EXPECT_TRUE(CaptureRules().Load(good));
  for (size_t size = 0; size < good.size(); ++size)
    EXPECT_FALSE(CaptureRules().Load(good.substr(0, size))) << size;
  EXPECT_FALSE(CaptureRules().Load(saved({{.stream = "a"}, {.stream = "a"}})));
  EXPECT_FALSE(CaptureRules().Load(saved({{.database = kDatabases}})));
  EXPECT_FALSE(CaptureRules().Load(saved({{.classes = 0}})));
  EXPECT_FALSE(CaptureRules().Load(saved({{.max_bytes = 1}})));
}

TEST(CaptureLevel, TheCommandsAreUnknownBelowIt) {
  Store store({}, kCaptureLevel - 1);
  for (const char* const line : {"xcapture s", "xuncapture s", "xcaptures"})
    EXPECT_TRUE(store.RunLine(line).starts_with("(error) ERR unknown command")) << line;
}

TEST(CaptureMigration, AnExpiryAfterTheLastPieceHasOneEventInEachCopy) {
  const uint16_t slot = SlotOf("b");
  MovingSlots move({slot, slot});
  move.source.RunLine("xcapture {b}s prefix {b} values");
  move.Begin();
  move.keys().Walk(SlotExport::kPieceWeight);
  move.source.RunLine("set {b}k v px 10");
  move.Close();
  move.target.Reload();
  EXPECT_TRUE(move.target.machine().captures().all().empty());
  for (Store* const store : {&move.source, &move.target}) store->Advance(10);
  move.source.Pulse();
  const Words expected{"1 start", "2 set {b}k v", "3 expire {b}k v", "4 expired {b}k v"};
  EXPECT_EQ(CapturedIn(move.source, "{b}s"), expected);
  move.Give();
  move.Adopt();
  move.target.Pulse();
  EXPECT_EQ(CapturedIn(move.target, "{b}s"), expected);
  EXPECT_FALSE(move.source.machine().captures().exists());
}

TEST(PrefixFilter, MissesNoKeyAndIsExactWithinItsLimits) {
  Rng rng(7);
  for (int round = 0; round < 300; ++round) {
    const std::string common(round % 3 == 0 ? 45 : 0, 'c');
    const auto draw = [&](uint64_t length) {
      std::string text = common;
      for (; length > 0; --length) text += "a\0\xff"[rng.Below(3)];
      return text;
    };
    PrefixFilter filter;
    std::vector<std::string> prefixes(rng.Below(100));
    for (std::string& prefix : prefixes) filter.Add(prefix = draw(round % 6 + rng.Below(4)));
    const bool is_exact = common.empty() && prefixes.size() <= 64;
    for (int i = 0; i < 50; ++i) {
      const std::string key = draw(rng.Below(10));
      const bool matches = std::ranges::any_of(
          prefixes, [&](const std::string& prefix) { return key.starts_with(prefix); });
      if (matches || is_exact) {
        ASSERT_EQ(filter.MayMatch(key), matches) << round;
      }
    }
  }
}

}  // namespace
}  // namespace kvorum::store
