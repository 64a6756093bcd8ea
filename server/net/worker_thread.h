// SPDX-License-Identifier: Apache-2.0
//
// A thread for slow files. One writes, receives, reads and sends snapshots; one reads the log.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>

#include "base/thread.h"
#include "replica/seams.h"

namespace kvorum::server {

class WorkerThread final : public replica::Background {
 public:
  // `post` runs a function on the reactor's thread. The worker's thread calls it.
  explicit WorkerThread(std::function<void(std::function<void()>)> post);
  ~WorkerThread() override;
  Status Start(const char* name);

  void Run(std::function<void()> work, std::function<void()> done) override;
  // Finishes the present job, drops the others, and joins the thread.
  void Stop();

 private:
  struct Job {
    std::function<void()> work;
    std::function<void()> done;
  };
  void Loop();

  std::function<void(std::function<void()>)> post_;
  std::mutex mutex_;  // guards jobs_ and stop_ only
  std::condition_variable wake_;
  std::deque<Job> jobs_;
  bool stop_ = false;
  Thread thread_;
};

}  // namespace kvorum::server
