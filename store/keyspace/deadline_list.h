// SPDX-License-Identifier: Apache-2.0
//
// Records in the order of (deadline, key), sorted only where somebody reads that order
// (docs/decisions/0052-ttl-index.md).
//
//   directory   bound (100) ------.          (250) --.             (250, "k") --.
//   leaves      [ 100 .. 250, unsorted ] <-> [ 250 250 250 ] <-> [ 250 .. 300 ]
//
// A leaf has up to 64 records, none of them before its bound. A record knows its leaf and its place
// there, so it leaves by the clearing of a bit. A bound without a key is *loose*: earlier leaves
// may have later keys with that same deadline. So new records with one deadline are only appended.
// A run of loose bounds gets its keys when it is read, or when it becomes too long to sort at once.
#pragma once

#include <absl/container/btree_map.h>

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/prefetch.h"
#include "base/time.h"
#include "store/keyspace/record.h"
#include "store/tree/compaction_budget.h"

namespace kvorum::store {

class DeadlineList;

// A place in the order.
using DeadlineKey = std::pair<UnixMs, std::string_view>;
inline DeadlineKey DeadlineKeyOf(const Record& record) {
  return {*record.deadline(), record.key()};
}

struct alignas(64) DeadlineLeaf {
  static constexpr uint32_t kRecords = 64;

  uint64_t used = 0;  // a bit for each of `records`
  Record** records = nullptr;
  DeadlineList* list = nullptr;
  DeadlineLeaf* previous = nullptr;
  DeadlineLeaf* next = nullptr;
  UnixMs at = 0;
  std::unique_ptr<std::string> key;  // null: the bound is loose
  uint32_t number = 0;
  uint32_t run = 0;  // about so many leaves up to this one have its loose bound

  [[nodiscard]] DeadlineKey bound() const { return {at, key ? *key : std::string_view()}; }
};

// The leaves of all lists of a keyspace. Record::index_place names a leaf and a place in it.
class DeadlineLeaves {
 public:
  [[nodiscard]] DeadlineLeaf& Of(const Record& record) const {
    const uint32_t number = record.index_place() / DeadlineLeaf::kRecords;
    return (*chunks_[number / kChunkLeaves])[number % kChunkLeaves];
  }
  DeadlineLeaf& Take();
  void GiveBack(DeadlineLeaf& leaf);
  // Moves the leaves from number `next` on out of draining slabs. True: that was the last one.
  bool Compact(RecordHeap& heap, size_t& next, CompactionBudget& budget);

 private:
  static constexpr uint32_t kChunkLeaves = 64;

  std::vector<std::unique_ptr<std::array<DeadlineLeaf, kChunkLeaves>>> chunks_;
  DeadlineLeaf* unused_ = nullptr;  // linked by `next`
  size_t in_use_ = 0;
};

class DeadlineList {
 public:
  // So many leaves are sorted at once, at most.
  static constexpr uint32_t kMostLooseLeaves = 128;

  DeadlineList(RecordHeap& heap, DeadlineLeaves& leaves) : heap_(heap), leaves_(leaves) {}
  DeadlineList(const DeadlineList&) = delete;
  DeadlineList& operator=(const DeadlineList&) = delete;
  ~DeadlineList();

  [[nodiscard]] bool empty() const { return first_ == nullptr; }
  [[nodiscard]] size_t size() const { return size_; }

  void Insert(Record* record);
  // `leaf` is the record's.
  void Erase(DeadlineLeaf& leaf, const Record& record);
  // Removes the first leaf without reading a record, and calls take(record) for each of them.
  template <class Take>
  void TakeFirstLeaf(Take take) {
    DeadlineLeaf& leaf = *first_;
    for (uint64_t used = leaf.used; used != 0; used &= used - 1, --size_)
      take(leaf.records[std::countr_zero(used)]);
    earliest_.reset();
    Remove(leaf);
  }

  // The list must not be empty for these two.
  [[nodiscard]] UnixMs Earliest();
  [[nodiscard]] Record* Front();
  // The first record from `position` on, and the one after the last result. Null: there is none.
  // The list must not change between them.
  [[nodiscard]] Record* Seek(DeadlineKey position);
  [[nodiscard]] Record* Next();

  // Empty if all is right. Reads every record.
  [[nodiscard]] std::string_view BrokenInvariant() const;

 private:
  using Leaf = DeadlineLeaf;
  using Places = std::array<uint8_t, Leaf::kRecords>;

  Leaf& LeafFor(DeadlineKey position);
  Leaf& AddAfter(Leaf* previous, UnixMs at, std::string_view key);
  void Remove(Leaf& leaf);
  void List(Leaf& leaf);
  void Unlist(Leaf& leaf);
  void SetBound(Leaf& leaf, UnixMs at, std::unique_ptr<std::string> key);
  void Put(Leaf& leaf, Record* record);
  void MakeRoom(Leaf& leaf, DeadlineKey position);
  void Split(Leaf& leaf);
  void MergeIfSparse(Leaf& leaf);
  void Tighten(Leaf& loose);
  void Sort(Leaf& leaf);
  Record* Current();

  RecordHeap& heap_;
  DeadlineLeaves& leaves_;
  // The last leaf of each bound.
  absl::btree_map<DeadlineKey, Leaf*> directory_;
  Leaf* first_ = nullptr;
  Leaf* hot_ = nullptr;  // it has got the last new record
  size_t size_ = 0;
  std::optional<UnixMs> earliest_;  // nothing: not known

  // The places of one leaf in their order. Some may have become unused since.
  Leaf* sorted_ = nullptr;
  Places order_{};
  size_t order_size_ = 0;
  size_t cursor_ = 0;
  bool cursor_is_front_ = false;  // no used place is before it
};

}  // namespace kvorum::store
