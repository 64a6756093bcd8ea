// SPDX-License-Identifier: Apache-2.0
//
// events.jsonl in the data directory, for people. Each write is synced, so that it can explain a
// power loss. Nothing depends on it. At kEventFileBytes it is renamed to events.1.jsonl, which
// replaces the older one.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "disk/files.h"
#include "server/net/disk_reserve.h"

namespace kvorum::server {

class EventFile {
 public:
  // Only Write uses `files`.
  explicit EventFile(disk::Files& files, DiskReserve reserve = {})
      : files_(files), reserve_(std::move(reserve)) {}

  // Any thread. Never waits for the disk.
  void Add(std::string_view line);
  // Writes the added lines. One thread at a time. After an error the lines that were not written
  // are lost, and the next call opens the file again.
  Status Write();

 private:
  Status Open();

  std::mutex mutex_;  // guards added_ only
  std::string added_;
  disk::Files& files_;
  DiskReserve reserve_;
  std::unique_ptr<disk::File> file_;
  uint64_t size_ = 0;
};

}  // namespace kvorum::server
