// SPDX-License-Identifier: Apache-2.0
//
// The consumer groups of a stream and their consumers.
#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "store/streams/stream_value.h"

namespace kvorum::store {

namespace {

constexpr uint32_t kNoOwner = 0;  // the owner of groups

std::string GroupBytes(const StreamValue::Group& group) {
  std::string rest;
  PutVarint(rest, group.number);
  PutVarint(rest, group.last_delivered.ms);
  PutVarint(rest, group.last_delivered.sequence);
  PutVarint(rest, static_cast<uint64_t>(group.entries_read + 1));
  return rest;
}

StreamValue::Group GroupFrom(std::string_view name, std::string_view rest) {
  Reader reader(rest);
  StreamValue::Group group;
  group.name = name;
  group.number = static_cast<uint32_t>(reader.Varint());
  group.last_delivered.ms = reader.Varint();
  group.last_delivered.sequence = reader.Varint();
  group.entries_read = static_cast<int64_t>(reader.Varint()) - 1;
  return group;
}

std::string ConsumerBytes(const StreamValue::Consumer& consumer) {
  std::string rest;
  PutVarint(rest, consumer.number);
  PutVarint(rest, static_cast<uint64_t>(consumer.seen));
  PutVarint(rest, static_cast<uint64_t>(consumer.active + 1));
  return rest;
}

StreamValue::Consumer ConsumerFrom(std::string_view name, std::string_view rest) {
  Reader reader(rest);
  StreamValue::Consumer consumer;
  consumer.name = name;
  consumer.number = static_cast<uint32_t>(reader.Varint());
  consumer.seen = static_cast<UnixMs>(reader.Varint());
  consumer.active = static_cast<UnixMs>(reader.Varint()) - 1;
  return consumer;
}

}  // namespace

// ---- names: in the order of (owner, name) ------------------------------------------------------

StreamValue::Named StreamValue::NamedOf(std::string_view element) {
  Reader reader(element);
  Named named;
  named.owner = reader.U32();
  named.name = reader.String();
  named.rest = reader.Take(reader.remaining());
  return named;
}

// The owner and the first bytes of the name, so keys have the same order as (owner, name).
uint64_t StreamValue::NamedKey(uint32_t owner, std::string_view name) {
  uint64_t key = owner;
  for (size_t i = 0; i < 4; ++i) {
    key = key << 8 | (i < name.size() ? static_cast<uint8_t>(name[i]) : 0U);
  }
  return key;
}

uint64_t StreamValue::NamedKey(std::string_view element) {
  const Named named = NamedOf(element);
  return NamedKey(named.owner, named.name);
}

PackedTree::Cursor StreamValue::SeekNamed(const PackedTree& tree, uint32_t owner,
                                          std::string_view name) {
  return tree.Seek(NamedKey, NamedKey(owner, name), [&](std::string_view element) {
    const Named named = NamedOf(element);
    return named.owner != owner ? named.owner < owner : named.name < name;
  });
}

void StreamValue::SaveNamed(PackedTree& tree, uint32_t owner, std::string_view name,
                            std::string_view rest) {
  std::string element;
  PutU32(element, owner);
  PutString(element, name);
  element += rest;
  const PackedTree::Cursor at = SeekNamed(tree, owner, name);
  if (!at.AtEnd() && NamedOf(*at).owner == owner && NamedOf(*at).name == name) {
    tree.Replace(heap(), NamedKey, at, element);
  } else {
    tree.Insert(heap(), NamedKey, at, element);
  }
}

bool StreamValue::LoadNamed(PackedTree& tree, std::string_view element) {
  Reader reader(element);
  const uint32_t owner = reader.U32();
  const std::string_view name = reader.String();
  const uint64_t number = reader.Varint();
  if (!reader.ok() || number == 0 || number > last_number_) return false;
  if (!tree.empty()) {
    const Named last = NamedOf(Last(tree));
    if (last.owner != owner ? last.owner > owner : last.name >= name) return false;
  }
  tree.Append(heap(), NamedKey, element);
  return true;
}

// ---- groups ------------------------------------------------------------------------------------

std::optional<StreamValue::Group> StreamValue::FindGroup(std::string_view name) const {
  const PackedTree::Cursor at = SeekNamed(groups_, kNoOwner, name);
  if (at.AtEnd() || NamedOf(*at).name != name) return std::nullopt;
  return GroupFrom(name, NamedOf(*at).rest);
}

std::vector<StreamValue::Group> StreamValue::Groups() const {
  std::vector<Group> groups;
  for (auto at = groups_.Begin(); !at.AtEnd(); at.Next()) {
    const Named named = NamedOf(*at);
    groups.push_back(GroupFrom(named.name, named.rest));
  }
  return groups;
}

bool StreamValue::AddGroup(std::string_view name, StreamId last_delivered, int64_t entries_read) {
  if (FindGroup(name).has_value()) return false;
  SaveGroup({std::string(name), ++last_number_, last_delivered, entries_read});
  return true;
}

void StreamValue::SaveGroup(const Group& group) {
  SaveNamed(groups_, kNoOwner, group.name, GroupBytes(group));
}

void StreamValue::RemoveGroup(const Group& group) {
  for (const Consumer& consumer : Consumers(group)) RemoveConsumer(group, consumer);
  RemoveOwned(group, group.number);
  groups_.Erase(heap(), NamedKey, SeekNamed(groups_, kNoOwner, group.name));
}

bool StreamValue::HasTombstoneFrom(StreamId id) const {
  return !entries_.empty() && max_deleted_id_ != StreamId{} && id <= max_deleted_id_;
}

int64_t StreamValue::EntriesReadUpTo(StreamId id) const {
  const auto added = static_cast<int64_t>(entries_added_);
  if (added == 0) return 0;
  if (entries_.empty() && id <= last_id_) return added;
  if (id != StreamId{} && id < max_deleted_id_) return -1;
  if (id == last_id_) return added;
  if (id > last_id_) return -1;
  if (max_deleted_id_ == StreamId{} || max_deleted_id_ < first_id()) {
    if (id < first_id()) return added - static_cast<int64_t>(size());
    if (id == first_id()) return added - static_cast<int64_t>(size()) + 1;
  }
  return -1;
}

std::optional<uint64_t> StreamValue::LagOf(const Group& group) const {
  if (entries_added_ == 0) return 0;
  int64_t read = group.entries_read;
  if (read == -1 || HasTombstoneFrom(group.last_delivered)) {
    read = EntriesReadUpTo(group.last_delivered);
  }
  if (read == -1) return std::nullopt;
  return entries_added_ - static_cast<uint64_t>(read);
}

// ---- consumers ---------------------------------------------------------------------------------

std::optional<StreamValue::Consumer> StreamValue::FindConsumer(const Group& group,
                                                               std::string_view name) const {
  const PackedTree::Cursor at = SeekNamed(consumers_, group.number, name);
  if (at.AtEnd() || NamedOf(*at).owner != group.number || NamedOf(*at).name != name) {
    return std::nullopt;
  }
  return ConsumerFrom(name, NamedOf(*at).rest);
}

std::vector<StreamValue::Consumer> StreamValue::Consumers(const Group& group) const {
  std::vector<Consumer> consumers;
  for (auto at = SeekNamed(consumers_, group.number, {}); !at.AtEnd(); at.Next()) {
    const Named named = NamedOf(*at);
    if (named.owner != group.number) break;
    consumers.push_back(ConsumerFrom(named.name, named.rest));
  }
  return consumers;
}

std::map<uint32_t, std::string> StreamValue::ConsumerNames(const Group& group) const {
  std::map<uint32_t, std::string> names;
  for (Consumer& consumer : Consumers(group)) names[consumer.number] = std::move(consumer.name);
  return names;
}

StreamValue::Consumer StreamValue::AddConsumer(const Group& group, std::string_view name,
                                               UnixMs now) {
  Consumer consumer{std::string(name), ++last_number_, now, -1};
  SaveConsumer(group, consumer);
  return consumer;
}

void StreamValue::SaveConsumer(const Group& group, const Consumer& consumer) {
  SaveNamed(consumers_, group.number, consumer.name, ConsumerBytes(consumer));
}

size_t StreamValue::RemoveConsumer(const Group& group, const Consumer& consumer) {
  const size_t count = RemoveOwned(group, consumer.number);
  consumers_.Erase(heap(), NamedKey, SeekNamed(consumers_, group.number, consumer.name));
  return count;
}

}  // namespace kvorum::store
