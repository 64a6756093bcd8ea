// SPDX-License-Identifier: Apache-2.0
//
// Waits for all of the reactor's events with one system call
// (docs/decisions/0009-clients-sockets.md).
//
//   sockets of clients and peers ------------------------------> one epoll set -> Wait, Dispatch
//   WAL and worker threads ----------------------> Post -> eventfd ---^
//   Asio's thread: timers, signals, connects -> executor() -^
#pragma once

#include <absl/functional/any_invocable.h>
#include <sys/epoll.h>

#include <array>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "base/thread.h"
#include "base/time.h"

namespace kvorum::server {

// The events that a socket waits for, or those that have happened.
struct Readiness {
  bool read = false;
  bool write = false;
  bool ended = false;   // always reported: the other end sends no more; bytes may still be unread
  bool broken = false;  // always reported: both directions have ended
  bool urgent = false;  // reported together with `read`: there is urgent data

  bool operator==(const Readiness&) const = default;
};

class SocketWatcher {
 public:
  virtual ~SocketWatcher() = default;
  virtual void OnReady(Readiness readiness) = 0;
};

class EventLoop;

// The way back to a loop for threads that may outlive it.
class LoopHandle {
 public:
  explicit LoopHandle(EventLoop& loop) : loop_(&loop) {}
  // Any thread. If the loop is gone, the task is dropped.
  void Post(absl::AnyInvocable<void()> task);

 private:
  friend EventLoop;
  void Close();

  std::mutex mutex_;
  EventLoop* loop_;
};

// The loop's thread only, except for Post and the executor.
class EventLoop {
 public:
  using Task = absl::AnyInvocable<void()>;

  // Throws std::system_error if the process has no free descriptors.
  EventLoop();
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // Starts Asio's thread, without which no asynchronous operation ends.
  Status Start();
  // For Asio objects with asynchronous operations. Their handlers run in Dispatch.
  [[nodiscard]] boost::asio::any_io_executor executor();
  // For Asio sockets that are watched here. They must use only non-blocking operations: this
  // context never runs, so their events wake no second thread.
  [[nodiscard]] boost::asio::io_context& watched_sockets() { return watched_sockets_; }

  // Edge-triggered: an event is reported once. False: the kernel has no memory for it.
  [[nodiscard]] bool Watch(int socket, SocketWatcher& watcher, Readiness wanted);
  // Changes the wanted events. Those that are pending are reported again, so call this after a read
  // or write that left something over.
  void Rearm(int socket, SocketWatcher& watcher, Readiness wanted);
  // Closing a socket ends its events only if it has no duplicate. Otherwise call this first.
  void Unwatch(int socket);
  // Call it when the watcher's socket is closed. Drops an event that is not dispatched yet.
  void Forget(const SocketWatcher& watcher);

  // Runs the task in Dispatch. Any thread.
  void Post(Task task);
  [[nodiscard]] const std::shared_ptr<LoopHandle>& handle() const { return handle_; }

  // Collects events, and waits for the first one. Returns the number of ready sockets and wakeups.
  size_t Wait(Micros timeout_us);
  // Calls the watchers of those events, and then the tasks that were posted so far.
  void Dispatch();
  // Whether another Wait is likely to find an event at once.
  [[nodiscard]] bool has_leftovers() const { return has_leftovers_; }

 private:
  class Executor;

  bool Control(int operation, int socket, SocketWatcher* watcher, Readiness wanted);

  const int epoll_;
  const int wakeup_;
  std::array<epoll_event, 256> events_{};
  std::span<epoll_event> undispatched_;
  bool has_leftovers_ = false;
  // Tasks and unfinished operations own Asio objects, so each member outlives those below it.
  boost::asio::io_context watched_sockets_{1};
  boost::asio::io_context asio_{1};
  std::mutex mutex_;  // guards posted_ and is_asleep_
  std::vector<Task> posted_;
  bool is_asleep_ = false;
  std::vector<Task> running_;
  std::shared_ptr<LoopHandle> handle_ = std::make_shared<LoopHandle>(*this);
  Thread asio_thread_;
};

}  // namespace kvorum::server
