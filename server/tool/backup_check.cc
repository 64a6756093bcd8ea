// SPDX-License-Identifier: Apache-2.0
#include "server/tool/backup_check.h"

#include "disk/posix_files.h"
#include "disk/snapshot_store.h"
#include "store/keyspace/slot.h"
#include "store/keyspace/snapshot_reader.h"

namespace kvorum::server {

Result<CheckedBackup> CheckBackup(const std::string& path) {
  disk::PosixFiles files("");
  const auto opened = disk::SnapshotReader::OpenFile(files, path);
  if (!opened.ok()) return opened.status();
  disk::SnapshotReader& file = *opened.value();
  CheckedBackup backup{file.cluster_id(), file.meta()};

  store::ChangeFeed feed;
  store::SnapshotReader records(store::KeyHash(backup.cluster_id), feed, store::kMaxStringBytes,
                                store::kFeatureLevel);
  // Just after a split, a snapshot still has keys of the other shard.
  records.Divert([&](uint8_t /*database*/, const store::Record& record) {
    if (records.group().own.slots.Has(store::SlotOf(record.key()))) ++backup.keys;
  });
  for (std::string chunk;;) {
    const Result<bool> more = file.Next(chunk);
    if (!more.ok()) return more.status();
    if (!more.value()) break;
    if (Status status = records.Chunk(chunk); !status.ok()) return status;
  }
  const auto state = records.Finish();
  if (!state.ok()) return state.status();
  backup.slots = state.value()->group().own.slots;
  backup.has_unfinished_import = state.value()->import().hides_data();
  return backup;
}

}  // namespace kvorum::server
