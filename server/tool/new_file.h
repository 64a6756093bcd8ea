// SPDX-License-Identifier: Apache-2.0
//
// A file that gets its name only when it is whole and on the disk. An older one stays until then.
#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "disk/posix_files.h"

namespace kvorum::server {

class NewFile {
 public:
  explicit NewFile(const std::string& path)
      : path_(path),
        draft_(path + ".partial"),
        file_(files_.Open(draft_, disk::OpenMode::kCreate)) {}
  ~NewFile() { (void)files_.Remove(draft_); }

  Status Append(std::string_view bytes) {
    if (!file_.ok()) return file_.status();
    size_ += bytes.size();
    return file_.value()->Write(size_ - bytes.size(), bytes);
  }
  Status Keep() {
    Status status = file_.ok() ? file_.value()->SyncData() : file_.status();
    if (status.ok()) status = files_.Rename(draft_, path_);
    return status.ok() ? files_.SyncDir(std::filesystem::absolute(path_).parent_path()) : status;
  }
  [[nodiscard]] const std::string& draft() const { return draft_; }
  [[nodiscard]] uint64_t size() const { return size_; }

 private:
  disk::PosixFiles files_{""};
  std::string path_;
  std::string draft_;
  Result<std::unique_ptr<disk::File>> file_;
  uint64_t size_ = 0;
};

}  // namespace kvorum::server
