// SPDX-License-Identifier: Apache-2.0
//
// The state machine's side of search in several shards: stamped definitions, rows that leave with
// their slots, and parts.
#include <ranges>

#include "resp/reply_reader.h"
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/keyspace/group_state.h"
#include "store/keyspace/index_definitions.h"
#include "store/merge_shared.h"
#include "store/search/engine.h"
#include "store/search/shards.h"
#include "store/search/status.h"
#include "tests/store/fixture.h"

namespace kvorum::store::search {
namespace {

void BeginSplit(Store& store) {
  store.ApplyGroup(ShardWith(0, 0, {}), ShardWith(1, 0, kUpperHalf));
}
void EndSplit(Store& store) { store.ApplyGroup(ShardWith(0, 1, kLowerHalf)); }

void Exchange(Store& a, Store& b) {
  a.Log(Opcode::kMergeShared, MergeCommand(b.machine().shared_changes()));
  b.Log(Opcode::kMergeShared, MergeCommand(a.machine().shared_changes()));
  EXPECT_EQ(a.machine().shared_changes().Hashes(), b.machine().shared_changes().Hashes());
}

std::string DefinitionsOf(Store& store) {
  std::string text;
  for (const Words& command : store.machine().indexes().Commands()) {
    for (const std::string& word : command) text += word + " ";
    text.back() = ';';
  }
  return text;
}

std::string InForm(Store& store, Words words, const Words& parts = {},
                   size_t most_bytes = kMaxPartsBytes) {
  const Opcode form = PartFormOf(*StoreIndex().Find(words[0]));
  words.insert(words.end(), parts.begin(), parts.end());
  if (parts.empty()) words.push_back(std::to_string(most_bytes));
  words.push_back(std::to_string(parts.size()));
  std::string bytes;
  resp::Reply reply(&bytes);
  std::unique_ptr<SlicedRead> read;
  while (bytes.empty()) {
    store.machine().Read(*StoreIndex().Find(form),
                         std::vector<std::string_view>(words.begin(), words.end()), 0, store.now(),
                         reply, nullptr, nullptr, {.sliced = &read});
  }
  return parts.empty() ? std::string(resp::ReplyView(bytes).Text()) : bytes;
}

bool Agree(const Words& parts) {
  return PartsAgree(std::vector<std::string_view>(parts.begin(), parts.end()));
}

TEST(SearchPart, KeepsToItsSize) {
  Store store;
  store.RunLine("FT.CREATE i SCHEMA c TAG");
  store.Run({"HSET", "k", "c", std::string(200, 'x')});
  for (const Words& words : {Words{"FT.SEARCH", "i", "*"},
                             {"FT.AGGREGATE", "i", "*", "LOAD", "*"},
                             {"FT.TAGVALS", "i", "c"}}) {
    EXPECT_EQ(InForm(store, words, {}, 100), kErrPartsTooLarge);
    EXPECT_TRUE(Agree({InForm(store, words, {}, 400)}));
  }
}

TEST(SearchPart, ADeletionNeedsTheCheckedDefinition) {
  Store store;
  store.RunLine("FT.CREATE i PREFIX 1 old SCHEMA c TAG");
  for (const char* const key : {"old", "new"}) store.Run({"HSET", key, "c", "x"});
  const auto check = [&store] {
    return CheckedIndexOf(InForm(store, {"FT.INFO", "i"})).definition;
  };
  const std::string old_definition = check();
  store.RunLine("FT.DROPINDEX i");
  store.RunLine("FT.CREATE i PREFIX 1 new SCHEMA c TAG");
  store.Log(Opcode::kFtDeleteDocuments, {"ft.dropindex", "i", old_definition});
  EXPECT_EQ(store.Bytes({"DBSIZE"}), ":2\r\n");
  store.Log(Opcode::kFtDeleteDocuments, {"ft.dropindex", "i", check()});
  EXPECT_EQ(store.Bytes({"KEYS", "*"}), "*1\r\n$3\r\nold\r\n");
}

TEST(StampedIndexes, RandomChangesConverge) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Rng rng(seed);
    std::array<Store, 2> shards;
    for (const uint64_t branch : {0U, 1U}) PlaceAsOneOfTwo(shards[branch], branch);
    const auto name = [&rng] { return std::string(1, "abcd"[rng.Below(4)]); };
    for (int step = 0; step < 60; ++step) {
      Store& shard = shards[rng.Below(2)];
      shard.Advance(rng.Between(0, 2));
      const std::string field = "f" + std::to_string(step);
      const Words commands[] = {{"FT.CREATE", name(), "SCHEMA", field, "TAG"},
                                {"FT.ALTER", name(), "SCHEMA", "ADD", field, "TAG"},
                                {"FT.DROPINDEX", name()},
                                {"FT.ALIASUPDATE", name(), name()},
                                {"FT.SYNUPDATE", name(), name(), field},
                                {"FT.ALIASDEL", name()}};
      shard.Run(commands[rng.Below(std::size(commands))]);
      const std::string own = DefinitionsOf(shard);
      shard.Log(Opcode::kMergeShared, MergeCommand({}));
      ASSERT_EQ(DefinitionsOf(shard), own) << "the stamps give other definitions, seed " << seed;
      if (rng.OneIn(3, 4)) continue;
      Exchange(shards[0], shards[1]);
      ASSERT_EQ(DefinitionsOf(shards[0]), DefinitionsOf(shards[1])) << "seed " << seed;
    }
    shards[0].Reload();
  }
}

TEST(StampedIndexes, ABackupFromBeforeTheSplitBringsNoIndexBack) {
  Store present;
  Store restored;
  for (Store* const store : {&present, &restored}) store->RunLine("FT.CREATE old SCHEMA n TAG");
  present.RunLine("FT.DROPINDEX old");
  present.RunLine("FT.CREATE new SCHEMA n TAG");
  BeginSplit(present);
  EndSplit(present);
  PlaceAsOneOfTwo(restored, 1);
  Exchange(present, restored);
  for (Store* const store : {&present, &restored})
    EXPECT_EQ(DefinitionsOf(*store), "FT.CREATE new SCHEMA n TAG;");
}

TEST(StampedIndexes, ALaterStartDoesNotUndoAChangeInANewLayout) {
  Store early;
  Store late;
  for (Store* const store : {&early, &late}) {
    store->RunLine("FT.CREATE gone SCHEMA n TAG");
    store->RunLine("FT.CREATE stays SCHEMA n TAG");
  }
  PlaceAsOneOfTwo(early, 0);
  early.RunLine("FT.DROPINDEX gone");
  late.Advance(1000);
  PlaceAsOneOfTwo(late, 1);
  const uint64_t serial = late.machine().search().all().at("stays").serial;
  Exchange(early, late);
  for (Store* const store : {&early, &late})
    EXPECT_EQ(DefinitionsOf(*store), "FT.CREATE stays SCHEMA n TAG;");
  EXPECT_EQ(late.machine().search().all().at("stays").serial, serial);
}

TEST(StampedIndexes, AShardBelowTheLevelKeepsThemForItsUpgrade) {
  Store newer;
  Store older({}, kModulesLevel - 1);
  PlaceAsOneOfTwo(newer, 0);
  PlaceAsOneOfTwo(older, 1);
  newer.RunLine("FT.CREATE i SCHEMA n TAG");
  Exchange(newer, older);
  EXPECT_EQ(DefinitionsOf(older), "");
  older.RaiseFeatureLevel(kModulesLevel);
  EXPECT_EQ(DefinitionsOf(older), "FT.CREATE i SCHEMA n TAG;");
}

TEST(StampedIndexes, AChangeNeedsAStamp) {
  Store store;
  store.ApplyGroup(ShardWith(0, 1, kLowerHalf));
  EXPECT_TRUE(store.Bytes({"FT.CREATE", "i", "SCHEMA", "n", "TAG"}).starts_with("-TRYAGAIN"));
}

TEST(StampedIndexes, AFlushOfTheLastShardIsStamped) {
  Store store;
  PlaceAsOneOfTwo(store, 0);
  store.RunLine("FT.CREATE i SCHEMA n TAG");
  store.ApplyGroup(ShardWith(0, 2, {}));
  store.RunLine("FLUSHALL");
  store.Log(Opcode::kMergeShared, MergeCommand({}));
  EXPECT_EQ(DefinitionsOf(store), "");
}

// With DISMAX, a score does not depend on the other documents of its shard.
TEST(SearchMerge, TwoShardsAnswerAsOne) {
  Store whole;
  std::array<Store, 2> shards;
  for (Store* const store : {&whole, &shards[0], &shards[1]}) {
    store->RunLine(
        "FT.CREATE i ON JSON SCHEMA $.t AS t TEXT $.c[*] AS c TAG $.n AS n NUMERIC "
        "$.v AS v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2");
  }
  for (const uint64_t branch : {0U, 1U}) PlaceAsOneOfTwo(shards[branch], branch);
  Rng rng(1);
  for (int i = 0; i < 40; ++i) {
    const auto digit = [&rng] { return std::to_string(rng.Below(4)); };
    const Words write{"JSON.SET", (i % 2 == 0 ? "{b}" : "{a}") + std::to_string(i), "$",
                      R"({"t":"word)" + digit() + " word" + digit() + R"(","c":["x)" + digit() +
                          R"(","y"],"n":166307325372500009)" + digit() + R"(,"v":[)" +
                          std::to_string(rng.Below(50)) + "]}"};
    whole.Run(write);
    ASSERT_EQ(shards[i % 2].Run(write), "OK");
  }
  for (const char* const line :
       {"FT.HYBRID i SEARCH word1|word2 SCORER DISMAX VSIM @v a KNN 2 K 4 COMBINE RRF 2 WINDOW 5",
        "FT.HYBRID i SEARCH word1 SCORER DISMAX VSIM @v a RANGE 2 RADIUS 3000 FILTER @c:{x1} "
        "COMBINE LINEAR 0 LOAD 1 @n",
        "FT.SPELLCHECK i word7|word1", "FT.SEARCH i * SORTBY n DESC NOCONTENT",
        "FT.AGGREGATE i * GROUPBY 2 @c @n REDUCE COUNT 0",
        "FT.AGGREGATE i word1|word3 APPLY matched_terms() AS words",
        "FT.AGGREGATE i * GROUPBY 1 @c REDUCE MAX 1 @n DIALECT 3"}) {
    const Words query = std::string_view(line) | std::views::split(' ') | std::ranges::to<Words>();
    const std::string merged =
        InForm(shards[0], query, {InForm(shards[0], query), InForm(shards[1], query)});
    EXPECT_TRUE(merged.starts_with('*')) << merged;
    EXPECT_EQ(merged, whole.Bytes(query)) << line;
  }
}

TEST(SearchMerge, ANormalizedScoreIsDividedByTheBestOfAllShards) {
  std::array<Store, 2> shards;
  for (const uint64_t branch : {0U, 1U}) {
    shards[branch].RunLine("FT.CREATE i SCHEMA t TEXT n NUMERIC");
    PlaceAsOneOfTwo(shards[branch], branch);
  }
  shards[0].RunLine("HSET {b}1 t red n 1");
  shards[1].RunLine("HSET {a}2 t red n 2");
  shards[1].RunLine("HSET {a}3 t red,red,red n 3");
  for (int i = 0; i < 9; ++i)
    shards[1].RunLine("HSET {a}x" + std::to_string(i) + " t other,words,here");
  const auto score = [&shards](const char* scorer, const Words& more) {
    Words query{"FT.SEARCH", "i", "red", "NOCONTENT", "WITHSCORES",
                "LIMIT",     "0", "1",   "SCORER",    scorer};
    query.append_range(more);
    return std::stod(resp::ValuesIn(InForm(shards[0], query,
                                           {InForm(shards[0], query), InForm(shards[1], query)}))
                         .at(2));
  };
  EXPECT_EQ(score("BM25STD.NORM", {}), 1);
  EXPECT_DOUBLE_EQ(score("BM25STD.NORM", {"SORTBY", "n"}),
                   score("BM25STD", {"SORTBY", "n"}) / score("BM25STD", {}));
}

class SearchParts : public testing::Test {
 protected:
  // More than one entry sweeps, in one slot and in many.
  static constexpr int kLeaving = 2 * kSweptPerEntry;

  SearchParts() {
    lower_.RunLine("FT.CREATE i SCHEMA c TAG");
    lower_.RunLine("HSET {b} c stays");
    for (int i = 0; i < kLeaving; ++i) lower_.RunLine("HSET {a}" + std::to_string(i) + " c leaves");
    lower_.RunLine("HSET {d} c leaves");
    lower_.RunLine("FT.SEARCH i *");  // ends the first backfill
    upper_.RunLine("FT.CREATE i SCHEMA c TAG");
    upper_.RunLine("HSET {a} c other");
    PlaceAsOneOfTwo(upper_, 1);
    BeginSplit(lower_);
  }

  Words Merged(const Words& query) {
    const Words parts{InForm(lower_, query), InForm(upper_, query)};
    EXPECT_TRUE(Agree(parts));
    return resp::ValuesIn(InForm(upper_, query, parts));
  }

  const Words search_{"FT.SEARCH", "i", "*", "NOCONTENT"};
  Store lower_{{}, kFeatureLevel, Store::Seeds::kEqual};
  Store upper_;
};

TEST_F(SearchParts, KeysThatAwaitTheSweepAreInNoPart) {
  EndSplit(lower_);
  const Words info = Merged({"FT.INFO", "i"});
  EXPECT_EQ(*std::next(std::ranges::find(info, "num_docs")), "2");
  EXPECT_EQ(Merged(search_), Words({"2", "{a}", "{b}"}));
  EXPECT_EQ(Merged({"FT.TAGVALS", "i", "c"}), Words({"other", "stays"}));
  EXPECT_GT(lower_.machine().KeyCount(0), size_t{kLeaving});
}

TEST_F(SearchParts, TheSweepRemovesRowsBeforeTheBackfillMeetsThem) {
  EndSplit(lower_);
  while (lower_.machine().group().sweeps()) lower_.Pulse();
  EXPECT_EQ(SummaryOf(lower_.machine().search()).documents, 1U);
  EXPECT_EQ(Merged(search_), Words({"2", "{a}", "{b}"}));
}

TEST_F(SearchParts, TheyMustHaveEachSlotOnce) {
  const std::string upper = InForm(upper_, search_);
  const std::string closed = InForm(lower_, search_);
  EXPECT_FALSE(Agree({closed}));
  EXPECT_FALSE(Agree({closed, upper}));
  lower_.ApplyGroup(ShardWith(0, 0, {}));
  const std::string all = InForm(lower_, search_);
  EXPECT_TRUE(Agree({all}));
  EXPECT_FALSE(Agree({all, upper}));
  EXPECT_FALSE(Agree({upper}));
  EXPECT_FALSE(Agree({all.substr(0, 9)}));
}

TEST_F(SearchParts, AShardThatHasClosedAllItsSlotsAddsNoRows) {
  upper_.ApplyGroup(ShardWith(1, 2, {}));
  EXPECT_TRUE(Agree({InForm(upper_, search_)}));
  EXPECT_FALSE(Agree({InForm(lower_, search_), InForm(upper_, search_)}));
}

TEST_F(SearchParts, TheyMustHaveOneDefinition) {
  EndSplit(lower_);
  const Words before{InForm(lower_, search_), InForm(upper_, search_)};
  upper_.RunLine("FT.ALTER i SCHEMA ADD n NUMERIC");
  EXPECT_FALSE(Agree({before[0], InForm(upper_, search_)}));
  EXPECT_EQ(resp::ReplyView(InForm(upper_, search_, before)).Text(), kErrPartsDiffer);
}

TEST_F(SearchParts, ARequestOfBeforeTheSplitGetsNoPartialResult) {
  EndSplit(lower_);
  for (const Words& words : {search_, {"FT.INFO", "i"}, {"FT.DROPINDEX", "i", "DD"}})
    EXPECT_TRUE(lower_.Bytes(words).starts_with('-')) << words[0];
  EXPECT_EQ(lower_.RunLine("EXISTS {b}"), "(integer) 1");
}

}  // namespace
}  // namespace kvorum::store::search
