// SPDX-License-Identifier: Apache-2.0
#include "server/net/socket_options.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <climits>
#include <cstdint>

namespace kvorum::server {
namespace {

// SO_BUF_LOCK and SOCK_RCVBUF_LOCK of Linux 5.14, which older headers lack.
constexpr int kBufferLockOption = 72;
constexpr size_t kReceiveBufferLocked = 2;

// The kernel's struct tcp_info up to tcpi_min_rtt, which the C library's copy lacks.
struct TcpInfo {
  std::array<uint32_t, 37> other_fields;
  uint32_t min_rtt_us;
};

size_t SocketOption(int socket, int name) {
  int value = 0;
  socklen_t size = sizeof(value);
  return ::getsockopt(socket, SOL_SOCKET, name, &value, &size) == 0 ? std::max(value, 0) : 0;
}

bool SetOption(int socket, int level, int name, size_t value) {
  const int number = static_cast<int>(std::min<size_t>(value, INT_MAX));
  return ::setsockopt(socket, level, name, &number, sizeof(number)) == 0;
}

class LinuxSocketOptions final : public SocketOptions {
 public:
  [[nodiscard]] size_t ReceiveBufferBytes(int socket) const override {
    return SocketOption(socket, SO_RCVBUF);
  }
  [[nodiscard]] size_t QueuedOutputBytes(int socket) const override {
    int bytes = 0;
    return ::ioctl(socket, SIOCOUTQ, &bytes) == 0 ? std::max(bytes, 0) : 0;
  }

  [[nodiscard]] Micros RoundTrip(int socket) const override {
    TcpInfo info{};
    socklen_t size = sizeof(info);
    return ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.min_rtt_us : 0;
  }

  // SO_RCVBUF doubles its argument, stops at net.core.rmem_max, and ends the tuning. Older kernels
  // have nothing else.
  void ResizeReceiveBuffer(int socket, size_t bytes, bool may_grow) override {
    if (ReceiveBufferBytes(socket) > bytes) SetOption(socket, SOL_SOCKET, SO_RCVBUF, bytes / 2);
    if (!SetOption(socket, SOL_SOCKET, kBufferLockOption, 0)) {
      SetOption(socket, SOL_SOCKET, SO_RCVBUF, bytes / 2);
      return;
    }
    Enlarge(socket, bytes);
    if (!may_grow) SetOption(socket, SOL_SOCKET, kBufferLockOption, kReceiveBufferLocked);
  }

  void LimitUnsentBytes(int socket, size_t bytes) override {
    SetOption(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes);
  }

 private:
  // The tuning acts only when a client's rate exceeds its earlier best, which a small buffer
  // prevents. But the kernel enlarges a buffer so that SO_RCVLOWAT fits, whatever rmem_max says. It
  // adds up to as much for its overhead, so the first step shows that factor.
  void Enlarge(int socket, size_t bytes) const {
    if (ReceiveBufferBytes(socket) >= bytes) return;
    SetOption(socket, SOL_SOCKET, SO_RCVLOWAT, bytes / 2);
    if (const size_t reached = ReceiveBufferBytes(socket); reached != 0 && reached < bytes)
      SetOption(socket, SOL_SOCKET, SO_RCVLOWAT, bytes / 2 * bytes / reached);
    SetOption(socket, SOL_SOCKET, SO_RCVLOWAT, 1);
  }
};

}  // namespace

SocketOptions& KernelSocketOptions() {
  static LinuxSocketOptions options;
  return options;
}

}  // namespace kvorum::server
