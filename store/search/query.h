// SPDX-License-Identifier: Apache-2.0
//
// A parsed query. It refers to the fields of one schema, but to nothing in an index.
#pragma once

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>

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
  FieldSet fields;
  std::vector<TermPattern> patterns;
  bool is_word = false;  // it has a position and a score
};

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
    kRange,
    kCircle,
    kVector,
  };

  Op op = Op::kNothing;
  std::vector<Condition> operands{};
  double weight = 1;
  Proximity proximity{};
  size_t clause = 0;  // for kTerms and kVector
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
  std::vector<VectorClause> vectors;
  std::optional<Nearest> nearest;                    // KNN
  std::optional<absl::btree_set<std::string>> keys;  // INKEYS

  // The vector clause whose distance has this name.
  [[nodiscard]] std::optional<size_t> FindDistance(std::string_view name) const {
    for (size_t i = 0; i < vectors.size(); ++i) {
      if (vectors[i].name == name) return i;
    }
    return std::nullopt;
  }
};

struct NumericFilter {
  std::string_view field;
  std::string_view low;
  std::string_view high;
};

using Parameters = absl::flat_hash_map<std::string_view, std::string_view>;

// The arguments beside a query's text. They point into the request.
struct QueryOptions {
  size_t dialect = 1;
  bool is_verbatim = false;
  Proximity proximity;
  Parameters parameters;
  std::optional<Argv> fields;
  std::optional<Argv> keys;
  std::vector<NumericFilter> filters;
};

// An error has no code.
[[nodiscard]] Parsed<Query> ParseQuery(std::string_view text, const Schema& schema,
                                       const QueryOptions& options);

}  // namespace kvorum::store::search
