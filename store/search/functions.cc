// SPDX-License-Identifier: Apache-2.0
#include "store/search/functions.h"

#include <algorithm>
#include <bitset>
#include <cmath>
#include <cstring>
#include <vector>

#include "store/search/arguments.h"
#include "store/search/words.h"

namespace kvorum::store::search {
namespace {

Value OfCount(size_t count) { return Value::Number(static_cast<double>(count)); }

// A text that is no number gives null.
template <double (*kCompute)(double)>
Value OfNumber(Operands arguments, Slice& /*slice*/) {
  return Value::Number(kCompute(arguments[0].AsNumber().value_or(NAN)));
}

template <void (*kMap)(std::string&)>
Value WithCase(Operands arguments, Slice& slice) {
  if (arguments[0].kind != Value::Kind::kText) return Value::Null();
  slice.work += WorkOfCase(arguments[0].text);
  std::string text = arguments[0].text;
  kMap(text);
  return Value::Text(std::move(text));
}

// A negative offset counts from the end, and a negative length leaves out so many bytes there.
Value Substring(Operands arguments, Slice& /*slice*/) {
  const std::string& text = arguments[0].text;
  const auto size = static_cast<double>(text.size());
  const double offset = std::trunc(arguments[1].number);
  const double length = std::trunc(arguments[2].number);
  const double first = std::clamp(offset < 0 ? size + offset : offset, 0.0, size);
  const double end = std::clamp(length < 0 ? size + length : first + length, first, size);
  return Value::Text(text.substr(static_cast<size_t>(first), static_cast<size_t>(end - first)));
}

// How often, also where occurrences overlap.
Value CountContained(Operands arguments, Slice& slice) {
  const std::string& wanted = arguments[1].text;
  std::string_view rest = arguments[0].text;
  if (wanted.empty()) return OfCount(rest.size() + 1);
  size_t count = 0;
  Work work = 0;
  while (const void* const found = memmem(rest.data(), rest.size(), wanted.data(), wanted.size())) {
    rest = {static_cast<const char*>(found) + 1, rest.data() + rest.size()};
    ++count;
    work += 10 + std::ssize(wanted);
    if (!slice.Allows(work)) break;
  }
  slice.work += work;
  return OfCount(count);
}

std::string TextIn(const Value& value, Slice& slice) {
  if (value.kind == Value::Kind::kList) slice.Fail("ERR an expression takes a list as a text");
  return value.AsText();
}

Value Formatted(Operands arguments, Slice& slice) {
  const std::string& format = arguments[0].text;
  std::string text;
  size_t next = 1;
  for (size_t i = 0; i < format.size(); ++i) {
    const bool is_plain = format[i] != '%';
    if (!is_plain) ++i;
    if (is_plain || format[i] == '%') {
      text += format[i];
    } else if (format[i] == 's' && next < arguments.size()) {
      const Value& value = arguments[next++];
      text += value.exists() ? TextIn(value, slice) : "(null)";
    } else {
      slice.Fail("ERR format knows only %% and %s, and needs an argument for each %s");
      break;
    }
  }
  return Value::Text(std::move(text));
}

Value SplitText(Operands arguments, Slice& slice) {
  const auto bytes_in = [arguments](size_t number, std::string_view otherwise) {
    std::bitset<256> bytes;
    for (const char c : number < arguments.size() ? arguments[number].text : otherwise)
      bytes.set(static_cast<unsigned char>(c));
    return [bytes](char c) { return bytes[static_cast<unsigned char>(c)]; };
  };
  const auto separates = bytes_in(1, ",");
  const auto is_stripped = bytes_in(2, " ");
  const std::string& text = arguments[0].text;
  Value parts{.kind = Value::Kind::kList};
  for (auto first = text.begin(); first != text.end();) {
    const auto end = std::find_if(first, text.end(), separates);
    std::string_view part(std::find_if_not(first, end, is_stripped), end);
    while (!part.empty() && is_stripped(part.back())) part.remove_suffix(1);
    if (!part.empty()) parts.list.push_back(Value::Text(std::string(part)));
    const size_t bytes = parts.list.capacity() * sizeof(Value);
    if (!slice.HasRoomFor(bytes) || !slice.Allows(static_cast<Work>(bytes))) return {};
    first = end == text.end() ? end : end + 1;
  }
  return parts;
}

Value AsNumberOrFail(Operands arguments, Slice& slice) {
  Value number = arguments[0].ToNumber();
  if (!number.exists()) slice.Fail("ERR to_number has a value that is no number");
  return number;
}

// Each of the two positions is a text, or two numbers. The result is in metres.
Value GeoDistance(Operands arguments, Slice& /*slice*/) {
  std::vector<std::optional<Position>> both;
  for (size_t i = 0; i < arguments.size(); ++i) {
    std::string text = arguments[i].AsText();
    if (arguments[i].AsNumber() && i + 1 < arguments.size()) text += "," + arguments[++i].AsText();
    both.push_back(ParsePosition(text));
  }
  if (both.size() != 2 || !both[0] || !both[1]) return Value::Null();
  return Value::Number(std::round(Distance(*both[0], *both[1]) * 100) / 100);
}

Value FirstFoundWords(Operands arguments, Slice& /*slice*/) {
  constexpr double kMostByDefault = 100;
  const double most = arguments.front().AsNumber().value_or(kMostByDefault);
  Value words = arguments.back();
  if (most >= 1 && most < static_cast<double>(words.list.size()))
    words.list.resize(static_cast<size_t>(most));
  return words.list.empty() ? Value::Null() : words;
}

constexpr Function kFunctions[] = {
    {"abs", 1, 1, "v", OfNumber<[](double x) { return std::abs(x); }>},
    {"ceil", 1, 1, "v", OfNumber<[](double x) { return std::ceil(x); }>},
    {"exp", 1, 1, "v", OfNumber<[](double x) { return std::exp(x); }>},
    {"floor", 1, 1, "v", OfNumber<[](double x) { return std::floor(x); }>},
    {"log", 1, 1, "v", OfNumber<[](double x) { return std::log(x); }>},
    {"log2", 1, 1, "v", OfNumber<[](double x) { return std::log2(x); }>},
    {"sqrt", 1, 1, "v", OfNumber<[](double x) { return std::sqrt(x); }>},
    {"lower", 1, 1, "v", WithCase<ToLowerCase>},
    {"upper", 1, 1, "v", WithCase<ToUpperCase>},
    {"strlen", 1, 1, "t", [](Operands all, Slice&) { return OfCount(all[0].text.size()); }},
    {"startswith", 2, 2, "tt",
     [](Operands all, Slice&) { return OfCount(all[0].text.starts_with(all[1].text) ? 1 : 0); }},
    {"contains", 2, 2, "tt", CountContained},
    {"substr", 3, 3, "tnn", Substring},
    {"format", 1, kMaxExpressionSteps, "t", Formatted},
    {"split", 1, 3, "ttt", SplitText},
    {"to_number", 1, 1, "v", AsNumberOrFail},
    {"to_str", 1, 1, "v",
     [](Operands all, Slice& slice) { return Value::Text(TextIn(all[0], slice)); }},
    {"exists", 1, 1, "", [](Operands all, Slice&) { return OfCount(all[0].exists() ? 1 : 0); }},
    {"geodistance", 2, 4, "vvvv", GeoDistance},
    {kMatchedTerms, 0, 1, "", FirstFoundWords},
};

}  // namespace

Work WorkOfCase(std::string_view text) {
  constexpr Work kUnicodeWork = 16;
  const bool is_ascii = std::ranges::all_of(text, [](char c) { return (c & 0x80) == 0; });
  return std::ssize(text) * (is_ascii ? 1 : kUnicodeWork);
}

const Function* FindFunction(std::string_view name) {
  for (const std::span<const Function> table :
       {std::span<const Function>(kFunctions), TimeFunctions()}) {
    for (const Function& function : table) {
      if (resp::EqualsIgnoreCase(function.name, name)) return &function;
    }
  }
  return nullptr;
}

Value CallFunction(const Function& function, Operands arguments, Slice& slice) {
  const Value* absent = nullptr;
  for (size_t i = 0; i < std::min(arguments.size(), function.takes.size()); ++i) {
    const char type = function.takes[i];
    if (!arguments[i].exists()) {
      absent = &arguments[i];
    } else if (type != 'v' &&
               arguments[i].kind != (type == 't' ? Value::Kind::kText : Value::Kind::kNumber)) {
      slice.Fail("ERR argument " + std::to_string(i + 1) + " of " + Quoted(function.name) +
                 (type == 't' ? " must be a text" : " must be a number"));
      return {};
    }
  }
  return absent != nullptr ? Value{.kind = absent->kind} : function.compute(arguments, slice);
}

}  // namespace kvorum::store::search
