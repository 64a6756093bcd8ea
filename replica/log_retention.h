// SPDX-License-Identifier: Apache-2.0
//
// Which entries stay in memory, and which on the disk.
//
// The memory has the newest entries, whatever followers lack. The disk has all entries after the
// newest snapshot, and older ones within the limits (replica/log_limits.h). Every member keeps
// them, because any may lead next.
#pragma once

#include <algorithm>

#include "replica/context.h"
#include "replica/log_limits.h"

namespace kvorum::replica {

class LogRetention {
 public:
  LogRetention(const Context& member, const LogLimits& limits)
      : member_(member), limits_(limits), seen_snapshot_(member.core.snapshot().index) {}

  // The archive has the entries up to `index`. The disk keeps the others for it, back to the
  // snapshot before the newest.
  void SetArchived(Index index) { archived_ = index; }
  // Once a turn, before the core's output is taken.
  void Evict();
  // After the core's output was saved. `damaged`: see LogReads.
  void Compact(Index damaged);
  // The log on the disk begins after this index. Small entries take much more room there than in
  // memory, so the core's log may begin earlier.
  [[nodiscard]] Index disk_base() const {
    return std::max(disk_base_, member_.core.log().base_index());
  }

 private:
  [[nodiscard]] Index RetainedFrom() const;
  [[nodiscard]] Index NeededFrom() const;
  bool Lingers(Index index, size_t size);
  void EvictUpTo(Index most);
  void LimitSpares();

  Context member_;
  const LogLimits& limits_;
  Index disk_base_;
  Index archived_ = Index::Max();
  Index lingering_;
  Micros lingers_until_ = 0;
  Index seen_commit_;
  Index seen_snapshot_;
  Index snapshot_before_;
  bool follows_snapshot_ = true;  // no compaction has reached its goal since the last snapshot
  uint64_t file_limit_ = UINT64_MAX;
};

}  // namespace kvorum::replica
