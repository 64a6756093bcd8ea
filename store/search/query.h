// SPDX-License-Identifier: Apache-2.0
//
// A parsed query. It refers to the fields of one schema, but to nothing in an index.
#pragma once

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/geo/earth.h"
#include "store/search/schema.h"
#include "store/search/vectors.h"

namespace kvorum::store::search {

struct TermPattern {
  enum class Kind : uint8_t { kExact, kStem, kPrefix, kSuffix, kInfix, kWildcard, kFuzzy };

  Kind kind = Kind::kExact;
  std::string text;
  size_t edits = 0;  // for kFuzzy
};

// Ascending.
using FieldSet = std::shared_ptr<const std::vector<FieldId>>;

// The terms of these fields that have any of the patterns.
struct TermClause {
  enum class Kind : uint8_t {
    kWord,      // it has a position and a score
    kCompound,  // the same, for a text of several words that a document may have as one
    kTag,       // each tag has a score
    kMark,      // of an empty text or a missing field
  };

  [[nodiscard]] bool is_word() const { return kind <= Kind::kCompound; }

  FieldSet fields;
  std::vector<TermPattern> patterns;  // of a word: its own, and then its synonyms
  Kind kind = Kind::kMark;
  bool is_negated = false;
};

// The stop words or the punctuation of a compound. An index lacks them, so the stored text decides.
struct Spelling {
  FieldSet fields;
  std::vector<TermPattern> words;  // in a row; none: the text contains `literal`
  std::string literal;
};

// A bound of a range as it was written.
struct Bound {
  double number = 0;
  bool is_excluded = false;
  std::optional<long double> integer;  // one that a double cannot tell from its neighbours
};

enum class Scoring : uint8_t {
  kBm25Std,
  kBm25StdNorm,  // its commands divide by the best score
  kBm25StdTanh,
  kBm25,
  kTfIdf,
  kTfIdfDocNorm,
  kDisMax,
  kDocScore,
};
inline constexpr std::string_view kScoringNames[] = {"BM25STD", "BM25STD.NORM", "BM25STD.TANH",
                                                     "BM25",    "TFIDF",        "TFIDF.DOCNORM",
                                                     "DISMAX",  "DOCSCORE"};

struct VectorClause {
  FieldId field = 0;
  Vector vector;
  double radius = HUGE_VAL;
  std::string name;  // of the distance in the results
};

// How close the words of a conjunction must be. They must then be in one text.
struct Proximity {
  std::optional<size_t> slop;  // the most other words among them
  bool is_ordered = false;

  [[nodiscard]] bool is_set() const { return slop || is_ordered; }
};

struct Condition {
  enum class Op : uint8_t {
    kAll,
    kNothing,
    kAnd,
    kOr,
    kNot,
    kOptional,  // always true; it only adds to the score
    kTerms,
    kSpelling,
    kRange,
    kCircle,
    kVector,
  };

  Op op = Op::kNothing;
  std::vector<Condition> operands{};
  double weight = 1;
  Proximity proximity{};
  size_t clause = 0;  // for kTerms, kSpelling, kRange and kVector
  // For kRange, whose bounds are included, and for kCircle, whose radius in metres is `high`.
  FieldId field = 0;
  double low = -HUGE_VAL;
  double high = HUGE_VAL;
  Position centre{};
};

struct Query {
  struct Nearest {
    size_t count = 0;
    size_t clause = 0;
  };

  Condition root;
  std::vector<TermClause> terms;
  std::vector<Spelling> spellings;
  std::vector<std::array<Bound, 2>> ranges;
  std::vector<VectorClause> vectors;
  FieldSet text_fields;  // all that are indexed
  Scoring scoring = Scoring::kBm25Std;
  std::optional<Nearest> nearest;                    // KNN
  std::optional<absl::btree_set<std::string>> keys;  // INKEYS

  [[nodiscard]] bool HasWord() const {
    return std::ranges::any_of(terms,
                               [](const auto& one) { return one.is_word() && !one.is_negated; });
  }
  // The vector clause whose distance has this name.
  [[nodiscard]] std::optional<size_t> FindDistance(std::string_view name) const {
    for (size_t i = 0; i < vectors.size(); ++i) {
      if (vectors[i].name == name) return i;
    }
    return std::nullopt;
  }
};

// The option FILTER or GEOFILTER.
struct FieldFilter {
  std::string_view field;
  Argv words;  // as in a query's brackets
};

// The vectors' side of FT.HYBRID.
struct Similarity {
  std::string_view field;
  std::string_view bytes;
  size_t count = 0;
  double radius = HUGE_VAL;
};

using Parameters = absl::flat_hash_map<std::string_view, std::string_view>;

// The arguments beside a query's text. They point into the request.
struct QueryOptions {
  size_t dialect = 1;
  bool names_dialect = false;
  Scoring scoring = Scoring::kBm25Std;
  bool is_verbatim = false;
  Proximity proximity;
  Parameters parameters;
  std::optional<Argv> fields;
  std::optional<Argv> keys;
  std::vector<FieldFilter> filters;
  std::optional<Similarity> similarity;
};

// An error has no code.
[[nodiscard]] Parsed<Query> ParseQuery(std::string_view text, const Schema& schema,
                                       const QueryOptions& options);

}  // namespace kvorum::store::search
