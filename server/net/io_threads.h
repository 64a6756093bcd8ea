// SPDX-License-Identifier: Apache-2.0
//
// Threads that help the reactor to read from and write to sockets, which is most of its time. There
// is no queue. The reactor hands out all ready sockets at once, works with the helpers, and goes on
// alone when all are done. So other threads only ever touch the bytes of one connection, and
// commands are executed in one order.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/thread.h"

namespace kvorum::server {

class IoThreads {
 public:
  // `item`: the number of the piece of work. `thread`: from 0, the caller's.
  using Work = std::function<void(size_t item, size_t thread)>;

  // `threads` includes the caller's: 1 starts no others.
  explicit IoThreads(size_t threads);
  ~IoThreads();
  IoThreads(const IoThreads&) = delete;
  IoThreads& operator=(const IoThreads&) = delete;

  // Whether all threads have started.
  [[nodiscard]] const Status& started() const { return started_; }
  // Calls work once for each item below `count`, and returns when all are done. For few items it
  // wakes no helper. One caller at a time. `work` must not throw.
  void ForEach(size_t count, const Work& work);
  [[nodiscard]] size_t size() const { return helpers_.size() + 1; }

 private:
  void Help(size_t thread);
  void TakeItems(size_t thread);

  // The state of a round: whether helpers may still join, and how many have joined. The caller
  // waits for helpers that joined an open round. A helper that wakes too late finds the round
  // closed, and nobody waits for it.
  static constexpr uint32_t kOpen = 1U << 31;
  const std::chrono::microseconds patience_;  // how long a helper waits before it sleeps
  std::atomic<uint32_t> state_{0};
  std::atomic<uint32_t> round_{0};  // helpers sleep on it
  std::atomic<bool> stop_{false};
  std::atomic<size_t> next_{0};  // the next item
  // Set while the round is closed and no helper has joined.
  size_t count_ = 0;
  const Work* work_ = nullptr;
  Status started_;
  std::vector<Thread> helpers_;
};

}  // namespace kvorum::server
