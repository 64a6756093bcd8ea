// SPDX-License-Identifier: Apache-2.0
//
// FT.INFO, FT._LIST, FT.SYNDUMP and FT.TAGVALS. Some clients read FT.INFO by position, so it has
// all entries of Redis's, with 0 for what does not exist here.
#include <string>
#include <vector>

#include "store/search/figures.h"
#include "store/search/run.h"
#include "store/search/search_tables.h"

namespace kvorum::store::search {
namespace {

// Writes a map whose size is not known in advance.
class Entries {
 public:
  explicit Entries(resp::Reply& outer) : outer_(outer), reply_(outer.To(&bytes_)) {}

  // The caller writes the value.
  resp::Reply& Add(std::string_view name) {
    ++count_;
    reply_.Simple(name);
    return reply_;
  }
  void Text(std::string_view name, std::string_view text) { ReplyText(text, Add(name)); }
  void Count(std::string_view name, uint64_t count) {
    Add(name).Integer(static_cast<int64_t>(count));
  }
  void Real(std::string_view name, double number) { Add(name).Double(number); }
  // RESP2 has the flags after the pairs, and RESP3 in an entry of their own.
  void End(const std::vector<std::string_view>* flags = nullptr) {
    if (flags != nullptr && IsResp3(outer_)) Add("flags").Array(flags->size());
    for (size_t i = 0; flags != nullptr && i < flags->size(); ++i) reply_.Simple((*flags)[i]);
    IsResp3(outer_) || flags == nullptr ? outer_.Map(count_)
                                        : outer_.Array(2 * count_ + flags->size());
    outer_.Append(reply_);
  }

 private:
  resp::Reply& outer_;
  std::string bytes_;
  resp::Reply reply_;
  size_t count_ = 0;
};

template <class Enum, size_t N>
std::string_view NameIn(const std::string_view (&names)[N], Enum value) {
  return names[static_cast<size_t>(value)];
}

void ReplyAttribute(const Field& field, resp::Reply& reply) {
  Entries entries(reply);
  entries.Text("identifier", field.identifier);
  entries.Text("attribute", field.name);
  entries.Text("type", NameIn(kFieldTypeNames, field.type));
  if (field.type == FieldType::kText) entries.Real("WEIGHT", field.weight);
  if (field.type == FieldType::kTag)
    entries.Text("SEPARATOR", field.separator ? std::string(1, *field.separator) : "");
  if (field.type == FieldType::kVector) {
    entries.Text("algorithm", NameIn(kAlgorithmNames, field.vector.algorithm));
    entries.Text("data_type", NameIn(kElementNames, field.vector.element));
    entries.Count("dim", field.vector.dimensions);
    entries.Text("distance_metric", NameIn(kMetricNames, field.vector.metric));
  }
  if (field.vector.algorithm == Algorithm::kHnsw) {
    entries.Count("M", field.vector.neighbours);
    entries.Count("ef_construction", field.vector.ef_construction);
  }
  std::vector<std::string_view> flags;
  for (const auto& [has_it, name] :
       {std::pair(field.is_case_sensitive, "CASESENSITIVE"),
        std::pair(field.is_sortable, "SORTABLE"), std::pair(field.sorts_raw, "UNF"),
        std::pair(!field.stems, "NOSTEM"), std::pair(!field.is_indexed, "NOINDEX"),
        std::pair(field.has_suffix_trie, "WITHSUFFIXTRIE"),
        std::pair(field.indexes_empty, "INDEXEMPTY"),
        std::pair(field.indexes_missing, "INDEXMISSING")}) {
    if (has_it) flags.emplace_back(name);
  }
  entries.End(&flags);
}

void AddDefinition(const Schema& schema, Entries& info) {
  resp::Reply& options = info.Add("index_options");
  options.Array(schema.storage_options.size());
  for (const std::string_view option : schema.storage_options) options.Simple(option);
  Entries definition(info.Add("index_definition"));
  definition.Text("key_type", schema.is_json ? "JSON" : "HASH");
  resp::Reply& prefixes = definition.Add("prefixes");
  prefixes.Array(schema.prefixes.size());
  for (const std::string& prefix : schema.prefixes) ReplyText(prefix, prefixes);
  if (schema.language != Schema().language) definition.Text("default_language", schema.language);
  definition.Real("default_score", schema.score);
  definition.End();
  resp::Reply& attributes = info.Add("attributes");
  attributes.Array(schema.fields.size());
  for (const Field& field : schema.fields) ReplyAttribute(field, attributes);
}

void AddSizes(const Figures& figures, Entries& info) {
  const auto mebibytes = [](size_t bytes) { return static_cast<double>(bytes) / (1 << 20); };
  info.Count("num_docs", figures.documents);
  info.Count("max_doc_id", figures.rows);
  info.Count("num_terms", figures.terms);
  info.Count("num_records", figures.postings);
  info.Real("inverted_sz_mb", mebibytes(figures.bytes - figures.vector_bytes));
  info.Real("vector_index_sz_mb", mebibytes(figures.vector_bytes));
  info.Count("total_inverted_index_blocks", 0);
  for (const char* const name :
       {"offset_vectors_sz_mb", "doc_table_size_mb", "sortable_values_size_mb", "key_table_size_mb",
        "tag_overhead_sz_mb", "text_overhead_sz_mb"})
    info.Real(name, 0);
  info.Real("total_index_memory_sz_mb", mebibytes(figures.bytes));
  for (const char* const name : {"geoshapes_sz_mb", "records_per_doc_avg", "bytes_per_record_avg",
                                 "offsets_per_term_avg", "offset_bits_per_record_avg"})
    info.Real(name, 0);
  info.Count("hash_indexing_failures", figures.failures);
  info.Real("total_indexing_time", 0);
}

void AddActivity(const Figures& figures, Entries& info) {
  info.Count("indexing", figures.progress < 1 ? 1 : 0);
  info.Real("percent_indexed", figures.progress);
  info.Count("number_of_uses", figures.uses);
  info.Count("cleaning", 0);
  Entries collection(info.Add("gc_stats"));
  for (const char* const name :
       {"bytes_collected", "total_ms_run", "total_cycles", "average_cycle_time_ms",
        "last_run_time_ms", "gc_numeric_trees_missed", "gc_blocks_denied"})
    collection.Real(name, 0);
  collection.End();
  Entries of_cursors(info.Add("cursor_stats"));
  of_cursors.Count("global_idle", figures.all_cursors);
  of_cursors.Count("global_total", figures.all_cursors);
  of_cursors.Count("index_capacity", kMaxCursors);
  of_cursors.Count("index_total", figures.cursors);
  of_cursors.End();
}

void AddErrors(size_t count, const Index::Failure* last, Entries& outer) {
  Entries errors(outer.Add("Index Errors"));
  errors.Count("indexing failures", count);
  errors.Text("last indexing error", last == nullptr ? "N/A" : last->unfit.why);
  errors.Add("last indexing error key").Bulk(last == nullptr ? "N/A" : last->key);
  errors.End();
}

void AddFailures(const Schema& schema, const Figures& figures, Entries& info) {
  const Index::Failure* const last = figures.last_failure ? &*figures.last_failure : nullptr;
  AddErrors(figures.failures, last, info);
  const std::vector<Field>& fields = schema.fields;
  resp::Reply& reply = info.Add("field statistics");
  reply.Array(fields.size());
  for (size_t id = 0; id < fields.size(); ++id) {
    Entries entries(reply);
    entries.Text("identifier", fields[id].identifier);
    entries.Text("attribute", fields[id].name);
    const bool has_failed = last != nullptr && last->unfit.field == id;
    AddErrors(has_failed ? 1 : 0, has_failed ? last : nullptr, entries);
    entries.End();
  }
}

void ReplyInfo(const std::string& index, const Schema& schema, const Figures& figures,
               resp::Reply& reply) {
  Entries info(reply);
  info.Text("index_name", index);
  AddDefinition(schema, info);
  AddSizes(figures, info);
  AddActivity(figures, info);
  if (const auto& words = schema.own_stop_words) {
    resp::Reply& list = info.Add("stopwords_list");
    list.Array(words->size());
    for (const std::string& word : *words) list.Bulk(word);
  }
  Entries dialects(info.Add("dialect_stats"));
  for (const char* const name : {"dialect_1", "dialect_2", "dialect_3", "dialect_4"})
    dialects.Count(name, 0);
  dialects.End();
  AddFailures(schema, figures, info);
  info.End();
}

void FtInfo(Call& call) {
  if (!call.reply.wanted()) return;
  Engine& engine = *call.context().search;
  engine.Follow(call.context().keyspace);
  std::unique_ptr<SlicedRead>* const read = call.context().sliced;
  if (read != nullptr && *read != nullptr) (*read)->needs = SlicedRead::Needs::kNothing;
  const Form form = FormOf(call);
  auto* const found = FindToRead(call, form, "Unknown index name");
  if (found == nullptr) return;
  auto& [name, local] = *found;
  if (!form.parts.empty())
    return ReplyInfo(name, *local.schema, Figures::OfParts(form.parts), call.reply);
  // One slice, so that a small index is complete right after FT.CREATE.
  Work work = 0;
  engine.CatchUp(local, call.keyspace(), /*collects=*/false, work, kSliceWork);
  if (read != nullptr && local.backfill && local.backfill->follows_slots) {
    if (*read == nullptr) *read = std::make_unique<SlicedRead>();
    (*read)->needs = SlicedRead::Needs::kSlice;
    return;
  }
  const Figures figures = Figures::Of(local, engine.cursors());
  form.makes_part ? figures.ReplyPart(call) : ReplyInfo(name, *local.schema, figures, call.reply);
}

void FtList(Call& call) {
  const IndexDefinitions::ByName& all = call.keyspace().indexes().all();
  call.reply.Set(all.size());
  for (const auto& [name, words] : all) ReplyText(name, call.reply);
}

void FtSyndump(Call& call) {
  const std::shared_ptr<const Schema> schema = FindSchema(call, "Unknown index name");
  if (schema == nullptr) return;
  call.reply.Map(schema->groups_of.size());
  for (const auto& [term, groups] : schema->groups_of) {
    call.reply.Bulk(term);
    call.reply.Array(groups.size());
    for (const size_t group : groups) call.reply.Bulk(schema->synonyms[group].name);
  }
}

class TagValuesJob final : public Job {
 public:
  Parsed<> Prepare(Argv argv, const std::shared_ptr<const Schema>& schema,
                   Slice& /*slice*/) override {
    const std::optional<FieldId> field = schema->Find(argv[2]);
    if (!field || schema->fields[*field].type != FieldType::kTag)
      return std::unexpected(Quoted(argv[2]) + " is no tag field");
    field_ = *field;
    return {};
  }
  [[nodiscard]] bool needs_exact_counts() const override { return true; }
  bool Advance(Index& index, Slice& /*slice*/) override {
    index_ = &index;
    return true;
  }
  bool Finish(Call& call, Slice& slice) override {
    if (makes_part) return ReplyPart(call, slice), true;
    std::string bytes;
    resp::Reply tags = call.reply.To(&bytes);
    size_t count = 0;
    index_->dictionary().VisitFrom(field_, "", [&](TermId /*id*/, std::string_view tag) {
      ++count;
      tags.Bulk(tag);
      return tags.wanted();
    });
    call.reply.Set(count);
    call.reply.Append(tags);
    return true;
  }
  bool Merge(Call& call, Argv parts, Slice& /*slice*/) override {
    std::string bytes;
    resp::Reply tags = call.reply.To(&bytes);
    size_t count = 0;
    PartMerger merger(parts);
    std::optional<std::string_view> last;
    while (const std::optional<PartRow> row = merger.Next(parts)) {
      if (std::exchange(last, row->key) == row->key) continue;
      ++count;
      tags.Bulk(row->key);
    }
    call.reply.Set(count);
    call.reply.Append(tags);
    return true;
  }
  [[nodiscard]] size_t bytes() const override { return 0; }

 private:
  void ReplyPart(Call& call, Slice& slice) const {
    PartWriter part(call);
    index_->dictionary().VisitFrom(field_, "", [&](TermId /*id*/, std::string_view tag) {
      part.Add({Value(), tag, ""}, slice);
      return slice.HasRoomFor(part.size());
    });
    part.Reply(call.reply);
  }

  FieldId field_ = 0;
  const Index* index_ = nullptr;
};

void FtTagvals(Call& call) {
  RunJob(call, [] { return std::make_unique<TagValuesJob>(); });
}

constexpr CommandRow kRows[] = {
    {.name = "ft.info",
     .level = kModulesLevel,
     .arity = 2,
     .route = Route::kRead,
     .flags = kReadFlags,
     .scope = Scope::kAllShards,
     .docs = {"Shows an index's definition, and its size and progress on this node.", "8.0.0",
              "search", "O(F), for F fields."},
     .syntax = "index:string",
     .handler = FtInfo,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft._list",
     .level = kModulesLevel,
     .arity = 1,
     .route = Route::kRead,
     .flags = kReadFlags,
     .scope = Scope::kAllShards,
     .docs = {"Lists the names of all indexes.", "8.0.0", "search", "O(N), for N indexes."},
     .handler = FtList},
    {.name = "ft.syndump",
     .level = kWiderSearchLevel,
     .arity = 2,
     .route = Route::kRead,
     .flags = kReadFlags,
     .scope = Scope::kAllShards,
     .docs = {"Lists an index's synonyms with their groups.", "8.0.0", "search",
              "O(N), for N synonyms."},
     .syntax = "index:string",
     .handler = FtSyndump,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.tagvals",
     .level = kModulesLevel,
     .arity = 3,
     .route = Route::kRead,
     .flags = kReadFlags | kFlagSliced | kAclDangerous,
     .scope = Scope::kAllShards,
     .docs = {"Lists the distinct values of a tag field.", "8.0.0", "search",
              "O(N), for N values."},
     .syntax = "index:string field",
     .handler = FtTagvals,
     .reach = Reach::kKnownWhenRun},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> IndexInfoCommands() { return kRows; }

}  // namespace kvorum::store::search
