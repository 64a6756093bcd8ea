// SPDX-License-Identifier: Apache-2.0
#include "server/tool/clean_break.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "disk/snapshot_store.h"
#include "store/keyspace/group_state.h"
#include "store/keyspace/import_state.h"
#include "store/keyspace/migration_state.h"
#include "store/keyspace/snapshot_format.h"
#include "store/keyspace/timeline.h"

namespace kvorum::server {
namespace {

using raft::Rejoining;
using store::SnapshotKind;

// The frames before the first key.
struct SnapshotHead {
  store::SnapshotHeader header;
  store::GroupState group;
  store::ImportState import;
  store::MigrationState migration;
  std::string kept;  // other frames
  std::string rest;  // bytes that were read beyond the head
  bool has_more = true;

  Status Take(SnapshotKind kind, std::string_view body) {
    bool valid = true;
    if (kind == SnapshotKind::kHeader) {
      if (Status demand = store::DemandOf(body, store::kFeatureLevel); !demand.ok()) return demand;
      valid = store::ReadSnapshotHeader(body, header);
    } else if (kind == SnapshotKind::kGroup) {
      valid = group.Load(body);
    } else if (kind == SnapshotKind::kImport) {
      valid = import.Load(body);
    } else if (kind == SnapshotKind::kMigration) {
      valid = migration.Load(body);
    } else if (kind != SnapshotKind::kReplication && kind != SnapshotKind::kTimeline) {
      PutU8(kept, static_cast<uint8_t>(kind));
      PutString(kept, body);
    }
    return valid ? Status::Ok() : Status(StatusCode::kCorrupt, "the snapshot is malformed");
  }
};

Result<SnapshotHead> ReadSnapshotHead(const RestoreSource& source) {
  SnapshotHead head;
  for (;;) {
    Reader in(head.rest);
    const auto kind = static_cast<SnapshotKind>(in.U8());
    if (in.ok() && (kind == SnapshotKind::kRecord || kind == SnapshotKind::kEnd)) return head;
    const std::string_view body = in.String();
    if (in.ok()) {
      if (Status status = head.Take(kind, body); !status.ok()) return status;
      head.rest.erase(0, head.rest.size() - in.remaining());
      continue;
    }
    if (!head.has_more) return Status(StatusCode::kCorrupt, "the snapshot ends early");
    std::string bytes;
    const Result<bool> more = source.next(bytes);
    if (!more.ok()) return more.status();
    head.rest += bytes;
    head.has_more = more.value();
  }
}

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
  store::AppendSnapshotHeader(bytes, head.header);
  bytes += head.kept;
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
  return bytes + head.rest;
}

}  // namespace

Result<RestoreSource> SourceOfBackup(disk::Files& files, const std::string& path) {
  auto opened = disk::SnapshotReader::OpenFile(files, path);
  if (!opened.ok()) return opened.status();
  const std::shared_ptr<disk::SnapshotReader> file = std::move(opened).value();
  NodeId highest = file->meta().configuration.removed_up_to;
  for (const NodeId id : file->meta().configuration.Members()) highest = std::max(highest, id);
  return RestoreSource{file->cluster_id(), file->meta().index, highest, [file](std::string& out) {
                         std::string chunk;
                         Result<bool> more = file->Next(chunk);
                         if (more.ok() && more.value()) out += chunk;
                         return more;
                       }};
}

bool KnowsOutside(disk::Files& files, const std::string& path) {
  const Result<RestoreSource> source = SourceOfBackup(files, path);
  const Result<SnapshotHead> head =
      source.ok() ? ReadSnapshotHead(source.value()) : source.status();
  return !head.ok() || head.value().group.InUse() || head.value().import.active();
}

Result<disk::MadeState> MakeCleanBreak(RestoreSource source, const RestoreTarget& target) {
  Result<SnapshotHead> head = ReadSnapshotHead(source);
  if (!head.ok()) return head.status();
  const store::GroupState& old = head.value().group;
  const bool other_shard = target.branch && *target.branch != old.own.branch;
  if (other_shard && target.cluster_id != source.cluster_id) {
    return Status(StatusCode::kInvalid,
                  "the source is of another shard than --shard. That needs the --cluster-id of the "
                  "source, whose other shards know the slots");
  }
  if (other_shard && old.others.contains(*target.branch) &&
      !old.others.at(*target.branch).slots.empty()) {
    return Status(StatusCode::kInvalid,
                  "the source is of another shard than --shard, and has none of its keys");
  }
  disk::MadeState made{.index = source.index};
  made.group = {.branch = target.branch.value_or(old.own.branch),
                .epoch = other_shard ? 0 : old.own.epoch,
                .slots = old.own.slots,
                .rejoining = FirstStage(source, target, old.IsSharded() || target.branch)};
  if (made.group.Waits()) {
    made.group.generation = other_shard ? 0 : old.own.generation();
    made.seeds = SeedsIn(old, source.cluster_id);
    if (other_shard) made.seeds.addresses.insert(old.own.members.begin(), old.own.members.end());
  }
  const bool has_more = head.value().has_more;
  made.next = [first = NewHead(std::move(head).value(), made.group, source, target), has_more,
               next = std::move(source.next)](std::string& out) mutable -> Result<bool> {
    if (first.empty()) return next(out);
    out += std::exchange(first, {});
    return has_more;
  };
  return made;
}

}  // namespace kvorum::server
