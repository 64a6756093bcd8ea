// SPDX-License-Identifier: Apache-2.0
//
// The files in an archive folder (docs/formats/archive.md). A file never changes once it has its
// name. So several nodes can write into one folder, and the tool can read it meanwhile.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "base/time.h"
#include "disk/files.h"
#include "raft/types.h"

namespace kvorum::server {

// A history is one line of entries. A fork of a log changes one of the two numbers.
struct History {
  uint64_t cluster = 0;
  uint64_t branch = 0;

  [[nodiscard]] std::string Name() const {
    return disk::Hex16(cluster) + "-" + disk::Hex16(branch);
  }
  friend auto operator<=>(const History&, const History&) = default;
};

struct ArchiveFile {
  History history;
  Index first;  // 0: the file is a snapshot
  Index last;
  UnixMs time = 0;  // the latest of its entries; a snapshot is not younger than this

  [[nodiscard]] bool is_snapshot() const { return first == Index(); }
  [[nodiscard]] std::string Name() const;
};

// The files of one history, in the order of their names. Logs may overlap.
struct ArchiveListing {
  struct Gap {
    Index first;
    Index last;
  };

  std::vector<ArchiveFile> snapshots;
  std::vector<ArchiveFile> logs;

  // The log with this entry that reaches farthest, or null.
  [[nodiscard]] const ArchiveFile* LogWith(Index index) const;
  // The newest index in any file.
  [[nodiscard]] Index Last() const;
  // The entries that are missing between the oldest file and Last().
  [[nodiscard]] std::vector<Gap> Gaps() const;
};

// Other files in the folder are ignored.
Result<std::map<History, ArchiveListing>> ListArchive(disk::Files& files, const std::string& dir);

// 0 for an entry without commands.
[[nodiscard]] UnixMs TimeOfEntry(const raft::Entry& entry);
// Both take at least one entry, without gaps.
[[nodiscard]] ArchiveFile ArchiveLogOf(History history, std::span<const raft::Entry> entries);
[[nodiscard]] std::string EncodeArchiveLog(const ArchiveFile& file,
                                           std::span<const raft::Entry> entries);
Result<std::vector<raft::Entry>> ReadArchiveLog(disk::Files& files, const std::string& dir,
                                                const ArchiveFile& file);

}  // namespace kvorum::server
