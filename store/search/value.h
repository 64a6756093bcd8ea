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

  Kind kind = Kind::kMissing;
  double number = 0;
  std::string text{};  // of a number: as it is stored, or empty
  std::vector<Value> list{};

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
  [[nodiscard]] size_t bytes() const;
};

// Negative: `a` comes first.
[[nodiscard]] int Compare(const Value& a, const Value& b);
// Missing values come last in both directions.
[[nodiscard]] int Compare(const Value& a, const Value& b, bool descends);

struct ValueLess {
  bool operator()(const Value& a, const Value& b) const { return Compare(a, b) < 0; }
};

void ReplyValue(const Value& value, resp::Reply& reply);

}  // namespace kvorum::store::search
