// SPDX-License-Identifier: Apache-2.0
#include "store/json/editor.h"

#include <algorithm>

#include "store/json/printer.h"

namespace kvorum::store::json {
namespace {

// False: servers read such a name in a path differently.
bool AppendPlainName(std::string_view name, std::string& path) {
  const auto is_plain = [](char byte) {
    return static_cast<uint8_t>(byte) > ' ' &&
           std::string_view("\"'\\[]").find(byte) == std::string_view::npos;
  };
  if (name.empty() || !std::ranges::all_of(name, is_plain)) return false;
  path.append("[\"").append(name).append("\"]");
  return true;
}

// The result of a patch on a value that is no object.
void PackWithoutNulls(Node patch, std::string& out) {
  if (patch.kind() != Kind::kObject) return (void)out.append(patch.bytes());
  const size_t begin = BeginContainer(out, Tag::kObject);
  size_t count = 0;
  Child member;
  for (Children members(patch); members.Next(member);) {
    if (member.node.kind() == Kind::kNull) continue;
    PutString(out, member.name);
    PackWithoutNulls(member.node, out);
    ++count;
  }
  EndContainer(out, begin, count);
}

}  // namespace

void Editor::SendWhole() {
  sends_whole_ = notes_;
  has_changed_ = true;
  effects_.clear();
}

bool Editor::BeginEffect(std::string_view command, Places places,
                         std::optional<std::string_view> new_member) {
  constexpr size_t kEffectBytes = 160;  // beside its path
  constexpr size_t kAlwaysAllowedBytes = size_t{64} << 10;
  has_changed_ = true;
  if (!notes_ || sends_whole_) return false;
  std::string path = "$";
  bool is_plain = true;
  Node node = document_.root();
  for (const uint64_t place : places) {
    const Child child = node.ChildAt(place);
    if (node.kind() == Kind::kArray) path += "[" + std::to_string(place) + "]";
    if (node.kind() == Kind::kObject) is_plain &= AppendPlainName(child.name, path);
    node = child.node;
  }
  if (new_member) is_plain &= AppendPlainName(*new_member, path);
  effect_bytes_ += kEffectBytes + key_.size() + path.size();
  if (!is_plain ||
      (!effects_.empty() && effect_bytes_ > kAlwaysAllowedBytes + document_.text_bytes())) {
    SendWhole();
    return false;
  }
  effects_.push_back({std::string(command), std::string(key_), std::move(path)});
  return true;
}

// Servers disagree on the TTL of a replaced root, and on whether an emptied root stays.
void Editor::Assign(std::string_view value, const Extent& extent) {
  SendWhole();
  document_.Assign(value, extent);
}

void Editor::Replace(Places places, std::string_view value) {
  if (places.empty()) SendWhole();
  if (BeginEffect("JSON.SET", places)) effects_.back().push_back(TextOf(Node(value.data())));
  document_.Replace(places, value);
}

void Editor::AddMember(Places object, std::string_view name, std::string_view value) {
  if (BeginEffect("JSON.SET", object, name)) effects_.back().push_back(TextOf(Node(value.data())));
  document_.AddMember(object, name, value);
}

void Editor::Erase(Places places) {
  if (notes_ && places.size() == 1 && document_.root().size() == 1) SendWhole();
  BeginEffect("JSON.DEL", places);
  document_.Erase(places);
}

void Editor::Insert(Places array, uint64_t index, std::string_view values) {
  const bool appends = notes_ && index == document_.At(array).size();
  if (BeginEffect(appends ? "JSON.ARRAPPEND" : "JSON.ARRINSERT", array)) {
    if (!appends) effects_.back().push_back(std::to_string(index));
    for (const char* at = values.data(); at != values.data() + values.size(); at = EndOf(at))
      effects_.back().push_back(TextOf(Node(at)));
  }
  document_.Splice(array, index, 0, values);
}

void Editor::Trim(Places array, uint64_t first, uint64_t count) {
  const uint64_t size = document_.At(array).size();
  if (count == size) return;
  if (count == 0) {
    std::string empty;
    BeginContainer(empty, Tag::kArray);
    return Replace(array, empty);
  }
  if (BeginEffect("JSON.ARRTRIM", array))
    effects_.back().insert(effects_.back().end(),
                           {std::to_string(first), std::to_string(first + count - 1)});
  if (first + count < size) document_.Splice(array, first + count, size - first - count, {});
  if (first > 0) document_.Splice(array, 0, first, {});
}

void Editor::AppendText(Places string, std::string_view suffix) {
  if (BeginEffect("JSON.STRAPPEND", string)) effects_.back().push_back(TextOf(Node(suffix.data())));
  const std::string_view old = document_.At(string).text();
  const std::string_view more = Node(suffix.data()).text();
  std::string value;
  PutTag(value, Tag::kString);
  PutVarint(value, old.size() + more.size());
  value.reserve(value.size() + old.size() + more.size());
  document_.Replace(string, value.append(old).append(more));
}

void Editor::Merge(PlaceList& places, Node patch) {
  std::string value;
  if (patch.kind() != Kind::kObject || document_.At(places).kind() != Kind::kObject) {
    value.reserve(patch.bytes().size());
    PackWithoutNulls(patch, value);
    return Replace(places, value);
  }
  Child member;
  for (Children members(patch); members.Next(member);) {
    const bool removes = member.node.kind() == Kind::kNull;
    if (const std::optional<Child> old = document_.At(places).Member(member.name)) {
      places.push_back(old->place);
      removes ? Erase(places) : Merge(places, member.node);
      places.pop_back();
    } else if (!removes) {
      value.clear();
      value.reserve(member.node.bytes().size());
      PackWithoutNulls(member.node, value);
      AddMember(places, member.name, value);
    }
  }
}

void Editor::Replicate(Call& call) const {
  if (sends_whole_) call.ReplicateWholeKey(call.database(), key_);
  for (const CommandWords& effect : effects_)
    call.Replicate(std::vector<std::string_view>(effect.begin(), effect.end()));
}

}  // namespace kvorum::store::json
