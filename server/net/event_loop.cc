// SPDX-License-Identifier: Apache-2.0
#include "server/net/event_loop.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/execution.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <cerrno>
#include <system_error>
#include <utility>

namespace kvorum::server {
namespace {

namespace execution = boost::asio::execution;

int OrThrow(int result, const char* call) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), call);
  return result;
}

Readiness ReadinessOf(const epoll_event& event) {
  return {.read = (event.events & EPOLLIN) != 0,
          .write = (event.events & EPOLLOUT) != 0,
          .ended = (event.events & EPOLLRDHUP) != 0,
          .broken = (event.events & (EPOLLERR | EPOLLHUP)) != 0,
          .urgent = (event.events & EPOLLPRI) != 0};
}

}  // namespace

void LoopHandle::Post(absl::AnyInvocable<void()> task) {
  const std::lock_guard lock(mutex_);
  if (loop_ != nullptr) loop_->Post(std::move(task));
}

void LoopHandle::Close() {
  const std::lock_guard lock(mutex_);
  loop_ = nullptr;
}

class EventLoop::Executor {
 public:
  explicit Executor(EventLoop& loop) noexcept : loop_(&loop) {}

  bool operator==(const Executor&) const noexcept = default;

  [[nodiscard]] boost::asio::execution_context& query(
      execution::context_t /*property*/) const noexcept {
    return loop_->asio_;
  }
  static constexpr execution::blocking_t query(execution::blocking_t /*property*/) noexcept {
    return execution::blocking_t::never;
  }
  [[nodiscard]] Executor require(execution::blocking_t::never_t /*property*/) const noexcept {
    return *this;
  }
  template <class Function>
  void execute(Function function) const {
    loop_->Post(std::move(function));
  }

 private:
  EventLoop* loop_;
};

EventLoop::EventLoop()
    : epoll_(OrThrow(::epoll_create1(EPOLL_CLOEXEC), "epoll_create1")),
      wakeup_(OrThrow(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd")) {
  // Each write is an edge, so the counter is never read.
  OrThrow(Control(EPOLL_CTL_ADD, wakeup_, nullptr, {.read = true}) ? 0 : -1, "epoll_ctl");
}

Status EventLoop::Start() {
  return asio_thread_.Start("kvorum-asio", [this] {
    const auto until_stopped = boost::asio::make_work_guard(asio_);
    asio_.run();
  });
}

EventLoop::~EventLoop() {
  handle_->Close();
  asio_.stop();
  asio_thread_.Join();
  ::close(wakeup_);
  ::close(epoll_);
}

boost::asio::any_io_executor EventLoop::executor() { return Executor(*this); }

bool EventLoop::Control(int operation, int socket, SocketWatcher* watcher, Readiness wanted) {
  epoll_event event = {.events = EPOLLET | EPOLLRDHUP, .data = {.ptr = watcher}};
  if (wanted.read) event.events |= EPOLLIN | EPOLLPRI;
  if (wanted.write) event.events |= EPOLLOUT;
  has_leftovers_ = true;
  return ::epoll_ctl(epoll_, operation, socket, &event) == 0;
}

bool EventLoop::Watch(int socket, SocketWatcher& watcher, Readiness wanted) {
  return Control(EPOLL_CTL_ADD, socket, &watcher, wanted);
}

// This fails only for a socket that is not watched.
void EventLoop::Rearm(int socket, SocketWatcher& watcher, Readiness wanted) {
  Control(EPOLL_CTL_MOD, socket, &watcher, wanted);
}

void EventLoop::Unwatch(int socket) { Control(EPOLL_CTL_DEL, socket, nullptr, {}); }

void EventLoop::Forget(const SocketWatcher& watcher) {
  for (epoll_event& event : undispatched_) {
    if (event.data.ptr == &watcher) event.data.ptr = nullptr;
  }
}

void EventLoop::Post(Task task) {
  {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(task));
    if (!std::exchange(is_asleep_, false)) return;
  }
  (void)::eventfd_write(wakeup_, 1);
}

size_t EventLoop::Wait(Micros timeout_us) {
  int timeout_ms = 0;
  if (timeout_us > 0) {
    const std::lock_guard lock(mutex_);
    is_asleep_ = posted_.empty();
    // Rounded up, because an early wakeup would have nothing to do.
    if (is_asleep_) timeout_ms = static_cast<int>((timeout_us + 999) / 1000);
  }
  int count = -1;
  do {
    count = ::epoll_wait(epoll_, events_.data(), static_cast<int>(events_.size()),
                         std::exchange(timeout_ms, 0));
  } while (count < 0 && errno == EINTR);
  undispatched_ = std::span(events_).first(static_cast<size_t>(OrThrow(count, "epoll_wait")));
  has_leftovers_ = undispatched_.size() == events_.size();
  return undispatched_.size();
}

void EventLoop::Dispatch() {
  for (const epoll_event& event : undispatched_) {
    if (auto* watcher = static_cast<SocketWatcher*>(event.data.ptr))
      watcher->OnReady(ReadinessOf(event));
  }
  undispatched_ = {};
  {
    const std::lock_guard lock(mutex_);
    is_asleep_ = false;
    running_.swap(posted_);
  }
  for (Task& task : running_) task();
  running_.clear();
}

}  // namespace kvorum::server
