// SPDX-License-Identifier: Apache-2.0
#include "store/search/property.h"

#include <set>

#include "store/json/parser.h"
#include "store/json/printer.h"
#include "store/search/arguments.h"

namespace kvorum::store::search {
namespace {

// A container, and the digits of a number, are printed by the caller.
Value ScalarOf(json::Node node) {
  if (node.kind() == json::Kind::kNull) return Value::Null();
  if (node.kind() == json::Kind::kBoolean)
    return Value::Number(node.tag() == json::Tag::kTrue ? 1 : 0);
  if (node.kind() == json::Kind::kNumber) return Value::Number(node.AsDouble());
  return Value::Text(node.is_container() ? "" : std::string(node.text()));
}

bool NeedsPrinting(json::Node node) {
  return node.is_container() || node.kind() == json::Kind::kNumber;
}

}  // namespace

void UnwrapArray(Value& value) {
  std::string packed;
  if (value.kind != Value::Kind::kText || !json::Parse(value.text, packed)) return;
  json::Child first{.node = json::Node(packed.data())};
  // The match may be an array itself.
  for (int depth = 0; depth < 2 && first.node.kind() == json::Kind::kArray; ++depth) {
    if (!json::Children(first.node).Next(first)) return;
  }
  Value inner = ScalarOf(first.node);
  if (NeedsPrinting(first.node)) json::Printer(first.node).PrintUpTo(SIZE_MAX, inner.text);
  inner.second_is = Value::Second::kArray;
  inner.second = std::move(value.text);
  value = std::move(inner);
}

Property FindProperty(std::string_view name, const Schema& schema, const Query& query,
                      std::string& error) {
  Property property{.name = std::string(name)};
  const std::optional<size_t> clause = name.empty() ? std::nullopt : query.FindDistance(name);
  const std::optional<FieldId> field = schema.Find(name);
  if (clause || field) {
    property.kind = clause ? Property::Kind::kDistance : Property::Kind::kField;
    property.number = clause ? *clause : *field;
  } else if (name == kKeyProperty) {
    property.kind = Property::Kind::kKey;
  } else {
    property.identifier = name;
    if (schema.is_json && name.starts_with('$')) {
      Parsed<json::Path> path = json::ParsePath(name);
      if (!path) error = "invalid JSON path " + Quoted(name);
      property.path = std::move(path).value_or(json::Path());
    }
  }
  return property;
}

Source& Loader::source() {
  if (!source_) source_ = slice_.SourceOf(index_.schema(), index_.row(id_).key);
  return *source_;
}

Value Loader::Load(const Property& property) {
  switch (property.kind) {
    case Property::Kind::kKey:
      return Value::Text(index_.row(id_).key);
    case Property::Kind::kScore:
      return Value::Number(score_);
    case Property::Kind::kWords:
      return FoundWords();
    case Property::Kind::kDistance: {
      const std::optional<double> distance = matcher_.DistanceOf(id_, property.number, slice_);
      return distance ? Value::Number(*distance) : Value();
    }
    case Property::Kind::kOther:
      if (index_.schema().is_json && !property.identifier.starts_with('$')) return {};
      return LoadStored(property.identifier, property.path, as_arrays_);
    case Property::Kind::kField:
      break;
  }
  const Field& field = index_.schema().fields[property.number];
  Value value = LoadStored(field.identifier, field.path, as_arrays_);
  if (const auto number = field.type == FieldType::kNumeric ? value.AsNumber() : std::nullopt) {
    value.kind = Value::Kind::kNumber;
    value.number = *number;
  }
  return value;
}

Value Loader::SortValue(const Property& property) {
  if (property.kind != Property::Kind::kField) return Load(property);
  const Field& field = index_.schema().fields[property.number];
  if (field.type == FieldType::kNumeric) {
    const std::vector<RowNumber>& numbers = index_.row(id_).numbers;
    const auto first = std::ranges::find(numbers, property.number, &RowNumber::field);
    slice_.work += first - numbers.begin();
    if (first == numbers.end()) return {};
    if (std::abs(first->value) < kLeastLargeInteger) return Value::Number(first->value);
    Source fresh = slice_.SourceOf(index_.schema(), index_.row(id_).key);
    std::vector<std::string> digits = fresh.DigitsOf(field);
    slice_.work += fresh.work();
    return digits.empty() ? Value() : Value::Text(std::move(digits.front())).ToNumber();
  }
  Value value = LoadStored(field.identifier, field.path, /*as_arrays=*/false);
  if (field.is_sortable && !field.sorts_raw) Fold(value.text);
  return value.exists() ? Value::Text(value.AsText()) : Value();
}

std::vector<Value> Loader::Elements(FieldId field) {
  std::set<Value, WholeValueLess> distinct;
  size_t bytes = 0;
  // With its own count of steps, which a fit document does not exceed.
  Source fresh = slice_.SourceOf(index_.schema(), index_.row(id_).key);
  fresh.ForEachElement(index_.schema().fields[field], [&](json::Node node) {
    slice_.work += kLookupWork;
    if (slice_.HasRoomFor(bytes)) bytes += distinct.insert(ValueOf(node)).first->bytes();
  });
  slice_.work += fresh.work();
  return {distinct.begin(), distinct.end()};
}

bool Loader::IsJsonContainer(const Property& property) {
  if (!index_.schema().is_json) return false;
  const bool is_field = property.kind == Property::Kind::kField;
  Source fresh = slice_.SourceOf(index_.schema(), index_.row(id_).key);
  const auto matches =
      fresh.Find(is_field ? index_.schema().fields[property.number].path : property.path);
  slice_.work += fresh.work();
  return matches && !matches->empty() && matches->front().node.is_container();
}

Value Loader::FoundWords() {
  std::set<std::string_view> distinct;
  const std::vector<TermId>& terms = index_.row(id_).terms;
  for (const TermId term : terms) {
    if (matcher_.Seeks(term)) distinct.insert(index_.dictionary().At(term)->text);
  }
  slice_.work += 10 * std::ssize(terms) + kLookupWork * std::ssize(distinct);
  Value words{.kind = Value::Kind::kList};
  for (const std::string_view word : distinct) words.list.push_back(Value::Text(std::string(word)));
  return words;
}

Value Loader::ValueOf(json::Node node) {
  if (node.kind() == json::Kind::kString) {
    slice_.work += std::ssize(node.text()) / 4;
    if (!slice_.HasRoomFor(node.text().size())) return {};
  }
  Value value = ScalarOf(node);
  if (NeedsPrinting(node)) Print(node, value.text);
  return value;
}

void Loader::Print(json::Node node, std::string& out) {
  const size_t before = out.size();
  json::Printer(node).PrintUpTo(slice_.most_bytes, out);
  slice_.work += static_cast<Work>(4 * (out.size() - before));
  slice_.HasRoomFor(out.size());
}

Value Loader::LoadStored(std::string_view identifier, const json::Path& path, bool as_arrays) {
  slice_.work += kMissWork;
  if (const HashValue* const hash = source().hash()) {
    const std::optional<HashField> field = hash->Find(identifier, slice_.now);
    if (!field || !slice_.HasRoomFor(field->value.size())) return {};
    slice_.work += std::ssize(field->value) / 4;
    return Value::Text(std::string(field->value));
  }
  const Work before = source().work();
  const std::optional<json::Matches> matches = source().Find(path);
  slice_.work += source().work() - before;
  if (!matches) slice_.Fail("ERR the paths take too much work for one document");
  if (!matches || matches->empty()) return {};
  if (!as_arrays) return ValueOf(matches->front().node);
  std::string text;
  for (size_t i = 0; i < matches->size() && slice_.error.empty(); ++i)
    Print((*matches)[i].node, text += i == 0 ? '[' : ',');
  return Value::Text(std::move(text) + ']');
}

void Loader::LoadAll(absl::FunctionRef<void(std::string_view, std::string_view)> visit) {
  if (const HashValue* const hash = source().hash()) {
    slice_.work += static_cast<Work>(hash->DataBytes() / 4 + hash->size() * kMissWork);
    if (!slice_.HasRoomFor(hash->DataBytes())) return;
    return hash->ForEach(slice_.now, [visit](const HashField& one) { visit(one.name, one.value); });
  }
  std::string text = as_arrays_ ? "[" : "";
  Print(source().document()->root(), text);
  if (as_arrays_) text += ']';
  visit("$", text);
}

}  // namespace kvorum::store::search
