// SPDX-License-Identifier: Apache-2.0
//
// The keys of a database that have a TTL. It takes over another index in constant time: it keeps
// both lists, and merges them in slices. So the pause at the end of a slot migration does not grow
// with the number of TTLs.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "store/keyspace/deadline_list.h"

namespace kvorum::store {

// Reading it sorts a part of it, which no caller can tell.
class DeadlineIndex {
 public:
  DeadlineIndex(RecordHeap& heap, DeadlineLeaves& leaves) : heap_(heap), leaves_(leaves) {
    lists_.push_back(NewList());
  }

  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] size_t size() const { return size_; }
  // It must not be empty for these two.
  [[nodiscard]] UnixMs Earliest() const;
  [[nodiscard]] Record& Front() const;
  // Visits the records from `first` on in order, until visit(record) is false. Returns the next
  // record, or null.
  template <class Visit>
  const Record* VisitFrom(DeadlineKey first, Visit visit) const {
    absl::InlinedVector<const Record*, 2> heads;
    for (const auto& list : lists_) heads.push_back(list->Seek(first));
    for (bool more = true;;) {
      const auto least = std::ranges::min_element(heads, [](const Record* a, const Record* b) {
        return a != nullptr && (b == nullptr || DeadlineKeyOf(*a) < DeadlineKeyOf(*b));
      });
      if (*least == nullptr || !more) return *least;
      more = visit(*least);
      *least = lists_[static_cast<size_t>(least - heads.begin())]->Next();
    }
  }

  void Insert(Record* record) {
    lists_.front()->Insert(record);
    ++size_;
  }
  void Erase(const Record& record) {
    DeadlineLeaf& leaf = leaves_.Of(record);
    leaf.list->Erase(leaf, record);
    --size_;
  }
  // The record replaces one with the same key, deadline and Record::index_place.
  void Replace(Record* record) {
    leaves_.Of(*record).records[record->index_place() % DeadlineLeaf::kRecords] = record;
  }
  // Asks the processor to fetch what Erase will change.
  void Prefetch(const Record& record) const { PrefetchLine(&leaves_.Of(record)); }

  // Both must have the same heap and leaves.
  void Absorb(DeadlineIndex& other);
  // Moves about so many records. True: more is left.
  bool MergeSome(size_t budget);
  // Forgets about so many records without reading them, and returns how many.
  size_t ForgetSome(size_t budget);

  // Empty if all is right. Reads every record.
  [[nodiscard]] std::string_view BrokenInvariant() const;

 private:
  [[nodiscard]] std::unique_ptr<DeadlineList> NewList() const {
    return std::make_unique<DeadlineList>(heap_, leaves_);
  }

  RecordHeap& heap_;
  DeadlineLeaves& leaves_;
  std::vector<std::unique_ptr<DeadlineList>> lists_;  // new records go to the first
  size_t size_ = 0;
};

}  // namespace kvorum::store
