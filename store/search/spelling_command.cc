// SPDX-License-Identifier: Apache-2.0
//
// FT.SPELLCHECK. Each word of the query becomes a fuzzy clause, whose terms are its corrections.
#include <algorithm>
#include <map>
#include <utility>

#include "store/search/run.h"
#include "store/search/scan.h"
#include "store/search/search_tables.h"
#include "store/search/shards.h"

namespace kvorum::store::search {
namespace {

class SpellingJob final : public Job, private Collector {
 public:
  Parsed<> Prepare(Argv argv, const std::shared_ptr<const Schema>& schema, Slice& slice) override {
    constexpr size_t kMostEdits = 4;
    Arguments in(argv.subspan(3));
    size_t edits = 1;
    while (in.HasMore()) {
      if (in.Take("DISTANCE")) {
        edits = in.Number(1, kMostEdits);
      } else if (!TakeQueryOption(in, *schema)) {
        in.RefuseNext();
      }
    }
    if (!in.ok()) return std::unexpected(in.error());
    if (!Reserve(argv.subspan(3), slice)) return {};
    options.is_verbatim = true;
    Query written;
    Parsed<> parsed = Parse(argv[2], *schema, written, slice);
    std::map<std::string_view, size_t> numbers;
    for (const TermClause& clause : written.terms) {
      const TermPattern& word = clause.patterns.front();
      if (clause.kind != TermClause::Kind::kWord || word.kind != TermPattern::Kind::kExact ||
          word.text.size() > kMaxPatternBytes)
        continue;
      const auto [known, is_new] = numbers.emplace(word.text, query_.terms.size());
      if (is_new)
        query_.terms.push_back(
            {clause.fields, {{TermPattern::Kind::kFuzzy, word.text, edits}}, clause.kind});
      // The reply has each word once.
      FieldSet& fields = query_.terms[known->second].fields;
      if (*fields != *clause.fields) fields = written.text_fields;
    }
    return parsed;
  }

  [[nodiscard]] bool needs_exact_counts() const override { return true; }

  bool Advance(Index& index, Slice& slice) override {
    index_ = &index;
    if (!scan_) scan_.emplace(index, query_, /*scores=*/false, static_cast<Collector&>(*this));
    return scan_->Advance(slice);
  }

  // A row's key is the number of a word and a term near it. The rest counts the term's documents.
  bool Finish(Call& call, Slice& slice) override {
    const Counts counts = CountDocuments(slice);
    if (!makes_part) return ReplyCorrections(counts, index_->documents(), call.reply), true;
    PartWriter part(call, index_->documents());
    for (const auto& [near, count] : counts) {
      std::string key;
      PutVarint(key, near.first);
      part.Add({Value(), key += near.second, std::to_string(count)}, slice);
    }
    part.Reply(call.reply);
    return true;
  }

  bool Merge(Call& call, Argv parts, Slice& slice) override {
    PartMerger merger(parts);
    Counts counts;
    for (auto row = merger.Next(parts); row && slice.HasRoomFor(counts.size() * kCountBytes);
         row = merger.Next(parts)) {
      Reader in(row->key);
      const size_t word = in.Varint();
      counts[{word, in.Take(in.remaining())}] += resp::ParseUnsigned(row->rest).value_or(0);
    }
    ReplyCorrections(counts, merger.matches(), call.reply);
    return true;
  }

  [[nodiscard]] size_t bytes() const override { return scan_ ? scan_->bytes() : 0; }

 private:
  using Near = std::pair<size_t, std::string_view>;  // the number of a word, and a term
  using Counts = std::map<Near, size_t>;
  static constexpr size_t kCountBytes = 200;

  // The query matches nothing.
  void Add(RowId /*id*/, double /*score*/, Matcher& /*matcher*/, Slice& /*slice*/) override {}
  void Remove(RowId /*id*/) override {}

  Counts CountDocuments(Slice& slice) const {
    std::map<Near, std::vector<const Term*>> terms;  // one for each field
    for (const auto& [id, uses] : scan_->expansion().uses()) {
      const Term* const term = index_->dictionary().At(id);
      if (term == nullptr) continue;
      for (const uint32_t word : uses.clauses) terms[{word, term->text}].push_back(term);
      slice.work += kLookupWork * std::ssize(uses.clauses);
      if (!slice.HasRoomFor(terms.size() * kCountBytes) || !slice.AllowsResultsOf(0)) return {};
    }
    Counts counts;
    for (auto& [near, all] : terms) {
      std::ranges::sort(all, std::greater(), [](const Term* term) { return term->rows.size(); });
      size_t& count = counts[near] = all.front()->rows.size();
      // The counts of a correct word are not shown.
      if (near.second == query_.terms[near.first].patterns.front().text) continue;
      for (auto term = all.begin() + 1; term != all.end() && slice.AllowsResultsOf(0); ++term) {
        slice.work += kMissWork / 4 * std::ssize((*term)->rows) * (term - all.begin());
        count += static_cast<size_t>(std::ranges::count_if((*term)->rows, [&](RowId row) {
          return std::none_of(all.begin(), term,
                              [row](const Term* other) { return other->rows.contains(row); });
        }));
      }
    }
    return counts;
  }

  void ReplyCorrections(const Counts& counts, size_t documents, resp::Reply& reply) const {
    std::vector<size_t> wrong;
    for (size_t word = 0; word < query_.terms.size(); ++word) {
      if (!counts.contains({word, query_.terms[word].patterns.front().text})) wrong.push_back(word);
    }
    if (IsResp3(reply)) {
      reply.Map(1);
      reply.Simple("results");
    }
    IsResp3(reply) ? reply.Map(wrong.size()) : reply.Array(wrong.size());
    for (const size_t word : wrong) {
      std::vector<std::pair<Near, size_t>> best(counts.lower_bound({word, ""}),
                                                counts.lower_bound({word + 1, ""}));
      std::ranges::stable_sort(best, std::greater(), [](const auto& one) { return one.second; });
      if (!IsResp3(reply)) {
        reply.Array(3);
        reply.Simple("TERM");
      }
      reply.Bulk(query_.terms[word].patterns.front().text);
      reply.Array(best.size());
      for (const auto& [near, count] : best) {
        reply.Map(1);
        if (IsResp3(reply)) reply.Bulk(near.second);
        reply.Double(static_cast<double>(count) /
                     static_cast<double>(std::max<size_t>(documents, 1)));
        if (!IsResp3(reply)) reply.Bulk(near.second);
      }
    }
  }

  Query query_;
  const Index* index_ = nullptr;
  std::optional<Scan> scan_;
};

void FtSpellcheck(Call& call) {
  RunJob(call, [] { return std::make_unique<SpellingJob>(); }, kErrNoIndexToChange);
}

constexpr CommandRow kRows[] = {
    {.name = "ft.spellcheck",
     .level = kWiderSearchLevel,
     .arity = -3,
     .route = Route::kRead,
     .flags = kReadFlags | kFlagSliced,
     .scope = Scope::kAllShards,
     .docs = {"Suggests corrections for the words of a query that no document has.", "8.0.0",
              "search", "O(N), for N words in the index. Other clients are served meanwhile."},
     .syntax = "index:string query:string [DISTANCE distance:integer] [DIALECT dialect:integer]",
     .handler = FtSpellcheck,
     .reach = Reach::kKnownWhenRun},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> SpellingCommands() { return kRows; }

}  // namespace kvorum::store::search
