// SPDX-License-Identifier: Apache-2.0
#include "store/search/value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "resp/format.h"

namespace kvorum::store::search {

Value Value::Number(double number) {
  return std::isnan(number) ? Null() : Value{.kind = Kind::kNumber, .number = number};
}

std::optional<double> Value::AsNumber() const {
  if (kind == Kind::kText) return resp::ParseDouble(text);
  return kind == Kind::kNumber ? std::optional(number) : std::nullopt;
}

std::string Value::AsText() const {
  if (kind != Kind::kNumber || !text.empty()) return text;
  if (std::abs(number) < 0x1p63 && number == std::floor(number))
    return std::to_string(static_cast<int64_t>(number));
  constexpr int kDigits = 12;  // as in Redis
  std::array<char, resp::kDoubleChars> digits{};
  char* const first = digits.data();
  return {
      first,
      std::to_chars(first, first + digits.size(), number, std::chars_format::general, kDigits).ptr};
}

size_t Value::bytes() const {
  size_t sum = sizeof(Value) + text.size();
  for (const Value& element : list) sum += element.bytes();
  return sum;
}

int Compare(const Value& a, const Value& b) {
  if (a.kind != b.kind) return a.kind < b.kind ? -1 : 1;
  if (a.kind == Value::Kind::kNumber) return a.number < b.number ? -1 : a.number > b.number ? 1 : 0;
  if (a.kind == Value::Kind::kText) return std::clamp(a.text.compare(b.text), -1, 1);
  for (size_t i = 0; i < std::min(a.list.size(), b.list.size()); ++i) {
    if (const int order = Compare(a.list[i], b.list[i]); order != 0) return order;
  }
  return a.list.size() < b.list.size() ? -1 : a.list.size() > b.list.size() ? 1 : 0;
}

int Compare(const Value& a, const Value& b, bool descends) {
  return descends && !a.is_missing() && !b.is_missing() ? Compare(b, a) : Compare(a, b);
}

void ReplyValue(const Value& value, resp::Reply& reply) {
  if (!value.exists()) return reply.Null();
  if (value.kind == Value::Kind::kText) return reply.Bulk(value.text);
  if (value.kind == Value::Kind::kNumber) return reply.Bulk(value.AsText());
  reply.Array(value.list.size());
  for (const Value& element : value.list) ReplyValue(element, reply);
}

}  // namespace kvorum::store::search
