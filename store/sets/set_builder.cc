// SPDX-License-Identifier: Apache-2.0
#include "store/sets/set_builder.h"

#include <algorithm>

#include "resp/format.h"
#include "store/tree/key_sort.h"
#include "store/tree/shapes.h"

namespace kvorum::store {

bool OrderAsAdded(std::vector<std::string_view>& members) {
  struct Number {
    int64_t value;
    std::string_view member;
  };
  std::vector<Number> numbers;
  for (const std::string_view member : members) {
    const auto value = resp::ParseInteger(member);
    if (!value.has_value()) break;
    if (numbers.size() == kSetMaxIntsetEntries) return false;
    numbers.push_back({*value, member});
  }
  std::stable_sort(numbers.begin(), numbers.end(),
                   [](const Number& a, const Number& b) { return a.value < b.value; });
  for (size_t i = 0; i < numbers.size(); ++i) members[i] = numbers[i].member;
  return numbers.size() == members.size();
}

void SetBuilder::Add(std::string_view member) {
  if (set_.shape_ == SetValue::Shape::kHashtable) return hashed_.Add(member);
  waiting_.push_back(member);
  if (arrival_ == Arrival::kByHash && waiting_.size() > kSetMaxIntsetEntries) HashWaiting();
}

void SetBuilder::HashWaiting() {
  const auto hash_of = [&](size_t i) { return SetValue::Members::HashOf(waiting_[i]); };
  const auto before = [&](size_t a, size_t b) { return waiting_[a] < waiting_[b]; };
  for (const Keyed& one : OrderByKey(waiting_.size(), hash_of, before))
    hashed_.Add(waiting_[one.number]);
  set_.shape_ = SetValue::Shape::kHashtable;
}

void SetBuilder::Finish() {
  if (set_.shape_ == SetValue::Shape::kIntset && !OrderAsAdded(waiting_)) {
    set_.shape_ = SetValue::Shape::kListpack;
    const auto is_long = [](std::string_view one) {
      return one.size() > kSetMaxListpackValueBytes;
    };
    if (waiting_.size() > kSetMaxListpackEntries || std::ranges::any_of(waiting_, is_long))
      HashWaiting();
  }
  if (set_.shape_ == SetValue::Shape::kHashtable) {
    set_.members_ = {hashed_.Finish(), true};
    return;
  }
  PackedTree::Builder small(set_.heap(), PackedTree::kSequence);
  for (const std::string_view member : waiting_) small.Add(member);
  set_.members_ = {small.Finish(), false};
}

}  // namespace kvorum::store
