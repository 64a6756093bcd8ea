// SPDX-License-Identifier: Apache-2.0
//
// A leader's knowledge of the disks of its shard, and its actions on them
// (docs/decisions/0048-fit-to-lead.md).
//
// A commit needs a majority, so the shard has as much space as the fullest voter of the best
// majority. The leader asks each full member what it can still store. It tells those that a
// majority needs to use their reserve, and sends a snapshot to those that are stuck behind a log
// that does not fit. replica/append_gate.h is the other end.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "replica/context.h"
#include "replica/disk_room.h"
#include "replica/log_cut.h"
#include "replica/snapshot_streams.h"

namespace kvorum::replica {

// Which writes a disk, or a shard, can store.
enum class Space : uint8_t { kNone, kForDeletions, kForAll };

class ShardSpace {
 public:
  ShardSpace(const Context& member, const DiskRoom& disk, LogCut& cut, SnapshotStreams& streams)
      : member_(member), disk_(disk), cut_(cut), streams_(streams) {}

  void OnReport(NodeId from, const raft::SpaceReport& report);
  // Once a turn, before the core's output is taken.
  void Tend();

  // These three are as of the last turn. shard() is the space of the best majority, in which a
  // voter that has not told otherwise has space.
  [[nodiscard]] Space shard() const { return shard_; }
  // The same space, but only by what the voters have told. A transfer must not rest on a guess.
  [[nodiscard]] Space certain() const { return certain_; }
  // Whether shard() may fall with an answer that is due. Writes wait for that answer.
  [[nodiscard]] bool is_undecided() const { return is_undecided_; }

  [[nodiscard]] Space CertainOf(NodeId voter) const { return SpaceOf(voter, Doubt::kFears); }
  [[nodiscard]] bool MayPromote(NodeId learner) const;
  [[nodiscard]] std::vector<NodeId> FullVoters() const;

 private:
  // How to count what a voter has not told. kAwaits fears only what it will tell in a moment.
  enum class Doubt : uint8_t { kHopes, kAwaits, kFears };
  struct Asked {
    std::optional<raft::SpaceReport> report;
    bool is_needed = false;
    Micros ask_at = 0;
    Micros rescue_at = 0;
  };

  [[nodiscard]] bool IsFull(NodeId id) const;
  [[nodiscard]] Index LastIndexOf(NodeId follower) const;
  [[nodiscard]] bool HasAllCommitted(NodeId id) const;
  [[nodiscard]] Space SpaceOf(NodeId id, Doubt doubt) const;
  void Judge();
  [[nodiscard]] bool IsNeeded(NodeId id, const Asked& asked) const;
  void Ask(NodeId id, Asked& asked);
  void Rescue(NodeId id, Asked& asked);

  Context member_;
  const DiskRoom& disk_;
  LogCut& cut_;
  SnapshotStreams& streams_;
  Space shard_ = Space::kForAll;
  Space certain_ = Space::kForAll;
  bool is_undecided_ = false;
  std::map<NodeId, Asked> asked_;
  Term term_;               // in which they were asked
  Micros snapshot_at_ = 0;  // no snapshot is taken for a stuck member before then
};

}  // namespace kvorum::replica
