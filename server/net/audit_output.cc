// SPDX-License-Identifier: Apache-2.0
#include "server/net/audit_output.h"

#include <fcntl.h>

#include <algorithm>
#include <system_error>

#include "server/config/limits.h"
#include "server/net/log_output.h"

namespace kvorum::server {

Status AuditOutput::Reopen() {
  if (path_ == kStandardError || IsFileAt(file_, path_)) return Status::Ok();
  struct stat info = {};
  // Lines in a deleted file would be lost without being counted.
  if (::fstat(file_, &info) == 0 && info.st_nlink == 0) Close();
  const bool exists = ::stat(path_.c_str(), &info) == 0;
  if (exists && !S_ISREG(info.st_mode))
    return {StatusCode::kInvalid, "it is neither a regular file nor the word stderr"};
  constexpr mode_t kMode = 0640;
  const int file = ::open(path_.c_str(), O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, kMode);
  if (file < 0) return {StatusCode::kIo, std::generic_category().message(errno)};
  // The service's umask would lock out the group, through which a log shipper reads.
  if (!exists) (void)::fchmod(file, kMode);
  Close();
  file_ = file;
  char last = 0;
  is_torn_ =
      exists && info.st_size > 0 && ::pread(file, &last, 1, info.st_size - 1) == 1 && last != '\n';
  return Status::Ok();
}

size_t AuditOutput::Write(std::string_view lines) {
  const Status status = Reopen();
  rotation_error_ = file_ < 0 ? "" : status.message();
  if (!status.ok() && file_ < 0) {
    error_ = status.message();
    return 0;
  }
  if (!reserve_.AdmitToFile(file_ < 0 ? STDERR_FILENO : file_, lines.size())) {
    error_ = DiskReserve::kReached;
    return 0;
  }
  if (is_torn_ && WriteBytes("\n") == 0) return 0;
  const size_t written = WriteBytes(lines);
  // A line that lacks only its newline counts, because the next write completes it.
  return static_cast<size_t>(std::ranges::count(lines.substr(0, written + 1), '\n'));
}

size_t AuditOutput::WriteBytes(std::string_view lines) {
  const bool is_file = file_ >= 0;
  error_.clear();
  size_t done = 0;
  while (done < lines.size() && error_.empty()) {
    // The server log may share a pipe, where only short writes are atomic.
    std::string_view chunk = lines.substr(done);
    const size_t end = is_file ? std::string_view::npos : chunk.rfind('\n', kAuditLineBytes - 1);
    if (end != std::string_view::npos) chunk = chunk.substr(0, end + 1);
    const size_t written = WriteToLog(is_file ? file_ : STDERR_FILENO, chunk);
    if (written < chunk.size()) error_ = std::generic_category().message(errno);
    done += written;
  }
  if (done > 0) is_torn_ = lines[done - 1] != '\n';
  if (done == 0 || !is_file) return done;
  needs_sync_ = true;
  // A flood must not leave so much to one sync that the file seems blocked, and loses lines.
  dirty_bytes_ += done;
  if (dirty_bytes_ >= kAuditQueueBytes / 2) {
    dirty_bytes_ = 0;
    if (::sync_file_range(file_, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) != 0 &&
        errno == EIO)
      error_ = std::generic_category().message(errno);
  }
  return done;
}

void AuditOutput::Sync() {
  if (std::exchange(needs_sync_, false) && ::fdatasync(file_) != 0)
    error_ = std::generic_category().message(errno);
}

void AuditOutput::Close() {
  Sync();
  if (file_ >= 0) ::close(std::exchange(file_, -1));
}

}  // namespace kvorum::server
