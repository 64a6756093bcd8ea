// SPDX-License-Identifier: Apache-2.0
//
// Keeps the audit log, the server log, the event file and the archive out of the space that the
// node needs on the disk of its data (DiskRoom::protected_bytes). Another disk has no reserve.
//
// A log that has reached the reserve may still write kLastLinesBytes, because those lines explain
// the incident. The reserve's margin above min-free-disk covers that.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server/config/limits.h"

namespace kvorum::server {

// Each output has a copy for its own thread. All copies share the disk and the size of its reserve.
class DiskReserve {
 public:
  static constexpr std::string_view kReached =
      "the node needs the rest of this disk for its own data";

  // Nothing is reserved before both were called.
  void SetDataDir(const std::string& dir);
  void SetBytes(uint64_t bytes) { shared_->bytes = bytes; }

  // The bytes that files in `dir` must leave free: on the data's disk `at_least`, and else none.
  [[nodiscard]] uint64_t BytesToLeave(const std::string& dir, uint64_t at_least) const;
  // Whether a log may append so many bytes to this open file.
  [[nodiscard]] bool AdmitToFile(int file, uint64_t bytes);
  // The same for a file on the data's disk, which has `free` bytes left.
  [[nodiscard]] bool Admit(uint64_t free, uint64_t bytes);

 private:
  struct Shared {
    std::atomic<uint64_t> device = 0;
    std::atomic<uint64_t> bytes = 0;
  };

  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  uint64_t excess_ = 0;  // the bytes that this log has offered since it last had room
};

}  // namespace kvorum::server
