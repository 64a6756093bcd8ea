// SPDX-License-Identifier: Apache-2.0
//
// The commands that change definitions and aliases. They never look at an index, because only the
// definitions are replicated. Programs compare the errors that have no code.
#include <algorithm>
#include <deque>
#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "store/command/opcode.h"
#include "store/keyspace/slot.h"
#include "store/keyspace/stamped_indexes.h"
#include "store/search/run.h"
#include "store/search/search_tables.h"
#include "store/search/shards.h"

namespace kvorum::store::search {
namespace {

using Definition = IndexDefinitions::ByName::value_type;

// True: the error was written.
bool Refuse(resp::Reply& reply, const Parsed<Schema>& schema) {
  if (!schema) reply.Error("ERR " + schema.error());
  return !schema;
}

bool RefusesName(Call& call, std::string_view name) {
  if (!name.empty() && name.size() <= kMaxNameBytes) return false;
  call.reply.Error("ERR a name has 1 to " + std::to_string(kMaxNameBytes) + " bytes");
  return true;
}

// Null: the error was written. An invalid definition has the empty prefix, so that it can be
// dropped.
const Definition* FindToChange(Call& call, std::string_view name, Schema& schema,
                               std::string_view missing = kErrNoIndexToChange) {
  if (!IsInDatabaseZero(call)) return nullptr;
  const Definition* const definition = call.keyspace().indexes().Find(name);
  if (definition == nullptr) {
    call.reply.Error(missing);
    return nullptr;
  }
  Parsed<Schema> parsed = ParseSchema(DefinitionParts::Of(*definition->second).schema);
  schema = parsed ? *std::move(parsed) : Schema{.prefixes = {""}};
  return MayUsePrefixes(call, schema.prefixes, /*writes=*/true) ? definition : nullptr;
}

// Every node keeps all definitions parsed, whatever memory it has. So they must fit together.
bool ReserveForDefinitions(Call& call) {
  constexpr size_t kEmptyIndexBytes = size_t{16} << 10;
  size_t weight = 0;
  for (const std::string_view word : call.argv) weight += WeightOf(word);
  for (const auto& [name, words] : call.keyspace().indexes().all()) {
    weight += kEmptyIndexBytes;
    for (const std::string& word : *words) weight += WeightOf(word);
  }
  return call.ReserveScratch(weight);
}

bool CheckCreate(Argv argv, FeatureLevel /*level*/, resp::Reply& error) {
  return !Refuse(error, ParseSchema(argv.subspan(2)));
}

void FtCreate(Call& call) {
  if (!IsInDatabaseZero(call) || RefusesName(call, call.Arg(1))) return;
  const Argv words = call.argv.subspan(2);
  const Parsed<Schema> schema = ParseSchema(words);
  if (Refuse(call.reply, schema) || !MayUsePrefixes(call, schema->prefixes, /*writes=*/true))
    return;
  const IndexDefinitions& definitions = call.keyspace().indexes();
  if (definitions.Find(call.Arg(1)) != nullptr) return call.reply.Error("Index already exists");
  if (definitions.all().size() >= kMaxIndexes)
    return call.reply.Error("ERR there are at most " + std::to_string(kMaxIndexes) + " indexes");
  if (!ReserveForDefinitions(call)) return;
  call.WritableKeyspace().EditIndexes().Put(call.Arg(1), {words.begin(), words.end()});
  call.reply.Ok();
}

void FtAlter(Call& call) {
  Schema before;
  const Definition* const definition = FindToChange(call, call.Arg(1), before);
  if (definition == nullptr) return;
  if (!resp::EqualsIgnoreCase(call.Arg(2), "SCHEMA") || !resp::EqualsIgnoreCase(call.Arg(3), "ADD"))
    return call.reply.Error(kErrSyntax);
  std::vector<std::string> words = *definition->second;
  // Alone first: after the old fields, a word could become an option of the last one.
  std::vector<std::string_view> added{"ON", before.is_json ? "JSON" : "HASH", "SCHEMA"};
  added.append_range(call.argv.subspan(4));
  words.insert(words.end(), call.argv.begin() + 4, call.argv.end());
  const Parsed<Schema> alone = ParseSchema(Argv(added));
  if (Refuse(call.reply, alone)) return;
  const Parsed<Schema> after = ParseSchema(DefinitionParts::Of(words).schema);
  if (Refuse(call.reply, after)) return;
  if (after->fields.size() != before.fields.size() + alone->fields.size())
    return call.reply.Error("ERR a field must not be named like an option");
  if (!ReserveForDefinitions(call)) return;
  call.WritableKeyspace().EditIndexes().Put(definition->first, std::move(words));
  call.reply.Ok();
}

// Terms are stored as they came, because only queries may depend on Unicode's tables.
void FtSynupdate(Call& call) {
  Schema schema;
  const Definition* const definition =
      FindToChange(call, call.Arg(1), schema, "Unknown index name");
  if (definition == nullptr) return;
  const Argv terms =
      call.argv.subspan(resp::EqualsIgnoreCase(call.Arg(3), "SKIPINITIALSCAN") ? 4 : 3);
  if (terms.empty()) return ReplyWrongArity(call.row(), call.reply);
  DefinitionParts parts = DefinitionParts::Of(*definition->second);
  std::vector<std::string> group{std::string(call.Arg(2).substr(0, kMaxSynonymBytes))};
  auto old = std::ranges::find(parts.synonyms, group.front(), [](auto one) { return one.front(); });
  if (old == parts.synonyms.end()) old = parts.synonyms.emplace(old, group);
  size_t bytes = 0;
  for (const std::string& word : parts.synonyms | std::views::join) bytes += word.size() + 1;
  std::set<std::string_view> known(old->begin() + 1, old->end());
  group.append_range(old->subspan(1));
  for (const std::string_view term : terms) {
    if (!known.insert(term).second) continue;
    bytes += term.size() + 1;
    if (bytes > kMaxSynonymBytes)
      return call.reply.Error("ERR an index has at most " + std::to_string(kMaxSynonymBytes) +
                              " bytes of synonyms");
    group.emplace_back(term);
  }
  if (!ReserveForDefinitions(call)) return;
  *old = group;
  if (std::vector<std::string> words = parts.Joined(); words != *definition->second)
    call.WritableKeyspace().EditIndexes().Put(definition->first, std::move(words));
  call.reply.Ok();
}

// In the order of their keys, because that of the table differs between clusters. The node may be
// full, so nothing holds a copy of all keys. A record does not move before it is removed.
void DeleteDocuments(Call& call, const Schema& schema) {
  if (call.Db() == nullptr || schema.fields.empty()) return;
  std::deque<const Record*> records;
  std::vector<FieldValues> values;
  call.Db()->ForEach([&](const Record* record) {
    if (record->is_string() || !schema.Covers(record->key()) ||
        !call.group().own.slots.Has(SlotOf(record->key())))
      return;
    std::optional<Source> source = Source::Of(schema, record, call.now());
    if (source && !source->ReadAll(values)) records.push_back(record);
  });
  std::ranges::sort(records, {}, &Record::key);
  for (; !records.empty(); records.pop_front()) {
    const std::string key(records.front()->key());
    call.Remove(key);
    call.Replicate({"DEL", key});
    if (call.feature_level() >= kSteadyCaptureLevel && call.keyspace().captures().has_pending())
      AppendCaptured(call.context());
    call.WritableKeyspace().index_feed().Relieve();
  }
}

void FtDropindex(Call& call) {
  const bool deletes = call.argc() == 3 && resp::EqualsIgnoreCase(call.Arg(2), "DD");
  if (call.argc() > 2 && !deletes) return call.reply.Error(kErrSyntax);
  Schema schema;
  const Definition* const definition = FindToChange(call, call.Arg(1), schema);
  if (definition == nullptr) return;
  if (deletes && call.group().IsSharded()) return call.reply.Error(kErrShardsInTransaction);
  // The index goes first, so that it need not follow the deletions.
  const IndexDefinitions::Words words = definition->second;  // the schema has views into them
  call.WritableKeyspace().EditIndexes().Remove(definition->first);
  if (deletes) DeleteDocuments(call, schema);
  call.reply.Ok();
}

template <bool kMayReplace>
void SetAlias(Call& call) {
  Schema schema;
  const std::string_view alias = call.Arg(1);
  const Definition* const definition = FindToChange(call, call.Arg(2), schema);
  if (definition == nullptr || RefusesName(call, alias)) return;
  const IndexDefinitions& definitions = call.keyspace().indexes();
  if (definitions.all().contains(alias)) return call.reply.Error("ERR an index has this name");
  if (definitions.aliases().contains(alias)) {
    Schema former;
    if (!kMayReplace) return call.reply.Error("Alias already exists");
    if (FindToChange(call, alias, former) == nullptr) return;
  } else if (definitions.aliases().size() >= kMaxAliases) {
    return call.reply.Error("ERR there are at most " + std::to_string(kMaxAliases) + " aliases");
  }
  call.WritableKeyspace().EditIndexes().PutAlias(alias, definition->first);
  call.reply.Ok();
}

void FtAliasdel(Call& call) {
  if (!call.keyspace().indexes().aliases().contains(call.Arg(1)))
    return call.reply.Error("Alias does not exist");
  Schema schema;
  if (FindToChange(call, call.Arg(1), schema) == nullptr) return;
  call.WritableKeyspace().EditIndexes().RemoveAlias(call.Arg(1));
  call.reply.Ok();
}

template <Handler kChange>
void Stamped(Call& call) {
  Keyspace& keyspace = call.WritableKeyspace();
  // Without a stamp, the change would stay in this shard.
  if (call.group().IsSharded() && !keyspace.shared_changes().exists())
    return call.reply.Error("TRYAGAIN the shards do not share their changes yet");
  kChange(call);
  StampIndexes(keyspace);
}

constexpr CommandRow kRows[] = {
    {.name = "ft.create",
     .opcode = Opcode::kFtCreate,
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kWriteFlags | kFlagDenyOom,
     .scope = Scope::kAllShards,
     .docs = {"Defines an index of the hashes or JSON documents with some prefixes.", "8.0.0",
              "search", "O(1). Each node then indexes the existing keys in the background."},
     .syntax =
         "index:string [ON <HASH | JSON>] [PREFIX count prefix [prefix ...]] [LANGUAGE language] "
         "[SCORE score:double] [STOPWORDS count [word ...]] SCHEMA field [AS name] "
         "<TEXT | TAG | NUMERIC | GEO | VECTOR algorithm count argument [argument ...]> [WEIGHT "
         "weight:double] "
         "[NOSTEM] [SEPARATOR separator] [CASESENSITIVE] [INDEXEMPTY] [INDEXMISSING] [SORTABLE "
         "[UNF]] [NOINDEX] [field ...]",
     .handler = Stamped<FtCreate>,
     .check = CheckCreate,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.alter",
     .opcode = Opcode::kFtAlter,
     .level = kModulesLevel,
     .arity = -6,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kWriteFlags | kFlagDenyOom,
     .scope = Scope::kAllShards,
     .docs = {"Adds fields to an index.", "8.0.0", "search",
              "O(1). Each node then builds the index again in the background."},
     .syntax = "index:string SCHEMA ADD field [field ...]",
     .handler = Stamped<FtAlter>,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.synupdate",
     .opcode = Opcode::kFtSynupdate,
     .level = kWiderSearchLevel,
     .arity = -4,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kWriteFlags | kFlagDenyOom,
     .scope = Scope::kAllShards,
     .docs = {"Adds terms to a group of synonyms.", "8.0.0", "search",
              "O(N), for N synonyms of the index."},
     .syntax = "index:string group:string [SKIPINITIALSCAN] term [term ...]",
     .handler = Stamped<FtSynupdate>,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.dropindex",
     .opcode = Opcode::kFtDropindex,
     .level = kModulesLevel,
     .arity = -2,
     .route = Route::kWrite,
     .effect = Effect::kOwn,
     .flags = kWriteFlags | kAclDangerous | kFlagWholeDatabase,
     .scope = Scope::kAllShards,
     .docs = {"Removes an index, and with DD also its documents.", "8.0.0", "search",
              "O(1). With DD, O(N) for N keys in the database."},
     .syntax = "index:string [DD]",
     .handler = Stamped<FtDropindex>,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.aliasadd",
     .opcode = Opcode::kFtAliasadd,
     .level = kModulesLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kWriteFlags,
     .scope = Scope::kAllShards,
     .docs = {"Gives an index a second name.", "8.0.0", "search", "O(1)"},
     .syntax = "alias index:string",
     .handler = Stamped<SetAlias<false>>,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.aliasupdate",
     .opcode = Opcode::kFtAliasupdate,
     .level = kModulesLevel,
     .arity = 3,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kWriteFlags,
     .scope = Scope::kAllShards,
     .docs = {"Points a new or existing alias at an index.", "8.0.0", "search", "O(1)"},
     .syntax = "alias index:string",
     .handler = Stamped<SetAlias<true>>,
     .reach = Reach::kKnownWhenRun},
    {.name = "ft.aliasdel",
     .opcode = Opcode::kFtAliasdel,
     .level = kModulesLevel,
     .arity = 2,
     .route = Route::kWrite,
     .effect = Effect::kNone,
     .flags = kWriteFlags,
     .scope = Scope::kAllShards,
     .docs = {"Removes an alias of an index.", "8.0.0", "search", "O(1)"},
     .syntax = "alias",
     .handler = Stamped<FtAliasdel>,
     .reach = Reach::kKnownWhenRun},
};
static_assert(ValidRows(kRows));

}  // namespace

std::span<const CommandRow> DefinitionCommands() { return kRows; }

void DeleteDocumentsOfShard(Call& call) {
  Schema schema;
  const Definition* const definition = FindToChange(call, call.Arg(1), schema);
  if (definition == nullptr) return;
  if (call.WritableKeyspace().migration().active())
    return call.reply.Error("ERR DD is not allowed during a slot migration");
  if (call.Arg(2) != kOnlyCheck) {
    if (call.Arg(2) != std::to_string(HashOfDefinition(call)))
      return call.reply.Error("ERR the definition of the index has changed");
    DeleteDocuments(call, schema);
  }
  PartWriter part(call);
  Slice slice;
  part.Add({Value(), definition->first, ""}, slice);
  part.Reply(call.reply);
}

}  // namespace kvorum::store::search
