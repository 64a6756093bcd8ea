// SPDX-License-Identifier: Apache-2.0
//
// FT.AGGREGATE and FT.CURSOR. An aggregation loads what it needs of all matches, and then leaves
// the index. So its stages, and all pages of its cursor, show one moment. With several shards,
// each gives the values that it has loaded, and the stages run in the merge.
#include <algorithm>
#include <utility>

#include "store/search/loaded_rows.h"
#include "store/search/pipeline.h"
#include "store/search/ranking.h"
#include "store/search/run.h"
#include "store/search/search_tables.h"
#include "store/search/shards.h"
#include "store/users/user.h"

namespace kvorum::store::search {
namespace {

constexpr size_t kDefaultPageSize = 1000;

void ReplyTuple(const Tuple& tuple, const std::vector<std::string>& columns, resp::Reply& reply) {
  if (IsResp3(reply)) {
    reply.Map(2);
    reply.Simple("extra_attributes");
  }
  ReplyColumns(tuple, columns, reply);
  if (!IsResp3(reply)) return;
  reply.Simple("values");
  reply.Array(0);
}

void ReplyTuples(const Tuples& tuples, size_t total, const std::vector<std::string>& columns,
                 resp::Reply& reply) {
  if (IsResp3(reply)) {
    BeginResults(total, tuples.all().size(), reply);
  } else {
    reply.Array(1 + tuples.all().size());
    reply.Integer(static_cast<int64_t>(total));
  }
  for (const Tuple& tuple : tuples.all()) ReplyTuple(tuple, columns, reply);
  if (IsResp3(reply)) EndResults(reply);
}

// A page is kept after its reply, because the caller may have to ask for the reply again.
struct Page : SlicedRead {
  // Takes the cursor's next page, and stores the rest under a new number.
  Page(Call& call, std::unique_ptr<Cursor> cursor) : columns(cursor->columns) {
    while (!cursor->rest.empty() && tuples.all().size() < cursor->page_size)
      tuples.Push(cursor->rest.Pop());
    if (cursor->rest.empty()) return;
    Engine& engine = *call.context().search;
    cursor->memory.Set(cursor->Bytes());
    cursor->expires_at = engine.now() + cursor->most_idle_us;
    constexpr int kUnusedBits = 11;  // some clients hold numbers as doubles
    while (next == 0 || engine.cursors().contains(next))
      next = call.ArbitraryNumber() >> kUnusedBits;
    engine.cursors().emplace(next, std::move(cursor));
  }

  void Reply(resp::Reply& reply) const {
    reply.Array(2);
    ReplyTuples(tuples, tuples.all().size(), columns, reply);
    reply.Integer(static_cast<int64_t>(next));
  }

  std::vector<std::string> columns;
  Tuples tuples;
  uint64_t next = 0;
};

std::string UserOf(const Call& call) { return call.user() == nullptr ? "" : call.user()->name(); }

class AggregateJob final : public Job, private Collector {
 public:
  Parsed<> Prepare(Argv argv, const std::shared_ptr<const Schema>& schema, Slice& slice) override {
    schema_ = schema;
    Arguments in(argv.subspan(3));
    std::vector<PipelineStep> steps;
    while (in.HasMore()) {
      if (!TakePipelineStep(in, steps) && !TakeQueryOption(in, *schema)) TakeOption(in);
    }
    if (!in.ok()) return std::unexpected(in.error());
    as_arrays_ = options.dialect >= 3;
    if (!Reserve(argv.subspan(3), slice)) return {};
    Parsed<> parsed = Parse(argv[2], *schema, query_, slice);
    if (!parsed || !slice.error.empty()) return parsed;
    Pipeline::Input input{*schema, query_, options};
    if (adds_scores_) {
      input.loaded.push_back({.kind = Property::Kind::kScore, .name = std::string(kScoreProperty)});
      input.has_score = true;
      input.normalizes_score = query_.scoring == Scoring::kBm25StdNorm;
    }
    return pipeline_.Compile(steps, input);
  }

  [[nodiscard]] bool needs_exact_counts() const override {
    return index_ == nullptr && NeedsExactCounts(query_, adds_scores_);
  }

  bool Advance(Index& index, Slice& slice) override {
    if (std::exchange(index_, &index) == nullptr) {
      if (query_.nearest) {
        nearest_.emplace(index, query_, nullptr, query_.nearest->count, adds_scores_);
      } else {
        scan_.emplace(index, query_, adds_scores_, static_cast<Collector&>(*this));
      }
    }
    return nearest_ ? nearest_->Advance(slice) : scan_->Advance(slice);
  }

  bool Finish(Call& call, Slice& slice) override {
    if (!std::exchange(has_left_, true)) LeaveIndex(call, slice);
    if (!part_) return RunStages(call, slice, [&] { return TakeLoaded(slice); });
    while (!loaded_.empty() && !slice.IsOver()) {
      slice.work += kLookupWork;
      const LoadedRow first = loaded_.TakeFirst();
      part_->Add({Value(), first.key(), first.values()}, slice);
    }
    if (!loaded_.empty() || !slice.error.empty()) return false;
    part_->Reply(call.reply);
    return true;
  }

  bool Merge(Call& call, Argv parts, Slice& slice) override {
    if (!merger_) {
      merger_.emplace(parts);
      if (merger_->matches() < parts.size()) pipeline_.IgnoreElements();
      unmerged_ = query_.nearest ? query_.nearest->count : SIZE_MAX;
    }
    return RunStages(call, slice, [&]() -> std::optional<Tuple> {
      const std::optional<PartRow> row = unmerged_ > 0 ? merger_->Next(parts) : std::nullopt;
      if (!row) return std::nullopt;
      --unmerged_;
      slice.work += kMissWork * std::ssize(parts);
      return Decode(row->rest, slice);
    });
  }

  [[nodiscard]] bool has_left_index() const override { return has_left_; }
  [[nodiscard]] size_t bytes() const override {
    return loaded_.bytes() + by_distance_.bytes() + pipeline_.bytes() +
           (scan_ ? scan_->bytes() : 0) + (nearest_ ? nearest_->bytes() : 0) +
           (part_ ? part_->size() : 0);
  }

 private:
  void TakeOption(Arguments& in) {
    if (in.Take("ADDSCORES")) {
      adds_scores_ = true;
    } else if (in.Take("WITHCURSOR")) {
      page_size_ = kDefaultPageSize;
    } else if (page_size_ != 0 && in.Take("COUNT")) {
      page_size_ = in.Number(1, INT64_MAX);
    } else if (page_size_ != 0 && in.Take("MAXIDLE")) {
      idle_ms_ = std::min(static_cast<int64_t>(in.Number(1, INT64_MAX)), kMaxCursorIdleMs);
    } else if (!in.Take("WITHCOUNT") && !in.Take("WITHOUTCOUNT")) {
      in.RefuseNext();
    }
  }

  void Add(RowId id, double score, Matcher& matcher, Slice& slice) override {
    Loader loader(*index_, id, score, matcher, as_arrays_, slice);
    std::string values;
    PutTuple(values, pipeline_.Load(loader, slice));
    loaded_.Add(index_->row(id).key, values);
    slice.work += 2 * kLookupWork;
    slice.HasRoomFor(loaded_.bytes());
  }

  void Remove(RowId id) override { loaded_.Remove(index_->row(id).key); }

  Tuple Decode(std::string_view values, Slice& slice) const {
    slice.work += kLookupWork + std::ssize(values) / 4;
    Reader in(values);
    return GetTuple(in, pipeline_.loaded_columns());
  }

  std::optional<Tuple> TakeLoaded(Slice& slice) {
    if (!by_distance_.empty()) return by_distance_.Pop();
    if (loaded_.empty()) return std::nullopt;
    return Decode(loaded_.TakeFirst().values(), slice);
  }

  void Emit(const Value& distance, std::string_view key, Tuple tuple, Slice& slice) {
    if (!part_) return by_distance_.Push(std::move(tuple));
    std::string rest;
    PutTuple(rest, tuple);
    part_->Add({distance, key, rest}, slice);
  }

  void LeaveIndex(const Call& call, Slice& slice) {
    if (makes_part) part_.emplace(call, pipeline_.loads_elements() ? 1 : 0);
    if (nearest_) {
      for (const Ranking::Hit* const hit : nearest_->Best(slice)) {
        const size_t emitted = part_ ? part_->size() : by_distance_.bytes();
        if (!slice.HasRoomFor(emitted) || !slice.AllowsResultsOf(emitted)) break;
        Loader loader(*index_, hit->row, hit->score, nearest_->matcher(), as_arrays_, slice);
        Emit(hit->value, hit->key, pipeline_.Load(loader, slice), slice);
      }
    }
    nearest_.reset();
    scan_.reset();
  }

  bool RunStages(Call& call, Slice& slice, absl::FunctionRef<std::optional<Tuple>()> input) {
    if (!slice.error.empty() || !pipeline_.Advance(input, slice)) return false;
    if (page_size_ == 0) {
      ReplyTuples(pipeline_.tuples(), pipeline_.total(), pipeline_.columns(), call.reply);
      return true;
    }
    if (!page_) OpenCursor(call, slice);
    if (page_) page_->Reply(call.reply);
    return true;
  }

  void OpenCursor(Call& call, Slice& slice) {
    Engine& engine = *call.context().search;
    const bool has_rest = pipeline_.tuples().all().size() > page_size_;
    if (call.is_inner()) slice.Fail("ERR WITHCURSOR is not allowed in a transaction");
    if (has_rest && engine.cursors().size() >= kMaxCursors)
      slice.Fail("ERR there are at most " + std::to_string(kMaxCursors) + " cursors");
    // Each query gets some memory, however much the others hold, but a cursor would keep it.
    const QueryMemory& memory = *engine.query_memory();
    if (has_rest && memory.used > memory.limit) slice.HasRoomFor(slice.most_bytes + 1);
    if (!slice.error.empty()) return;
    auto cursor = std::make_unique<Cursor>(engine.query_memory());
    cursor->schema = schema_;
    cursor->prefixes = schema_->prefixes;
    cursor->user = UserOf(call);
    cursor->columns = pipeline_.columns();
    cursor->rest = std::exchange(pipeline_.tuples(), {});
    cursor->page_size = page_size_;
    cursor->most_idle_us = idle_ms_ * 1000;
    page_.emplace(call, std::move(cursor));
  }

  std::shared_ptr<const Schema> schema_;
  Query query_;
  Pipeline pipeline_;
  bool adds_scores_ = false;
  bool as_arrays_ = false;
  size_t page_size_ = 0;  // 0: there is no cursor
  int64_t idle_ms_ = kMaxCursorIdleMs;
  const Index* index_ = nullptr;
  LoadedRows loaded_;
  Tuples by_distance_;  // in its place, for KNN
  std::optional<Scan> scan_;
  std::optional<Ranking> nearest_;
  bool has_left_ = false;
  std::optional<PartWriter> part_;
  std::optional<PartMerger> merger_;
  size_t unmerged_ = 0;  // at most
  std::optional<Page> page_;
};

void FtAggregate(Call& call) {
  RunJob(call, [] { return std::make_unique<AggregateJob>(); });
}

// Null: the error was written.
std::unique_ptr<Cursor> TakeCursor(Call& call) {
  Engine& engine = *call.context().search;
  const auto found = engine.cursors().find(resp::ParseUnsigned(call.Arg(3)).value_or(0));
  if (found == engine.cursors().end() || found->second->user != UserOf(call) ||
      found->second->expires_at <= engine.now()) {
    call.reply.Error(kErrNoCursor);
    return nullptr;
  }
  if (!MayUsePrefixes(call, found->second->prefixes, /*writes=*/false)) return nullptr;
  return std::move(engine.cursors().extract(found).mapped());
}

void FtCursorRead(Call& call) {
  std::unique_ptr<SlicedRead> own;
  std::unique_ptr<SlicedRead>& page =
      call.context().sliced == nullptr ? own : *call.context().sliced;
  if (page == nullptr) {
    Arguments in(call.argv.subspan(4));
    const size_t count = in.Take("COUNT") ? in.Number(0, INT64_MAX) : 0;
    // redis-py repeats it from the aggregation.
    if (in.Take("MAXIDLE")) in.Number(1, INT64_MAX);
    if (in.HasMore()) in.RefuseNext();
    if (!in.ok()) return call.reply.Error("ERR " + in.error());
    std::unique_ptr<Cursor> cursor = TakeCursor(call);
    if (cursor == nullptr) return;
    if (count != 0) cursor->page_size = count;
    page = std::make_unique<Page>(call, std::move(cursor));
  }
  static_cast<const Page&>(*page).Reply(call.reply);
}

void FtCursorDel(Call& call) {
  if (TakeCursor(call) != nullptr) call.reply.Ok();
}

constexpr CommandRow kCursorRows[] = {
    {.name = "ft.cursor|read",
     .level = kModulesLevel,
     .arity = -4,
     .route = Route::kRead,
     .flags = kReadFlags | kFlagSliced | kFlagNoMulti,
     .scope = Scope::kAllShards,
     .docs = {"Returns the next page of an aggregation, and the number for the page after it.",
              "8.0.0", "search", "O(N), for N results in the page."},
     .syntax = "index:string cursor:integer [COUNT count]",
     .handler = FtCursorRead,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.cursor|del",
     .level = kModulesLevel,
     .arity = 4,
     .route = Route::kRead,
     .flags = kReadFlags | kFlagSliced | kFlagNoMulti,
     .scope = Scope::kAllShards,
     .docs = {"Frees the unread results of an aggregation.", "8.0.0", "search",
              "O(N), for N unread results."},
     .syntax = "index:string cursor:integer",
     .handler = FtCursorDel,
     .reach = Reach::kKnownWhenRun},
};
static_assert(ValidRows(kCursorRows));

constexpr CommandRow kRows[] = {
    {.name = "ft.aggregate",
     .level = kModulesLevel,
     .arity = -3,
     .route = Route::kRead,
     .flags = kReadFlags | kFlagSliced,
     .scope = Scope::kAllShards,
     .docs = {"Groups, computes and sorts the values of the documents that match a query.", "8.0.0",
              "search", "O(N log N), for N matches. Other clients are served meanwhile."},
     .syntax = "index:string query:string [VERBATIM] [SCORER scorer] [ADDSCORES] "
               "[LOAD count property [property ...]] "
               "[GROUPBY count [property ...]] [REDUCE function count [argument ...] [AS name]] "
               "[APPLY expression AS name] [FILTER expression] "
               "[SORTBY count property [property ...] [MAX max:integer]] [LIMIT offset count] "
               "[WITHCURSOR [COUNT count] [MAXIDLE milliseconds]] "
               "[PARAMS count name value [name value ...]] [TIMEOUT milliseconds] "
               "[DIALECT dialect:integer]",
     .handler = FtAggregate,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.cursor",
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kRead,
     .docs = {"Reads or frees the cursor of an aggregation.", "8.0.0", "search",
              "Depends on the subcommand."},
     .subcommand_rows = kCursorRows,
     .subcommand_count = std::size(kCursorRows)},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> AggregateCommands() { return kRows; }

}  // namespace kvorum::store::search
