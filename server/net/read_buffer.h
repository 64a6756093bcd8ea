// SPDX-License-Identifier: Apache-2.0
//
// Bytes from sockets pass through one buffer for each reading thread. Reading straight into a
// string would first fill it with zeroes. For small requests that costs more than a copy.
#pragma once

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <memory>
#include <span>
#include <string>

namespace kvorum::server {

// One thread at a time.
class ReadBuffer {
 public:
  static constexpr size_t kBytes = size_t{256} << 10;

  // Reads once, at most `most` bytes, without waiting. Returns how many; 0 at the end of the
  // stream; or -errno. `bytes` is valid until the next read with this buffer.
  ssize_t Read(int socket, size_t most, std::span<char>& bytes) {
    const ssize_t got = ::recv(socket, bytes_.get(), std::min(most, kBytes), MSG_DONTWAIT);
    bytes = {bytes_.get(), static_cast<size_t>(std::max<ssize_t>(got, 0))};
    return got < 0 ? -errno : got;
  }
  // The same, and appends the bytes to `to`.
  ssize_t Append(int socket, size_t most, std::string& to) {
    std::span<char> bytes;
    const ssize_t got = Read(socket, most, bytes);
    to.append(bytes.data(), bytes.size());
    return got;
  }

  // Whether the result is a real error, not one that means "later".
  static bool Failed(ssize_t result) {
    return result < 0 && result != -EAGAIN && result != -EWOULDBLOCK && result != -EINTR;
  }

 private:
  std::unique_ptr<char[]> bytes_ = std::make_unique_for_overwrite<char[]>(kBytes);
};

}  // namespace kvorum::server
