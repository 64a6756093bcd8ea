// SPDX-License-Identifier: Apache-2.0
//
// Replaces the state in a stopped node's data directory. The old files are kept in a subdirectory.
// The directory itself stays, because it may be a mount point or hold other files.
#pragma once

#include <filesystem>
#include <memory>
#include <vector>

#include "disk/posix_files.h"

namespace kvorum::server {

class DataDirectory {
 public:
  explicit DataDirectory(std::filesystem::path path);

  // Fails while a node runs there.
  Result<std::unique_ptr<disk::Lock>> Lock();
  [[nodiscard]] bool HasState() const;
  // The folders that restores have moved aside, the newest first.
  [[nodiscard]] std::vector<std::filesystem::path> ReplacedStates() const;
  // Whether peers in that cluster know this directory.
  [[nodiscard]] bool HasRunIn(uint64_t cluster_id);
  [[nodiscard]] const std::filesystem::path& aside() const { return aside_; }
  // Moves the node's files into aside(), and those of `from` into their place. An empty `from`
  // leaves no state. If this is interrupted, no node starts here. Hold the lock.
  Status Replace(const std::filesystem::path& from);

 private:
  Status MoveState(const std::filesystem::path& from, const std::filesystem::path& to);

  disk::PosixFiles files_{""};
  std::filesystem::path path_;
  std::filesystem::path aside_;
};

}  // namespace kvorum::server
