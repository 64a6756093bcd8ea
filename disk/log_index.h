// SPDX-License-Identifier: Apache-2.0
//
// A sparse index of the WAL: where the live copy of each entry is, and how large a range of entries
// is. Segments also hold entries that were truncated later, or that recovery has copied.
//
// The index is built by the scan at a start and by each append, and is never stored.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/ids.h"

namespace kvorum::disk {

// Consecutive entries whose records follow each other in one segment.
struct Extent {
  Index first;
  Index last;
  uint64_t segment = 0;
  uint64_t offset = 0;  // of the first record
  uint64_t end = 0;     // of the last record, or of a truncated one after it
  uint32_t chain = 0;   // the checksum that the first record continues from
};

struct LogSize {
  uint64_t payload = 0;
  uint64_t disk = 0;  // with record headers and padding
};

// Sizes are interpolated within an extent.
class LogIndex {
 public:
  // Only an extent with a single entry is larger than `extent_bytes`.
  explicit LogIndex(uint64_t extent_bytes) : extent_bytes_(extent_bytes) {}

  // `record` has one entry. It replaces all entries from its index on.
  void Add(const Extent& record, uint64_t payload_bytes);
  // The log now starts after `base`. A reset also drops the entries after it.
  void SetBase(Index base, bool reset);

  [[nodiscard]] std::optional<Extent> Find(Index index) const;
  // UINT64_MAX if the log is empty.
  [[nodiscard]] uint64_t OldestSegment() const;
  // The last entry in the segment of `index`.
  [[nodiscard]] Index SegmentEnd(Index index) const;
  // Of the entries in (after, last] that the log has.
  [[nodiscard]] LogSize Size(Index after, Index last) const;
  // The highest index such that the entries after it, up to `last`, have at least `bytes` by that
  // measure. The base if the log is shorter.
  [[nodiscard]] Index Back(Index last, uint64_t bytes, uint64_t LogSize::* measure) const;

 private:
  struct Item : Extent {
    LogSize before;  // running totals
    LogSize after;
  };

  [[nodiscard]] LogSize TotalAt(Index index) const;

  uint64_t extent_bytes_;
  Index base_;
  std::deque<Item> items_;  // without gaps; the first may begin before the base
};

}  // namespace kvorum::disk
