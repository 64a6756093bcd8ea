// SPDX-License-Identifier: Apache-2.0
#include "server/tool/saved_cluster.h"

#include <algorithm>

#include "disk/posix_files.h"
#include "disk/snapshot_store.h"
#include "server/archive/archive_files.h"
#include "server/tool/archived_cluster.h"
#include "server/tool/manifest.h"

namespace kvorum::server {
namespace {

Result<SavedCluster> ReadBackup(const std::vector<std::string>& paths) {
  disk::PosixFiles files("");
  SavedCluster saved;
  for (const std::string& path : paths) {
    const auto file = disk::SnapshotReader::OpenFile(files, path);
    if (!file.ok()) return file.status();
    const raft::SnapshotMeta& meta = file.value()->meta();
    saved.shards.push_back({path, meta.configuration});
    for (const uint64_t number :
         {file.value()->cluster_id(), meta.index.value(), meta.term.value()})
      saved.fingerprint += disk::Hex16(number);
  }
  return saved;
}

Result<SavedCluster> ReadArchivedCluster(const std::string& dir, const ToolArguments& arguments) {
  const auto shards = FindArchivedShards(dir, arguments);
  if (!shards.ok()) return shards.status();
  SavedCluster saved{{}, arguments.Option("--index") + " " + arguments.Option("--skip")};
  for (const ArchivedShard& shard : shards.value()) {
    saved.shards.push_back({dir, shard.members, shard.history});
    saved.fingerprint += shard.history + disk::Hex16(shard.last.value());
  }
  return saved;
}

}  // namespace

SlotSet SavedCluster::Lacking(SlotSet slots) const {
  for (const SavedShard& shard : shards) slots = slots.Minus(shard.members.group.slots);
  return slots;
}

Result<std::optional<SavedCluster>> ReadSavedCluster(const ToolArguments& arguments) {
  const auto paths = SourcesIn(arguments.words[0]);
  if (!paths.ok()) return paths.status();
  const std::string& first = paths.value().front();
  disk::PosixFiles files("");
  const auto histories = ListArchive(files, first);
  if (histories.ok() && histories.value().empty()) return {std::nullopt};
  Result<SavedCluster> read =
      histories.ok() ? ReadArchivedCluster(first, arguments) : ReadBackup(paths.value());
  if (!read.ok()) return read.status();
  std::ranges::sort(read.value().shards, {}, [](const SavedShard& shard) {
    const SlotSet& slots = shard.members.group.slots;
    return slots.empty() ? 0 : slots.ranges.front().first;
  });
  return std::optional(std::move(read).value());
}

}  // namespace kvorum::server
