// SPDX-License-Identifier: Apache-2.0
//
// FT.SEARCH.
#include <algorithm>
#include <utility>

#include "store/search/excerpts.h"
#include "store/search/ranking.h"
#include "store/search/run.h"
#include "store/search/search_tables.h"

namespace kvorum::store::search {
namespace {

class SearchJob final : public Job {
 public:
  Parsed<> Prepare(Argv argv, const std::shared_ptr<const Schema>& schema, Slice& slice) override {
    schema_ = schema;
    Arguments in(argv.subspan(3));
    Named named;
    while (in.HasMore()) {
      if (!TakeQueryOption(in, *schema) && !TakeFilterOption(in) &&
          !excerpts_.TakeOption(in, *schema))
        TakeOption(in, named);
    }
    if (offset_ + limit_ > kMaxResults) in.Fail("LIMIT ends beyond " + std::to_string(kMaxResults));
    if (!in.ok()) return std::unexpected(in.error());
    as_arrays_ = options.dialect >= 3;
    if (excerpts_.is_wanted() && schema->is_json && shows_content_ &&
        (as_arrays_ || !named.returned))
      return std::unexpected("HIGHLIGHT and SUMMARIZE of JSON need RETURN, and dialect 1 or 2");
    if (!Reserve(argv.subspan(3), slice)) return {};
    Parsed<> parsed = Parse(argv[2], *schema, query_, slice);
    if (!parsed || !slice.error.empty()) return parsed;
    return FindProperties(named);
  }

  [[nodiscard]] bool needs_exact_counts() const override {
    return !ranking_ && NeedsExactCounts(query_, scores());
  }

  bool Advance(Index& index, Slice& slice) override {
    index_ = &index;
    if (!ranking_ && makes_part && RanksAllNearest()) {
      // Only the merge knows which of them are the nearest of all.
      ranking_.emplace(index, query_, nullptr, RowsForMerge(), scores());
    } else if (!ranking_) {
      ranking_.emplace(index, query_, order(), wanted(), scores());
      if (normalizes() && (order_ || query_.nearest))
        by_score_.emplace(index, query_, nullptr, query_.nearest ? most_matches() : 1,
                          /*scores=*/true);
    }
    return ranking_->Advance(slice) && (!by_score_ || by_score_->Advance(slice));
  }

  bool Finish(Call& call, Slice& slice) override {
    const std::vector<const Ranking::Hit*> best = ranking_->Best(slice);
    const Ranking::Hit* top = nullptr;
    for (const Ranking::Hit* const hit : by_score_ ? by_score_->Best(slice) : best) {
      if (top == nullptr || hit->score > top->score) top = hit;
    }
    if (makes_part) return ReplyPart(call, best, top, slice), true;
    if (normalizes() && top != nullptr) best_score_ = top->score;
    const auto page = std::span(best).subspan(std::min(offset_, best.size()));
    resp::Reply& reply = call.reply;
    BeginPage(ranking_->matches(), page.size(), reply);
    const size_t begin = reply.size();
    for (const Ranking::Hit* const hit : page) {
      if (!reply.wanted() || !slice.AllowsResultsOf(reply.size() - begin)) break;
      NoteMatchIsRead(call, hit->key);
      ReplyHit(*hit, reply, slice);
    }
    if (IsResp3(reply)) EndResults(reply);
    return true;
  }

  bool Merge(Call& call, Argv parts, Slice& slice) override {
    PartMerger merger(parts, Descends(query_, order()));
    std::vector<PartRow> best;
    while (best.size() < RowsForMerge() && slice.HasRoomFor(best.capacity() * sizeof(PartRow))) {
      std::optional<PartRow> row = merger.Next(parts);
      if (!row) break;
      best.push_back(*std::move(row));
    }
    if (sorts_again()) SortAgain(best);
    if (normalizes()) {
      best_score_ = 0;
      const auto consider = [&](const PartRow& row) {
        best_score_ = std::max(*best_score_, ScoreIn(row, call.reply).second);
      };
      std::ranges::for_each(best, consider);
      while (const auto row = query_.nearest ? std::nullopt : merger.Next(parts)) consider(*row);
    }
    best.resize(std::min(best.size(), wanted()));
    const auto page = std::span(best).subspan(std::min(offset_, best.size()));
    BeginPage(std::min<size_t>(merger.matches(), most_matches()), page.size(), call.reply);
    for (const PartRow& row : page) ReplyMerged(row, call.reply);
    if (IsResp3(call.reply)) EndResults(call.reply);
    return true;
  }

  [[nodiscard]] size_t bytes() const override {
    return (ranking_ ? ranking_->bytes() : 0) + (by_score_ ? by_score_->bytes() : 0);
  }

 private:
  // These can be resolved only after the query, which names its distances.
  struct Named {
    std::optional<std::string_view> sort;
    bool descends = false;
    std::optional<Argv> returned;
  };

  [[nodiscard]] const SortOrder* order() const { return order_ ? &*order_ : nullptr; }
  [[nodiscard]] bool sorts_again() const { return SortsNearestAgain(query_, order()); }
  [[nodiscard]] size_t wanted() const { return limit_ == 0 ? 0 : offset_ + limit_; }
  [[nodiscard]] size_t most_matches() const {
    return query_.nearest ? query_.nearest->count : SIZE_MAX;
  }
  [[nodiscard]] bool normalizes() const {
    return shows_scores_ && limit_ > 0 && query_.scoring == Scoring::kBm25StdNorm;
  }
  [[nodiscard]] bool RanksAllNearest() const {
    return sorts_again() || (query_.nearest && normalizes());
  }
  [[nodiscard]] size_t RowsForMerge() const {
    return wanted() > 0 && RanksAllNearest() ? most_matches() : std::min(wanted(), most_matches());
  }
  [[nodiscard]] size_t elements_of_hit() const {
    return 1 + (shows_scores_ ? 1 : 0) + (shows_content_ ? 1 : 0);
  }
  [[nodiscard]] bool scores() const {
    return limit_ > 0 && (shows_scores_ || (!order_ && !query_.nearest && query_.HasWord()));
  }

  void TakeOption(Arguments& in, Named& named) {
    if (in.Take("NOCONTENT")) {
      shows_content_ = false;
    } else if (in.Take("WITHSCORES")) {
      shows_scores_ = true;
    } else if (in.Take("RETURN")) {
      named.returned = in.List(3 * kMaxColumns);
    } else if (in.Take("SORTBY")) {
      named.sort = in.Next();
      named.descends = !in.Take("ASC") && in.Take("DESC");
    } else if (in.Take("LIMIT")) {
      offset_ = in.Number(0, kMaxResults);
      limit_ = in.Number(0, kMaxResults);
    } else if (!in.Take("WITHCOUNT") && !in.Take("WITHOUTCOUNT")) {  // the count is always exact
      in.RefuseNext();
    }
  }

  void Return(Property property) {
    if (std::ranges::count(returned_, property.name, &Property::name) == 0)
      returned_.push_back(std::move(property));
  }

  Parsed<> FindProperties(const Named& named) {
    std::string error;
    if (named.sort) {
      const std::string_view name = named.sort->substr(named.sort->starts_with('@') ? 1 : 0);
      order_ = {FindProperty(name, *schema_, query_, error), named.descends};
      if (order_->property.kind == Property::Kind::kOther)
        return std::unexpected("SORTBY needs a field of the schema or a distance, not " +
                               Quoted(name));
    }
    returns_all_ = !named.returned;
    if (returns_all_) {
      for (const VectorClause& clause : query_.vectors) {
        if (!clause.name.empty()) Return(FindProperty(clause.name, *schema_, query_, error));
      }
      if (order_) Return(order_->property);
      return {};
    }
    Arguments in(*named.returned);
    shows_content_ &= in.HasMore();
    while (in.HasMore()) {
      Property property = FindProperty(in.Next(), *schema_, query_, error);
      if (in.Take("AS")) property.name = in.Next();
      Return(std::move(property));
      if (returned_.size() > kMaxColumns)
        in.Fail("there are at most " + std::to_string(kMaxColumns) + " properties");
    }
    if (!error.empty()) in.Fail(error);
    if (!in.ok()) return std::unexpected(in.error());
    return {};
  }

  void BeginPage(size_t matches, size_t hits, resp::Reply& reply) const {
    if (IsResp3(reply)) return BeginResults(matches, hits, reply);
    reply.Array(1 + elements_of_hit() * hits);
    reply.Integer(static_cast<int64_t>(matches));
  }

  void ReplyHit(const Ranking::Hit& hit, resp::Reply& reply, Slice& slice) {
    const auto label = [&reply](std::string_view name) {
      if (IsResp3(reply)) reply.Simple(name);
    };
    if (IsResp3(reply)) reply.Map(elements_of_hit() + 1);
    label("id");
    reply.Bulk(hit.key);
    if (shows_scores_) label("score");
    if (shows_scores_) reply.Double(best_score_ ? Normalized(hit.score, *best_score_) : hit.score);
    if (shows_content_) label("extra_attributes");
    if (shows_content_) ReplyContent(hit, reply, slice);
    label("values");
    if (IsResp3(reply)) reply.Array(0);
  }

  // A row has the hit as the client gets it, behind the value of a second order. The merge divides
  // by the best score, so `top` is the last row if it is not among the others.
  void ReplyPart(Call& call, std::vector<const Ranking::Hit*> best, const Ranking::Hit* top,
                 Slice& slice) {
    const auto sort_value = [&](const Ranking::Hit& hit) {
      return Loader(*index_, hit.row, hit.score, ranking_->matcher(), /*as_arrays=*/false, slice)
          .SortValue(order_->property);
    };
    std::optional<Ranking::Hit> last;
    if (by_score_ && top != nullptr && !std::ranges::contains(best, top->row, &Ranking::Hit::row))
      best.push_back(&last.emplace(sort_value(*top), top->key, top->row, top->score));
    PartWriter part(call, ranking_->matches());
    for (const Ranking::Hit* const hit : best) {
      if (!slice.HasRoomFor(part.size()) || !slice.AllowsResultsOf(part.size())) return;
      NoteMatchIsRead(call, hit->key);
      std::string rest;
      resp::Reply reply = call.reply.To(&rest);
      if (sorts_again()) PutValue(rest, sort_value(*hit));
      ReplyHit(*hit, reply, slice);
      if (reply.too_large()) return call.reply.Refuse();
      part.Add({hit->value, hit->key, rest}, slice);
    }
    part.Reply(call.reply);
  }

  // The bytes of the score in a row's hit, and its value.
  static std::pair<std::string_view, double> ScoreIn(const PartRow& row, const resp::Reply& reply) {
    std::string_view rest = row.rest;
    const auto take = [&rest](size_t bytes) {
      return std::exchange(rest, rest.substr(std::min(bytes, rest.size()))).substr(0, bytes);
    };
    const auto take_line = [&] { return Trimmed(take(rest.find('\n') + 1)); };
    // As ReplyHit has written it.
    for (int lines = IsResp3(reply) ? 3 : 1; lines > 0; --lines) take_line();
    take(row.key.size() + 2);
    if (IsResp3(reply)) take_line();
    const char* const begin = rest.data();
    IsResp3(reply) ? take(1) : take_line();
    const double score = resp::ParseDouble(take_line()).value_or(0);
    return {{begin, rest.data()}, score};
  }

  void ReplyMerged(const PartRow& row, resp::Reply& reply) const {
    if (!best_score_) return reply.Raw(row.rest);
    const auto [bytes, score] = ScoreIn(row, reply);
    reply.Raw({row.rest.begin(), bytes.begin()});
    reply.Double(Normalized(score, *best_score_));
    reply.Raw({bytes.end(), row.rest.end()});
  }

  void SortAgain(std::vector<PartRow>& rows) const {
    for (PartRow& row : rows) {
      Reader in(row.rest);
      row.rank = GetValue(in);
      row.rest = in.Take(in.remaining());
    }
    std::ranges::sort(rows, [this](const PartRow& a, const PartRow& b) {
      return ComesFirst(a, b, order_->descends);
    });
  }

  void ReplyContent(const Ranking::Hit& hit, resp::Reply& reply, Slice& slice) {
    Loader loader(*index_, hit.row, hit.score, ranking_->matcher(), as_arrays_, slice);
    content_.clear();
    resp::Reply pairs = reply.To(&content_);
    size_t count = 0;
    const Work began_at = slice.work;
    const auto excerpt = [&](std::string_view identifier, std::string_view text) {
      return excerpts_.is_wanted() && slice.Allows(slice.work - began_at)
                 ? excerpts_.Of(identifier, text, *index_, ranking_->matcher(), slice)
                 : std::nullopt;
    };
    for (const Property& property : returned_) {
      Value value = pairs.wanted() && slice.error.empty() ? loader.Load(property) : Value();
      if (value.is_missing()) continue;
      if (excerpts_.is_wanted() && value.kind == Value::Kind::kText &&
          !loader.IsJsonContainer(property)) {
        const bool is_field = property.kind == Property::Kind::kField;
        if (auto text = excerpt(
                is_field ? schema_->fields[property.number].identifier : property.identifier,
                value.text))
          value.text = *std::move(text);
      }
      ++count;
      pairs.Bulk(property.name);
      ReplyValue(value, pairs);
    }
    if (returns_all_) {
      loader.LoadAll([&](std::string_view name, std::string_view value) {
        if (std::ranges::count(returned_, name, &Property::name) > 0) return;
        ++count;
        pairs.Bulk(name);
        const std::optional<std::string> text = excerpt(name, value);
        pairs.Bulk(text ? *text : value);
      });
    }
    reply.Map(count);
    reply.Append(pairs);
  }

  std::shared_ptr<const Schema> schema_;
  Query query_;
  std::optional<SortOrder> order_;
  size_t offset_ = 0;
  size_t limit_ = 10;
  bool shows_content_ = true;
  bool shows_scores_ = false;
  bool as_arrays_ = false;
  bool returns_all_ = true;  // after `returned_`
  std::vector<Property> returned_;
  const Index* index_ = nullptr;
  std::optional<Ranking> ranking_;
  std::optional<Ranking> by_score_;   // if the best score may not be among the first
  std::optional<double> best_score_;  // by which scores are divided
  Excerpts excerpts_;
  std::string content_;
};

void FtSearch(Call& call) {
  RunJob(call, [] { return std::make_unique<SearchJob>(); });
}

constexpr CommandRow kRows[] = {
    {.name = "ft.search",
     .level = kModulesLevel,
     .arity = -3,
     .route = Route::kRead,
     .flags = kReadFlags | kFlagSliced,
     .scope = Scope::kAllShards,
     .docs = {"Returns the documents that match a query.", "8.0.0", "search",
              "O(N), for N candidates. Other clients are served meanwhile."},
     .syntax =
         "index:string query:string [NOCONTENT] [VERBATIM] [WITHSCORES] "
         "[FILTER field min:double max:double] "
         "[GEOFILTER field longitude:double latitude:double radius:double <M | KM | MI | FT>] "
         "[SUMMARIZE [FIELDS count field [field ...]] [FRAGS count] [LEN count] [SEPARATOR "
         "separator]] "
         "[HIGHLIGHT [FIELDS count field [field ...]] [TAGS open close]] [INKEYS count name [name "
         "...]] "
         "[INFIELDS count field [field ...]] [RETURN count property [property ...]] "
         "[SLOP slop:integer] [INORDER] [SCORER scorer] [SORTBY property [ASC | DESC]] "
         "[LIMIT offset count] [PARAMS count name value [name value ...]] "
         "[TIMEOUT milliseconds] [DIALECT dialect:integer]",
     .handler = FtSearch,
     .reach = Reach::kKnownWhenRun},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> QueryCommands() { return kRows; }

}  // namespace kvorum::store::search
