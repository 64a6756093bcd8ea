// SPDX-License-Identifier: Apache-2.0
//
// One node's work on an archive folder (decision 0020). Each round begins with a look at the
// folder, and adds what is missing there. So nodes that share a folder need no lock, and fill each
// other's gaps.
//
//   S---------S---------S-----       a snapshot and the entries behind it are a generation
//   '- goes first       '- never goes
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/archive/archive_files.h"
#include "server/archive/history_name.h"
#include "server/archive/snapshot_copy.h"

namespace kvorum::server {

// One thread at a time. It may wait for the files as long as it takes.
class ArchiveWriter {
 public:
  // Some entries of the node's log from `first` on, at most to `last`. None: it does not have them.
  using LogSource = std::function<std::vector<raft::Entry>(Index first, Index last)>;

  struct Rules {
    UnixMs now = 0;  // the log's time
    UnixMs max_age_ms = 0;
    uint64_t max_bytes = 0;
    uint64_t leave_free = 0;  // bytes on the folder's disk
    bool leads = false;       // followers copy snapshots later, so that mostly one node does
    store::Timeline timeline{};
    bool level_may_rise = false;  // a new cluster is about to get its timeline
  };
  struct Outcome {
    Status status;
    bool goes_on = false;   // a snapshot or the log is being copied: begin the next round at once
    Index wanted_snapshot;  // the node should write one with this index at least
    Index last;
    UnixMs oldest = 0;
    uint64_t bytes = 0;
    std::vector<ArchiveListing::Gap> gaps;
  };

  // `snapshots` is the node's own folder of them.
  ArchiveWriter(disk::Files& files, std::string dir, std::string snapshots, History history,
                NodeId node, LogSource log = {})
      : files_(files),
        dir_(std::move(dir)),
        snapshots_(std::move(snapshots)),
        name_(files, dir_, history),
        history_(history),
        node_(node),
        log_(std::move(log)) {}

  // `entries` are committed, and their indexes ascend. Those that could not be written stay there.
  const Outcome& Round(std::vector<raft::Entry>& entries, const Rules& rules);
  [[nodiscard]] History history() const { return name_.usual(); }

 private:
  Status Work(std::vector<raft::Entry>& entries);
  Status AddAll(std::vector<raft::Entry>& entries);
  [[nodiscard]] std::vector<raft::Entry> MissingBefore(Index next) const;
  Status Look();
  Status Prune();
  // Removes the snapshots before `keep`, and the logs that are of no use then.
  Status RemoveBefore(Index keep);
  // archive-max-size, or less if the disk cannot hold that much.
  [[nodiscard]] uint64_t Capacity() const;
  // Makes room for a new snapshot, at the price of a gap.
  Status BeginAnew(std::vector<raft::Entry>& entries);
  // These take some entries from the front.
  Status AddSome(std::span<const raft::Entry>& entries);
  Status Compare(const ArchiveFile& file, std::span<const raft::Entry>& entries);
  Status WriteLog(std::span<const raft::Entry>& entries);

  [[nodiscard]] Index WantedSnapshot() const;
  [[nodiscard]] raft::SnapshotMeta NewestOwnSnapshot() const;
  [[nodiscard]] uint64_t NewestOwnSnapshotBytes() const;
  Status BeginCopy(Index wanted);
  Status ContinueCopy();
  Status CheckRoom(uint64_t bytes);
  Status Publish(const std::string& draft, const ArchiveFile& file);
  Status Conflict();
  // The bytes of all files with entries behind `index`, and of a snapshot at it.
  [[nodiscard]] uint64_t BytesFrom(Index index) const;
  [[nodiscard]] uint64_t SizeOf(const ArchiveFile& file) const {
    return sizes_.at({file.first, file.last});
  }
  [[nodiscard]] std::string PathOf(const ArchiveFile& file) const {
    return disk::JoinPath(dir_, file.Name());
  }
  [[nodiscard]] std::string DraftOf(std::string_view kind) const;
  [[nodiscard]] std::string ConflictPath() const {
    return disk::JoinPath(dir_, history_.Name() + ".conflict");
  }

  disk::Files& files_;
  std::string dir_;
  std::string snapshots_;
  HistoryName name_;
  History history_;
  NodeId node_;
  LogSource log_;
  Rules rules_;
  ArchiveListing listing_;
  std::map<std::pair<Index, Index>, uint64_t> sizes_;  // of the listed files
  std::optional<SnapshotCopy> copy_;
  Index due_;      // a new generation begins with the first snapshot from here on
  Index damaged_;  // the node's snapshot at this index cannot be read
  std::optional<UnixMs> full_since_;
  bool begins_anew_ = false;  // until the new snapshot is there
  Outcome outcome_;
};

}  // namespace kvorum::server
