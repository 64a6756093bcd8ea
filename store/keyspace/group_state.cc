// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/group_state.h"

#include <tuple>
#include <utility>

namespace kvorum::store {

void GroupRecord::Save(std::string& out) const {
  PutU64(out, branch.value());
  PutVarint(out, epoch);
  PutVarint(out, version.value());
  slots.Save(out);
  if (slots.empty()) PutU8(out, retired ? 1 : 0);
  PutVarint(out, removed_up_to.value());
  PutU8(out, static_cast<uint8_t>(members.size()));
  for (const auto& [id, address] : members) {
    PutVarint(out, id.value());
    PutString(out, address);
  }
}

namespace {

GroupRecord LoadWithAnyMembers(Reader& in) {
  GroupRecord record{
      .branch = Branch(in.U64()), .epoch = in.Varint(), .version = Index(in.Varint())};
  record.slots.Load(in);
  record.retired = record.slots.empty() && in.U8() != 0;
  record.removed_up_to = NodeId(in.Varint());
  for (uint8_t left = in.U8(); left > 0 && in.ok(); --left) {
    const NodeId id(in.Varint());
    record.members[id] = in.String();
  }
  if (record.members.contains(NodeId())) in.Fail();
  return record;
}

}  // namespace

GroupRecord GroupRecord::Load(Reader& in) {
  GroupRecord record = LoadWithAnyMembers(in);
  if (record.members.empty()) in.Fail();
  return record;
}

bool IsNews(const GroupRecords& known, const GroupRecord& record) {
  const auto old = known.find(record.branch);
  return old == known.end() ||
         std::tie(old->second.epoch, old->second.version) < std::tie(record.epoch, record.version);
}

bool NoteRecord(GroupRecords& known, const GroupRecord& record) {
  const bool news = IsNews(known, record);
  if (news) known[record.branch] = record;
  return news;
}

bool GroupState::Follow(GroupRecord next, std::optional<GroupRecord> next_child) {
  const bool divided = child && next.epoch > own.epoch;
  if (divided && HandsOver()) {
    GroupRecord& gift = others.at(child->branch);
    gift.epoch = next.epoch;
    gift.version = GroupRecord::VersionOf(gift.generation(), Index());
    gift.slots = gift.slots.With(child->slots.ranges.front());
    gift.retired = false;
  } else if (divided && next.branch == child->branch) {
    GroupRecord parent = own;
    parent.epoch = next.epoch;
    parent.slots = own.slots.Minus(child->slots);
    for (const auto& [id, address] : child->members) parent.members.erase(id);
    NoteRecord(others, parent);
  } else if (divided) {
    NoteRecord(others, *child);
  }
  const bool moved = divided || (next.generation() != 0 && next.slots != own.slots);
  if (moved) sweep = 0;
  next.retired = own.retired;
  own = std::move(next);
  child = std::move(next_child);
  if (!InUse()) *this = {};
  return moved;
}

void GroupState::Save(std::string& out) const {
  own.Save(out);
  PutU16(out, sweep);
  PutU8(out, child ? 1 : 0);
  if (child) child->Save(out);
  for (const auto& [branch, record] : others) record.Save(out);
}

bool GroupState::Load(std::string_view bytes) {
  if (InUse()) return false;
  Reader in(bytes);
  own = GroupRecord::Load(in);
  sweep = in.U16();
  if (in.U8() != 0) child = LoadWithAnyMembers(in);
  while (in.ok() && in.remaining() > 0) NoteRecord(others, GroupRecord::Load(in));
  return in.Done() && InUse();
}

}  // namespace kvorum::store
