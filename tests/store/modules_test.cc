// SPDX-License-Identifier: Apache-2.0
//
// The setting builtin-modules, the limits of JSON and Bloom filters, and the forms of other
// servers. tests/scripts/store/json.txt and bloom.txt have their commands.
#include <bit>
#include <charconv>
#include <cmath>

#include "base/rng.h"
#include "resp/reply_reader.h"
#include "store/command/opcode.h"
#include "store/entry/import.h"
#include "store/json/parser.h"
#include "store/json/pattern.h"
#include "store/json/printer.h"
#include "store/keyspace/record.h"
#include "store/rdb/module_value.h"
#include "tests/store/moving_slots.h"

namespace kvorum::store {
namespace {

using testing::IsSubstring;

std::string FromHex(std::string_view digits) {
  std::string bytes;
  for (size_t i = 0; i < digits.size(); i += 2)
    bytes += static_cast<char>(std::stoi(std::string(digits.substr(i, 2)), nullptr, 16));
  return bytes;
}

std::string Repeated(std::string_view text, size_t times) {
  std::string all;
  for (; times > 0; --times) all += text;
  return all;
}

void Upgrade(Store& store) { store.RaiseFeatureLevel(kFeatureLevel); }

TEST(Modules, StayOffAfterAnUpgradeUntilTheyAreTurnedOnForGood) {
  Store store({}, kModulesLevel - 1);
  const Words script{"EVAL", "return redis.pcall('JSON.SET', 'k', '$', '1')", "0"};
  const std::string unknown = store.Run(script);
  store.Configure("builtin-modules", "yes");
  Upgrade(store);
  EXPECT_EQ(store.Run(script), unknown);
  EXPECT_PRED_FORMAT2(IsSubstring, "unknown command", store.RunLine("JSON.GET k"));
  EXPECT_PRED_FORMAT2(IsSubstring, "unknown command", store.RunLine("BF.ADD k x"));
  store.Configure("builtin-modules", "yes");
  store.Configure("builtin-modules", "no");
  store.Log(Opcode::kFileEdits, {"file-edits", "1", "builtin-modules", "0", "=no"});
  store.Reload();
  EXPECT_EQ(store.Run(script), "OK");
}

TEST(Modules, StayOffIfDataWereStoredAtTheFirstLevel) {
  Store store({}, kFirstFeatureLevel);
  store.RunLine("SET k v");
  Upgrade(store);
  EXPECT_FALSE(store.machine().settings().has_modules());
}

TEST(Modules, AnOlderRuleForAllEventsCapturesTheirs) {
  Store store({}, kModulesLevel - 1);
  store.RunLine("XCAPTURE all PREFIX k");
  store.RunLine("XCAPTURE hashes PREFIX k EVENTS h");
  EXPECT_PRED_FORMAT2(IsSubstring, "ERR EVENTS", store.RunLine("XCAPTURE modules EVENTS d"));
  Upgrade(store);
  store.Configure("builtin-modules", "yes");
  store.RunLine("XCAPTURE modules PREFIX k EVENTS d");
  store.RunLine("JSON.SET k1 $ 1");
  store.RunLine("BF.ADD k2 x");
  store.Reload();
  for (const std::string stream : {"all", "modules"}) {
    EXPECT_PRED_FORMAT2(IsSubstring, "json.set", store.Run({"XRANGE", stream, "-", "+"}));
    EXPECT_PRED_FORMAT2(IsSubstring, "bf.add", store.Run({"XRANGE", stream, "-", "+"}));
  }
  EXPECT_EQ(store.RunLine("XLEN hashes"), "(integer) 1");
}

TEST(JsonStrings, KeepAnEscapeAtAnyPlaceOfAWord) {
  const auto expect_same = [](const std::string& text) {
    std::string value;
    ASSERT_EQ(json::Parse(text, value).error_or(""), "");
    EXPECT_EQ(json::TextOf(json::Node(value.data())), text);
  };
  for (const std::string_view middle : {"", "é", "\\\"", "\\\\", "\\n", "\\u0001"}) {
    for (size_t before = 0; before < 18; ++before) {
      for (size_t behind = 0; behind < 10; ++behind) {
        const std::string text =
            '"' + Repeated("a", before).append(middle).append(behind, 'b') + '"';
        expect_same(text);
        expect_same(std::string("{").append(text).append(":").append(text).append("}"));
      }
    }
  }
  // These have the longest texts among the values that are printed at once.
  for (size_t count = 465; count < 485; ++count) {
    expect_same('"' + Repeated("\\u0001", count) + '"');
    expect_same('[' + Repeated("false,", count) + "\"a\"]");
  }
}

TEST(JsonNumbers, PrintWithTheirShortestDigits) {
  Rng rng(1);
  for (int i = 0; i < 100'000; ++i) {
    const double few_digits =
        static_cast<double>(rng.Between(-99'999'999, 99'999'999)) / std::pow(10, rng.Between(0, 9));
    const double value = i % 2 == 0 ? few_digits : std::bit_cast<double>(rng.Next());
    if (!std::isfinite(value)) continue;
    std::string packed;
    json::PackDouble(packed, value);
    const std::string text = json::TextOf(json::Node(packed.data()));
    char shortest[32];
    const auto digits = [](std::string_view number) {
      std::string all(number.substr(0, number.find('e')));
      std::erase_if(all, [](char c) { return c < '0'; });
      return all.erase(all.find_last_not_of('0') + 1).erase(0, all.find_first_not_of('0'));
    };
    char* const end =
        std::to_chars(shortest, std::end(shortest), value, std::chars_format::scientific).ptr;
    ASSERT_EQ(digits(text), digits({shortest, end})) << text;
    std::string again;
    ASSERT_EQ(json::Parse(text, again).error_or(""), "");
    ASSERT_EQ(again, packed) << text;
  }
}

using JsonLimits = StoreTest;

TEST_F(JsonLimits, NestingCountsTheDocumentToo) {
  const auto nested = [](size_t depth) { return Repeated("[", depth) + Repeated("]", depth); };
  EXPECT_PRED_FORMAT2(IsSubstring, "128 deep", Run({"JSON.SET", "k", "$", nested(129)}));
  EXPECT_EQ(Run({"JSON.SET", "k", "$", nested(128)}), "OK");
  EXPECT_PRED_FORMAT2(IsSubstring, "128 deep", Run({"JSON.SET", "k", "$[0]", nested(128)}));
  EXPECT_PRED_FORMAT2(IsSubstring, "128 deep", Line("JSON.ARRAPPEND k $..* []"));
  store_.Reload();
  EXPECT_EQ(Line("JSON.GET k"), '"' + nested(128) + '"');
}

TEST_F(JsonLimits, PathsThatExplodeChangeNothing) {
  Run({"JSON.SET", "k", "$", Repeated("[", 40) + "1" + Repeated("]", 40)});
  const std::string before = Line("JSON.GET k");
  EXPECT_PRED_FORMAT2(IsSubstring, "matches",
                      Run({"JSON.DEL", "k", "$" + Repeated("[0,0,0,0,0,0,0,0]", 30)}));
  EXPECT_PRED_FORMAT2(IsSubstring, "64 deep",
                      Run({"JSON.DEL", "k", "$" + Repeated("[?@", 70) + Repeated("]", 70)}));
  EXPECT_PRED_FORMAT2(IsSubstring, "64 KiB", Run({"JSON.DEL", "k", "$" + Repeated(".a", 40'000)}));
  EXPECT_PRED_FORMAT2(IsSubstring, "steps",
                      Run({"JSON.GET", "k", "$" + Repeated("..[?$", 60) + Repeated("]", 60)}));
  EXPECT_PRED_FORMAT2(IsSubstring, "multiplied out",
                      Run({"JSON.DEL", "k", "$[?match(@,'(a{99}){99}')]"}));
  EXPECT_EQ(Line("JSON.GET k"), before);
}

TEST_F(JsonLimits, ManyMatchesCannotOutgrowADocument) {
  Run({"JSON.SET", "k", "$", "[" + Repeated("0,", 999) + "0]"});
  EXPECT_PRED_FORMAT2(IsSubstring, "512 MiB",
                      Run({"JSON.SET", "k", "$[*]", '"' + std::string(600'000, 'x') + '"'}));
  EXPECT_PRED_FORMAT2(IsSubstring, "steps",
                      Run({"JSON.SET", "k", "$[*]", "[" + Repeated("0,", 9999) + "0]"}));
  EXPECT_EQ(Line("JSON.GET k $[999]"), "\"[0]\"");
}

TEST(JsonPatterns, CountTheWorkOnPartsThatTheyDrop) {
  const json::Pattern pattern(Repeated("(a{999}){0}", 100));
  EXPECT_EQ(pattern.size(), 100);
  EXPECT_GT(pattern.steps_to_compile(), 99'900);
}

class ForeignForms : public StoreTest {
 protected:
  std::string RestoreCbor(std::string_view hex) {
    std::string payload(1, static_cast<char>(RdbType::kModule));
    PutRdbLength(payload, ModuleId("ReJSON-RL", 4).bits());
    BeginModuleString(payload, hex.size() / 2);
    PutModuleField(payload += FromHex(hex), ModuleField::kEnd);
    PutRdbFooter(payload, 13);
    const std::string restored = Run({"RESTORE", "k", "0", payload, "REPLACE"});
    return restored == "OK" ? resp::ValuesIn(store_.Bytes({"JSON.GET", "k"}))[0] : "refused";
  }
};

// The plain cases are from appendix A of RFC 8949.
TEST_F(ForeignForms, Cbor) {
  EXPECT_EQ(RestoreCbor("a26161016162820203"), R"({"a":1,"b":[2,3]})");
  EXPECT_EQ(RestoreCbor("853903e71bfffffffffffffffff4f5f6"),
            "[-1000,18446744073709551615,false,true,null]");
  EXPECT_EQ(RestoreCbor("84f93e00f90001fa47c35000fb3ff199999999999a"),
            "[1.5,5.960464477539063e-8,100000.0,1.1]");
  EXPECT_EQ(RestoreCbor("d85548cdcccc3d000080bf"), "[0.1,-1.0]");
  EXPECT_EQ(RestoreCbor("d85442662e"), "[0.1]");
  EXPECT_EQ(RestoreCbor("da0001000042cd3d"), "[0.1]");
  EXPECT_EQ(RestoreCbor("d84d44feff0001"), "[-2,256]");
  for (const std::string_view bad : {"f97c00", "9f01ff", "a10102", "61ff", "4101", "8201", "0101",
                                     "d85543000000", "9bffffffffffffffff"})
    EXPECT_EQ(RestoreCbor(bad), "refused") << bad;
}

TEST_F(ForeignForms, AFilterOfValkeyHasItsBits) {
  const std::string seed =
      FromHex("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  Run({"BF.INSERT", "k", "CAPACITY", "10", "ERROR", "0.01", "TIGHTENING", "0.5", "SEED", seed,
       "ITEMS", "hello"});
  const auto dump = [this](const std::string& key) {
    return resp::ValuesIn(store_.Bytes({"DUMP", key}))[0];
  };
  EXPECT_NE(dump("k").find(FromHex("07000000") + seed + FromHex("000020202000000100200000")),
            std::string::npos);
  for (int i = 0; i < 100; ++i) Run({"BF.ADD", "k", std::to_string(i)});
  EXPECT_EQ(Run({"RESTORE", "copy", "0", dump("k")}), "OK");
  store_.Reload();
  EXPECT_EQ(dump("copy"), dump("k"));
  EXPECT_EQ(Line("BF.EXISTS copy 99"), "(integer) 1");
}

// valkey-bloom 1.0.1 has saved this after BF.INSERT k CAPACITY 10 ERROR 0.01 TIGHTENING 0.5 SEED
// <the bytes 0 to 31> ITEMS hello.
TEST_F(ForeignForms, AFilterOfValkeyMovesInBothDirections) {
  const std::string seed =
      FromHex("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  const std::string value =
      FromHex(
          "07816e5a2899f96dac0102010202047b14ae47e17a843f04000000000000e03f0201020a02010539"
          "010c0000000000000007000000") +
      seed + FromHex("00002020200000010020000000");
  std::string of_valkey = value;
  PutRdbFooter(of_valkey, kRdbVersion);
  const Words insert{"BF.INSERT",  "own", "CAPACITY", "10", "ERROR", "0.01",
                     "TIGHTENING", "0.5", "SEED",     seed, "ITEMS", "hello"};
  EXPECT_EQ(Run({"RESTORE", "k", "0", of_valkey}), "OK");
  EXPECT_EQ(store_.Bytes({"BF.MEXISTS", "k", "hello", "other"}), "*2\r\n:1\r\n:0\r\n");
  Run(insert);
  EXPECT_EQ(resp::ValuesIn(store_.Bytes({"DUMP", "own"}))[0], of_valkey);

  Store older({}, kValkeyBloomLevel - 1);
  older.Run(insert);
  EXPECT_EQ(older.Run({"RESTORE", "k", "0", of_valkey}), "(error) ERR Bad data format");
  const std::string of_older = resp::ValuesIn(older.Bytes({"DUMP", "own"}))[0];
  EXPECT_EQ(older.Run({"RESTORE", "k", "0", of_older}), "OK");
  EXPECT_EQ(Run({"RESTORE", "k", "0", of_older, "REPLACE"}), "OK");
  EXPECT_EQ(resp::ValuesIn(store_.Bytes({"DUMP", "k"}))[0], of_valkey);
}

class ImportedJson : public testing::Test {
 protected:
  // Returns the import's trouble.
  std::string Import(SourceKind kind, const std::vector<Words>& commands) {
    store_.RunLine("REPLICAOF ABORT");
    store_.RunLine("REPLICAOF source 6379");
    ImportPiece piece{ImportPiece::Kind::kStream};
    std::vector<Words> all{{std::string(kSourceKindStep), std::to_string(static_cast<int>(kind))},
                           {"JSON.SET", "k", "$", R"({"l":[1,2]})"},
                           {"PEXPIREAT", "k", "99999999999999"}};
    all.insert(all.end(), commands.begin(), commands.end());
    for (const Words& words : all)
      AppendImportStep(piece.steps, 0, 0,
                       std::vector<std::string_view>(words.begin(), words.end()));
    store_.Log(piece);
    store_.Reload();
    return store_.machine().import().trouble;
  }

  Store store_;
};

TEST_F(ImportedJson, FollowsItsSource) {
  EXPECT_EQ(
      Import(SourceKind::kRedis7, {{"JSON.SET", "k", "$", R"({"a":1})"}, {"JSON.DEL", "k", "$.a"}}),
      "");
  EXPECT_EQ(store_.RunLine("PEXPIRETIME k"), "(integer) 99999999999999");
  EXPECT_EQ(Import(SourceKind::kRedis8, {{"JSON.DEL", "k", "$.l"}}), "");
  EXPECT_EQ(store_.RunLine("EXISTS k"), "(integer) 0");
  EXPECT_EQ(Import(SourceKind::kValkey, {{"JSON.SET", "k", "$", "1"}}), "");
  EXPECT_EQ(store_.RunLine("PEXPIRETIME k"), "(integer) -1");
}

TEST_F(ImportedJson, GoesOnAfterAnAdditionToAFullFilter) {
  EXPECT_EQ(Import(SourceKind::kRedis8, {{"BF.RESERVE", "f", "0.001", "1", "NONSCALING"},
                                         {"BF.ADD", "f", "x"},
                                         {"BF.ADD", "f", "y"}}),
            "");
  EXPECT_EQ(store_.RunLine("BF.CARD f"), "(integer) 1");
}

TEST_F(ImportedJson, DeletesNoDocumentsByAnIndexOfTheSameName) {
  const std::string trouble = Import(
      SourceKind::kRedis8,
      {{"FT.CREATE", "i", "ON", "JSON", "SCHEMA", "$.l", "NUMERIC"}, {"FT.DROPINDEX", "i", "DD"}});
  EXPECT_NE(trouble.find("search indexes are not imported"), std::string::npos) << trouble;
  EXPECT_TRUE(store_.machine().Look(0, "k").has_value());
}

TEST_F(ImportedJson, FailsWhereTheSourceMayDiffer) {
  const std::pair<SourceKind, Words> cases[] = {
      {SourceKind::kRedis8, {"JSON.NUMINCRBY", "k", "$.l[0,0]", "1"}},
      {SourceKind::kRedis8, {"JSON.DEL", "k", "$.l[-9]"}},
      {SourceKind::kRedis8, {"JSON.DEL", "k", "$.l[?@.a==@.b]"}},
      {SourceKind::kRedis8, {"JSON.DEL", "k", "$.l[?true>false]"}},
      {SourceKind::kRedis8, {"JSON.DEL", "k", "$.l.*[?@>1]"}},
      {SourceKind::kRedis8, {"JSON.DEL", "k", "$.l[?'É'=~'(?i)é']"}},
      {SourceKind::kRedis8, {"JSON.SET", "k", "$..*", "1"}},
      {SourceKind::kRedis8, {"JSON.SET", "k", R"($["x\\y"])", "1"}},
      {SourceKind::kRedis8, {"JSON.MSET", "k", "$.b", "2", "k", "$.*", "3"}},
      {SourceKind::kRedis8, {"JSON.NUMPOWBY", "k", "$.l[1]", "-1"}},
      {SourceKind::kValkey, {"JSON.ARRTRIM", "k", "$.l", "-2", "-1"}},
      {SourceKind::kValkey, {"JSON.SET", "k", "$.*.p", "1"}},
      {SourceKind::kValkey, {"JSON.DEL", "k", "$.l[?@.p!=5]"}},
      {SourceKind::kUnknown, {"JSON.SET", "k", "$", "1"}}};
  for (const auto& [kind, command] : cases)
    EXPECT_PRED_FORMAT2(IsSubstring, command[0] + " 'k': ERR the source's result",
                        Import(kind, {command}));
}

TEST(BloomLimits, AFilterThatCannotGrowStaysAsItIs) {
  Store store;
  EXPECT_PRED_FORMAT2(IsSubstring, "512 MiB", store.RunLine("BF.RESERVE k 0.01 1000000000"));
  EXPECT_PRED_FORMAT2(IsSubstring, "1024 hashes", store.RunLine("BF.RESERVE k 1e-310 1"));
  store.RunLine("BF.RESERVE k 0.01 2 EXPANSION 4000000000");
  store.RunLine("BF.ADD k a");
  EXPECT_PRED_FORMAT2(IsSubstring, "512 MiB", store.RunLine("BF.MADD k b c"));
  EXPECT_EQ(store.RunLine("BF.CARD k"), "(integer) 1");
  EXPECT_EQ(store.RunLine("BF.MADD k a b"), "1) (integer) 0\n2) (integer) 1");
}

TEST(BloomEffects, GiveAReplicaTheSameFilter) {
  Store store;
  Store replica;
  replica.Configure("bf-error-rate", "0.2");
  store.Configure("bf-initial-size", "3");
  store.Log(Opcode::kKeepStream, {"keep-stream", std::string(40, 'a')});
  const uint64_t offset = store.machine().replication().offset();
  store.RunLine("BF.MADD k a b c d e a");
  store.RunLine("BF.INSERT fixed NONSCALING ITEMS a b c d");
  store.RunLine("COPY k copy");
  for (const Words& effect : EffectsFrom(store.machine(), offset)) {
    EXPECT_NE(effect[0], "COPY") << "RedisBloom refuses it";
    replica.Bytes(effect);
  }
  EXPECT_EQ(replica.RunLine("BF.CARD k"), "(integer) 5");
  for (const std::string key : {"k", "fixed", "copy"})
    EXPECT_EQ(replica.Bytes({"DUMP", key}), store.Bytes({"DUMP", key}));
}

}  // namespace
}  // namespace kvorum::store
