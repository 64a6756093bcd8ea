// SPDX-License-Identifier: Apache-2.0
//
// The state before a FLUSHALL or FLUSHDB, kept when the log is compacted: `undo/INDEX-KEYS` in the
// data directory is a small archive, with a hard link to a snapshot and the entries behind it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "disk/stored_log.h"
#include "server/archive/archive_files.h"

namespace kvorum::server {

struct UndoFolder {
  std::string path;
  Index last;
  uint64_t keys = 0;  // that were flushed
  UnixMs made_at = 0;
  uint64_t bytes = 0;
};

struct UndoOrder {
  History history;
  raft::SnapshotMeta base;  // index 0: the log begins with the first entry
  Index last;
  // The newest entries behind `base`, up to `last`. Older ones come from the log's files.
  std::vector<raft::Entry> entries;
  uint64_t leave_free = 0;  // bytes on the disk
};

[[nodiscard]] std::string UndoPathOf(const std::string& dir, Index last, uint64_t keys);
// The oldest first.
[[nodiscard]] std::vector<UndoFolder> ListUndoFolders(const std::string& dir);
// The log of `dir` may grow meanwhile, but must not be compacted beyond `order.base`.
Status WriteUndoFolder(const std::string& dir, const std::string& path, const UndoOrder& order,
                       const disk::StoredLog& log);
[[nodiscard]] uint64_t UndoFolderBytes(const std::string& path);
void RemoveUndoFolder(const std::string& path);
// A crash may have left one.
void RemoveUndoDraft(const std::string& dir);

}  // namespace kvorum::server
