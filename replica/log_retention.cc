// SPDX-License-Identifier: Apache-2.0
#include "replica/log_retention.h"

#include <utility>

#include "replica/limits.h"

namespace kvorum::replica {

// An entry stays for the turn in which it is committed, since that turn mostly applies it. A
// leader's unapplied entries stay too: their clients wait, which bounds them.
void LogRetention::Evict() {
  const raft::Core& core = member_.core;
  const Index committed = std::exchange(seen_commit_, core.commit());
  EvictUpTo(core.IsLeader() && !core.replays() ? core.applied() : committed);
}

// A huge entry stays until it is applied, and for a while after that, for followers and RAFT LOG.
bool LogRetention::Lingers(Index index, size_t size) {
  if (index > member_.core.applied()) return true;
  if (size <= member_.options.log.memory_bytes / 2) return false;
  if (std::exchange(lingering_, index) != index) lingers_until_ = member_.now.boot_us + kQuietUs;
  return member_.now.boot_us < lingers_until_;
}

void LogRetention::EvictUpTo(Index most) {
  const raft::Log& log = member_.core.log();
  most = std::min(most, log.durable_index());
  size_t bytes = log.bytes();
  Index up_to = log.evicted_index();
  for (; up_to < most; ++up_to) {
    const uint64_t entries = log.last_index() - up_to;
    const uint64_t memory = bytes + kEntryOverheadBytes * entries;
    const bool retained =
        up_to >= disk_base_ || (memory <= limits_.keep_bytes && entries <= limits_.keep_entries);
    if (retained && memory <= member_.options.log.memory_bytes) break;
    const size_t size = log.At(up_to + 1).payload.size();
    bytes -= size;
    const bool alone_too_much = retained && memory - size <= member_.options.log.memory_bytes;
    if (alone_too_much && Lingers(up_to + 1, size)) break;
  }
  member_.core.Evict(up_to);
  member_.core.Compact(std::min(disk_base_, up_to));
}

Index LogRetention::RetainedFrom() const {
  const disk::StoredLog& stored = member_.seams.disk.stored();
  const Index last = member_.core.log().last_index();
  Index from = stored.Back(last, limits_.keep_bytes);
  if (stored.Size(from, last).disk > limits_.keep_bytes) ++from;
  return std::max(from, last - std::min(last.value(), limits_.keep_entries));
}

// Without this, a member that receives a snapshot under load would need another one, and so on.
Index LogRetention::NeededFrom() const {
  const raft::Core& core = member_.core;
  Index from = Index::Max();
  const auto keep_after = [&](Index index, uint64_t most) {
    const uint64_t bytes = member_.seams.disk.stored().Size(index, core.log().last_index()).disk;
    if (index >= core.log().base_index() && bytes < most) from = std::min(from, index);
  };
  // The archive compares its last entry before it continues.
  if (archived_ < core.snapshot().index)
    keep_after(std::max({archived_, snapshot_before_ + 1, disk_base() + 1}) - 1,
               limits_.catch_up_bytes);
  if (!core.IsLeader()) return from;
  for (const NodeId id : core.configuration().Members()) {
    const raft::Progress* const peer = core.ProgressOf(id);
    if (peer == nullptr || member_.now.boot_us - peer->last_heard() > kCatchUpSilenceUs) continue;
    const uint64_t most = member_.Hears(*peer) ? limits_.catch_up_bytes : limits_.silent_bytes;
    keep_after(peer->ContinuesAfter(), most);
  }
  return from;
}

void LogRetention::Compact(Index damaged) {
  LimitSpares();
  const raft::SnapshotMeta& snapshot = member_.core.snapshot();
  const bool is_new = snapshot.index != seen_snapshot_;
  if (is_new) {
    snapshot_before_ = std::exchange(seen_snapshot_, snapshot.index);
    follows_snapshot_ = true;
  }
  if (disk_base() >= snapshot.index) return;
  const Index goal = std::min(RetainedFrom(), snapshot.index);
  const bool repairs = damaged > disk_base() && damaged <= snapshot.index;
  const Index base = repairs ? damaged : std::min(goal, NeededFrom());
  const bool completes =
      base == snapshot.index || (base == goal && std::exchange(follows_snapshot_, false));
  if (base <= disk_base()) return;
  // A compaction costs a sync, so between snapshots the log's start moves by whole segments.
  const disk::StoredLog& stored = member_.seams.disk.stored();
  if (!repairs && !is_new && !completes &&
      stored.Size(disk_base(), base).disk < stored.segment_bytes())
    return;
  member_.seams.disk.Compact({base, member_.core.log().TermAt(base), snapshot.configuration});
  disk_base_ = base;
  EvictUpTo(base);
}

void LogRetention::LimitSpares() {
  const auto [low, high] = std::minmax(file_limit_, limits_.file_bytes);
  if (high - low <= low / 16) return;
  file_limit_ = limits_.file_bytes;
  member_.seams.disk.LimitSpares(file_limit_);
}

}  // namespace kvorum::replica
