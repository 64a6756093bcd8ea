// SPDX-License-Identifier: Apache-2.0
#include "store/search/schema.h"

#include <algorithm>

#include "store/keyspace/index_definitions.h"
#include "store/search/arguments.h"
#include "store/search/limits.h"
#include "store/search/words.h"

namespace kvorum::store::search {
namespace {

constexpr std::string_view kDefaultStopWords[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with"};
constexpr std::string_view kStorageOptions[] = {"NOFREQS", "NOFIELDS", "NOOFFSETS", "NOHL",
                                                "MAXTEXTFIELDS"};
constexpr std::string_view kTuningParameters[] = {"INITIAL_CAP",        "BLOCK_SIZE",
                                                  "EF_RUNTIME",         "EPSILON",
                                                  "COMPRESSION",        "CONSTRUCTION_WINDOW_SIZE",
                                                  "SEARCH_WINDOW_SIZE", "GRAPH_MAX_DEGREE",
                                                  "TRAINING_THRESHOLD", "REDUCE"};
constexpr double kMaxWeight = 1e9;

// The position of the next argument among the names.
std::optional<size_t> TakeOneOf(Arguments& in, std::span<const std::string_view> names) {
  for (size_t i = 0; i < names.size(); ++i) {
    if (in.Take(names[i])) return i;
  }
  return std::nullopt;
}

template <class Enum>
Enum TakeChoice(Arguments& in, std::span<const std::string_view> names, std::string_view what) {
  const std::optional<size_t> choice = TakeOneOf(in, names);
  if (!choice) in.RefuseNext(what);
  return static_cast<Enum>(choice.value_or(0));
}

void ParseVectorType(Arguments& outer, VectorType& vector) {
  vector.algorithm = TakeChoice<Algorithm>(outer, kAlgorithmNames, "algorithm");
  Arguments in(outer.List(kMaxDefinitionBytes));
  bool has_element = false;
  bool has_metric = false;
  while (in.HasMore()) {
    if (in.Take("TYPE")) {
      vector.element = TakeChoice<Element>(in, kElementNames, "vector type");
      has_element = true;
    } else if (in.Take("DISTANCE_METRIC")) {
      vector.metric = TakeChoice<Metric>(in, kMetricNames, "distance metric");
      has_metric = true;
    } else if (in.Take("DIM")) {
      vector.dimensions = in.Number(1, kMaxDimensions);
    } else if (in.Take("M")) {
      vector.neighbours = in.Number(1, UINT32_MAX);
    } else if (in.Take("EF_CONSTRUCTION")) {
      vector.ef_construction = in.Number(1, UINT32_MAX);
    } else if (TakeOneOf(in, kTuningParameters)) {
      in.Next();
    } else {
      in.RefuseNext();
    }
  }
  if (!has_element || !has_metric || vector.dimensions == 0)
    in.Fail("a vector field needs TYPE, DIM and DISTANCE_METRIC");
  outer.Fail(in.error());
}

// False: the next argument is no option of this field.
bool TakeFieldOption(Arguments& in, Field& field) {
  const bool is_text = field.type == FieldType::kText;
  const bool is_tag = field.type == FieldType::kTag;
  if (is_text && in.Take("WEIGHT")) {
    field.weight = in.Real(0, kMaxWeight);
  } else if (is_text && in.Take("NOSTEM")) {
    field.stems = false;
  } else if (is_text && in.Take("PHONETIC")) {
    in.Fail("phonetic matching is not supported: Kvorum lacks it");
  } else if (is_tag && in.Take("SEPARATOR")) {
    const std::string_view separator = in.Next();
    if (separator.size() != 1) in.Fail("SEPARATOR needs one character, not " + Quoted(separator));
    if (in.ok()) field.separator = separator.front();
  } else if (is_tag && in.Take("CASESENSITIVE")) {
    field.is_case_sensitive = true;
  } else if ((is_text || is_tag) && in.Take("WITHSUFFIXTRIE")) {
    field.has_suffix_trie = true;
  } else if ((is_text || is_tag) && in.Take("INDEXEMPTY")) {
    field.indexes_empty = true;
  } else if (in.Take("INDEXMISSING")) {
    field.indexes_missing = true;
  } else if (in.Take("SORTABLE")) {
    field.is_sortable = true;
  } else if (field.is_sortable && in.Take("UNF")) {
    field.sorts_raw = true;
  } else if (in.Take("NOINDEX")) {
    field.is_indexed = false;
  } else {
    return false;
  }
  return true;
}

void ParseField(Arguments& in, Schema& schema) {
  Field field;
  field.identifier = in.Next();
  field.name = in.Take("AS") ? std::string(in.Next()) : field.identifier;
  if (!in.HasMore())
    in.Fail(Quoted(field.identifier) + " is neither an option nor a field with a type");
  field.type = TakeChoice<FieldType>(in, kFieldTypeNames, "field type");
  if (field.type == FieldType::kVector) ParseVectorType(in, field.vector);
  if (field.type == FieldType::kTag && !schema.is_json) field.separator = ',';
  while (TakeFieldOption(in, field)) {
  }
  // Strings of JSON documents are sorted as they are.
  field.sorts_raw |= field.is_sortable && (schema.is_json || field.is_case_sensitive ||
                                           field.type == FieldType::kNumeric);
  if (schema.is_json) {
    Parsed<json::Path> path = json::ParsePath(field.identifier);
    if (!path) in.Fail("invalid JSON path " + Quoted(field.identifier));
    field.path = std::move(path).value_or(json::Path());
  }
  if (schema.is_json && field.type == FieldType::kVector && !field.path.query.is_singular)
    in.Fail("the path of a vector must have at most one match: " + Quoted(field.identifier));
  if (schema.fields.size() == kMaxFields)
    in.Fail("an index has at most " + std::to_string(kMaxFields) + " fields");
  if (!schema.ids.emplace(field.name, static_cast<FieldId>(schema.fields.size())).second)
    in.Fail("duplicate field in schema: " + Quoted(field.name));
  schema.fields.push_back(std::move(field));
}

void ParseIndexOption(Arguments& in, Schema& schema) {
  constexpr std::string_view kKeyTypes[] = {"HASH", "JSON"};
  if (in.Take("ON")) {
    schema.is_json = TakeChoice<bool>(in, kKeyTypes, "key type");
  } else if (in.Take("PREFIX")) {
    const Argv prefixes = in.List(kMaxPrefixes);
    schema.prefixes.assign(prefixes.begin(), prefixes.end());
  } else if (in.Take("SCORE")) {
    schema.score = in.Real(0, 1);
  } else if (in.Take("LANGUAGE")) {
    schema.language = in.Next();
    std::ranges::transform(schema.language, schema.language.begin(), resp::ToLower);
    if (!IsLanguage(schema.language))
      in.Fail("unsupported language " + Quoted(schema.language).append(HintFor(schema.language)));
  } else if (in.Take("STOPWORDS")) {
    const Argv words = in.List(kMaxDefinitionBytes);
    schema.own_stop_words.emplace(words.begin(), words.end());
  } else if (const std::optional<size_t> option = TakeOneOf(in, kStorageOptions)) {
    schema.storage_options.push_back(kStorageOptions[*option]);
  } else {
    in.RefuseNext();
  }
}

}  // namespace

std::optional<FieldId> Schema::Find(std::string_view name) const {
  const auto found = ids.find(std::string(name));
  return found == ids.end() ? std::nullopt : std::optional(found->second);
}

bool Schema::Covers(std::string_view key) const {
  return std::ranges::any_of(prefixes,
                             [key](const std::string& prefix) { return key.starts_with(prefix); });
}

Parsed<Schema> ParseSchema(Argv words) {
  size_t bytes = 0;
  size_t weight = 0;
  for (const std::string_view word : words) {
    bytes += word.size() + 1;
    weight += WeightOf(word);
  }
  if (bytes > kMaxDefinitionBytes)
    return std::unexpected("a definition has at most " + std::to_string(kMaxDefinitionBytes) +
                           " bytes");
  if (weight > kMaxDefinitionWeight)
    return std::unexpected("the definition has too many paths with filters");
  Schema schema;
  Arguments in(words);
  while (in.HasMore() && !in.Take("SCHEMA")) ParseIndexOption(in, schema);
  if (!in.HasMore()) in.Fail("SCHEMA and at least one field are missing");
  while (in.HasMore()) ParseField(in, schema);
  if (!in.ok()) return std::unexpected(in.error());
  if (schema.prefixes.empty()) schema.prefixes.emplace_back();
  if (schema.own_stop_words) {
    for (std::string word : *schema.own_stop_words) {
      Fold(word);
      schema.stop_words.insert(std::move(word));
    }
  } else {
    for (const std::string_view word : kDefaultStopWords) schema.stop_words.emplace(word);
  }
  return schema;
}

Parsed<Schema> ParseSchema(std::span<const std::string> words) {
  const DefinitionParts parts = DefinitionParts::Of(words);
  const std::vector<std::string_view> views(parts.schema.begin(), parts.schema.end());
  Parsed<Schema> schema = ParseSchema(Argv(views));
  if (!schema) return schema;
  for (const std::span<const std::string> group : parts.synonyms) {
    const size_t number = schema->synonyms.size();
    SynonymGroup& added = schema->synonyms.emplace_back(group.front());
    for (std::string term : group.subspan(1)) {
      Fold(term);
      std::vector<size_t>& groups = schema->groups_of[term];
      if (!groups.empty() && groups.back() == number) continue;
      groups.push_back(number);
      added.terms.push_back(std::move(term));
    }
  }
  return schema;
}

}  // namespace kvorum::store::search
