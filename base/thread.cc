// SPDX-License-Identifier: Apache-2.0
#include "base/thread.h"

#include <pthread.h>

#include <system_error>
#include <utility>

#include "base/check.h"

namespace kvorum {

Status Thread::Start(const std::string& name, std::function<void()> work) {
  KV_CHECK(!joinable());
  std::promise<void> end;
  ended_ = end.get_future();
  try {
    thread_ = std::thread([name, work = std::move(work), end = std::move(end)]() mutable {
      (void)::pthread_setname_np(::pthread_self(), name.c_str());
      work();
      end.set_value();
    });
  } catch (const std::system_error& error) {
    return {StatusCode::kIo, "cannot start the thread " + name + ": " + error.code().message()};
  }
  return Status::Ok();
}

Status Thread::StartDetached(const std::string& name, std::function<void()> work) {
  Thread thread;
  Status status = thread.Start(name, std::move(work));
  if (status.ok()) thread.thread_.detach();
  return status;
}

void Thread::Join() {
  if (joinable()) thread_.join();
}

bool Thread::JoinOrAbandon(std::chrono::milliseconds patience) {
  if (!joinable()) return true;
  const bool has_ended = ended_.wait_for(patience) == std::future_status::ready;
  has_ended ? thread_.join() : thread_.detach();
  return has_ended;
}

}  // namespace kvorum
