// SPDX-License-Identifier: Apache-2.0
//
// Which entries a follower takes when its disk is short, and what it tells its leader about that.
//
// A full follower keeps as much space free as its own files take. Then it can receive any snapshot
// that it could keep, and returns by itself when the data has shrunk. It gives up that reserve only
// while the leader needs it for a majority, because such a leader refuses writes that add data.
// replica/shard_space.h is the other end.
#pragma once

#include <optional>

#include "replica/context.h"
#include "replica/disk_room.h"
#include "replica/log_cut.h"

namespace kvorum::replica {

class AppendGate {
 public:
  AppendGate(const Context& member, DiskRoom& disk, const LogCut& cut)
      : member_(member), disk_(disk), cut_(cut) {}

  // Whether this member takes only entries that need no further space.
  [[nodiscard]] bool IsClosed() const;
  // Whether others commit entries that this member refuses, so that it cannot serve reads.
  [[nodiscard]] bool FallsBehind() const { return disk_.has_offer() && IsClosed() && !IsNeeded(); }
  [[nodiscard]] bool Takes(const raft::Append& append);
  // Call it once for each snapshot that begins to arrive.
  [[nodiscard]] bool TakesSnapshot(uint64_t bytes);
  void Answer(NodeId from, const raft::SpaceQuery& query);

 private:
  [[nodiscard]] bool IsNeeded() const;
  [[nodiscard]] bool IsStuck() const;
  [[nodiscard]] bool HoldsBesideUnsaved(uint64_t bytes) const;

  Context member_;
  DiskRoom& disk_;
  const LogCut& cut_;
  Term asked_in_;
  Micros needed_until_ = 0;
  std::optional<Micros> stuck_since_;
};

// Whether the WAL's present files can take entries with so many bytes.
[[nodiscard]] bool FitsIntoLogFiles(const Context& member, uint64_t bytes);

}  // namespace kvorum::replica
