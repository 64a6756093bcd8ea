// SPDX-License-Identifier: Apache-2.0
//
// Random queries in very short slices, compared with a plain scan of the keys. Between any two
// slices there may be entries, expiry, eviction, snapshots, loads, and a rebuild of the indexes.
#include "tests/store/search_model.h"

#include <cstring>
#include <set>

#include "resp/reply_reader.h"
#include "store/command/families.h"
#include "store/command/opcode.h"
#include "store/search/engine.h"
#include "tests/base/environment.h"
#include "tests/store/fixture.h"

namespace kvorum::store::search_model {
namespace {

using Needs = SlicedRead::Needs;

std::string BytesOfPoint(const Point& point) {
  return {reinterpret_cast<const char*>(point.data()), sizeof(point)};
}

// A request, and the values in its reply for some documents.
struct Question {
  Words words;
  std::function<Words(const std::vector<Doc>&)> answer;
  bool is_aggregation = false;
  bool is_ordered = true;
};

struct Running {
  Question question;
  UnixMs began_at;
  std::unique_ptr<SlicedRead> read{};
  std::set<Words> possible{};  // the answers at the moments when it may have read the index
};

class SearchRun {
 public:
  explicit SearchRun(uint64_t seed)
      : rng_(seed), is_json_(seed % 3 == 0), keys_(seed % 2 == 0 ? 25 : 150) {
    store_.machine().search().slice_work = rng_.Between(500, 20'000);
    for (size_t i = 0; i < keys_; ++i) Write();
    Define();
  }

  void Run(size_t questions) {
    while (answered_ < questions && !testing::Test::HasFailure()) {
      if (running_.size() < 3) running_.push_back({Ask(), store_.now()});
      const auto one = running_.begin() + rng_.Between(0, std::ssize(running_) - 1);
      if (Continue(*one) || rng_.OneIn(1, 500)) running_.erase(one);
      if (rng_.OneIn(1, 2)) Disturb();
    }
  }

  // Scores, too, must not depend on the history of an index.
  void CompareWithNewIndex() {
    store_.Pulse();
    const Words request{"FT.SEARCH",  "i",       "~run ~w1* ~@u:red ~@c:{t1|t2*}",
                        "WITHSCORES", "LIMIT",   "0",
                        "999",        "DIALECT", "2"};
    const std::string before = store_.Bytes(request);
    const size_t bytes = store_.machine().search().bytes();
    store_.machine().search().RebuildAll();
    EXPECT_EQ(store_.Bytes(request), before);
    EXPECT_EQ(store_.machine().search().bytes(), bytes);
  }

  size_t interrupted = 0;  // replies that came after an entry between two of their slices

 private:
  void Define() {
    Words words{"FT.CREATE", "i", "ON", is_json_ ? "JSON" : "HASH", "PREFIX", "1", "d:", "SCHEMA"};
    for (const char* const field :
         {"t TEXT WEIGHT 2", "u TEXT NOSTEM", "c TAG SEPARATOR , INDEXMISSING", "n NUMERIC",
          "v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2"}) {
      if (is_json_) words.insert(words.end(), {std::string("$.") + field[0], "AS"});
      for (const std::string& word : Split(field, ' ')) words.push_back(word);
    }
    EXPECT_EQ(store_.Run(words), "OK");
    EXPECT_EQ(store_.Run({"FT.SYNUPDATE", "i", "fruit", kFruit[0], kFruit[1]}), "OK");
  }

  std::string Key() {
    return (rng_.OneIn(1, 20) ? "x:" : "d:") + std::to_string(rng_.Below(keys_));
  }

  void SetField(const std::string& key, char name) {
    std::string value = name == 'c'   ? draw_.Tags()
                        : name == 'n' ? std::to_string(draw_.Number())
                                      : draw_.Text();
    const bool is_unfit = name == 'n' && rng_.OneIn(1, 10);
    if (is_unfit) value = "many";
    if (is_json_ && (name != 'n' || is_unfit)) value = '"' + value + '"';
    if (name == 'v') {
      const Point v = draw_.Vector();
      value = is_json_ ? "[" + std::to_string(v[0]) + "," + std::to_string(v[1]) + "," +
                             std::to_string(v[2]) + "]"
                       : BytesOfPoint(v);
    }
    if (is_json_) store_.Run({"JSON.SET", key, "$", "{}", "NX"});
    store_.Run({is_json_ ? "JSON.SET" : "HSET", key, (is_json_ ? "$." : "") + std::string(1, name),
                value});
  }

  void Write() {
    const std::string key = Key();
    for (const char name : std::string("tucnv")) {
      if (rng_.OneIn(2, 3)) SetField(key, name);
    }
  }

  void Disturb() {
    const std::string field(1, "tucnv"[rng_.Below(5)]);
    const std::string soon = std::to_string(rng_.Between(1, 60));
    const uint64_t choice = rng_.Below(40);
    const std::vector<Words> commands = {
        {"DEL", Key(), Key()},
        {"RENAME", Key(), Key()},
        {"COPY", Key(), Key(), "REPLACE"},
        {"PEXPIRE", Key(), soon},
        {"PERSIST", Key()},
        {"HPEXPIRE", Key(), soon, "FIELDS", "1", field},
        {is_json_ ? "JSON.DEL" : "HDEL", Key(), field},
        {"MOVE", Key(), "1"},
        {"SET", Key(), "plain", "PX", soon},
        {"EVAL", "redis.call('del', KEYS[1]) redis.pcall('rename', KEYS[2], KEYS[1])", "2", Key(),
         Key()},
        {"FT.SYNUPDATE", "i", "unused", "unused" + soon}};
    if (choice < commands.size()) {
      store_.Run(commands[choice]);
    } else if (choice < 20) {
      Write();
    } else if (choice < 26) {
      store_.Advance(rng_.Between(1, 10));  // without an entry
    } else if (choice < 34) {
      store_.machine().Housekeep(100);
    } else if (choice < 35) {
      store_.Log(Opcode::kEvict, {"", std::to_string(store_.machine().applied().value()), Key()});
    } else if (rng_.OneIn(1, 200)) {
      Upset();
    }
  }

  void Upset() {
    Machine& machine = store_.machine();
    switch (rng_.Below(5)) {
      case 0:
        return machine.search().RebuildAll();
      case 1:
        EXPECT_TRUE(Load(machine, TakeSnapshot(machine), machine.applied()).ok());
        return;
      case 2:
        store_.RunLine("SWAPDB 0 1");
        return;
      case 3:
        store_.RunLine(rng_.OneIn(1, 4) ? "FT.DROPINDEX i DD" : "FT.DROPINDEX i");
        return Define();
      default:
        // More expire than one entry removes, so documents behind them are absent but still there.
        for (size_t i = 0; i < 3 * kExpiredPerEntry; ++i)
          store_.Run({"SET", "a" + std::to_string(i), "", "PX", "1"});
        for (int i = 0; i < 5; ++i) store_.Run({"PEXPIRE", Key(), "2"});
        for (int i = 0; i < 5; ++i) store_.Run({"HPEXPIRE", Key(), "2", "FIELDS", "1", "n"});
        store_.Advance(2);
        store_.Pulse();
    }
  }

  // By the log's time.
  std::string Read(const Words& words) {
    const std::vector<std::string_view> argv(words.begin(), words.end());
    std::string bytes;
    resp::Reply reply(&bytes);
    store_.machine().Read(*StoreIndex().FindFor(argv), argv, 0, store_.machine().log_time(), reply);
    return bytes;
  }

  std::optional<std::string> FieldOf(const std::string& key, const std::string& name) {
    const std::string reply = Read({is_json_ ? "JSON.GET" : "HGET", key, name});
    if (reply[0] == '-' || reply.starts_with("$-1")) return std::nullopt;
    std::string text(resp::ReplyView(reply).Text());
    if (is_json_) std::erase_if(text, [](char c) { return c == '"' || c == '[' || c == ']'; });
    return text;
  }

  const std::vector<Doc>& Scan() {
    if (std::exchange(scanned_at_, store_.machine().applied()) == store_.machine().applied())
      return docs_;
    docs_.clear();
    for (const std::string& key : resp::ValuesIn(Read({"KEYS", "d:*"}))) {
      const std::optional<std::string> n = FieldOf(key, "n");
      if (Read({"TYPE", key}) != (is_json_ ? "+ReJSON-RL\r\n" : "+hash\r\n") || n == "many")
        continue;
      Doc& doc =
          docs_.emplace_back(Doc{key, {}, n ? std::optional(std::stod(*n)) : std::nullopt, {}});
      for (const char* const name : {"t", "u", "c"}) {
        if (const auto text = FieldOf(key, name)) doc.texts[name] = *text;
      }
      const std::optional<std::string> v = FieldOf(key, "v");
      if (v) doc.v.emplace();
      if (v && !is_json_) std::memcpy(doc.v->data(), v->data(), sizeof(Point));
      for (size_t i = 0; v && is_json_ && i < kDimensions; ++i)
        (*doc.v)[i] = std::stof(Split(*v, ',')[i]);
    }
    std::ranges::sort(docs_, {}, &Doc::key);
    return docs_;
  }

  template <class Key>
  static void SortBy(std::vector<Doc>& docs, bool descends, Key key) {
    std::ranges::sort(docs, {}, &Doc::key);
    std::ranges::stable_sort(docs, [&](const Doc& a, const Doc& b) {
      if (!key(a) || !key(b)) return key(a).has_value() && !key(b);
      return descends ? key(b) < key(a) : key(a) < key(b);
    });
  }

  static Words Grouped(const std::vector<Doc>& docs) {
    std::map<std::string, std::pair<int, int>> groups;
    for (const Doc& doc : docs) {
      auto& [count, sum] = groups[doc.texts.contains("c") ? doc.texts.at("c") : ""];
      ++count;
      sum += static_cast<int>(doc.n.value_or(0));
    }
    Words values{std::to_string(groups.size())};
    for (const auto& [tags, group] : groups)
      values.insert(values.end(), {"c", tags, "count", std::to_string(group.first), "sum",
                                   std::to_string(group.second)});
    return values;
  }

  // Each element of a list makes a group.
  static Words ByTag(const std::vector<Doc>& docs) {
    std::map<std::string, std::vector<double>> groups;
    for (const Doc& doc : docs) {
      if (!doc.n || !doc.texts.contains("c")) continue;
      for (const std::string& tag : Split(doc.texts.at("c"), ',')) groups[tag].push_back(*doc.n);
    }
    Words values{std::to_string(groups.size())};
    for (auto& [tag, numbers] : groups) {
      std::ranges::sort(numbers);
      values.insert(values.end(),
                    {"tag", tag, "median",
                     std::to_string(static_cast<int>(numbers[(numbers.size() - 1) / 2]))});
    }
    return values;
  }

  // With DOCSCORE, all matches of the text tie, and so rank by key.
  Question AskHybrid(const Point& centre) {
    const Filter text = draw_.Query(centre, 2);
    const Filter filter = draw_.Query(centre, 1);
    const size_t window = 1 + rng_.Below(8);
    const size_t k = 1 + rng_.Below(8);
    const auto answer = [=](const std::vector<Doc>& all) {
      std::map<std::string, double> fused;
      const auto add = [&fused](const std::vector<Doc>& ranked, size_t most) {
        for (size_t i = 0; i < std::min(ranked.size(), most); ++i)
          fused[ranked[i].key] += 1.0 / static_cast<double>(61 + i);
      };
      std::vector<Doc> docs = all;
      std::erase_if(docs, std::not_fn(text.holds));
      add(docs, window);
      docs = all;
      std::erase_if(docs, [&](const Doc& doc) { return !doc.v || !filter.holds(doc); });
      SortBy(docs, false,
             [&](const Doc& doc) { return std::optional(SquaredDistance(*doc.v, centre)); });
      add(docs, std::min(k, window));
      docs = all;
      std::erase_if(docs, [&](const Doc& doc) { return !fused.contains(doc.key); });
      SortBy(docs, true, [&](const Doc& doc) { return std::optional(fused.at(doc.key)); });
      Words values{"total_results", std::to_string(docs.size()), "results"};
      for (size_t i = 0; i < std::min<size_t>(docs.size(), 10); ++i)
        values.insert(values.end(), {"__key", docs[i].key});
      values.insert(values.end(), {"warnings", "execution_time"});
      return values;
    };
    return {{"FT.HYBRID",
             "i",
             "SEARCH",
             text.text,
             "SCORER",
             "DOCSCORE",
             "VSIM",
             "@v",
             "$q",
             "KNN",
             "2",
             "K",
             std::to_string(k),
             "FILTER",
             filter.text,
             "COMBINE",
             "RRF",
             "2",
             "WINDOW",
             std::to_string(window),
             "LOAD",
             "1",
             "@__key",
             "PARAMS",
             "2",
             "q",
             BytesOfPoint(centre)},
            answer,
            /*is_aggregation=*/true};
  }

  Question Ask() {
    const Point centre = draw_.Vector();
    if (rng_.OneIn(1, 8)) return AskHybrid(centre);
    const Filter filter =
        rng_.OneIn(1, 6) ? Filter{"*", [](const Doc&) { return true; }} : draw_.Query(centre, 3);
    const std::optional<size_t> k = rng_.OneIn(1, 3) ? std::optional(rng_.Below(12)) : std::nullopt;
    const auto matches = [=](std::vector<Doc> docs) {
      std::erase_if(docs, [&](const Doc& doc) { return !filter.holds(doc) || (k && !doc.v); });
      if (k)
        SortBy(docs, false,
               [&](const Doc& doc) { return std::optional(SquaredDistance(*doc.v, centre)); });
      docs.resize(std::min(docs.size(), k.value_or(SIZE_MAX)));
      return docs;
    };
    Question question{
        {"FT.SEARCH", "i",
         k ? "(" + filter.text + ")=>[KNN " + std::to_string(*k) + " @v $q]" : filter.text,
         "PARAMS", "2", "q", BytesOfPoint(centre), "DIALECT", "2"},
        {}};
    const auto add = [&question](const std::string& text) {
      for (const std::string& word : Split(text, ' ')) question.words.push_back(word);
    };
    if (rng_.OneIn(1, 5)) {
      question.words[0] = "FT.AGGREGATE";
      const bool splits = rng_.OneIn(1, 2);
      add(splits ? "FILTER exists(@n)&&exists(@c) APPLY split(@c) AS tag GROUPBY 1 @tag REDUCE "
                   "QUANTILE 2 @n 0.5 AS median"
                 : "GROUPBY 1 @c REDUCE COUNT 0 AS count REDUCE SUM 1 @n AS sum");
      question.answer = [=](const std::vector<Doc>& all) {
        return (splits ? ByTag : Grouped)(matches(all));
      };
      question.is_aggregation = true;
      return question;
    }
    const char by = "nnc-"[rng_.Below(4)];
    const bool descends = rng_.OneIn(1, 2);
    question.is_ordered = by != '-' || k;
    const size_t offset = question.is_ordered ? rng_.Below(3) : 0;
    const size_t limit = question.is_ordered ? rng_.Below(6) : 1000;
    add("NOCONTENT LIMIT " + std::to_string(offset) + " " + std::to_string(limit));
    if (by != '-') add(std::string("SORTBY ") + by + (descends ? " DESC" : ""));
    question.answer = [=](const std::vector<Doc>& all) {
      std::vector<Doc> docs = matches(all);
      if (by == 'n') SortBy(docs, descends, [](const Doc& doc) { return doc.n; });
      if (by == 'c') {
        SortBy(docs, descends, [](const Doc& doc) {
          return doc.texts.contains("c") ? std::optional(doc.texts.at("c")) : std::nullopt;
        });
      }
      Words values{std::to_string(docs.size())};
      for (size_t i = offset; i < std::min(docs.size(), offset + limit); ++i)
        values.push_back(docs[i].key);
      return values;
    };
    return question;
  }

  // Whether a document or one of its fields had expired by then, but is still there.
  bool HasOverdue(UnixMs time) {
    return std::ranges::any_of(Scan(), [&](const Doc& doc) {
      const auto is_due = [time](const std::string& at) {
        return std::stoll(at) > 0 && std::stoll(at) <= time;
      };
      return is_due(resp::ValuesIn(Read({"PEXPIRETIME", doc.key}))[0]) ||
             (!is_json_ &&
              std::ranges::any_of(resp::ValuesIn(Read({"HPEXPIRETIME", doc.key, "FIELDS", "5", "t",
                                                       "u", "c", "n", "v"})),
                                  is_due));
    });
  }

  // One slice. True: the query has its reply.
  bool Continue(Running& running) {
    const Question& question = running.question;
    const std::vector<std::string_view> argv(question.words.begin(), question.words.end());
    std::string bytes;
    resp::Reply reply(&bytes);
    const bool is_first = running.read == nullptr;
    if (is_first) running.began_at = store_.now();
    EXPECT_TRUE(store_.machine().Read(*StoreIndex().FindFor(argv), argv, 0, store_.now(), reply,
                                      nullptr, nullptr, {.sliced = &running.read}));
    const Needs needs = running.read->needs;
    if (is_first)
      running.read->earlier_us = static_cast<Micros>(store_.machine().applied().value());
    if (question.is_aggregation || needs == Needs::kNothing)
      running.possible.insert(question.answer(Scan()));
    if (needs == Needs::kEntry && rng_.OneIn(1, 2)) store_.Pulse();
    if (needs != Needs::kNothing) {
      EXPECT_EQ(bytes, "");
      return false;
    }
    Words values = resp::ValuesIn(bytes);
    if (question.words[0] == "FT.HYBRID") values.pop_back();  // its time
    if (!question.is_ordered) std::sort(values.begin() + 1, values.end());
    EXPECT_TRUE(running.possible.contains(values))
        << testing::PrintToString(question.words) << "\n gave " << testing::PrintToString(values)
        << "\n and not " << testing::PrintToString(running.possible);
    EXPECT_TRUE(question.is_aggregation || !HasOverdue(running.began_at));
    ++answered_;
    if (running.read->earlier_us != static_cast<Micros>(store_.machine().applied().value()))
      ++interrupted;
    // A caller may drop the reply and ask again.
    if (rng_.OneIn(9, 10)) return true;
    if (!question.is_aggregation) running.possible.clear();
    return false;
  }

  Rng rng_;
  Generator draw_{rng_};
  bool is_json_;
  size_t keys_;
  Store store_;
  std::vector<Running> running_;
  size_t answered_ = 0;
  Index scanned_at_;
  std::vector<Doc> docs_;
};

TEST(SearchModel, EachReplyIsThatOfAPlainScanAtOneMoment) {
  const uint64_t first = NumberFromEnvironment("SEARCH_FIRST", 1);
  const uint64_t seeds = NumberFromEnvironment("SEARCH_SEEDS", 6);
  constexpr size_t kQuestions = 150;
  size_t interrupted = 0;
  for (uint64_t seed = first; seed < first + seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    SearchRun run(seed);
    run.Run(kQuestions);
    run.CompareWithNewIndex();
    interrupted += run.interrupted;
  }
  EXPECT_GT(interrupted, seeds * kQuestions / 3);
}

}  // namespace
}  // namespace kvorum::store::search_model
