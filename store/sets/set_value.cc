// SPDX-License-Identifier: Apache-2.0
#include "store/sets/set_value.h"

#include <algorithm>
#include "resp/format.h"
#include "store/tree/shapes.h"

namespace kvorum::store {

std::string_view SetValue::EncodingName() const {
  switch (shape_) {
    case Shape::kIntset:
      return "intset";
    case Shape::kListpack:
      return "listpack";
    case Shape::kHashtable:
      break;
  }
  return "hashtable";
}

uint64_t SetValue::Fingerprint() const {
  return members_.Fingerprint() * 3 + static_cast<uint64_t>(shape_);
}

// Each integer has one text, so texts can be compared: by sign, by length, then digit by digit.
SetValue::Cursor SetValue::SeekInteger(std::string_view integer) const {
  const auto nearer_to_zero = [](std::string_view a, std::string_view b) {
    if (a.size() != b.size()) return a.size() < b.size();
    const auto [left, right] = std::mismatch(a.begin(), a.end(), b.begin());
    return left != a.end() && *left < *right;
  };
  const bool negative = integer[0] == '-';
  return members_.tree().SeekInSequence([&](std::string_view member) {
    if ((member[0] == '-') != negative) return !negative;
    return negative ? nearer_to_zero(integer, member) : nearer_to_zero(member, integer);
  });
}

SetValue::Cursor SetValue::Find(std::string_view member) const {
  if (shape_ != Shape::kIntset || member.empty()) return members_.Find(member);
  // A text that is no integer leads to some place, and is not found there.
  const Cursor at = SeekInteger(member);
  return at.AtEnd() || *at == member ? at : PackedTree().Begin();
}

void SetValue::MakeHashtable() {
  members_.Hash(heap());
  shape_ = Shape::kHashtable;
}

void SetValue::AddToIntset(std::string_view member) {
  const auto number = resp::ParseInteger(member);
  if (number.has_value()) {
    members_.AddAt(heap(), SeekInteger(member), member);
    if (size() > kSetMaxIntsetEntries) MakeHashtable();
    return;
  }
  // Integers are never too long for a listpack.
  shape_ = Shape::kListpack;
  if (size() >= kSetMaxListpackEntries || member.size() > kSetMaxListpackValueBytes) {
    MakeHashtable();
  }
  members_.Add(heap(), member, member);
}

bool SetValue::Add(std::string_view member) {
  if (Contains(member)) return false;
  if (shape_ == Shape::kIntset) {
    AddToIntset(member);
    return true;
  }
  if (shape_ == Shape::kListpack &&
      (size() >= kSetMaxListpackEntries || member.size() > kSetMaxListpackValueBytes)) {
    MakeHashtable();
  }
  members_.Add(heap(), member, member);
  return true;
}

bool SetValue::Remove(std::string_view member) {
  const Cursor at = Find(member);
  if (at.AtEnd()) return false;
  Erase(at);
  return true;
}

void SetValue::ShareTo(SetValue& copy) {
  copy.members_ = members_.Share(heap());
  copy.shape_ = shape_;
}

// The first part begins with the shape.
uint64_t SetValue::Save(uint64_t from, size_t budget, std::string& out) const {
  if (from == 0) PutU8(out, static_cast<uint8_t>(shape_));
  return SaveTree(members_.tree(), from, budget, out);
}

bool SetValue::Load(std::string_view part) {
  if (!loading_) {
    if (part.empty() || static_cast<uint8_t>(part[0]) > static_cast<uint8_t>(Shape::kHashtable)) {
      return false;
    }
    loading_ = true;
    shape_ = static_cast<Shape>(part[0]);
    members_.LoadOrder(shape_ == Shape::kHashtable);
    part.remove_prefix(1);
  }
  return ForEachSaved(part, [&](std::string_view member) {
    if (shape_ == Shape::kIntset) {
      const auto number = resp::ParseInteger(member);
      if (!number.has_value() || !SeekInteger(member).AtEnd()) return false;
    }
    return members_.Load(heap(), member);
  });
}

}  // namespace kvorum::store
