// SPDX-License-Identifier: Apache-2.0
//
// The system calls for the buffers of a client's socket. Sizes are in the
// kernel's terms, which include its overhead. A call that fails changes nothing, and returns 0.
#pragma once

#include <cstddef>

#include "base/time.h"

namespace kvorum::server {

// Any thread.
class SocketOptions {
 public:
  virtual ~SocketOptions() = default;
  [[nodiscard]] virtual size_t ReceiveBufferBytes(int socket) const = 0;
  // The output that the client has not acknowledged.
  [[nodiscard]] virtual size_t QueuedOutputBytes(int socket) const = 0;
  // The shortest one that the kernel has seen recently.
  [[nodiscard]] virtual Micros RoundTrip(int socket) const = 0;
  // `may_grow`: the kernel's tuning goes on from that size.
  virtual void ResizeReceiveBuffer(int socket, size_t bytes, bool may_grow) = 0;
  // Bytes that are on their way do not count. 0: the system's default.
  virtual void LimitUnsentBytes(int socket, size_t bytes) = 0;
};

[[nodiscard]] SocketOptions& KernelSocketOptions();

}  // namespace kvorum::server
