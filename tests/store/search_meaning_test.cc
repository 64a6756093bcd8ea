// SPDX-License-Identifier: Apache-2.0
//
// What queries mean where the recorded answers of Redis are silent or wrong.
#include <cmath>
#include <ranges>

#include "resp/reply_reader.h"
#include "store/search/engine.h"
#include "tests/store/fixture.h"

namespace kvorum::store::search {
namespace {

class SearchMeaning : public StoreTest {
 protected:
  // The keys are 0, 1, and so on. An index of JSON takes whole documents, and any other the field
  // t.
  void Load(const std::string& definition, const Words& values) {
    Line("FLUSHALL");
    ASSERT_EQ(Line("FT.CREATE i " + definition), "OK");
    for (const auto& [key, value] : std::views::enumerate(values)) {
      const bool is_json = definition.starts_with("ON JSON");
      Run({is_json ? "JSON.SET" : "HSET", std::to_string(key), is_json ? "$" : "t", value});
    }
  }
  // The values of a reply behind its count, or "error". Spaces separate the words of `more`.
  std::string Reply(Words words, std::string_view more = "") {
    words.append_range(more | std::views::split(' ') | std::ranges::to<Words>());
    const std::string reply = store_.Bytes(words);
    if (reply.starts_with('-')) return "error";
    return resp::ValuesIn(reply) | std::views::drop(1) | std::views::join_with(' ') |
           std::ranges::to<std::string>();
  }
  std::string Keys(const std::string& query, std::string_view more = "DIALECT 2") {
    return Reply({"FT.SEARCH", "i", query, "NOCONTENT", "SCORER", "DOCSCORE"}, more);
  }
  std::string Rows(std::string_view steps) { return Reply({"FT.AGGREGATE", "i", "*"}, steps); }
  double BestScore(const std::string& query, const std::string& scorer) {
    return std::stod(
        resp::ValuesIn(store_.Bytes({"FT.SEARCH", "i", query, "WITHSCORES", "SCORER", scorer}))
            .at(2));
  }
  void ExpectKeys(const std::vector<std::pair<std::string, std::string>>& cases,
                  std::string_view more = "DIALECT 2") {
    for (const auto& [query, keys] : cases) EXPECT_EQ(Keys(query, more), keys) << query;
  }
};

TEST_F(SearchMeaning, ACompoundIsItsWordsInARow) {
  Load("SCHEMA t TEXT", {"order A-1001", "B-1001", "COVID-19", "covid rules", "ann@example.org",
                         "C++ code", "C code", "as is"});
  for (const char* const dialect : {"DIALECT 1", "DIALECT 2"}) {
    ExpectKeys({{"A-1001", "0"},
                {"a-10*", "0"},
                {"'A-1001'", "0"},
                {"covid-19", "2"},
                {"covid -19", "3"},
                {"(covid)-19", "3"},
                {R"(ann\@example\.org)", "4"},
                {R"("ann\@example")", "4"},
                {R"(c\+\+)", "5"},
                {"as-is", "7"},
                {"'rules covid'", ""},
                {"'covid rules'", "3"},
                {"rules' covid", "3"}},
               dialect);
  }
  EXPECT_EQ(Keys("$p", "PARAMS 2 p ann@example.org"), "4");
}

TEST_F(SearchMeaning, AnEscapedNameMatchesNoOtherOwner) {
  const Words owners{R"(users\.o)",     R"(users\.o’brien)", R"(users\.ann)",
                     R"(users\.ann🙂)", R"(users\.william)", R"(users\.williams)",
                     R"(users\.in)",    R"(users\.🙂)",      "users"};
  Load("SCHEMA t TEXT", owners);
  for (const auto& [key, owner] : std::views::enumerate(owners))
    EXPECT_EQ(Keys("@t:" + owner), std::to_string(key)) << owner;
  EXPECT_EQ(Keys(R"(@t:users\.ann*)"), "2 3");
}

TEST_F(SearchMeaning, WordsFollowUnicode) {
  Load("SCHEMA t TEXT", {"“refund”", "price\u00a0list", "re\u0301sume\u0301", "❤\ufe0fyou", "λόγος",
                         "sınır", "\ufeffmark", "caf\xe9", "東京、大阪"});
  ExpectKeys({{"refund", "0"},
              {"„refund“", "0"},
              {"list\u00a0price", "1"},
              {"résumé", "2"},
              {"resume", ""},
              {"you", "3"},
              {"ΛΌΓΟΣ", "4"},
              {"sinir", ""},
              {"sınır", "5"},
              {"mark", "6"},
              {"caf\xe9", "7"},
              {"大阪", "8"},
              {"@t:🙂 @t:you", ""}});
  EXPECT_EQ(Rows("APPLY lower('Λόγος') AS x LIMIT 0 1"), "x λόγος");
}

TEST_F(SearchMeaning, NoClauseIsDroppedInSilence) {
  Load("SCHEMA t TEXT u TEXT c TAG n NUMERIC NOINDEX", {"the beatles", "lens"});
  ExpectKeys({{"@t:the @t:lens", ""},
              {"@t:(the) lens", ""},
              {"@t:the beatles", "0"},
              {"-@t:the beatles", "1"},
              {"@u:the beatles", ""},
              {"lenses", "1"},
              {"-@typo:{x}", "error"},
              {"-@t:{x}", "error"},
              {"@c:x", "error"},
              {"@n:[1 2]", "error"}});
  EXPECT_EQ(Keys("-@typo:{x}", "DIALECT 1"), "0 1");
  EXPECT_EQ(Keys("lens $p", "PARAMS 2 p the"), "");
}

TEST_F(SearchMeaning, AParameterIsNeverSearchedAsText) {
  Load("SCHEMA t TAG", {"troll", "$who"});
  EXPECT_EQ(Keys("-@t:{$who}", "PARAMS 2 who troll"), "1");
  EXPECT_EQ(Keys("-@t:{$who}", "PARAMS 2 who troll DIALECT 1"), "error");
  EXPECT_EQ(Keys("@typo:x", ""), "");
  store_.Configure("search-default-dialect", "2");
  EXPECT_EQ(Keys("@typo:x", ""), "error");
}

TEST_F(SearchMeaning, TagsHaveEitherQuoteBetweenTheirStars) {
  Load("SCHEMA t TAG INDEXEMPTY", {"ann.lee@example.org", "", "'tis", "re\u0301"});
  ExpectKeys({{R"(@t:{*".org"})", "0"},
              {R"(@t:{"ann."*})", "0"},
              {"@t:{*'@'* | ''}", "0 1"},
              {"@t:{'tis}", "2"},
              {"@t:{RÉ}", "3"}});
}

TEST_F(SearchMeaning, LargeIntegersAreExact) {
  const Words ids{"1663073253725000093", "1663073253725000092", "1663073253725000091"};
  for (const bool is_json : {false, true}) {
    Load(is_json ? "ON JSON SCHEMA $ AS t NUMERIC" : "SCHEMA t NUMERIC", ids);
    ExpectKeys({{"@t==" + ids[1], "1"},
                {"@t>" + ids[2], "0 1"},
                {"@t:[0 (" + ids[1] + "]", "2"},
                {"@t!=" + ids[0], "1 2"}});
    EXPECT_EQ(Keys("*", "SORTBY t"), "2 1 0");
    EXPECT_EQ(Rows("FILTER @t<" + ids[0] +
                   " GROUPBY 0 REDUCE MAX 1 @t AS x REDUCE COUNT_DISTINCT 1 @t AS y"),
              "x " + ids[1] + " y 2");
  }
}

TEST_F(SearchMeaning, ScoresCountADocumentOnceAndKeepTheirRange) {
  Load("SCHEMA t TEXT WEIGHT 2 u TEXT", {"red", "blue", "green"});
  Line("HSET 0 u red");
  // The word has the frequency 3, and the lengths are 3, 2 and 2.
  const double score = std::log(1 + 2.5 / 1.5) * 3 * 2.2 / (3 + 1.2 * (0.25 + 0.75 * 9 / 7));
  EXPECT_NEAR(BestScore("red", "BM25STD"), score, 1e-9);
  EXPECT_NEAR(BestScore("red", "BM25STD.TANH"), std::tanh(score / 4), 1e-9);
  EXPECT_EQ(BestScore("red", "BM25STD.NORM"), 1);
  EXPECT_EQ(BestScore("red", "DOCSCORE"), 1);
  EXPECT_EQ(BestScore("red|blue", "DISMAX"), 3);
  EXPECT_EQ(BestScore("blue", "TFIDF"), 2);
  EXPECT_EQ(Reply({"FT.AGGREGATE", "i", "red|blue"},
                  "SCORER BM25STD.NORM ADDSCORES GROUPBY 0 REDUCE MAX 1 @__score AS x"),
            "x 1");
  EXPECT_EQ(Reply({"FT.SEARCH", "i", "*"}, "NOCONTENT"), "0 1 2");
}

TEST_F(SearchMeaning, AnAggregationSortsBeforeItPages) {
  Load("SCHEMA t NUMERIC", {"1", "2", "3", "4", "5"});
  EXPECT_EQ(Rows("LIMIT 0 2 SORTBY 2 @t DESC"), "t 5 t 4");
  EXPECT_EQ(Rows("LIMIT 1 1 APPLY -@t AS x SORTBY 1 @x"), "t 4 x -4");
  EXPECT_EQ(Rows("SORTBY 1 @t MAX 2 LIMIT 2 2"), "t 3 t 4");
  EXPECT_EQ(Rows("SORTBY 2 @t DESC MAX 2 SORTBY 1 @t"), "t 4 t 5");
  EXPECT_EQ(Rows("LIMIT 0 2 FILTER @t>1 SORTBY 2 @t DESC"), "t 2");
  EXPECT_EQ(Rows("SORTBY 1 @t LIMIT 0 0"), "");
}

TEST_F(SearchMeaning, ASortableTextIsComparedWithoutCaseAndKeepsItsSpelling) {
  Load("SCHEMA t TAG SORTABLE", {"Zed", "adam", "ZED"});
  EXPECT_EQ(Rows("GROUPBY 1 @t REDUCE COUNT 0 AS n SORTBY 1 @t"), "t adam n 1 t Zed n 2");
  EXPECT_EQ(Rows("FILTER @t=='zED'"), "t Zed t ZED");
}

TEST_F(SearchMeaning, JsonArraysAreGroupedByElementAndComputedInDialect3) {
  Load("ON JSON SCHEMA $.c AS c TAG $.n AS n NUMERIC",
       {R"({"c":["a","b","a"],"n":100})", R"({"c":["b"],"n":9})", R"({"c":[],"n":1})"});
  EXPECT_EQ(Rows("GROUPBY 1 @c REDUCE SUM 1 @n AS x"), "c  x 1 c a x 100 c b x 109");
  EXPECT_EQ(Rows("FILTER @n>1 SORTBY 1 @n DIALECT 3"), "n [9] n [100]");
  EXPECT_EQ(Rows("GROUPBY 0 REDUCE SUM 1 @n AS x DIALECT 3"), "x 110");
}

TEST_F(SearchMeaning, AnElementBehindNullIsGrouped) {
  Load("ON JSON SCHEMA $.c[*] AS c TAG", {R"({"c":[null,"x"]})"});
  EXPECT_EQ(Rows("GROUPBY 1 @c"), "c x");
}

TEST_F(SearchMeaning, OnlyTheChosenBranchOfAnExpressionRuns) {
  Load("SCHEMA t TAG", {"7", "none"});
  EXPECT_EQ(Rows("APPLY case(@t=='none',-1,to_number(@t)) AS t"), "t 7 t -1");
  EXPECT_EQ(Rows("FILTER @t!='none'&&@t>5||0"), "t 7");
}

TEST_F(SearchMeaning, RepeatedWorkOnOneLargeValueIsBounded) {
  std::string text;
  for (int i = 0; i < 50'000; ++i) text += "я" + std::to_string(i % 100) + ",";
  Load("SCHEMA t TEXT", {text});
  EXPECT_EQ(Rows("APPLY split(@t) AS w GROUPBY 1 @w REDUCE COUNT 0 AS n LIMIT 0 1"), "w я0 n 500");
  EXPECT_EQ(Rows("APPLY split(@t) AS w GROUPBY 1 @w REDUCE COUNT_DISTINCT 1 @t"), "error");
  std::string nested = "@t";
  Words search{"FT.SEARCH", "i", "*", "SUMMARIZE", "RETURN", "120"};
  for (int i = 0; i < 40; ++i) {
    nested.insert(0, "upper(").push_back(')');
    search.insert(search.end(), {"t", "AS", std::to_string(i)});
  }
  EXPECT_EQ(Rows("FILTER " + nested), "error");
  EXPECT_EQ(Reply(search), "error");
}

TEST_F(SearchMeaning, ASummaryHasTheFragmentsWithMostWords) {
  Load("SCHEMA t TEXT", {"red one two three four five six seven red Apples eight nine ten"});
  EXPECT_EQ(Reply({"FT.SEARCH", "i", "red apple -(six nothing)"},
                  "SUMMARIZE FRAGS 1 LEN 4 SEPARATOR | HIGHLIGHT TAGS [ ]"),
            "0 t six seven [red] [Apples] eight nine|");
}

TEST_F(SearchMeaning, SynonymsAreStateAndNeedNoNewIndex) {
  Load("SCHEMA t TEXT", {"wifi", "Wi-Fi", "wireless network", "wireless"});
  EXPECT_EQ(Keys("wifi"), "0");
  const Index* const index = store_.machine().search().all().at("i").index.get();
  ASSERT_EQ(Run({"FT.SYNUPDATE", "i", "g", "WiFi", "wi-fi"}), "OK");
  ASSERT_EQ(Run({"FT.SYNUPDATE", "i", "g", "wireless network"}), "OK");
  ExpectKeys({{"wifi", "0 1 2"}, {"wi-fi", "0 1 2"}, {"\"wifi\"", "0"}});
  EXPECT_EQ(store_.machine().search().all().at("i").index.get(), index);
  EXPECT_EQ(Line("FT.ALTER i SCHEMA ADD c TAG"), "OK");
  store_.Reload();
  EXPECT_EQ(Keys("wifi"), "0 1 2");
  EXPECT_EQ(
      store_.machine().indexes().Commands().back(),
      (Words{"FT.SYNUPDATE", "i", "g", "SKIPINITIALSCAN", "WiFi", "wi-fi", "wireless network"}));
  EXPECT_EQ(Reply({"FT.SYNUPDATE", "i", "g", std::string(kMaxSynonymBytes, 'x')}), "error");
  EXPECT_EQ(Reply({"FT.CREATE", "j"}, "SYNONYMS 2 g a SCHEMA t TEXT"), "error");
}

TEST_F(SearchMeaning, AnErrorSaysWhatKvorumLacks) {
  for (const char* const line :
       {"FT.SUGADD s a 1", "TS.ADD k 1 1", "FT.CREATE j FILTER 1 SCHEMA t TEXT"})
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "Kvorum lacks", Line(line));
  EXPECT_PRED_FORMAT2(testing::IsNotSubstring, "Kvorum lacks", Line("FT.SERCH i *"));
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "'SORTABEL'",
                      Line("FT.CREATE j SCHEMA t TEXT SORTABEL"));
}

}  // namespace
}  // namespace kvorum::store::search
