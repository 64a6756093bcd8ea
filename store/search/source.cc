// SPDX-License-Identifier: Apache-2.0
#include "store/search/source.h"

#include <cmath>

#include "resp/format.h"
#include "store/json/printer.h"
#include "store/search/words.h"

namespace kvorum::store::search {
namespace {

constexpr uint64_t kUnavailableSteps = json::kMaxSteps - kMaxPathSteps;
constexpr std::string_view kTooLarge = "the indexed values exceed 16 MiB";
constexpr std::string_view kTooManySteps = "the paths take too much work";
constexpr std::string_view kTooManyElements = "the arrays have too many elements";

std::string_view WhyUnfit(FieldType type) {
  constexpr std::string_view kReasons[] = {
      "the value is no text", "the value is no tag", "the value is no number",
      "the value is no position of the form longitude,latitude",
      "the value is no vector of this type and size with finite elements"};
  return kReasons[static_cast<size_t>(type)];
}

bool AddPosition(std::string_view text, Vector& numbers) {
  const std::optional<Position> position = ParsePosition(text);
  if (position) numbers.insert(numbers.end(), {position->longitude, position->latitude});
  return position.has_value();
}

bool AddBytes(const Field& field, std::string_view bytes, FieldValues& values) {
  if (field.type == FieldType::kGeo) return AddPosition(bytes, values.numbers);
  if (field.type == FieldType::kVector) return DecodeVector(field.vector, bytes, values.numbers);
  if (field.type != FieldType::kNumeric) {
    values.texts.push_back(bytes);
    return true;
  }
  const std::optional<double> number = resp::ParseDouble(bytes);
  if (number) values.numbers.push_back(*number);
  return number.has_value();
}

bool AddScalar(const Field& field, json::Node node, FieldValues& values) {
  const json::Kind kind = node.kind();
  if (kind == json::Kind::kNull) return true;
  if (field.type == FieldType::kNumeric) {
    if (kind == json::Kind::kNumber) values.numbers.push_back(node.AsDouble());
    return kind == json::Kind::kNumber;
  }
  if (field.type == FieldType::kTag && kind == json::Kind::kBoolean)
    return AddBytes(field, node.tag() == json::Tag::kTrue ? "true" : "false", values);
  return kind == json::Kind::kString && AddBytes(field, node.text(), values);
}

bool AddElements(const VectorType& type, json::Node array, Vector& numbers) {
  if (array.kind() == json::Kind::kNull) return true;
  if (array.kind() != json::Kind::kArray || array.size() != type.dimensions) return false;
  numbers.reserve(type.dimensions);
  json::Child child;
  for (json::Children children(array); children.Next(child);) {
    if (child.node.kind() != json::Kind::kNumber) return false;
    const std::optional<double> element = RoundTo(type.element, child.node.AsDouble());
    if (!element) return false;
    numbers.push_back(*element);
  }
  return true;
}

bool AddMatch(const Field& field, json::Node node, FieldValues& values) {
  if (field.type == FieldType::kVector) return AddElements(field.vector, node, values.numbers);
  if (node.kind() != json::Kind::kArray) return AddScalar(field, node, values);
  json::Child child;
  for (json::Children children(node); children.Next(child);) {
    if (!AddScalar(field, child.node, values)) return false;
  }
  return true;
}

}  // namespace

bool Unfit::ExceedsLimit() const {
  return why == kTooLarge || why == kTooManySteps || why == kTooManyElements;
}

std::optional<Position> ParsePosition(std::string_view text) {
  text = Trimmed(text);
  size_t middle = text.find(',');
  if (middle == std::string_view::npos) middle = text.find(' ');
  if (middle == std::string_view::npos) return std::nullopt;
  const std::optional<double> longitude = resp::ParseDouble(Trimmed(text.substr(0, middle)));
  const std::optional<double> latitude = resp::ParseDouble(Trimmed(text.substr(middle + 1)));
  if (!longitude || !latitude || std::abs(*longitude) > 180 || std::abs(*latitude) > 90)
    return std::nullopt;
  return Position{*longitude, *latitude};
}

Source::Source(const Schema& schema, UnixMs now)
    : schema_(&schema),
      now_(now),
      evaluator_(kMaxPathSteps, /*keeps_places=*/false, /*seeks_doubts=*/false) {
  evaluator_.Step(kUnavailableSteps);
}

std::optional<Source> Source::Of(const Schema& schema, const Record* record, UnixMs now) {
  const Type type = schema.is_json ? json::Document::kType : HashValue::kType;
  if (record == nullptr || record->type() != type || record->ExpiredAt(now)) return std::nullopt;
  Source source(schema, now);
  if (schema.is_json) {
    source.document_ = static_cast<const json::Document*>(record->collection());
  } else {
    source.hash_ = static_cast<const HashValue*>(record->collection());
  }
  return source;
}

std::optional<json::Matches> Source::Find(const json::Path& path) {
  json::Matches matches = evaluator_.Find(path.query.segments, document_->root());
  return evaluator_.ok() ? std::optional(std::move(matches)) : std::nullopt;
}

void Source::ForEachElement(const Field& field, absl::FunctionRef<void(json::Node)> visit) {
  const auto visit_value = [&](json::Node node) {
    ++reads_;
    if (node.kind() != json::Kind::kNull) visit(node);
  };
  for (const json::Match& match : Find(field.path).value_or(json::Matches())) {
    if (match.node.kind() != json::Kind::kArray) {
      visit_value(match.node);
      continue;
    }
    json::Child child;
    for (json::Children children(match.node); children.Next(child);) visit_value(child.node);
  }
}

std::vector<std::string> Source::DigitsOf(const Field& field) {
  std::vector<std::string> all;
  if (hash_ == nullptr) {
    ForEachElement(field, [&all](json::Node node) {
      json::Printer(node).PrintUpTo(SIZE_MAX, all.emplace_back());
    });
  } else if (const std::optional<HashField> found = hash_->Find(field.identifier, now_)) {
    all.emplace_back(found->value);
  }
  return all;
}

std::string_view Source::Read(const Field& field, FieldValues& values) {
  values.texts.clear();
  values.numbers.clear();
  ++reads_;
  if (hash_ != nullptr) {
    const std::optional<HashField> found = hash_->Find(field.identifier, now_);
    values.is_present = found.has_value();
    if (found && found->value.size() > kMaxIndexedBytes) return kTooLarge;
    if (found && !AddBytes(field, found->value, values)) return WhyUnfit(field.type);
  } else {
    const std::optional<json::Matches> matches = Find(field.path);
    if (!matches) return kTooManySteps;
    values.is_present = !matches->empty();
    for (const json::Match& match : *matches) {
      if (match.node.kind() == json::Kind::kArray && !evaluator_.Step(match.node.size()))
        return kTooManyElements;
      if (!AddMatch(field, match.node, values)) return WhyUnfit(field.type);
    }
  }
  bytes_ += values.numbers.size() * sizeof(double);
  for (const std::string_view text : values.texts) bytes_ += text.size();
  return {};
}

std::optional<Unfit> Source::ReadAll(std::vector<FieldValues>& values) {
  values.resize(schema_->fields.size());
  for (size_t id = 0; id < values.size(); ++id) {
    std::string_view why = Read(schema_->fields[id], values[id]);
    if (why.empty() && bytes_ > kMaxIndexedBytes) why = kTooLarge;
    if (!why.empty()) return Unfit{static_cast<FieldId>(id), why};
  }
  return std::nullopt;
}

Work Source::work() const {
  constexpr uint64_t kStepWork = 20;
  return static_cast<Work>(reads_ * kMissWork + bytes_ / 8 +
                           (evaluator_.steps() - kUnavailableSteps) * kStepWork);
}

}  // namespace kvorum::store::search
