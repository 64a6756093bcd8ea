// SPDX-License-Identifier: Apache-2.0
//
// A parsed definition of an index. Whether a definition is valid is replicated behaviour.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/command/command.h"
#include "store/json/path.h"

namespace kvorum::store::search {

using FieldId = uint16_t;  // the position in the schema

enum class FieldType : uint8_t { kText, kTag, kNumeric, kGeo, kVector };
inline constexpr std::string_view kFieldTypeNames[] = {"TEXT", "TAG", "NUMERIC", "GEO", "VECTOR"};

enum class Element : uint8_t { kFloat16, kBfloat16, kFloat32, kFloat64, kInt8, kUint8 };
inline constexpr std::string_view kElementNames[] = {"FLOAT16", "BFLOAT16", "FLOAT32",
                                                     "FLOAT64", "INT8",     "UINT8"};

enum class Metric : uint8_t { kL2, kInnerProduct, kCosine };
inline constexpr std::string_view kMetricNames[] = {"L2", "IP", "COSINE"};

// Every algorithm is an exact scan. The name and its parameters only appear in FT.INFO.
enum class Algorithm : uint8_t { kFlat, kHnsw, kVamana };
inline constexpr std::string_view kAlgorithmNames[] = {"FLAT", "HNSW", "SVS-VAMANA"};

struct VectorType {
  Element element = Element::kFloat32;
  size_t dimensions = 0;
  Metric metric = Metric::kL2;
  Algorithm algorithm = Algorithm::kFlat;
  size_t neighbours = 16;
  size_t ef_construction = 200;
};

struct Field {
  std::string identifier;  // the hash's field, or the path
  std::string name;        // in queries
  FieldType type = FieldType::kText;
  json::Path path;
  double weight = 1;
  std::optional<char> separator;
  VectorType vector;
  bool is_sortable = false;
  bool sorts_raw = false;  // UNF
  bool stems = true;
  bool is_case_sensitive = false;
  bool has_suffix_trie = false;
  bool is_indexed = true;
  bool indexes_empty = false;
  bool indexes_missing = false;
};

struct SynonymGroup {
  std::string name;
  std::vector<std::string> terms{};  // folded
};

struct Schema {
  bool is_json = false;
  std::vector<std::string> prefixes;  // at least one
  double score = 1;
  std::string language = "english";
  std::optional<std::vector<std::string>> own_stop_words;
  std::vector<std::string_view> storage_options;  // they only appear in FT.INFO
  std::vector<Field> fields;
  absl::flat_hash_map<std::string, FieldId> ids;  // by name
  absl::flat_hash_set<std::string> stop_words;    // folded
  // Only queries use these.
  std::vector<SynonymGroup> synonyms;
  std::map<std::string, std::vector<size_t>, std::less<>> groups_of;  // by term

  [[nodiscard]] std::optional<FieldId> Find(std::string_view name) const;
  [[nodiscard]] bool Covers(std::string_view key) const;
  [[nodiscard]] bool IsStopWord(const std::string& word) const { return stop_words.contains(word); }
};

// The arguments of FT.CREATE after the name. An error has no code.
[[nodiscard]] Parsed<Schema> ParseSchema(Argv words);
// A stored definition (store/keyspace/index_definitions.h).
[[nodiscard]] Parsed<Schema> ParseSchema(std::span<const std::string> words);

}  // namespace kvorum::store::search
