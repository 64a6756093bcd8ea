// SPDX-License-Identifier: Apache-2.0
#include "store/search/parts.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "resp/format.h"
#include "store/search/shards.h"

namespace kvorum::store::search {
namespace {

struct Head {
  explicit Head(Reader& in) : definition(in.U64()) {
    slots.Load(in);
    matches = in.Varint();
  }

  uint64_t definition;
  SlotSet slots;
  uint64_t matches = 0;
};

// The part's buffer may double, and is copied into the reply and into a frame.
uint64_t MostPartBytes(const Call& call) {
  if (call.row().route == Route::kWrite) return kMaxPartsBytes;  // it has only a name
  return std::min<uint64_t>(FormOf(call).most_part_bytes, call.most_scratch() / 4);
}

}  // namespace

Form FormOf(const CommandRow& row, Argv argv) {
  if (row.opcode == kNoOpcode) return {argv};
  const Argv words = argv.first(argv.size() - 1);
  const size_t most = argv.size() + 1 - static_cast<size_t>(-row.arity);
  const size_t parts = std::min<uint64_t>(resp::ParseUnsigned(argv.back()).value_or(0), most);
  if (parts > 0) return {words.first(words.size() - parts), words.last(parts)};
  return {words.first(words.size() - 1), {}, true, resp::ParseUnsigned(words.back()).value_or(0)};
}

uint64_t HashOfDefinition(const Call& call) {
  const auto* const definition = call.keyspace().indexes().Find(call.Arg(1));
  if (definition == nullptr) return 0;
  std::string bytes;
  PutString(bytes, definition->first);
  for (const std::string& word : *definition->second) PutString(bytes, word);
  return XXH3_64bits(bytes.data(), bytes.size()) | 1;
}

bool HasDefinitionOf(const Call& call, Argv parts) {
  Reader in(parts.front());
  return Head(in).definition == HashOfDefinition(call);
}

bool PartsAgree(Argv parts) {
  SlotSet missing;
  std::optional<uint64_t> definition;
  for (const std::string_view part : parts) {
    Reader in(part);
    const Head head(in);
    if (!in.ok() || head.definition != definition.value_or(head.definition)) return false;
    if (!head.slots.Minus(missing).empty()) return false;
    definition = head.definition;
    missing = missing.Minus(head.slots);
  }
  return missing.empty();
}

CheckedIndex CheckedIndexOf(std::string_view part) {
  Reader in(part);
  const uint64_t definition = Head(in).definition;
  (void)GetValue(in);
  return {std::string(in.String()), std::to_string(definition)};
}

void PutValue(std::string& out, const Value& value) {
  PutU8(out, static_cast<uint8_t>(value.kind));
  if (value.kind == Value::Kind::kNumber) PutU64(out, std::bit_cast<uint64_t>(value.number));
  if (value.kind == Value::Kind::kList) {
    std::string texts;
    for (const Value& element : value.list) PutString(texts, element.text);
    PutString(out, texts);
  } else if (value.exists()) {
    PutString(out, value.text);
  }
}

Value GetValue(Reader& in) {
  Value value{.kind = std::min(static_cast<Value::Kind>(in.U8()), Value::Kind::kMissing)};
  if (value.kind == Value::Kind::kNumber) value.number = std::bit_cast<double>(in.U64());
  if (value.kind == Value::Kind::kList) {
    for (Reader texts(in.String()); texts.ok() && texts.remaining() > 0;)
      value.list.push_back(Value::Text(std::string(texts.String())));
  } else if (value.exists()) {
    value.text = in.String();
  }
  return value;
}

void PutTuple(std::string& out, const Tuple& tuple) {
  for (const Value& value : tuple.values) PutValue(out, value);
  for (const auto& [name, text] : tuple.others) {
    PutString(out, name);
    PutString(out, text);
  }
}

Tuple GetTuple(Reader& in, size_t columns) {
  Tuple tuple;
  tuple.values.resize(columns);
  for (Value& value : tuple.values) value = GetValue(in);
  while (in.remaining() > 0) {
    const std::string_view name = in.String();
    tuple.others.emplace_back(name, in.String());
  }
  return tuple;
}

bool ComesFirst(const PartRow& a, const PartRow& b, bool descends) {
  const int order = Compare(a.rank, b.rank, descends);
  return order != 0 ? order < 0 : a.key < b.key;
}

PartWriter::PartWriter(const Call& call, uint64_t matches)
    : has_closed_slots_(call.group().child.has_value()), most_bytes_(MostPartBytes(call)) {
  PutU64(bytes_, HashOfDefinition(call));
  call.group().own.slots.Save(bytes_);
  PutVarint(bytes_, matches);
}

void PartWriter::Add(const PartRow& row, Slice& slice) {
  if (size() + row.rank.text.size() + row.key.size() + row.rest.size() > most_bytes_)
    return slice.Fail(kErrPartsTooLarge);
  PutValue(bytes_, row.rank);
  PutString(bytes_, row.key);
  PutString(bytes_, row.rest);
}

void PartWriter::Reply(resp::Reply& reply) const {
  // Another shard may already serve those slots. An empty part agrees with no other.
  reply.Bulk(has_closed_slots_ ? std::string_view() : bytes_);
}

PartMerger::PartMerger(Argv parts, bool descends) : descends_(descends) {
  for (const std::string_view part : parts) {
    Reader in(part);
    matches_ += Head(in).matches;
    unread_.push_back(in.remaining());
  }
}

std::optional<PartRow> PartMerger::Next(Argv parts) {
  std::optional<PartRow> best;
  size_t best_part = 0;
  size_t left_behind_it = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    if (unread_[i] == 0) continue;
    Reader in(parts[i].substr(parts[i].size() - unread_[i]));
    PartRow row{GetValue(in), in.String(), in.String()};
    if (best && !ComesFirst(row, *best, descends_)) continue;
    best = std::move(row);
    best_part = i;
    left_behind_it = in.remaining();
  }
  if (best) unread_[best_part] = left_behind_it;
  return best;
}

}  // namespace kvorum::store::search
