// SPDX-License-Identifier: Apache-2.0
//
// A file that gets its name only when it is whole and on the disk. An older one stays until then.
// The path "-" is standard output (spool.h).
//
// Runs with the same target share the draft's name, so a lock admits one at a time. The kernel
// releases it when a run is killed, and the next run reuses the draft. The lock has a file of its
// own, because on SMB it would block access to the draft through other descriptors.
#pragma once

#include <memory>
#include <ostream>
#include <string>
#include <utility>

#include "disk/posix_files.h"

namespace kvorum::server {

class NewFile {
 public:
  explicit NewFile(std::string path) : path_(std::move(path)) {}
  ~NewFile();
  NewFile(const NewFile&) = delete;
  NewFile& operator=(const NewFile&) = delete;

  // Creates the draft, or empties it. It must succeed before Append and Keep. Call it before the
  // source is read, so that an older state cannot replace a newer one.
  Status Begin();
  Status Append(std::string_view bytes);
  Status Keep();

  [[nodiscard]] const std::string& draft() const { return draft_; }
  [[nodiscard]] uint64_t size() const { return size_; }
  // An operation on the file has failed, so another source would not help.
  [[nodiscard]] bool failed() const { return failed_; }
  // Where the command prints its result.
  [[nodiscard]] std::ostream& report() const;

 private:
  [[nodiscard]] bool IsStandardOutput() const { return path_ == "-"; }
  Status ChooseDraft();
  Status Publish();

  disk::PosixFiles files_{""};
  std::string path_;
  std::string draft_;
  std::unique_ptr<disk::Lock> lock_;
  std::unique_ptr<disk::File> file_;
  uint64_t size_ = 0;
  bool failed_ = false;
};

}  // namespace kvorum::server
