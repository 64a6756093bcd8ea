// SPDX-License-Identifier: Apache-2.0
//
// The entries of one history in an archive. Nodes may write and remove files meanwhile.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "server/archive/archive_files.h"

namespace kvorum::server {

class ArchiveReader {
 public:
  // Nothing: the folder has no file of an archive. `history` may be empty if there is only one.
  static Result<std::optional<ArchiveReader>> Open(disk::Files& files, const std::string& dir,
                                                   const std::string& history);

  [[nodiscard]] History history() const { return history_; }
  [[nodiscard]] const ArchiveListing& listing() const { return listing_; }
  // Visits the entries from `first` to `last`. A missing one is an error, as is one of `visit`.
  Status Visit(Index first, Index last, const std::function<Status(const raft::Entry&)>& visit);
  // No write that this history has is later.
  [[nodiscard]] UnixMs LatestTime() const;
  // The first entry at or after this time.
  Result<raft::Entry> FirstFrom(UnixMs time);

 private:
  ArchiveReader(disk::Files& files, std::string dir, History history, ArchiveListing listing)
      : files_(&files), dir_(std::move(dir)), history_(history), listing_(std::move(listing)) {}
  Result<std::vector<raft::Entry>> ReadLogWith(Index index);

  disk::Files* files_;
  std::string dir_;
  History history_;
  ArchiveListing listing_;
};

}  // namespace kvorum::server
