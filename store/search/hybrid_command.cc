// SPDX-License-Identifier: Apache-2.0
//
// FT.HYBRID. It ranks the documents by a text query and by a vector, at one moment, and fuses the
// best of both lists. The steps of an aggregation follow. Each shard gives its best of both lists
// with their raw scores, so the merge has the best of all.
#include <algorithm>
#include <array>
#include <cfloat>
#include <cmath>
#include <map>
#include <utility>

#include "store/search/pipeline.h"
#include "store/search/ranking.h"
#include "store/search/run.h"
#include "store/search/search_tables.h"

namespace kvorum::store::search {
namespace {

// The numbers of the score properties.
enum ScoreNumber : uint8_t { kFusedScore, kTextScore, kVectorScore, kScoreCount };

struct Fusion {
  bool is_linear = false;
  size_t window = 20;
  double constant = 60;
  double alpha = 0.3;
  double beta = 0.7;
};

// The arguments up to the first step.
class HybridClauses {
 public:
  HybridClauses(Arguments& in, QueryReader& reader, const Schema& schema) {
    if (!in.Take("SEARCH")) in.Fail("SEARCH must follow the index");
    text = in.Next();
    while (TakeName(in, kTextScore) ||
           (Arguments(in).Take("SCORER") && reader.TakeQueryOption(in, schema))) {
    }
    if (!in.Take("VSIM")) in.Fail("VSIM must follow SEARCH and its options");
    const std::string_view field = in.Next();
    similarity = {
        .field = field.substr(field.starts_with('@') ? 1 : 0), .bytes = in.Next(), .count = 10};
    while (TakeVectorOption(in)) {
    }
    if (in.Take("COMBINE")) TakeFusion(in);
    similarity.count = std::min(similarity.count, fusion.window);
  }

  std::string_view text;
  Similarity similarity;
  std::optional<std::string_view> filter;  // of the vectors
  Fusion fusion;
  std::array<std::optional<std::string_view>, kScoreCount> names;

 private:
  bool TakeName(Arguments& in, ScoreNumber score) {
    if (!in.Take("YIELD_SCORE_AS")) return false;
    names[score] = in.Next();
    return true;
  }

  // These change nothing in an exact search.
  static bool TakeTuning(Arguments& in) {
    for (const char* const name :
         {"EF_RUNTIME", "EPSILON", "SHARD_K_RATIO", "POLICY", "BATCH_SIZE", "SEARCH_WINDOW_SIZE",
          "USE_SEARCH_HISTORY", "SEARCH_BUFFER_CAPACITY"}) {
      if (in.Take(name)) return in.Next(), true;
    }
    return false;
  }

  bool TakeVectorOption(Arguments& in) {
    if (!filter && in.Take("FILTER")) {
      // Later versions of Redis count the arguments. The others are tuning.
      filter = in.Next();
      if (const auto count = resp::ParseUnsigned(*filter);
          count == 1U || count == 3U || count == 5U)
        filter = in.Next();
      return true;
    }
    const bool is_range = in.Take("RANGE");
    if (!is_range && !in.Take("KNN")) return TakeName(in, kVectorScore) || TakeTuning(in);
    Arguments inner(in.List(kMaxColumns));
    while (inner.HasMore()) {
      if (!is_range && inner.Take("K")) {
        similarity.count = inner.Number(1, kMaxResults);
      } else if (is_range && inner.Take("RADIUS")) {
        similarity.radius = inner.Real(-DBL_MAX, DBL_MAX);
        similarity.count = kMaxResults;
      } else if (!TakeName(inner, kVectorScore) && !TakeTuning(inner)) {
        inner.RefuseNext();
      }
    }
    if (is_range && similarity.radius == HUGE_VAL) inner.Fail("RANGE needs RADIUS");
    in.Fail(inner.error());
    return true;
  }

  void TakeFusion(Arguments& in) {
    constexpr double kMostFactor = 1e9;
    fusion.is_linear = in.Take("LINEAR");
    if (!fusion.is_linear && !in.Take("RRF")) in.RefuseNext("method");
    Arguments inner(in.List(kMaxColumns));
    while (inner.HasMore()) {
      if (inner.Take("WINDOW")) {
        fusion.window = inner.Number(1, kMaxResults);
      } else if (!fusion.is_linear && inner.Take("CONSTANT")) {
        fusion.constant = inner.Real(0, kMostFactor);
      } else if (fusion.is_linear && inner.Take("ALPHA")) {
        fusion.alpha = inner.Real(-kMostFactor, kMostFactor);
      } else if (fusion.is_linear && inner.Take("BETA")) {
        fusion.beta = inner.Real(-kMostFactor, kMostFactor);
      } else if (!TakeName(inner, kFusedScore)) {
        inner.RefuseNext();
      }
    }
    in.Fail(inner.error());
    TakeName(in, kFusedScore);
  }
};

class HybridJob final : public Job {
 public:
  Parsed<> Prepare(Argv argv, const std::shared_ptr<const Schema>& schema, Slice& slice) override {
    options.dialect = 2;
    Arguments in(argv.subspan(2));
    HybridClauses clauses(in, *this, *schema);
    std::vector<PipelineStep> steps;
    while (in.HasMore()) {
      if (!TakePipelineStep(in, steps) && !TakeQueryOption(in, *schema) && !in.Take("NOSORT"))
        in.RefuseNext();
    }
    std::string_view& bytes = clauses.similarity.bytes;
    if (const auto named = options.parameters.find(bytes.substr(std::min<size_t>(bytes.size(), 1)));
        bytes.starts_with('$') && named != options.parameters.end())
      bytes = named->second;
    if (!in.ok()) return std::unexpected(in.error());
    fusion_ = clauses.fusion;
    options.dialect = std::max<size_t>(options.dialect, 2);
    if (!Reserve(argv.subspan(4), slice)) return {};
    Parsed<> parsed = Parse(clauses.text, *schema, text_, slice);
    options.similarity = clauses.similarity;
    if (parsed) parsed = Parse(clauses.filter.value_or("*"), *schema, vectors_, slice);
    if (!parsed || !slice.error.empty()) return parsed;
    if (text_.nearest) return std::unexpected("the query of SEARCH must not have KNN");
    metric_ = schema->fields[vectors_.vectors.back().field].vector.metric;
    return Compile(clauses, std::move(steps), *schema);
  }

  [[nodiscard]] bool needs_exact_counts() const override {
    return index_ == nullptr && NeedsExactCounts(text_, /*scores=*/true);
  }

  bool Advance(Index& index, Slice& slice) override {
    if (std::exchange(index_, &index) == nullptr) {
      by_text_.emplace(index, text_, nullptr, fusion_.window, /*scores=*/true);
      by_vector_.emplace(index, vectors_, nullptr, vectors_.nearest->count, /*scores=*/false);
    }
    return by_text_->Advance(slice) && by_vector_->Advance(slice);
  }

  bool Finish(Call& call, Slice& slice) override {
    if (!std::exchange(has_left_, true)) {
      LeaveIndex(call, slice);
      if (!makes_part) Fuse();
    }
    if (!makes_part) return RunStages(call, slice);
    PartWriter part(call);
    for (const auto& [key, one] : found_) {
      std::string rest;
      PutValue(rest, one.scores[kTextScore]);
      PutValue(rest, one.scores[kVectorScore]);
      part.Add({Value(), key, rest += one.values}, slice);
    }
    part.Reply(call.reply);
    return true;
  }

  bool Merge(Call& call, Argv parts, Slice& slice) override {
    if (!std::exchange(has_left_, true)) {
      PartMerger merger(parts);
      for (auto row = merger.Next(parts); row && slice.HasRoomFor(found_bytes_);
           row = merger.Next(parts)) {
        Reader in(row->rest);
        Found& one = found_[std::string(row->key)];
        one.scores[kTextScore] = GetValue(in);
        one.scores[kVectorScore] = GetValue(in);
        one.values = in.Take(in.remaining());
        found_bytes_ += BytesOf(row->key, one);
      }
      Fuse();
    }
    return RunStages(call, slice);
  }

  [[nodiscard]] bool has_left_index() const override { return has_left_; }
  [[nodiscard]] size_t bytes() const override {
    return found_bytes_ + pipeline_.bytes() +
           (by_text_ ? by_text_->bytes() + by_vector_->bytes() : 0);
  }

 private:
  struct Found {
    std::array<Value, kScoreCount> scores;  // before the fusion, the vector's is its distance
    std::string values;                     // of PutTuple
  };

  static size_t BytesOf(std::string_view key, const Found& one) {
    return kNodeBytes + sizeof(std::string) + sizeof(one) + key.size() + one.values.size();
  }

  Parsed<> Compile(const HybridClauses& clauses, std::vector<PipelineStep> steps,
                   const Schema& schema) {
    using Kind = PipelineStep::Kind;
    Pipeline::Input input{.schema = schema, .query = text_, .options = options, .has_score = true};
    auto names = clauses.names;
    if (std::ranges::none_of(
            steps, [](const PipelineStep& step) { return step.kind <= Kind::kLoadAll; })) {
      input.loaded.push_back({.kind = Property::Kind::kKey, .name = std::string(kKeyProperty)});
      names[kFusedScore] = names[kFusedScore].value_or(kScoreProperty);
    }
    for (size_t score = 0; score < names.size(); ++score) {
      if (names[score])
        input.loaded.push_back(
            {.kind = Property::Kind::kScore, .number = score, .name = std::string(*names[score])});
    }
    if (std::ranges::none_of(steps,
                             [](const PipelineStep& step) { return step.count.has_value(); }))
      steps.push_back({.kind = Kind::kArrange, .count = 10});
    return pipeline_.Compile(steps, input);
  }

  void LeaveIndex(Call& call, Slice& slice) {
    for (const auto& [ranking, score] :
         {std::pair(&*by_text_, kTextScore), std::pair(&*by_vector_, kVectorScore)}) {
      for (const Ranking::Hit* const hit : ranking->Best(slice)) {
        if (!slice.HasRoomFor(found_bytes_) || !slice.AllowsResultsOf(found_bytes_)) break;
        const auto [place, is_new] = found_.try_emplace(hit->key);
        place->second.scores[score] = hit->value;
        if (!is_new) continue;
        NoteMatchIsRead(call, hit->key);
        Loader loader(*index_, hit->row, 0, by_text_->matcher(), options.dialect >= 3, slice);
        PutTuple(place->second.values, pipeline_.Load(loader, slice));
        found_bytes_ += BytesOf(hit->key, place->second);
      }
    }
    by_text_.reset();
    by_vector_.reset();
  }

  // The first `most` of those that have this score. Ties go by key.
  std::vector<Found*> Ranked(ScoreNumber score, bool descends, size_t most) {
    std::vector<Found*> ranked;
    for (auto& [key, one] : found_) {
      if (one.scores[score].exists()) ranked.push_back(&one);
    }
    std::ranges::stable_sort(ranked, [=](const Found* a, const Found* b) {
      return Compare(a->scores[score], b->scores[score], descends) < 0;
    });
    for (; ranked.size() > most; ranked.pop_back()) ranked.back()->scores[score] = Value();
    return ranked;
  }

  void Fuse() {
    const auto add = [this](Found& one, size_t rank, double weighted) {
      const double share =
          fusion_.is_linear ? weighted : 1 / (fusion_.constant + static_cast<double>(rank));
      const double sum = one.scores[kFusedScore].number + share;
      one.scores[kFusedScore] = Value::Number(std::isnan(sum) ? 0 : sum);
    };
    const std::vector<Found*> by_text = Ranked(kTextScore, /*descends=*/true, fusion_.window);
    const double best = by_text.empty() ? 0 : by_text.front()->scores[kTextScore].number;
    size_t rank = 0;
    for (Found* const one : by_text) {
      double& score = one->scores[kTextScore].number;
      if (text_.scoring == Scoring::kBm25StdNorm) score = Normalized(score, best);
      add(*one, ++rank, fusion_.alpha * score);
    }
    rank = 0;
    for (Found* const one : Ranked(kVectorScore, /*descends=*/false, vectors_.nearest->count)) {
      double& score = one->scores[kVectorScore].number;
      score = metric_ == Metric::kL2 ? 1 / (1 + score) : 1 - score / 2;
      add(*one, ++rank, fusion_.beta * score);
    }
    fused_ = Ranked(kFusedScore, /*descends=*/true, SIZE_MAX);
  }

  std::optional<Tuple> TakeFused(Slice& slice) {
    if (taken_ == fused_.size()) return std::nullopt;
    const Found& one = *fused_[taken_++];
    slice.work += kLookupWork + std::ssize(one.values) / 4;
    Reader in(one.values);
    Tuple tuple = GetTuple(in, pipeline_.loaded_columns());
    pipeline_.SetScores(one.scores, tuple);
    return tuple;
  }

  bool RunStages(Call& call, Slice& slice) {
    if (!slice.error.empty() || !pipeline_.Advance([&] { return TakeFused(slice); }, slice))
      return false;
    resp::Reply& reply = call.reply;
    reply.Map(4);
    reply.Simple("total_results");
    reply.Integer(static_cast<int64_t>(pipeline_.total()));
    reply.Simple("results");
    reply.Array(pipeline_.tuples().all().size());
    for (const Tuple& tuple : pipeline_.tuples().all())
      ReplyColumns(tuple, pipeline_.columns(), reply);
    reply.Simple("warnings");
    reply.Array(0);
    reply.Simple("execution_time");
    reply.Double(static_cast<double>(call.display_now() - slice.began_at));
    return true;
  }

  Query text_;
  Query vectors_;
  Metric metric_ = Metric::kL2;
  Fusion fusion_;
  Pipeline pipeline_;
  const Index* index_ = nullptr;
  std::optional<Ranking> by_text_;
  std::optional<Ranking> by_vector_;
  bool has_left_ = false;
  std::map<std::string, Found> found_;  // by key
  size_t found_bytes_ = 0;
  std::vector<Found*> fused_;
  size_t taken_ = 0;  // of these
};

void FtHybrid(Call& call) {
  RunJob(call, [] { return std::make_unique<HybridJob>(); });
}

constexpr CommandRow kRows[] = {
    {.name = "ft.hybrid",
     .level = kWiderSearchLevel,
     .arity = -7,
     .route = Route::kRead,
     .flags = kReadFlags | kFlagSliced,
     .scope = Scope::kAllShards,
     .docs = {"Ranks documents by a text query and by a vector, and fuses both rankings.", "8.4.0",
              "search", "O(N), for N candidates. Other clients are served meanwhile."},
     .syntax = "index:string SEARCH query:string [SCORER scorer] [YIELD_SCORE_AS name] "
               "VSIM field vector [KNN count argument [argument ...] | RANGE count argument "
               "[argument ...]] "
               "[FILTER filter] [COMBINE <RRF | LINEAR> count [argument ...]] "
               "[LOAD count property [property ...]] [LIMIT offset count] "
               "[PARAMS count name value [name value ...]] [TIMEOUT milliseconds]",
     .handler = FtHybrid,
     .reach = Reach::kKnownWhenRun},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> HybridCommands() { return kRows; }

}  // namespace kvorum::store::search
