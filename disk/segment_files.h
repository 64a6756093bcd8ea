// SPDX-License-Identifier: Apache-2.0
//
// The life of segment files. They are written with zeroes in idle moments, prepared under a
// temporary name, and announced under their real one. At the end they are recycled or removed.
//
//   spare-<n>.log --(rename, sync)--> wal-<s>.tmp --header, sync, rename, sync--> wal-<s>.log
//        ^                              ^                                             |
//   new file, zeroes, sync              '-- new file, allocated, when there is none   |
//        |                                                                            |
//        '-----------------------------(rename, sync)-- compacted away ---------------'
//
// A temporary file is never continued: recovery removes it. So the bytes of one sequence number are
// only ever written to one file.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "disk/files.h"
#include "disk/wal_stats.h"

namespace kvorum::disk {

class SegmentFiles {
 public:
  // `ahead`: so many spares are made in advance. `direct_io`: write past the cache
  // (File::UseDirectIo) where the file system allows it.
  SegmentFiles(Files& files, const std::string& dir, uint64_t segment_bytes, uint32_t ahead,
               bool direct_io, WalStats& stats)
      : files_(files),
        dir_(dir),
        segment_bytes_(segment_bytes),
        ahead_(ahead),
        direct_io_(direct_io),
        stats_(stats) {}

  // Takes over the existing spare files of the right size, and removes the others.
  Status Adopt(const std::vector<uint64_t>& spares);
  // Removes files by name, durably.
  Status RemoveAll(const std::vector<std::string>& names);

  // Makes a spare now if there is none and the disk has room. For a caller that can wait.
  Status HaveSpare();
  // Returns a file for segment `sequence` of at least `bytes`, under its temporary name.
  Result<std::unique_ptr<File>> Prepare(uint64_t sequence, uint64_t bytes);
  // Gives the file its real name, durably, and opens it under that name, which its errors will
  // carry. The caller has synced the content before.
  Status Announce(uint64_t sequence, std::unique_ptr<File>* file);
  // Makes a spare of the file, or removes it if its size is wrong. Does not sync the directory.
  Status Retire(uint64_t sequence, uint64_t file_bytes);
  // See Wal::LimitSpares. With 0, one spare is kept, so that the log can go on until it is cut.
  Status Limit(uint64_t bytes);
  Status SyncDir() { return files_.SyncDir(dir_); }

  // Work for an idle moment: writes a part of a missing spare, or removes one that is too many.
  // Returns whether it did something. A full disk is no error. `in_use`: the size of all segments.
  Result<bool> TendSpares(uint64_t most_bytes, uint64_t in_use);
  [[nodiscard]] bool has_spare() const { return !spares_.empty(); }
  [[nodiscard]] uint64_t SpareBytes() const {
    return spares_.size() * segment_bytes_ + unfinished_.bytes;
  }

 private:
  // The spare that is being written. It has its name, but not its size.
  struct Unfinished {
    std::unique_ptr<File> file;
    uint64_t number = 0;
    uint64_t bytes = 0;
  };

  [[nodiscard]] bool few() const { return limit_ == 0; }
  // With direct I/O where possible.
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode);
  Result<std::unique_ptr<File>> CreateAllocated(const std::string& path);
  Result<bool> WriteSpare(uint64_t most_bytes);
  Status WritePieceOfSpare(uint64_t most_bytes);

  Files& files_;
  const std::string& dir_;
  uint64_t segment_bytes_;
  uint64_t ahead_;
  bool direct_io_;
  uint64_t limit_ = UINT64_MAX;
  WalStats& stats_;
  std::vector<uint64_t> spares_;
  Unfinished unfinished_;
  uint64_t next_spare_ = 1;
};

}  // namespace kvorum::disk
