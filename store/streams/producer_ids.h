// SPDX-License-Identifier: Apache-2.0
//
// The idempotent ids that producers have lately given to XADD, with the entries that they made. A
// stream has one such table. It is unused until the first id or XCFGSET, and then is part of the
// stream's state.
//
// An id expires `duration_s` after the time in its entry's id. Writes remove a few expired ids
// each.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "store/streams/stream_id.h"
#include "store/tree/packed_tree.h"

namespace kvorum::store {

class ProducerIds {
 public:
  struct Limits {
    uint32_t duration_s = 0;
    uint32_t per_producer = 0;

    friend bool operator==(const Limits&, const Limits&) = default;
  };
  static constexpr Limits kMostLimits{86'400, 10'000};
  struct Item {
    StreamId entry;
    std::string_view producer;
    std::string_view id;
  };
  struct Counts {
    uint64_t added = 0;
    uint64_t duplicates = 0;
  };

  [[nodiscard]] bool in_use() const { return limits_.duration_s != 0; }
  [[nodiscard]] Limits limits() const { return limits_; }
  // Other limits forget all ids.
  void SetLimits(RecordHeap& heap, Limits limits);

  [[nodiscard]] std::optional<StreamId> Find(std::string_view producer, std::string_view id,
                                             UnixMs now) const;
  // The table must be in use. Replaces an item with the same names. A producer with too many ids
  // loses its oldest one.
  void Add(RecordHeap& heap, const Item& item);
  // Returns how many were removed.
  size_t RemoveSomeExpired(RecordHeap& heap, UnixMs now);
  [[nodiscard]] size_t CountUnexpired(UnixMs now) const;
  // Includes producers whose ids have expired and are not removed yet.
  [[nodiscard]] uint64_t producers() const { return producers_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }
  [[nodiscard]] Counts& counts() { return counts_; }

  // As in Collection. Load takes one element of a part.
  [[nodiscard]] size_t MemoryBytes() const;
  [[nodiscard]] size_t DataBytes() const { return trees_.size() * trees_[kByAge].DataBytes(); }
  [[nodiscard]] uint64_t Fingerprint() const;
  uint64_t Save(uint64_t from, size_t budget, std::string& out) const;
  bool Load(RecordHeap& heap, std::string_view element);
  [[nodiscard]] ProducerIds Share(RecordHeap& heap);
  // Forgets all ids.
  void Free(RecordHeap& heap);
  [[nodiscard]] std::array<PackedTree, 3>& trees_to_compact() { return trees_; }

 private:
  // Each tree has all items, in an order of its own.
  enum Order : uint8_t { kByAge, kByName, kByProducer };

  [[nodiscard]] PackedTree::Cursor Seek(Order order, const Item& item) const;
  [[nodiscard]] std::optional<StreamId> FindEvenExpired(const Item& named) const;
  [[nodiscard]] size_t CountOf(std::string_view producer) const;
  [[nodiscard]] uint64_t FirstUnexpiredMs(UnixMs now) const;
  [[nodiscard]] std::string Header() const;
  void Insert(RecordHeap& heap, const Item& item);
  void Remove(RecordHeap& heap, const Item& item);

  std::array<PackedTree, 3> trees_;
  Limits limits_;
  Counts counts_;
  uint64_t producers_ = 0;
};

}  // namespace kvorum::store
