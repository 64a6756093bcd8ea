// SPDX-License-Identifier: Apache-2.0
//
// A value that a query has loaded from a document, or has computed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "resp/reply.h"

namespace kvorum::store::search {

struct Value {
  // In the order of sorting.
  enum class Kind : uint8_t { kNull, kNumber, kText, kList, kMissing };

  // The meaning of `second`.
  enum class Second : uint8_t {
    kNone,
    kFolded,  // the text, which is compared in this form
    kArray,   // all matches of a path as JSON, for the reply and for groups; this is the first
  };

  Kind kind = Kind::kMissing;
  Second second_is = Second::kNone;
  double number = 0;
  std::string text{};         // of a number: as it is stored, or empty
  std::vector<Value> list{};  // also all elements of a JSON field that has several
  std::string second{};

  static Value Null() { return {.kind = Kind::kNull}; }
  // NaN becomes null, so that values have an order.
  static Value Number(double number);
  static Value Text(std::string text) { return {.kind = Kind::kText, .text = std::move(text)}; }

  [[nodiscard]] bool is_missing() const { return kind == Kind::kMissing; }
  [[nodiscard]] bool exists() const { return kind != Kind::kMissing && kind != Kind::kNull; }
  // A text may be a number, too.
  [[nodiscard]] std::optional<double> AsNumber() const;
  // Of a number or a text.
  [[nodiscard]] std::string AsText() const;
  // The same as a number, which keeps its digits only if a double cannot. Missing: it is none.
  [[nodiscard]] Value ToNumber() const;
  void IgnoreCase();
  [[nodiscard]] size_t bytes() const;
};

// From here on, neighbouring integers share a double.
inline constexpr double kLeastLargeInteger = 0x1p53;
// An integer of 64 bits that is at least so large, or so small.
[[nodiscard]] std::optional<long double> LargeIntegerIn(std::string_view text);

[[nodiscard]] bool IsTrue(const Value& value);

// Negative: `a` comes first.
[[nodiscard]] int Compare(const Value& a, const Value& b);
// Missing values come last in both directions.
[[nodiscard]] int Compare(const Value& a, const Value& b, bool descends);

// For groups and sets, which also tell apart two arrays of matches with the same first one.
struct WholeValueLess {
  bool operator()(const Value& a, const Value& b) const;
};

void ReplyValue(const Value& value, resp::Reply& reply);

}  // namespace kvorum::store::search
