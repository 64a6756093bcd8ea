// SPDX-License-Identifier: Apache-2.0
//
// Search: the bound of vector distances, memory, limits, permissions, cursors and replicated state.
// search_model_test.cc compares results with a plain scan.
#include <cmath>

#include "base/rng.h"
#include "resp/reply_reader.h"
#include "store/command/families.h"
#include "store/search/engine.h"
#include "store/search/status.h"
#include "store/users/user.h"
#include "tests/store/fixture.h"

namespace kvorum::store::search {
namespace {

using testing::IsSubstring;

std::string Times(size_t count, std::string_view text) {
  std::string all;
  for (; count > 0; --count) all += text;
  return all;
}

std::string DistinctWords(int count) {
  std::string text;
  for (int i = 0; i < count; ++i) text += "w" + std::to_string(i) + " ";
  return text;
}

Vector DrawVector(Rng& rng, size_t dimensions) {
  const double magnitude =
      std::pow(10.0, static_cast<double>(rng.OneIn(1, 2) ? 0 : rng.Between(-200, 30)));
  const uint64_t shape = rng.Below(5);
  Vector vector(dimensions);
  for (double& element : vector) {
    const double noise = static_cast<double>(rng.Between(-1000, 1000)) / 1000;
    const double outlier = rng.OneIn(1, 50) ? 1e6 * noise : noise;
    element = magnitude * std::array{0.0, 1.0, noise, outlier, 1 + noise * 1e-9}[shape];
  }
  return vector;
}

TEST(SearchVectors, TheCodesNeverExcludeANearerVector) {
  Rng rng(1);
  for (const size_t dimensions :
       {size_t{1}, size_t{3}, size_t{64}, size_t{65}, size_t{768}, kMaxDimensions}) {
    for (const Metric metric : {Metric::kL2, Metric::kInnerProduct, Metric::kCosine}) {
      VectorCodes codes({.dimensions = dimensions, .metric = metric});
      for (RowId row = 0; row < std::min<size_t>(400, 400'000 / dimensions); ++row) {
        const Vector stored = DrawVector(rng, dimensions);
        const Vector query = rng.OneIn(1, 4) ? stored : DrawVector(rng, dimensions);
        codes.Add(row, stored);
        ASSERT_LE(codes.LeastDistance(VectorProbe(query), row), DistanceOf(metric, query, stored))
            << dimensions << " " << row;
      }
    }
  }
}

TEST(SearchVectors, TheBoundIsCloseAlsoWithADominantCoordinate) {
  Rng rng(2);
  std::array<Vector, 2> pair{Vector(768), Vector(768)};
  for (Vector& vector : pair) {
    for (double& element : vector) element = static_cast<double>(rng.Between(-100, 100));
    vector[5] = 1500;
  }
  VectorCodes codes({.dimensions = 768, .metric = Metric::kCosine});
  codes.Add(0, pair[0]);
  EXPECT_GT(codes.LeastDistance(VectorProbe(pair[1]), 0),
            DistanceOf(Metric::kCosine, pair[0], pair[1]) - 0.015);
}

TEST(SearchVectors, ANumberOfADocumentIsRoundedLikeTheBytesOfAQuery) {
  for (const Element element : {Element::kFloat16, Element::kBfloat16}) {
    for (uint32_t bits = 0; bits <= UINT16_MAX; ++bits) {
      const char bytes[] = {static_cast<char>(bits), static_cast<char>(bits >> 8)};
      Vector one;
      if (!DecodeVector({.element = element, .dimensions = 1}, {bytes, 2}, one)) continue;
      ASSERT_EQ(RoundTo(element, one[0] * (1 + 1e-5)), one[0]) << bits;
    }
  }
  EXPECT_EQ(RoundTo(Element::kFloat16, 0.1), 0.0999755859375);
  EXPECT_EQ(RoundTo(Element::kFloat16, 65520), std::nullopt);
  EXPECT_EQ(RoundTo(Element::kInt8, 1.5), std::nullopt);
  EXPECT_EQ(RoundTo(Element::kUint8, -1), std::nullopt);
}

class Search : public StoreTest {
 protected:
  Search() { Line("FT.CREATE i PREFIX 1 d: SCHEMA t TEXT c TAG n NUMERIC"); }

  void Fill(int from, int to) {
    for (int i = from; i < to; ++i) {
      const std::string number = std::to_string(i);
      Run({"HSET", "d:" + number, "t", "some word" + number, "n", number, "c", "tag"});
    }
  }
  // For the index. Settle then reports the headroom as a node does.
  void SetFreeMemory(size_t bytes) { free_ = bytes; }
  void Settle() {
    machine().TellTime(now_ += 2'000'000);
    do {
      if (free_) {
        const size_t left = *free_ - std::min(*free_, machine().search().bytes());
        machine().SetLocalLimits({.headroom = left / 2});
      }
      machine().Housekeep(1000);
    } while (machine().HousekeepAt());
  }
  std::string Ask(const Words& words, const User* user = nullptr,
                  std::unique_ptr<SlicedRead>* read = nullptr) {
    const std::vector<std::string_view> argv(words.begin(), words.end());
    std::string bytes;
    resp::Reply reply(&bytes);
    machine().Read(*StoreIndex().FindFor(argv), argv, 0, store_.now(), reply, nullptr, user,
                   {.sliced = read});
    return bytes;
  }
  int64_t Count(const std::string& query) {
    const std::string reply = Ask({"FT.SEARCH", "i", query, "LIMIT", "0", "0", "DIALECT", "2"});
    EXPECT_EQ(reply[0], '*') << reply;
    return reply[0] == '*' ? resp::ReplyView(reply).Elements()[0].Number() : -1;
  }
  Machine& machine() { return store_.machine(); }
  Summary summary() { return SummaryOf(machine().search()); }

  Micros now_ = 0;
  std::optional<size_t> free_;
};

TEST_F(Search, AnIndexCountsAsMemoryButNotAsDataAndShrinksAtOnce) {
  Fill(0, 2000);
  const size_t before = machine().MemoryBytes();
  const uint64_t data = machine().DataBytes();
  const uint64_t digest = machine().Digest();
  Settle();
  EXPECT_EQ(summary().documents, 2000U);
  EXPECT_GT(summary().bytes, 2000U * 200);
  EXPECT_EQ(machine().MemoryBytes(), before + summary().bytes);
  EXPECT_EQ(machine().StoredBytes(), before);
  EXPECT_EQ(machine().DataBytes(), data);
  EXPECT_EQ(machine().Digest(), digest);
  const size_t whole = summary().bytes;
  for (int i = 0; i < 2000; ++i) Run({"DEL", "d:" + std::to_string(i)});
  EXPECT_LT(summary().bytes, whole / 2);
  EXPECT_GT(machine().search().GarbageBytes(), 0U);
  Settle();
  EXPECT_EQ(summary().bytes + machine().search().GarbageBytes(), 0U);
}

TEST_F(Search, ANodeWithoutMemoryDropsTheIndexAndBuildsItLater) {
  Fill(0, 2000);
  Run({"HSET", "d:huge", "t", DistinctWords(300'000)});
  SetFreeMemory(100'000);
  Settle();
  EXPECT_EQ(summary().without_memory, 1U);
  EXPECT_EQ(summary().bytes, 0U);
  EXPECT_PRED_FORMAT2(IsSubstring, "OOM", Line("FT.SEARCH i *"));
  const std::vector<std::string_view> query{"FT.SEARCH", "i", "*"};
  EXPECT_TRUE(
      NeedsLeader(machine().search(), machine().indexes(), *StoreIndex().FindFor(query), query));
  Fill(2000, 2001);
  Settle();
  EXPECT_EQ(summary().without_memory, 1U);
  SetFreeMemory(200'000'000);
  Settle();
  EXPECT_FALSE(
      NeedsLeader(machine().search(), machine().indexes(), *StoreIndex().FindFor(query), query));
  EXPECT_EQ(Count("*"), 2002);
}

TEST_F(Search, AFullNodeKeepsItsIndexUnlessOneDocumentIsHuge) {
  Settle();
  machine().SetLocalLimits({.headroom = 0});
  Fill(0, 1000);
  EXPECT_EQ(Count("some"), 1000);
  EXPECT_EQ(Run({"HSET", "d:huge", "t", DistinctWords(300'000)}), "(integer) 1");
  EXPECT_EQ(summary().without_memory, 1U);
}

TEST_F(Search, ADroppedIndexReturnsWithoutTheDocumentThatDidNotFit) {
  Run({"SET", "other", Times(50'000'000, "x")});
  Fill(0, 100);
  SetFreeMemory(0);
  Settle();
  Run({"HSET", "d:huge", "t", DistinctWords(300'000)});
  const uint64_t serial = machine().search().all().at("i").serial;
  for (int i = 0; i < 3; ++i) {
    Fill(100 + i, 101 + i);
    Settle();
  }
  EXPECT_EQ(machine().search().all().at("i").serial, serial) << "an attempt was futile";
  EXPECT_EQ(summary().without_memory, 1U);
  Line("DEL d:huge");
  Settle();
  EXPECT_EQ(Count("some"), 103);
}

TEST_F(Search, AFullNodeHasItsIndexAfterARestartOrAfterDeletions) {
  constexpr int kFitting = 60'000;
  Fill(0, kFitting);
  Settle();
  const size_t free = summary().bytes;
  machine().search().RebuildAll();
  SetFreeMemory(free);
  Settle();
  EXPECT_EQ(Count("some"), kFitting);
  for (int i = kFitting; summary().without_memory == 0; i += 100) {
    Fill(i, i + 100);
    Settle();
  }
  Settle();
  EXPECT_EQ(summary().without_memory, 1U);
  for (int i = 0; i < kFitting; ++i) Run({"DEL", "d:" + std::to_string(i)});
  Settle();
  EXPECT_EQ(summary().documents, machine().KeyCount(0));
}

TEST_F(Search, ANodeThatCatchesUpBuildsOnlyAfterwards) {
  machine().SetCatchingUp(true);
  Settle();
  Fill(0, 100);
  Settle();
  EXPECT_EQ(summary().documents, 0U);
  EXPECT_TRUE(summary().is_starting);
  machine().SetCatchingUp(false);
  Settle();
  EXPECT_EQ(summary().documents, 100U);
  Line("FT.ALTER i SCHEMA ADD other TAG");
  EXPECT_EQ(summary().backfills, 1U);
  EXPECT_FALSE(summary().is_starting);
}

TEST_F(Search, RequestsBeyondALimitGetAnError) {
  Run({"HSET", "d:long", "t", Times(200'000, "x ")});
  Run({"HSET", "d:unfit", "t", Times(kMaxIndexedBytes / 2, "x"), "c",
       Times(kMaxIndexedBytes / 2 + 1, "x")});
  EXPECT_PRED_FORMAT2(IsSubstring, "cannot hold the document 'd:unfit'",
                      Ask({"FT.SEARCH", "i", "x"}));
  EXPECT_EQ(Line("HSET d:unfit c x n many"), "(integer) 1");
  EXPECT_EQ(Count(Times(kMaxQueryDepth, "(") + "*" + Times(kMaxQueryDepth, ")")), 1);
  EXPECT_EQ(summary().failures, 1U);
  for (const auto& [query, error] : std::vector<std::pair<std::string, std::string>>{
           {Times(100'000, "("), "nested at most"},
           {Times(100'000, "-") + "x", "nested at most"},
           {Times(100'000, "@t:") + "x", "nested at most"},
           {"@c:{" + Times(kMaxQueryTerms, "y|") + "y}", "at most 65536 terms"},
           {Times(kMaxQueryBytes + 1, "x"), "at most 4194304 bytes"},
           {"%" + Times(kMaxPatternBytes + 1, "x") + "%", "at most 256 bytes"},
           {"\"" + Times(5000, "x ") + "\"", "too much work for one document"}})
    EXPECT_PRED_FORMAT2(IsSubstring, error, Ask({"FT.SEARCH", "i", query, "DIALECT", "2"}));
  EXPECT_PRED_FORMAT2(IsSubstring, "nested at most",
                      Ask({"FT.AGGREGATE", "i", "*", "FILTER", Times(100'000, "!")}));
  EXPECT_PRED_FORMAT2(IsSubstring, "at most 4096 parts",
                      Ask({"FT.AGGREGATE", "i", "*", "FILTER", Times(5000, "1+") + "1"}));
  const std::string half = Times(1500, "1+") + "1";
  EXPECT_PRED_FORMAT2(IsSubstring, "at most 4096 parts",
                      Ask({"FT.AGGREGATE", "i", "*", "FILTER", half, "FILTER", half}));
}

TEST_F(Search, LoadingResultsThatAddNothingToTheReplyIsBounded) {
  Line("FT.CREATE j ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2");
  const std::string document = R"({"v":[1],"a":[)" + Times(1000, R"({"x":1},)") + "1]}";
  for (int i = 0; i < 200; ++i) Run({"JSON.SET", std::to_string(i), "$", document});
  Settle();
  const auto ask = [this](Words request, int paths) {
    request.push_back(std::to_string(paths));
    for (int i = 0; i < paths; ++i) request.push_back("$..q" + std::to_string(i));
    return Ask(request);
  };
  const Words search{"FT.SEARCH", "j", "*", "LIMIT", "0", "200", "RETURN"};
  const Words nearest{
      "FT.AGGREGATE", "j", "*=>[KNN 200 @v $p]", "DIALECT", "2", "PARAMS", "2", "p", "x", "LOAD"};
  for (const Words& request : {search, nearest}) {
    EXPECT_TRUE(ask(request, 1).starts_with('*'));
    EXPECT_PRED_FORMAT2(IsSubstring, "loading the results takes too much work", ask(request, 100));
    EXPECT_PRED_FORMAT2(IsSubstring, "at most 1024 properties", ask(request, 1025));
  }
}

TEST_F(Search, AWideUnionCostsNoMoreForADocumentThanItsWords) {
  Fill(0, 10'000);
  Settle();
  std::string query = "word0";
  for (int i = 1; i < 10'000; ++i) query += "|word" + std::to_string(i);
  // Without slices, a query fails after about 100 ms of work.
  EXPECT_EQ(Count(query), 10'000);
}

TEST_F(Search, ADistanceIsAFloatAndARadiusOfThatSizeIncludesIt) {
  Line("FT.CREATE v SCHEMA v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC COSINE");
  Run({"HSET", "a", "v", "\1\1"});
  const auto within = [this](const std::string& radius) {
    return resp::ValuesIn(
        Ask({"FT.SEARCH", "v", "@v:[VECTOR_RANGE " + radius + " $p]=>{$YIELD_DISTANCE_AS: d}",
             "PARAMS", "2", "p", std::string("\1\0", 2), "RETURN", "1", "d", "DIALECT", "2"}));
  };
  EXPECT_EQ(within("0.292893230915"), (Words{"1", "a", "d", "0.292893230915"}));
  EXPECT_EQ(within("0.2928932"), Words{"0"});
}

TEST(SearchMemory, AQueryThatNeedsTooMuchFailsAndLeavesNothing) {
  Store store({.least_allowance = 1000});
  store.RunLine("FT.CREATE i SCHEMA n NUMERIC");
  for (int i = 0; i < 300; ++i)
    store.Run({"HSET", std::to_string(i), "n", "1", "x", Times(10'000, "x")});
  EXPECT_PRED_FORMAT2(IsSubstring, "300", store.RunLine("FT.SEARCH i * LIMIT 0 0"));
  store.machine().SetLocalLimits({.headroom = 100'000});
  EXPECT_PRED_FORMAT2(IsSubstring, "OOM the query",
                      store.RunLine("FT.AGGREGATE i * LOAD * LIMIT 0 1"));
  EXPECT_EQ(SummaryOf(store.machine().search()).query_bytes, 0U);
  EXPECT_EQ(SummaryOf(store.machine().search()).queries, 0U);
}

TEST(SearchMemory, ParsedRequestsAndCursorsCount) {
  Store store({.least_allowance = 1000});
  store.RunLine("FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC");
  for (const char* const key : {"a", "b"}) store.Run({"JSON.SET", key, "$", R"({"n":1})"});
  store.machine().SetLocalLimits({.headroom = 20'000'000});
  const std::string path = "$" + Times(10'000, ".a");
  for (Words request : {Words{"FT.SEARCH", "i", "*", "RETURN", "20"},
                        Words{"FT.AGGREGATE", "i", "*", "LOAD", "20"}}) {
    request.insert(request.end(), 20, path);
    EXPECT_PRED_FORMAT2(IsSubstring, "OOM the query", store.Run(request));
  }
  EXPECT_PRED_FORMAT2(IsSubstring, "OOM the query",
                      store.Run({"FT.SEARCH", "i", Times(60'000, "@n:[1 1] ")}));
  const Words cursor{"FT.AGGREGATE",     "i",          "*",     "APPLY", "1", "AS",
                     Times(50'000, "x"), "WITHCURSOR", "COUNT", "1"};
  int cursors = 0;
  while (store.Run(cursor).find("OOM") == std::string::npos && cursors < 1000) ++cursors;
  EXPECT_GT(cursors, 100);
  EXPECT_LT(cursors, 400);
}

TEST_F(Search, ATimeoutIsAnErrorAndNeverAPartialResult) {
  Fill(0, 2000);
  std::unique_ptr<SlicedRead> read;
  const Words query{"FT.SEARCH", "i", "some", "TIMEOUT", "10"};
  EXPECT_EQ(Ask(query, nullptr, &read), "");
  EXPECT_EQ(summary().queries, 1U);
  Advance(11);
  EXPECT_EQ(Ask(query, nullptr, &read), "-ERR the query has exceeded its TIMEOUT\r\n");
}

TEST_F(Search, AQueryThatWaitsForMemoryHoldsNoneAndKeepsItsTimeout) {
  Fill(0, 20'000);
  Settle();
  machine().search().query_memory()->limit = 150'000;
  const Words query{"FT.AGGREGATE", "i",     "*", "GROUPBY", "0",
                    "REDUCE",       "COUNT", "0", "TIMEOUT", "10"};
  std::unique_ptr<SlicedRead> running;
  std::unique_ptr<SlicedRead> waiting;
  EXPECT_EQ(Ask(query, nullptr, &running), "");
  const size_t of_one = summary().query_bytes;
  for (int i = 0; i < 100; ++i) EXPECT_EQ(Ask(query, nullptr, &waiting), "");
  EXPECT_EQ(summary().query_bytes, of_one);
  std::unique_ptr<SlicedRead> brief;
  EXPECT_EQ(Ask({"FT.SEARCH", "i", "@n:[1 1]", "LIMIT", "0", "0"}, nullptr, &brief),
            "*1\r\n:1\r\n");
  Advance(11);
  EXPECT_EQ(Ask(query, nullptr, &waiting), "-ERR the query has exceeded its TIMEOUT\r\n");
  running = nullptr;
  waiting = nullptr;
  brief = nullptr;
  const QueryMemory& memory = *machine().search().query_memory();
  EXPECT_EQ(memory.granted + memory.running + memory.waiting.size(), 0U);
}

TEST_F(Search, AQueryEndsAlthoughItsBestMatchesKeepLeaving) {
  Fill(0, 3000);
  Settle();
  machine().search().slice_work = 20'000;
  std::unique_ptr<SlicedRead> read;
  std::string reply;
  int removed = 0;
  for (; reply.empty() && removed < 2000; ++removed) {
    Run({"DEL", "d:" + std::to_string(removed)});
    reply =
        Ask({"FT.SEARCH", "i", "*", "SORTBY", "n", "LIMIT", "0", "1", "NOCONTENT"}, nullptr, &read);
  }
  EXPECT_EQ(resp::ValuesIn(reply),
            (Words{std::to_string(3000 - removed), "d:" + std::to_string(removed)}));
}

TEST_F(Search, AUserNeedsOnePatternForEachPrefix) {
  Fill(0, 1);
  for (const auto& [rule, may_read] :
       std::vector<std::pair<std::string_view, bool>>{{"~d:*", true},
                                                      {"%R~d*", true},
                                                      {"~?:*", true},
                                                      {"~*", true},
                                                      {"%W~d:*", false},
                                                      {"~d:0*", false},
                                                      {"~d:", false},
                                                      {"~d:\\*", false},
                                                      {"~d[:*", false},
                                                      {"~*:", false}}) {
    User user("u", 1, false);
    ASSERT_EQ(user.Apply(std::vector<std::string_view>{"on", "+@read", rule}, {}), "");
    for (const Words& request : {Words{"FT.SEARCH", "i", "*"}, Words{"FT.AGGREGATE", "i", "*"},
                                 Words{"FT.TAGVALS", "i", "c"}, Words{"FT.INFO", "i"}})
      EXPECT_EQ(Ask(request, &user).starts_with("-NOPERM"), !may_read) << rule << " " << request[0];
  }
}

TEST_F(Search, ACursorShowsOneMomentAndEachPageOnlyOnce) {
  Fill(0, 5);
  const auto page = [this](const Words& request) { return resp::ValuesIn(Ask(request)); };
  const Words open{"FT.AGGREGATE", "i",     "*", "SORTBY",  "1",   "@n",
                   "WITHCURSOR",   "COUNT", "2", "MAXIDLE", "1000"};
  const std::string first = page(open).back();
  Line("FLUSHALL");
  const Words second = page({"FT.CURSOR", "READ", "i", first});
  EXPECT_EQ(second, (Words{"2", "n", "2", "n", "3", second.back()}));
  EXPECT_EQ(page({"FT.CURSOR", "READ", "i", first}), Words{"Cursor not found"});
  User other("other", 1, false);
  ASSERT_EQ(other.Apply(std::vector<std::string_view>{"on", "+@read", "~*"}, {}), "");
  EXPECT_EQ(Ask({"FT.CURSOR", "READ", "i", second.back()}, &other), "-Cursor not found\r\n");
  EXPECT_EQ(summary().cursors, 1U);
  Settle();
  EXPECT_EQ(summary().cursors + summary().query_bytes, 0U);
}

TEST_F(Search, DefinitionsAndAliasesAreState) {
  Fill(0, 3);
  std::set<uint64_t> digests{machine().Digest()};
  for (const char* const line :
       {"FT.ALIASADD a i", "FT.ALTER a SCHEMA ADD x TAG", "FT.CREATE j SCHEMA n TAG"}) {
    EXPECT_EQ(Line(line), "OK");
    EXPECT_TRUE(digests.insert(machine().Digest()).second) << line;
  }
  store_.Reload();
  EXPECT_EQ(resp::ValuesIn(Ask({"FT.SEARCH", "a", "@n==1", "NOCONTENT", "DIALECT", "2"})),
            (Words{"1", "d:1"}));
  EXPECT_PRED_FORMAT2(IsSubstring, "ERR", Line("FT.ALTER i SCHEMA ADD SORTABLE TAG y TAG"));
  EXPECT_PRED_FORMAT2(IsSubstring, "already exists", Line("FT.CREATE a SCHEMA n TAG"));
  Line("FT.DROPINDEX a");
  EXPECT_EQ(machine().indexes().Commands(),
            (std::vector<Words>{{"FT.CREATE", "j", "SCHEMA", "n", "TAG"}}));
}

}  // namespace
}  // namespace kvorum::store::search
