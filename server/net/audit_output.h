// SPDX-License-Identifier: Apache-2.0
//
// The destination of the audit log: a regular file that may be rotated, or standard error. Every
// call may block, so only the thread of AuditFile uses it once it is open.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "server/net/disk_reserve.h"

namespace kvorum::server {

class AuditOutput {
 public:
  static constexpr std::string_view kStandardError = "stderr";

  AuditOutput(std::string path, DiskReserve reserve)
      : path_(std::move(path)), reserve_(std::move(reserve)) {}
  ~AuditOutput() { Close(); }
  AuditOutput(const AuditOutput&) = delete;
  AuditOutput& operator=(const AuditOutput&) = delete;

  // Opens the path, unless it names the open file. After an error, a renamed file stays in use.
  Status Reopen();
  // Returns how many of these lines were written, from the first one on.
  size_t Write(std::string_view lines);
  void Sync();
  [[nodiscard]] bool needs_sync() const { return needs_sync_; }
  // Why the last write or the sync after it has failed, or an empty text.
  [[nodiscard]] const std::string& error() const { return error_; }
  // Why the last write went to a renamed file, or an empty text.
  [[nodiscard]] const std::string& rotation_error() const { return rotation_error_; }

 private:
  size_t WriteBytes(std::string_view lines);
  void Close();

  std::string path_;
  DiskReserve reserve_;
  int file_ = -1;
  bool is_torn_ = false;  // the last line lacks its newline
  bool needs_sync_ = false;
  size_t dirty_bytes_ = 0;  // since the last writeback began
  std::string error_;
  std::string rotation_error_;
};

}  // namespace kvorum::server
