// SPDX-License-Identifier: Apache-2.0
#include "server/tool/clean_break.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "store/keyspace/timeline.h"

namespace kvorum::server {
namespace {

using raft::Rejoining;
using store::SnapshotKind;

// A part of a copy must not pass for the data.
store::ImportState WithoutSource(const store::ImportState& import) {
  store::ImportState ended{.run = import.run, .files_done = import.files_done};
  if (import.hides_data()) {
    ended.stage = store::ImportState::Stage::kFailed;
    ended.trouble = "the backup was taken during an unfinished import";
  }
  return ended;
}

Rejoining FirstStage(const RestoreSource& source, const RestoreTarget& target, bool sharded) {
  if (!target.names_cluster) return Rejoining::kNo;
  if (target.cluster_id != source.cluster_id) return sharded ? Rejoining::kAsCopy : Rejoining::kNo;
  if (sharded) return Rejoining::kAsks;
  // A lost shard comes back under new ids. A repeated restore of a whole cluster does not wait.
  return std::ranges::min(target.members) > source.highest_node ? Rejoining::kUnsure
                                                                : Rejoining::kNo;
}

disk::Seeds SeedsIn(const store::GroupState& group, uint64_t cluster_id) {
  disk::Seeds seeds{.cluster_id = cluster_id};
  for (const auto& [branch, record] : group.others) {
    if (!record.retired) seeds.addresses.insert(record.members.begin(), record.members.end());
  }
  if (group.child) seeds.addresses.insert(group.child->members.begin(), group.child->members.end());
  return seeds;
}

std::string NewHead(SnapshotHead head, const raft::Group& group, const RestoreSource& source,
                    const RestoreTarget& target) {
  std::string bytes;
  if (group.Waits()) head.header.level = std::max(head.header.level, store::kRejoinLevel);
  // The shards of a new layout begin alike, as those of a new cluster do.
  if (target.place) head.Extract(SnapshotKind::kSharedChanges);
  head.AppendTo(bytes);
  if (group.epoch != 0) {
    store::GroupState alone{
        .own = {group.branch, group.epoch,
                store::GroupRecord::VersionOf(group.generation, source.index), group.slots},
        .sweep = head.group.sweep};
    for (const NodeId id : target.members) alone.own.members[id] = "";
    store::AppendSnapshotState(bytes, SnapshotKind::kGroup, alone);
  }
  // Jobs end. But the source of a complete copy may have given its slots to this shard.
  if (const auto& arrival = head.migration.arrival; arrival && arrival->IsReady() &&
                                                    group.rejoining == Rejoining::kAsks &&
                                                    group.branch == head.group.own.branch) {
    store::AppendSnapshotState(bytes, SnapshotKind::kMigration,
                               store::MigrationState{.arrival = arrival});
  }
  if (head.import.run != 0)
    store::AppendSnapshotState(bytes, SnapshotKind::kImport, WithoutSource(head.import));
  if (target.cluster_id == source.cluster_id && head.header.level >= store::kTimelineLevel)
    store::AppendSnapshotState(bytes, SnapshotKind::kTimeline, store::Timeline{.restored = true});
  return bytes;
}

// With epoch 0, the shard claims nothing until the others have told it its slots.
Status TakeOldPlace(const store::GroupState& old, const RestoreSource& source,
                    const RestoreTarget& target, disk::MadeState& made) {
  const bool other_shard = target.branch && *target.branch != old.own.branch;
  if ((other_shard || target.slots) && target.cluster_id != source.cluster_id) {
    return {StatusCode::kInvalid,
            std::string(target.slots ? "--slots with --shard replaces a lost shard"
                                     : "the source is of another shard than --shard") +
                ". That needs the --cluster-id of the source, whose other shards know the slots"};
  }
  if (other_shard && !target.slots && old.others.contains(*target.branch) &&
      !old.others.at(*target.branch).slots.empty()) {
    return {StatusCode::kInvalid,
            "the source is of another shard than --shard, and has none of its keys"};
  }
  made.group = {.branch = target.branch.value_or(old.own.branch),
                .epoch = other_shard || target.slots ? 0 : old.own.epoch,
                .slots = target.slots.value_or(old.own.slots),
                .rejoining = FirstStage(source, target, old.IsSharded() || target.branch)};
  if (made.group.Waits()) {
    made.group.generation = other_shard ? 0 : old.own.generation();
    made.seeds = SeedsIn(old, source.cluster_id);
    if (other_shard) made.seeds.addresses.insert(old.own.members.begin(), old.own.members.end());
  }
  return Status::Ok();
}

}  // namespace

bool KnowsOutside(disk::Files& files, const std::string& path) {
  const Result<RestoreSource> source = SourceOfBackup(files, path);
  if (!source.ok()) return true;
  FrameReader reader(source.value());
  const Result<SnapshotHead> head = SnapshotHead::Read(reader);
  return !head.ok() || head.value().group.InUse() || head.value().import.active();
}

Result<disk::MadeState> MakeCleanBreak(const RestoreSource& source, const RestoreTarget& target) {
  FrameReader reader(source);
  Result<SnapshotHead> head = SnapshotHead::Read(reader);
  if (!head.ok()) return head.status();
  disk::MadeState made{.index = source.index};
  if (target.place) {
    made.group = target.place->group;
    made.seeds = target.place->seeds;
  } else if (Status status = TakeOldPlace(head.value().group, source, target, made); !status.ok()) {
    return status;
  }
  made.next = [first = NewHead(std::move(head).value(), made.group, source, target),
               reader = std::move(reader)](std::string& out) mutable {
    out += std::exchange(first, {});
    return reader.AppendRest(out);
  };
  return made;
}

}  // namespace kvorum::server
