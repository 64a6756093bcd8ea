// SPDX-License-Identifier: Apache-2.0
//
// Starts the server's threads. That fails at a limit of processes or of memory, which is an
// external failure like any other. There is no pool, because a job that hangs must not delay
// another one.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <string>
#include <thread>

#include "base/status.h"

namespace kvorum {

class Thread {
 public:
  Thread() = default;
  ~Thread() { Join(); }
  Thread(const Thread&) = delete;
  Thread& operator=(const Thread&) = delete;

  // `name` shows in `top -H`, `perf` and `gdb`, and has at most 15 bytes. An earlier thread of this
  // object must have been joined.
  Status Start(const std::string& name, std::function<void()> work);
  // Nobody waits for this thread, so `work` must own all that it uses.
  static Status StartDetached(const std::string& name, std::function<void()> work);

  // Does nothing without a thread.
  void Join();
  // False: the thread has not ended in time, and goes on detached.
  bool JoinOrAbandon(std::chrono::milliseconds patience);
  [[nodiscard]] bool joinable() const { return thread_.joinable(); }

 private:
  std::thread thread_;
  std::future<void> ended_;
};

}  // namespace kvorum
