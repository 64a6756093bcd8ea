// SPDX-License-Identifier: Apache-2.0
//
// A compiled JSONPath (RFC 9535). It also takes what Redis takes: `.[`, more characters in a name
// behind a dot, `=~`, and legacy paths, which lack the `$`.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/json/parsed.h"
#include "store/json/pattern.h"

namespace kvorum::store::json {

struct Expression;

struct PathSelector {
  enum class Kind : uint8_t { kName, kIndex, kWildcard, kSlice, kFilter };

  Kind kind = Kind::kWildcard;
  std::string name{};
  std::optional<int64_t> start{};  // also the index
  std::optional<int64_t> end{};
  int64_t step = 1;
  std::shared_ptr<const Expression> filter{};
};

struct Segment {
  bool descends = false;
  absl::InlinedVector<PathSelector, 1> selectors{};

  // One name or index.
  [[nodiscard]] bool is_singular() const {
    return !descends && selectors.size() == 1 && selectors[0].kind <= PathSelector::Kind::kIndex;
  }
};

struct Query {
  bool is_relative = false;
  bool is_singular = true;  // it has at most one match
  absl::InlinedVector<Segment, 2> segments{};
};

struct Expression {
  enum class Op : uint8_t {
    // These are true or false.
    kOr,
    kAnd,
    kNot,
    kEqual,
    kLess,
    kLessOrEqual,
    kMatch,
    kSearch,
    // This is true if it has a match. A singular one is also a value.
    kQuery,
    // These are a value, or nothing.
    kLiteral,
    kLength,
    kCount,
    kValue,
  };

  Op op = Op::kLiteral;
  std::vector<Expression> operands{};
  std::string literal{};  // packed
  std::shared_ptr<const Query> query{};
  std::shared_ptr<const Pattern> pattern{};  // if the second operand is a literal string
};

struct Path {
  Query query;
  // Commands then reply with one value, and not with an array.
  bool is_legacy = false;
  uint64_t steps_to_parse = 0;

  [[nodiscard]] bool is_root() const { return query.segments.empty(); }
};

// An error is the whole reply.
[[nodiscard]] Parsed<Path> ParsePath(std::string_view text);
[[nodiscard]] bool IsLegacy(std::string_view text);
// A legacy path with its `$`, as errors show it.
[[nodiscard]] std::string WithRoot(std::string_view text);

inline constexpr std::string_view kUnsupportedPattern =
    "a pattern must not have \\p, or more than 1000 characters with its repetitions multiplied out";

}  // namespace kvorum::store::json
