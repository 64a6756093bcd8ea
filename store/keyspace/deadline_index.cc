// SPDX-License-Identifier: Apache-2.0
#include "store/keyspace/deadline_index.h"

#include <limits>

namespace kvorum::store {

UnixMs DeadlineIndex::Earliest() const {
  UnixMs earliest = std::numeric_limits<UnixMs>::max();
  for (const auto& list : lists_) {
    if (!list->empty()) earliest = std::min(earliest, list->Earliest());
  }
  return earliest;
}

Record& DeadlineIndex::Front() const {
  Record* front = nullptr;
  for (const auto& list : lists_) {
    if (list->empty()) continue;
    Record* const first = list->Front();
    if (front == nullptr || DeadlineKeyOf(*first) < DeadlineKeyOf(*front)) front = first;
  }
  return *front;
}

void DeadlineIndex::Absorb(DeadlineIndex& other) {
  if (other.lists_.front()->size() > lists_.front()->size())
    other.lists_.front().swap(lists_.front());
  for (auto& list : std::exchange(other.lists_, {})) {
    if (!list->empty()) lists_.push_back(std::move(list));
  }
  size_ += std::exchange(other.size_, 0);
  other.lists_.push_back(NewList());
}

bool DeadlineIndex::MergeSome(size_t budget) {
  for (size_t moved = 0; lists_.size() > 1;) {
    if (lists_.back()->empty()) {
      lists_.pop_back();
      continue;
    }
    if (moved >= budget) return true;
    // In the order of their deadlines, they fill the new leaves.
    absl::InlinedVector<std::pair<UnixMs, Record*>, DeadlineLeaf::kRecords> records;
    lists_.back()->TakeFirstLeaf(
        [&records](Record* record) { records.emplace_back(*record->deadline(), record); });
    std::ranges::sort(records, {}, [](const auto& one) { return one.first; });
    for (const auto& [at, record] : records) lists_.front()->Insert(record);
    moved += records.size();
  }
  return false;
}

size_t DeadlineIndex::ForgetSome(size_t budget) {
  const size_t before = size_;
  for (const auto& list : lists_) {
    while (!list->empty() && before - size_ < budget)
      list->TakeFirstLeaf([this](const Record*) { --size_; });
  }
  return before - size_;
}

std::string_view DeadlineIndex::BrokenInvariant() const {
  size_t size = 0;
  for (const auto& list : lists_) {
    if (const std::string_view broken = list->BrokenInvariant(); !broken.empty()) return broken;
    size += list->size();
  }
  return size == size_ ? "" : "the lists have another size";
}

}  // namespace kvorum::store
