// SPDX-License-Identifier: Apache-2.0
#include "store/search/property.h"

#include "store/json/printer.h"
#include "store/search/arguments.h"

namespace kvorum::store::search {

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
    return first == numbers.end() ? Value() : Value::Number(first->value);
  }
  Value value = LoadStored(field.identifier, field.path, /*as_arrays=*/false);
  if (field.is_sortable && !field.sorts_raw) ToLowerCase(value.text);
  return value.exists() ? Value::Text(value.AsText()) : Value();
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
  std::string text;
  if (as_arrays) {
    for (size_t i = 0; i < matches->size() && slice_.error.empty(); ++i)
      Print((*matches)[i].node, text += i == 0 ? '[' : ',');
    return Value::Text(std::move(text) + ']');
  }
  const json::Node node = matches->front().node;
  if (node.kind() == json::Kind::kNull) return Value::Null();
  if (node.kind() == json::Kind::kBoolean)
    return Value::Number(node.tag() == json::Tag::kTrue ? 1 : 0);
  if (node.kind() == json::Kind::kString) {
    slice_.work += std::ssize(node.text()) / 4;
    return slice_.HasRoomFor(node.text().size()) ? Value::Text(std::string(node.text())) : Value();
  }
  Print(node, text);
  if (node.kind() != json::Kind::kNumber) return Value::Text(std::move(text));
  return {.kind = Value::Kind::kNumber, .number = node.AsDouble(), .text = std::move(text)};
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
