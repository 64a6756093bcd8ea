// SPDX-License-Identifier: Apache-2.0
//
// Blocking file operations that the threads of the server log and of the audit log share.
#pragma once

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <string_view>

namespace kvorum::server {

// Returns how many bytes were written. If those are not all, errno has the reason.
[[nodiscard]] inline size_t WriteToLog(int file, std::string_view bytes) {
  size_t done = 0;
  while (done < bytes.size()) {
    const ssize_t written = ::write(file, bytes.data() + done, bytes.size() - done);
    if (written >= 0) {
      done += static_cast<size_t>(written);
    } else if (errno == EAGAIN) {  // Another owner of this pipe has made it non-blocking.
      pollfd writable{file, POLLOUT, 0};
      (void)::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      break;
    }
  }
  return done;
}

// Whether the path still names the open file, which it does not after a rotation.
[[nodiscard]] inline bool IsFileAt(int file, const std::string& path) {
  struct stat named = {};
  struct stat open = {};
  return ::stat(path.c_str(), &named) == 0 && ::fstat(file, &open) == 0 &&
         named.st_ino == open.st_ino && named.st_dev == open.st_dev;
}

}  // namespace kvorum::server
