// SPDX-License-Identifier: Apache-2.0
#include "store/search/value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#include "resp/format.h"
#include "store/search/words.h"

namespace kvorum::store::search {
namespace {

static_assert(std::numeric_limits<long double>::digits >= 64);

int CompareNumbers(const Value& a, const Value& b) {
  if (a.number != b.number) return a.number < b.number ? -1 : 1;
  if (std::abs(a.number) < kLeastLargeInteger) return 0;
  const long double exact_a = LargeIntegerIn(a.text).value_or(a.number);
  const long double exact_b = LargeIntegerIn(b.text).value_or(b.number);
  return exact_a < exact_b ? -1 : exact_a > exact_b ? 1 : 0;
}

const std::string& ComparedText(const Value& value) {
  return value.second_is == Value::Second::kFolded ? value.second : value.text;
}

}  // namespace

std::optional<long double> LargeIntegerIn(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  const std::optional<uint64_t> size =
      resp::ParseUnsigned(text.substr(is_negative || text.starts_with('+') ? 1 : 0));
  if (!size || static_cast<double>(*size) < kLeastLargeInteger) return std::nullopt;
  return static_cast<long double>(*size) * (is_negative ? -1 : 1);
}

Value Value::ToNumber() const {
  const std::optional<double> parsed = AsNumber();
  if (!parsed) return {};
  Value value = Number(*parsed);
  if (std::abs(*parsed) >= kLeastLargeInteger && LargeIntegerIn(text)) value.text = text;
  return value;
}

void Value::IgnoreCase() {
  if (kind != Kind::kText || second_is == Second::kFolded) return;
  second_is = Second::kFolded;
  Fold(second = text);
}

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
  size_t sum = sizeof(Value) + text.size() + second.size();
  for (const Value& element : list) sum += element.bytes();
  return sum;
}

bool IsTrue(const Value& value) {
  if (value.kind == Value::Kind::kNumber) return value.number != 0;
  return !value.text.empty() || !value.list.empty();
}

int Compare(const Value& a, const Value& b) {
  if (a.kind != b.kind) return a.kind < b.kind ? -1 : 1;
  if (a.kind == Value::Kind::kNumber) return CompareNumbers(a, b);
  if (a.kind == Value::Kind::kText)
    return std::clamp(ComparedText(a).compare(ComparedText(b)), -1, 1);
  for (size_t i = 0; i < std::min(a.list.size(), b.list.size()); ++i) {
    if (const int order = Compare(a.list[i], b.list[i]); order != 0) return order;
  }
  return a.list.size() < b.list.size() ? -1 : a.list.size() > b.list.size() ? 1 : 0;
}

int Compare(const Value& a, const Value& b, bool descends) {
  return descends && !a.is_missing() && !b.is_missing() ? Compare(b, a) : Compare(a, b);
}

bool WholeValueLess::operator()(const Value& a, const Value& b) const {
  if (const int order = Compare(a, b); order != 0) return order < 0;
  const auto array_of = [](const Value& value) {
    return value.second_is == Value::Second::kArray ? std::string_view(value.second) : "";
  };
  return array_of(a) < array_of(b);
}

void ReplyValue(const Value& value, resp::Reply& reply) {
  if (value.second_is == Value::Second::kArray) return reply.Bulk(value.second);
  if (!value.exists()) return reply.Null();
  if (value.kind == Value::Kind::kText) return reply.Bulk(value.text);
  if (value.kind == Value::Kind::kNumber) return reply.Bulk(value.AsText());
  reply.Array(value.list.size());
  for (const Value& element : value.list) ReplyValue(element, reply);
}

}  // namespace kvorum::store::search
