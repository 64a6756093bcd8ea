// SPDX-License-Identifier: Apache-2.0
//
// Reads entries from the WAL's segments, also while another thread appends and compacts.
//
// Callers ask only for entries that are durable and will not be truncated, so the bytes of a read
// change only if its segment is recycled. Then the file's name is gone or the checksums fail,
// because they are chained from the segment's sequence number. A read never returns wrong entries.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/stats.h"
#include "base/status.h"
#include "disk/files.h"
#include "disk/limits.h"
#include "disk/log_index.h"
#include "raft/types.h"

namespace kvorum::disk {

// Any thread. No lock is held during a read.
class StoredLog {
 public:
  StoredLog(Files& files, std::string dir, GroupId group, uint64_t segment_bytes)
      : files_(files),
        dir_(std::move(dir)),
        group_(group),
        segment_bytes_(segment_bytes),
        index_(std::min(segment_bytes, kDefaultSegmentBytes) / kExtentsPerSegment) {}

  // The entries from `first` on: at least one, at most to `last`, from about `disk_bytes` of the
  // files. An error always concerns `first`. kCorrupt names file and offset.
  [[nodiscard]] Result<std::vector<raft::Entry>> Read(Index first, Index last,
                                                      uint64_t disk_bytes) const;
  // Streams [first, last], which may be empty, and stops at the first error.
  Status Visit(Index first, Index last,
               const std::function<Status(const raft::Entry&)>& visit) const;
  // Failed reads of entries that the log should have.
  [[nodiscard]] const Counter& errors() const { return errors_; }

  // See LogIndex.
  [[nodiscard]] LogSize Size(Index after, Index last) const;
  [[nodiscard]] Index Back(Index last, uint64_t bytes,
                           uint64_t LogSize::* measure = &LogSize::disk) const;
  [[nodiscard]] Index SegmentEnd(Index index) const;
  [[nodiscard]] uint64_t OldestSegment() const;
  [[nodiscard]] uint64_t segment_bytes() const { return segment_bytes_; }

  // For the writer.
  void Add(const Extent& record, uint64_t payload_bytes);
  void SetBase(Index base, bool reset);
  // This segment is being written with direct I/O, so it is read that way too. Read-ahead could
  // otherwise leave stale pages in the cache, where the next recovery would find them.
  void SetUncached(uint64_t segment);

 private:
  Status ReadExtent(const Extent& extent, bool uncached, Index first, Index last,
                    std::vector<raft::Entry>& out) const;

  Files& files_;
  std::string dir_;
  GroupId group_;
  uint64_t segment_bytes_;
  mutable std::mutex mutex_;  // guards the rest
  mutable Counter errors_;
  LogIndex index_;
  uint64_t uncached_ = 0;
};

}  // namespace kvorum::disk
