// SPDX-License-Identifier: Apache-2.0
//
// Two hashtables have their members in the same order, and so have two intsets. A walk through one
// of them therefore answers all questions about the members of the other in one pass.
#pragma once

#include <cstdint>
#include <string_view>

#include <algorithm>
#include "store/sets/set_value.h"

namespace kvorum::store {

class SetWalk {
 public:
  // `set` is not empty, and does not change during the walk.
  explicit SetWalk(const SetValue& set) : set_(&set), at_(set.Begin()) {
    if (set.shape() == SetValue::Shape::kHashtable && set.size() > kJumpMembers) {
      jump_from_ = INT64_MAX / set.size() * kJumpMembers;
    }
    Read();
  }

  [[nodiscard]] bool AtEnd() const { return at_.AtEnd(); }
  [[nodiscard]] std::string_view member() const { return member_; }
  void Next() {
    at_.Next();
    Read();
  }

  // For the three below, both sets are hashtables or both are intsets.
  [[nodiscard]] bool IsBefore(const SetWalk& other) const {
    return key_ != other.key_ ? key_ < other.key_ : member_ < other.member_;
  }
  [[nodiscard]] uint64_t key() const { return key_; }
  // Moves behind the member of `other`, and returns whether this set has it.
  bool Pass(const SetWalk& other) {
    if (other.key_ - std::min(key_, other.key_) > jump_from_) {
      at_ = set_->members_.Seek(other.key_, other.member_);
      Read();
    }
    while (key_ < other.key_) Next();
    while (key_ == other.key_ && !AtEnd()) {
      const int order = member_.compare(other.member_);
      if (order > 0) break;
      Next();
      if (order == 0) return true;
    }
    return false;
  }

 private:
  // A descent from the root costs as much as so many steps.
  static constexpr uint64_t kJumpMembers = 32;

  // Less for a smaller integer.
  static uint64_t KeyOfInteger(std::string_view text) {
    constexpr uint64_t kZero = uint64_t{1} << 63;
    const bool negative = text[0] == '-';
    uint64_t size = 0;
    for (const char digit : text.substr(negative ? 1 : 0)) size = size * 10 + (digit - '0');
    return negative ? kZero - size : kZero + size;
  }
  void Read() {
    if (AtEnd()) {
      key_ = UINT64_MAX;
      return;
    }
    member_ = *at_;
    key_ = set_->shape() == SetValue::Shape::kIntset ? KeyOfInteger(member_)
                                                     : SetValue::Members::HashOf(member_);
  }

  const SetValue* set_;
  uint64_t key_ = 0;
  std::string_view member_;
  // Hashes are spread evenly, so the distance of two keys tells how many members lie between.
  uint64_t jump_from_ = UINT64_MAX;
  SetValue::Cursor at_;
};

}  // namespace kvorum::store
