// SPDX-License-Identifier: Apache-2.0
//
// Bounds the memory that the kernel may hold for the clients' sockets, because cgroup v2 charges it
// to the node's container (docs/decisions/0047-admission.md).
//
// The kernel enlarges the buffers of busy sockets, and any of them can fill up at once. So what
// counts is a buffer's size, not its content. The kernel's tuning goes on as long as the sizes fit
// into the budget. Distant clients have a reserve, because only they need large buffers for speed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_set>

#include "base/time.h"
#include "server/net/socket_options.h"

namespace kvorum::server {

// Buffers of this size are outside the budget.
inline constexpr size_t kPlainSocketBytes = size_t{256} << 10;
// What a socket takes beyond the bytes on their way, if its send buffer is outside the budget.
inline constexpr size_t kLimitedUnsentBytes = size_t{128} << 10;

class SocketShare;

// The reactor's thread. It must outlive its shares.
class SocketBudget {
 public:
  explicit SocketBudget(SocketOptions& options) : options_(options) {}

  // Call it a few times a second, with the memory that neither the data nor the log uses.
  void Tend(Micros now, uint64_t available);
  [[nodiscard]] uint64_t limit() const { return limit_; }
  [[nodiscard]] uint64_t used() const { return used_.load(std::memory_order_relaxed); }
  // The sockets whose buffers are smaller than the kernel wants them, as of the last second.
  [[nodiscard]] size_t limited() const { return limited_; }

 private:
  friend class SocketShare;
  // It suffices for one distant client with the kernel's usual maximum.
  static constexpr uint64_t kLeastBytes = uint64_t{12} << 20;

  // The largest size for a buffer that now has `size`.
  [[nodiscard]] size_t Allowance(size_t size, bool is_distant) const;
  void Resize(size_t& size, size_t to);

  SocketOptions& options_;
  std::unordered_set<SocketShare*> shares_;
  uint64_t limit_ = kLeastBytes;
  std::atomic<uint64_t> used_ = 0;
  std::atomic<bool> is_wanted_ = false;  // by a distant client, since the last review
  Micros review_at_ = 0;
  size_t limited_ = 0;
};

// One socket's buffers. Received and WillSend may run on any thread while the reactor waits.
class SocketShare {
 public:
  SocketShare(SocketBudget& budget, int socket);
  ~SocketShare();
  SocketShare(const SocketShare&) = delete;
  SocketShare& operator=(const SocketShare&) = delete;

  // Call it right after the read. The kernel enlarges a buffer in that call, and a window that it
  // has offered to the client cannot be taken back.
  void Received(size_t bytes) {
    unchecked_in_ += bytes;
    if (unchecked_in_ >= kCheckEveryBytes) CheckReceiveBuffer();
  }
  // `is_pushed`: the output cannot wait for admission. A limit would only move it into the process,
  // which would then disconnect the client.
  void WillSend(size_t bytes, bool is_pushed) {
    unchecked_out_ += bytes;
    if (unchecked_out_ >= kLimitedUnsentBytes) CheckSendBuffer(is_pushed);
  }

 private:
  friend class SocketBudget;
  // Less input does not make a buffer grow.
  static constexpr size_t kCheckEveryBytes = size_t{16} << 10;

  void CheckReceiveBuffer();
  void CheckSendBuffer(bool is_pushed);
  [[nodiscard]] bool IsDistant();
  void LimitOutput(bool is_limited);
  // Gives both buffers back to the budget.
  void Shrink();

  SocketBudget& budget_;
  const int socket_;
  size_t receive_bytes_ = kPlainSocketBytes;
  size_t send_bytes_ = kPlainSocketBytes;
  size_t wanted_bytes_ = 0;  // the kernel's choice for the receive buffer; 0: it has that size
  size_t unchecked_in_ = 0;
  size_t unchecked_out_ = 0;
  size_t moved_ = 0;  // since the last review
  std::optional<bool> is_distant_;
  bool limits_output_ = false;
};

}  // namespace kvorum::server
