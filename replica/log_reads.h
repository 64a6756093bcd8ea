// SPDX-License-Identifier: Apache-2.0
//
// Reads evicted entries from the disk: for followers that lag, and for this member's own state
// machine after a start, after a snapshot was loaded, or when entries arrive faster than it
// applies.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "replica/context.h"

namespace kvorum::replica {

class LogReads {
 public:
  explicit LogReads(const Context& member) : member_(member) {}

  // A new learner of a shard without a snapshot gets its copy of the data from the log. That keeps
  // to the snapshot rate. Later entries do not, or the learner might never catch up.
  void Fetch(const raft::Fetch& fetch);
  // Call it once a turn, and at NextCopyAt.
  void StartCopy();
  [[nodiscard]] Micros NextCopyAt() const;
  // The log cannot be read up to here, so followers need a snapshot that covers it. 0: it can.
  [[nodiscard]] Index damaged() const { return damaged_; }

  // The committed entry after the machine's state. Null: it is not read yet.
  [[nodiscard]] const raft::Entry* NextToApply() const;
  // Once a turn, after applying. Invalidates the result of NextToApply.
  void ReadAhead();

 private:
  using Entries = std::vector<raft::Entry>;

  // `done` gets no entries after an error. `give_up` is called too if the error will not pass.
  void Read(NodeId reader, Index first, Index last, std::function<void(Entries)> done,
            std::function<void(const Status&)> give_up);
  void StartFetch(const raft::Fetch& fetch);
  void ReportDamage(Index index, const Status& status);

  Context member_;
  std::map<NodeId, int> errors_;  // in a row, by the member that the entries are for
  Index damaged_;
  std::map<NodeId, Index> copy_ends_;  // by learner: the last index when its copy began
  std::deque<raft::Fetch> copies_;     // they wait for the rate
  Micros copied_at_ = 0;               // of the last one
  uint64_t copied_bytes_ = 0;
  std::deque<raft::Entry> ahead_;  // consecutive
  size_t ahead_bytes_ = 0;
  bool reads_ahead_ = false;
  Micros retry_at_ = 0;
};

}  // namespace kvorum::replica
