// SPDX-License-Identifier: Apache-2.0
//
// A temporary folder that is deleted however the tool ends, because it may hold gigabytes of users'
// data. A child process deletes it when the tool's end of a pipe closes.
#pragma once

#include <sys/types.h>

#include <filesystem>

#include "base/status.h"

namespace kvorum::server {

// One at a time, and created before the tool starts a thread.
class ScratchFolder {
 public:
  ScratchFolder() = default;
  ScratchFolder(const ScratchFolder&) = delete;
  ScratchFolder& operator=(const ScratchFolder&) = delete;
  ~ScratchFolder();

  // In $TMPDIR.
  Status Create();
  [[nodiscard]] const std::filesystem::path& path() const { return path_; }

 private:
  std::filesystem::path path_;
  pid_t cleaner_ = -1;
  int pipe_ = -1;
};

}  // namespace kvorum::server
