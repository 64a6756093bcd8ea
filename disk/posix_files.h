// SPDX-License-Identifier: Apache-2.0
//
// Files on a real file system. Files have mode 0600 and directories 0700, because users' data is in
// them. Every call retries EINTR and loops over short reads and writes.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "disk/files.h"
#include "disk/limits.h"

namespace kvorum::disk {

class PosixFiles final : public Files {
 public:
  // `root` is put before every path. With "", paths are those of the process.
  explicit PosixFiles(std::string root);
  // FreeBytes then keeps all files below the root within `limit()` bytes. Call it before other
  // threads use this object.
  void SetQuota(std::function<uint64_t()> limit) { quota_ = std::move(limit); }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& path) override;
  Result<std::vector<std::string>> List(const std::string& dir) override;
  Status MakeDir(const std::string& dir) override;
  Status SyncDir(const std::string& dir) override;
  Result<bool> Exists(const std::string& path) override;
  Result<uint64_t> FreeBytes(const std::string& dir) override;
  [[nodiscard]] uint64_t SectorBytes() const override { return kBlockBytes; }
  [[nodiscard]] uint64_t BootId() const override;
  void RunBoth(const std::function<void()>& beside, const std::function<void()>& here) override;
  Result<std::unique_ptr<Lock>> LockFile(const std::string& path) override;

 private:
  [[nodiscard]] std::string Full(const std::string& path) const;

  std::string root_;
  std::function<uint64_t()> quota_;
};

}  // namespace kvorum::disk
