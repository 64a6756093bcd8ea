// SPDX-License-Identifier: Apache-2.0
#include "server/net/disk_reserve.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>

namespace kvorum::server {

void DiskReserve::SetDataDir(const std::string& dir) {
  struct stat info = {};
  if (::stat(dir.c_str(), &info) == 0) shared_->device = info.st_dev;
}

// A directory that does not exist yet may be created on the data's disk.
uint64_t DiskReserve::BytesToLeave(const std::string& dir, uint64_t at_least) const {
  struct stat info = {};
  if (::stat(dir.c_str(), &info) == 0 && info.st_dev != shared_->device) return 0;
  return std::max(shared_->bytes.load(), at_least);
}

bool DiskReserve::AdmitToFile(int file, uint64_t bytes) {
  struct stat info = {};
  struct statvfs space = {};
  if (::fstat(file, &info) != 0 || !S_ISREG(info.st_mode) || info.st_dev != shared_->device ||
      ::fstatvfs(file, &space) != 0)
    return true;
  return Admit(uint64_t{space.f_bavail} * space.f_frsize, bytes);
}

bool DiskReserve::Admit(uint64_t free, uint64_t bytes) {
  const uint64_t reserved = shared_->bytes;
  excess_ = free - std::min(free, bytes) >= reserved ? 0 : excess_ + bytes;
  return excess_ <= kLastLinesBytes;
}

}  // namespace kvorum::server
