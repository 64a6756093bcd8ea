// SPDX-License-Identifier: Apache-2.0
//
// A file that gets its name only when it is whole and on the disk. An older one stays until then.
//
// Runs with the same target share the draft's name, so a lock admits one at a time. The kernel
// releases it when a run is killed, and the next run reuses the draft. The lock has a file of its
// own, because on SMB it would block access to the draft through other descriptors.
#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "disk/posix_files.h"

namespace kvorum::server {

class NewFile {
 public:
  explicit NewFile(const std::string& path)
      : path_(path), draft_(path + ".partial"), lock_(files_.LockFile(LockPath())) {}
  ~NewFile() {
    if (busy()) return;
    (void)files_.Remove(draft_);
    (void)files_.Remove(LockPath());
  }

  // Creates the draft, or empties it. It must succeed before Append and Keep. Call it before the
  // source is read, so that an older state cannot replace a newer one.
  Status Begin() {
    if (busy()) return {StatusCode::kBusy, path_ + ": another kvorum-tool is writing this file"};
    std::error_code ignored;
    if (std::filesystem::is_other(path_, ignored))
      return {StatusCode::kInvalid, path_ + " is a pipe or a device: give the name of a file"};
    auto opened = files_.Open(draft_, disk::OpenMode::kCreate);
    if (!opened.ok()) return opened.status();
    file_ = std::move(opened).value();
    size_ = 0;
    return Status::Ok();
  }
  Status Append(std::string_view bytes) {
    size_ += bytes.size();
    return file_->Write(size_ - bytes.size(), bytes);
  }
  Status Keep() {
    Status status = file_->SyncData();
    if (status.ok()) status = files_.Rename(draft_, path_);
    return status.ok() ? files_.SyncDir(std::filesystem::absolute(path_).parent_path()) : status;
  }
  [[nodiscard]] const std::string& draft() const { return draft_; }
  [[nodiscard]] uint64_t size() const { return size_; }

 private:
  [[nodiscard]] std::string LockPath() const { return draft_ + ".lock"; }
  // Other errors do not stop the run: some file systems have no locks.
  [[nodiscard]] bool busy() const { return lock_.status().code() == StatusCode::kBusy; }

  disk::PosixFiles files_{""};
  std::string path_;
  std::string draft_;
  Result<std::unique_ptr<disk::Lock>> lock_;
  std::unique_ptr<disk::File> file_;
  uint64_t size_ = 0;
};

}  // namespace kvorum::server
