// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/search_twin.h"

#include <algorithm>
#include <utility>

#include "resp/reply_reader.h"
#include "store/command/families.h"
#include "store/search/engine.h"

namespace kvorum::sim {
namespace {

using resp::ReplyView;
using store::search_model::Point;
using store::search_model::Split;

constexpr uint64_t kTwinKeys = 120;
constexpr Micros kTwinPatienceUs = 20'000'000;

class OneReply final : public store::ReplySink {
 public:
  explicit OneReply(resp::Reply& reply) : reply_(reply) {}
  resp::Reply* Begin(uint32_t /*command*/, const store::Origin* /*origin*/) override {
    return &reply_;
  }
  void End(uint32_t /*command*/) override {}

 private:
  resp::Reply& reply_;
};

std::string BytesOfVector(const Point& point) {
  return {reinterpret_cast<const char*>(point.data()), sizeof(point)};
}

bool HasCursor(const Talker::Words& query) { return std::ranges::count(query, "WITHCURSOR") > 0; }

// Adds the part of the reply that must be equal. Returns the request for the next page, if any.
std::optional<Talker::Words> TakePage(const Talker::Words& query, std::string_view bytes,
                                      std::string& pages) {
  const ReplyView reply(bytes);
  if (reply.IsError() || (!HasCursor(query) && query[0] != "FT.INFO")) {
    pages += bytes;
  } else if (query[0] == "FT.INFO") {
    pages += reply.Field("index_name");
    // While an index is being built, its counts are not final.
    if (reply.Field("indexing") != "0") return query;
    for (const char* const name : {"num_docs", "num_records", "hash_indexing_failures"})
      pages.append(" ").append(reply.Field(name));
  } else {
    const std::vector<ReplyView> page = reply.Elements();
    pages += page.at(0).bytes();
    if (page.at(1).Number() != 0)
      return Talker::Words{"FT.CURSOR", "READ", query[1], std::string(page.at(1).Text())};
  }
  return std::nullopt;
}

}  // namespace

SearchTwin::SearchTwin(Lab& lab, bool has_faults)
    : lab_(lab), has_faults_(has_faults), draw_(lab.rng) {
  twin_.Apply(Index(1), store::EncodeFeatureRaise(store::kFeatureLevel, 1), nullptr);
  Define();
  for (uint64_t i = 0; i < kTwinKeys; ++i) WriteSomething();
  Tick();
}

NodeId SearchTwin::AnyNode() {
  for (;;) {
    const NodeId id = lab_.world().Ids()[lab_.rng.Below(lab_.world().Ids().size())];
    if (!avoided_.contains(id)) return id;
  }
}

server::PortKind SearchTwin::AnyPort() {
  return lab_.rng.OneIn(1, 2) ? server::PortKind::kProxy : server::PortKind::kCluster;
}

std::string SearchTwin::RunAtTwin(const Words& words, resp::Protocol protocol) {
  const std::vector<std::string_view> argv(words.begin(), words.end());
  const store::CommandRow& row = *store::StoreIndex().FindFor(argv);
  std::string bytes;
  resp::Reply reply(&bytes, protocol);
  if (row.route == store::Route::kRead) {
    std::unique_ptr<store::SlicedRead> read;
    while (bytes.empty()) twin_.Read(row, argv, 0, 1, reply, nullptr, nullptr, {.sliced = &read});
    return bytes;
  }
  store::EnvelopeWriter writer;
  writer.Add(row.opcode, 0, nullptr, argv);
  OneReply sink(reply);
  twin_.Apply(twin_.applied() + 1, writer.Finish(1, 1), &sink);
  while (twin_.search().all().contains("i") && !twin_.search().all().at("i").is_complete())
    twin_.Housekeep(100);
  return bytes;
}

void SearchTwin::AwaitReplies() {
  is_paused_ = true;
  const auto is_open = [](const Asker& asker) { return asker.talker.has_value(); };
  lab_.Expect(lab_.Until([&] { return std::ranges::none_of(askers_, is_open); }, kTwinPatienceUs),
              "the queries end");
  is_paused_ = false;
}

void SearchTwin::Avoid(NodeId id) {
  avoided_.insert(id);
  AwaitReplies();
}

void SearchTwin::Change(const Words& words, server::PortKind port) {
  AwaitReplies();
  is_paused_ = true;
  const std::string expected = RunAtTwin(words);
  std::string reply = Talker(lab_, AnyNode(), port).Ask(words);
  for (int i = 0; i < 100 && has_faults_ && (reply.empty() || reply[0] == '-'); ++i) {
    lab_.Run(50'000);
    reply = Talker(lab_, AnyNode(), port).Ask(words);
  }
  lab_.Expect(reply == expected || (has_faults_ && reply == ":0\r\n"),
              words[0] + " gets " + reply + ", not " + expected);
  is_paused_ = false;
}

// All scores are 0, because each shard has its own statistics.
void SearchTwin::Define() {
  Change(Split("FT.CREATE i PREFIX 1 d: SCORE 0 SCHEMA t TEXT u TEXT NOSTEM c TAG INDEXMISSING n "
               "NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2",
               ' '),
         AnyPort());
  Change({"FT.ALIASUPDATE", "a", "i"}, AnyPort());
  Change({"FT.SYNUPDATE", "i", "fruit", "pear", "w7"}, AnyPort());
}

void SearchTwin::WriteSomething() {
  const std::string key = (lab_.rng.OneIn(1, 20) ? "x:" : "d:") +
                          std::to_string(has_faults_ ? ++writes_ : lab_.rng.Below(kTwinKeys));
  if (!has_faults_ && lab_.rng.OneIn(1, 6)) return Change({"DEL", key});
  Words words{"HSET", key, "m", draw_.Tag()};
  const std::string number = lab_.rng.OneIn(1, 15) ? "many" : std::to_string(draw_.Number());
  for (const Words& field :
       {Words{"t", draw_.Text()}, Words{"u", draw_.Text()}, Words{"c", draw_.Tags()},
        Words{"n", number}, Words{"v", BytesOfVector(draw_.Vector())}}) {
    if (lab_.rng.OneIn(3, 4)) words.insert(words.end(), field.begin(), field.end());
  }
  Change(words);
}

void SearchTwin::ChangeDefinitions() {
  switch (lab_.rng.Below(5)) {
    case 0:
      return Change(Split("FT.ALTER a SCHEMA ADD m TAG", ' '), AnyPort());
    case 1:
      return Change({"FT.ALIASDEL", "a"}, AnyPort());
    case 2:
      return Change({"FT.ALIASADD", "a", "i"}, AnyPort());
    case 3:
      Change({"FT.DROPINDEX", "i"}, AnyPort());
      lab_.Run(10'000);
      return Define();
    default:
      Change({"FT.DROPINDEX", "i", "DD"}, AnyPort());
      Define();
      for (uint64_t i = 0; i < kTwinKeys / 2; ++i) WriteSomething();
  }
}

SearchTwin::Words SearchTwin::DrawQuery() {
  Rng& rng = lab_.rng;
  const auto one_of = [&rng](const Words& all) { return all[rng.Below(all.size())]; };
  const std::string index = one_of({"i", "i", "a"});
  if (rng.OneIn(1, 10)) return {"FT.INFO", index};
  if (rng.OneIn(1, 10)) return {"FT.TAGVALS", index, one_of({"c", "c", "m"})};
  if (rng.OneIn(1, 12)) return {"FT.SPELLCHECK", index, draw_.Word() + "x " + draw_.Word()};
  const Point centre = draw_.Vector();
  std::string text = rng.OneIn(1, 3) ? "*" : draw_.Query(centre, 2).text;
  const bool is_knn = rng.OneIn(1, 3);
  if (is_knn) text = "(" + text + ")=>[KNN " + std::to_string(rng.Below(15)) + " @v $q AS d]";
  Words words{"FT.SEARCH", index, text, "PARAMS", "2", "q", BytesOfVector(centre), "DIALECT", "2"};
  const auto add = [&](const Words& choices) {
    for (const std::string& word : Split(one_of(choices), ' ')) words.push_back(word);
  };
  const std::string limit =
      "LIMIT " + std::to_string(rng.Below(6)) + " " + std::to_string(rng.Below(9));
  if (rng.OneIn(1, 3)) {
    words[0] = "FT.AGGREGATE";
    add({"LOAD 2 @__key @n", "LOAD *", "LOAD 1 @__key SORTBY 2 @n DESC",
         "APPLY @n/7 AS x GROUPBY 1 @c REDUCE SUM 1 @x REDUCE FIRST_VALUE 1 @t REDUCE TOLIST 1 @n",
         "APPLY split(@c) AS x GROUPBY 1 @x REDUCE QUANTILE 2 @n 0.5 REDUCE STDDEV 1 @n",
         "APPLY matched_terms() AS x", "GROUPBY 0 REDUCE COUNT 0 REDUCE COUNT_DISTINCT 1 @n",
         "LOAD 1 @u FILTER @n>5"});
    add({"", limit});
    add({"", "WITHCURSOR COUNT 20"});
    return words;
  }
  add({"", "SORTBY n", "SORTBY n DESC", "SORTBY c", "SORTBY t DESC", is_knn ? "SORTBY d" : "",
       is_knn ? "SORTBY d DESC" : ""});
  add({"", "NOCONTENT", "RETURN 2 n c", "WITHSCORES", "WITHSCORES SCORER BM25STD.NORM",
       "HIGHLIGHT"});
  add({"", limit, limit, "LIMIT 0 1000"});
  return words;
}

void SearchTwin::Send(Asker& asker, const Words& words) {
  asker.talker.emplace(lab_, AnyNode(), AnyPort());
  asker.heard = std::make_shared<std::string>();
  asker.sent_at = lab_.world().events().now();
  const auto hear = [heard = asker.heard](const std::string& bytes) { *heard += bytes; };
  asker.talker->Say({"HELLO", std::to_string(static_cast<int>(asker.protocol))}, hear);
  asker.talker->Say(words, hear);
}

void SearchTwin::Begin(Asker& asker) {
  asker.protocol = lab_.rng.OneIn(1, 2) ? resp::Protocol::kResp2 : resp::Protocol::kResp3;
  asker.query = DrawQuery();
  asker.expected = asker.pages = "";
  for (std::optional<Words> next = asker.query; next;)
    next = TakePage(asker.query, RunAtTwin(*next, asker.protocol), asker.expected);
  Send(asker, asker.query);
}

void SearchTwin::Judge(Asker& asker) {
  const std::string_view reply =
      std::string_view(*asker.heard).substr(resp::ReplyLength(*asker.heard));
  if (resp::ReplyScanner().Scan(reply) != resp::ReplyScanner::State::kComplete) {
    const Micros patience = has_faults_ ? 1'000'000 : kTwinPatienceUs / 2;
    if (!asker.talker->closed() && lab_.world().events().now() < asker.sent_at + patience) return;
    lab_.Expect(has_faults_, "a reply to " + asker.query[0]);
    return asker.talker->Close(), asker.talker.reset();
  }
  asker.talker->Close();
  asker.talker.reset();
  if (has_faults_ && reply[0] == '-' && reply != asker.expected) {
    const auto begins = [reply](const char* code) { return reply.starts_with(code); };
    return lab_.Expect(
        std::ranges::any_of(std::array{"-CLUSTERDOWN", "-TRYAGAIN", "-LOADING", "-Cursor"}, begins),
        "an error of a fault, not " + std::string(reply));
  }
  if (asker.query[0] == "FT.INFO") asker.pages.clear();
  if (const std::optional<Words> next = TakePage(asker.query, reply, asker.pages))
    return Send(asker, *next);
  ++answers_;
  std::string line;
  for (const std::string& word : asker.query) line += word + " ";
  if (asker.pages == asker.expected) return;
  line += "gets " + asker.expected + ", not " + asker.pages;
  std::ranges::replace_if(line, [](char c) { return c < ' '; }, ' ');
  lab_.Expect(false, line);
}

void SearchTwin::Tick() {
  lab_.world().events().After(lab_.Random(200, 3'000), [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) Tick();
  });
  // So queries and backfills take many turns.
  for (const NodeId id : lab_.world().Ids()) {
    if (lab_.node(id).alive()) lab_.node(id).node().machine().search().slice_work = 8'000;
  }
  for (Asker& asker : askers_) {
    if (asker.talker) Judge(asker);
    if (!asker.talker && !is_paused_) Begin(asker);
  }
}

}  // namespace kvorum::sim
