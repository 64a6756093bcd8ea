// SPDX-License-Identifier: Apache-2.0
//
// Bounds the memory that the kernel may hold for the clients' sockets, because cgroup v2 charges it
// to the node's container (docs/decisions/0047-admission.md).
//
// The kernel enlarges the receive buffers of busy sockets, and all of them can fill up at once. So
// their sizes count, and the kernel's tuning goes on as long as those fit. Distant clients have a
// reserve, because only they need large buffers for speed. Output counts by its bytes, because the
// node decides when it is sent.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_set>

#include "base/time.h"
#include "server/net/socket_options.h"

namespace kvorum::server {

// So much of each socket is outside the budget, in each direction.
inline constexpr size_t kPlainSocketBytes = size_t{256} << 10;
// The unsent bytes that a socket accepts if its output does not fit into the budget.
inline constexpr size_t kLimitedUnsentBytes = size_t{128} << 10;

// The budget for one direction. `size` is what one socket has.
class SocketPool {
 public:
  [[nodiscard]] uint64_t limit() const { return limit_; }
  [[nodiscard]] uint64_t used() const { return used_.load(std::memory_order_relaxed); }
  // The part of `most` that the other sockets leave.
  [[nodiscard]] uint64_t Rest(uint64_t most, size_t size) const;

  void SetLimit(uint64_t bytes);
  void Resize(size_t& size, size_t to);

 private:
  // This limit suffices for one distant client with the kernel's usual maximum.
  static constexpr uint64_t kLeastBytes = uint64_t{12} << 20;

  uint64_t limit_ = kLeastBytes;
  std::atomic<uint64_t> used_ = 0;
};

class SocketShare;

// The reactor's thread. It must outlive its shares.
class SocketBudget {
 public:
  explicit SocketBudget(SocketOptions& options) : options_(options) {}

  // Call it a few times a second, with the memory that neither the data nor the log uses.
  void Tend(Micros now, uint64_t available);
  [[nodiscard]] const SocketPool& input() const { return input_; }
  [[nodiscard]] const SocketPool& output() const { return output_; }
  // The sockets that were busy and limited in the last second.
  [[nodiscard]] size_t limited() const { return limited_; }

 private:
  friend class SocketShare;

  SocketOptions& options_;
  std::unordered_set<SocketShare*> shares_;
  SocketPool input_;
  SocketPool output_;
  std::atomic<bool> is_wanted_ = false;  // input, by a distant client, since the last review
  Micros review_at_ = 0;
  size_t limited_ = 0;
};

// The buffers of one socket. The public calls may run on any thread while the reactor waits.
class SocketShare {
 public:
  SocketShare(SocketBudget& budget, int socket);
  ~SocketShare();
  SocketShare(const SocketShare&) = delete;
  SocketShare& operator=(const SocketShare&) = delete;

  // Call these two around each read, which is when the kernel enlarges the buffer.
  void WillReceive();
  void Received(size_t bytes) {
    unchecked_in_ += bytes;
    if (unchecked_in_ >= kCheckEveryBytes) CheckReceiveBuffer();
  }
  // `is_pushed`: the output cannot wait for admission. A limit would only move it into the process,
  // which would then disconnect the client.
  void WillSend(size_t bytes, bool is_pushed) {
    unchecked_out_ += bytes;
    if (unchecked_out_ >= kLimitedUnsentBytes) CheckOutput(bytes, is_pushed);
  }

 private:
  friend class SocketBudget;
  // Less input does not make a buffer grow.
  static constexpr size_t kCheckEveryBytes = size_t{16} << 10;

  // The largest receive buffer that this socket may have. It may be less if `wanted` is.
  [[nodiscard]] size_t Allowance(size_t wanted);
  [[nodiscard]] bool IsBusy() const { return received_ >= kPlainSocketBytes; }
  void CheckReceiveBuffer();
  void ShrinkReceiveBuffer();
  void CheckOutput(size_t bytes, bool is_pushed);

  SocketBudget& budget_;
  const int socket_;
  size_t receive_bytes_ = kPlainSocketBytes;
  size_t output_bytes_ = kPlainSocketBytes;
  size_t wanted_bytes_ = 0;  // the size from which the kernel's tuning can go on; 0: it does
  size_t unchecked_in_ = 0;
  size_t unchecked_out_ = 0;
  size_t received_ = 0;  // since the last review
  std::optional<bool> is_distant_;
  bool limits_output_ = false;
};

}  // namespace kvorum::server
