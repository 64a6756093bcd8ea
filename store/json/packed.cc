// SPDX-License-Identifier: Apache-2.0
#include "store/json/packed.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cmath>
#include <tuple>

#include "store/json/limits.h"
#include "store/json/utf8.h"

namespace kvorum::store::json {
namespace {

struct PackedMember {
  std::string_view name;
  std::string_view bytes;  // name and value
};
using PackedMembers = absl::InlinedVector<PackedMember, 16>;

PackedMembers MembersOf(const char* object) {
  PackedMembers members;
  members.reserve(FixedAt<uint32_t>(object + kCountAt));
  const char* at = object + kContainerHeaderBytes;
  for (auto left = FixedAt<uint32_t>(object + kCountAt); left > 0; --left) {
    const char* const begin = at;
    const std::string_view name = TakeString(at);
    at = EndOf(at);
    members.push_back({name, {begin, at}});
  }
  return members;
}

// Equal names stay in their order. Most names differ in their lengths, which is quick to see.
void SortByName(PackedMembers& members) {
  std::ranges::sort(members, [](const PackedMember& a, const PackedMember& b) {
    if (a.name.size() != b.name.size()) return a.name.size() < b.name.size();
    const int order = a.name.compare(b.name);
    return order != 0 ? order < 0 : a.bytes.data() < b.bytes.data();
  });
}

bool RepeatsName(PackedMembers& members) {
  if (members.size() > PackedMembers().capacity()) {
    SortByName(members);
    return std::ranges::adjacent_find(members, {}, &PackedMember::name) != members.end();
  }
  for (size_t i = 1; i < members.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      if (members[i].name == members[j].name) return true;
    }
  }
  return false;
}

bool TakeValid(Reader& in, size_t most_depth);

bool TakeValidContainer(Reader& in, Tag tag, size_t most_depth) {
  const uint32_t bytes = in.U32();
  const uint32_t count = in.U32();
  const std::string_view content = in.Take(bytes);
  if (!in.ok() || most_depth == 0) return false;
  Reader children(content);
  for (uint32_t i = 0; i < count; ++i) {
    if (tag == Tag::kObject && !IsUtf8(children.String())) return false;
    if (!TakeValid(children, most_depth - 1)) return false;
  }
  if (!children.Done() || tag == Tag::kArray) return children.Done();
  PackedMembers members = MembersOf(content.data() - kContainerHeaderBytes);
  return !RepeatsName(members);
}

bool TakeValid(Reader& in, size_t most_depth) {
  const auto tag = static_cast<Tag>(in.U8());
  switch (tag) {
    case Tag::kNull:
    case Tag::kFalse:
    case Tag::kTrue:
      return in.ok();
    case Tag::kInteger:
      in.Varint();
      return in.ok();
    case Tag::kUnsigned:
      return in.U64() > INT64_MAX;
    case Tag::kDouble:
      return std::isfinite(in.Fixed<double>()) && in.ok();
    case Tag::kString:
      return IsUtf8(in.String()) && in.ok();
    case Tag::kArray:
    case Tag::kObject:
      return TakeValidContainer(in, tag, most_depth);
    default:
      return false;
  }
}

}  // namespace

size_t EndObject(std::string& out, size_t begin, size_t count) {
  EndContainer(out, begin, count);
  if (count < 2) return 0;
  PackedMembers members = MembersOf(out.data() + begin);
  if (!RepeatsName(members)) return 0;
  SortByName(members);
  // The name shows the first place, and the bytes have the last value.
  size_t kept = 0;
  for (const PackedMember member : members) {
    if (kept == 0 || members[kept - 1].name != member.name) members[kept++].name = member.name;
    members[kept - 1].bytes = member.bytes;
  }
  members.resize(kept);
  std::ranges::sort(members, {}, [](const PackedMember& member) { return member.name.data(); });
  std::string content;
  for (const PackedMember& member : members) content += member.bytes;
  out.replace(begin + kContainerHeaderBytes, std::string::npos, content);
  EndContainer(out, begin, kept);
  return content.size();
}

bool IsValid(std::string_view bytes, size_t most_depth) {
  Reader in(bytes);
  return TakeValid(in, most_depth) && in.Done();
}

}  // namespace kvorum::store::json
