// SPDX-License-Identifier: Apache-2.0
#include "server/net/event_loop.h"

#include <gtest/gtest.h>

#include <boost/asio/local/connect_pair.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <thread>

namespace kvorum::server {
namespace {

// A lost wakeup makes the test hang.
constexpr Micros kNoTimeoutUs = 3'600'000'000;

struct ReadableSocket final : SocketWatcher {
  explicit ReadableSocket(EventLoop& loop)
      : own(loop.watched_sockets()), other(loop.watched_sockets()) {
    boost::asio::local::connect_pair(own, other);
    other.write_some(boost::asio::buffer("x"));
    EXPECT_TRUE(loop.Watch(own.native_handle(), *this, {.read = true}));
  }
  void OnReady(Readiness readiness) override {
    events.push_back(readiness);
    then();
  }

  boost::asio::local::stream_protocol::socket own;
  boost::asio::local::stream_protocol::socket other;
  std::vector<Readiness> events;
  std::function<void()> then = [] {};
};

void RunOneTurn(EventLoop& loop, Micros timeout_us) {
  loop.Wait(timeout_us);
  loop.Dispatch();
}

TEST(EventLoop, ReportsUnreadBytesAgainOnlyAfterRearm) {
  EventLoop loop;
  ReadableSocket socket(loop);
  RunOneTurn(loop, 0);
  RunOneTurn(loop, 0);
  EXPECT_EQ(socket.events, std::vector{Readiness{.read = true}});
  EXPECT_FALSE(loop.has_leftovers());
  loop.Rearm(socket.own.native_handle(), socket, {.read = true});
  EXPECT_TRUE(loop.has_leftovers());
  RunOneTurn(loop, 0);
  EXPECT_EQ(socket.events.size(), 2U);
}

TEST(EventLoop, DropsTheEventOfASocketThatAnEarlierWatcherHasClosed) {
  EventLoop loop;
  ReadableSocket first(loop);
  ReadableSocket second(loop);
  first.then = [&] { loop.Forget(second); };
  second.then = [&] { loop.Forget(first); };
  ASSERT_EQ(loop.Wait(0), 2U);
  loop.Dispatch();
  EXPECT_EQ(first.events.size() + second.events.size(), 1U);
}

TEST(EventLoop, RunsTasksOfAnotherThreadInOrder) {
  constexpr int kTasks = 20'000;
  EventLoop loop;
  int done = 0;
  const std::jthread poster([&] {
    for (int i = 0; i < kTasks; ++i) loop.Post([&done, i] { EXPECT_EQ(done++, i); });
  });
  while (done < kTasks) RunOneTurn(loop, kNoTimeoutUs);
}

TEST(EventLoop, ATaskThatATaskPostsRunsInTheNextTurn) {
  EventLoop loop;
  bool has_run = false;
  loop.Post([&] { loop.Post([&] { has_run = true; }); });
  RunOneTurn(loop, kNoTimeoutUs);
  EXPECT_FALSE(has_run);
  RunOneTurn(loop, kNoTimeoutUs);
  EXPECT_TRUE(has_run);
}

TEST(EventLoop, RunsAsioHandlersOnItsOwnThread) {
  EventLoop loop;
  ASSERT_TRUE(loop.Start().ok());
  boost::asio::steady_timer expired(loop.executor());
  std::thread::id ran_on;
  expired.async_wait([&](const auto& /*error*/) { ran_on = std::this_thread::get_id(); });
  RunOneTurn(loop, kNoTimeoutUs);
  EXPECT_EQ(ran_on, std::this_thread::get_id());
}

TEST(EventLoop, FreesWhatUnfinishedHandlersOwn) {
  using Timer = boost::asio::steady_timer;
  std::weak_ptr<Timer> weak;
  {
    EventLoop loop;
    ASSERT_TRUE(loop.Start().ok());
    const auto timer = std::make_shared<Timer>(loop.executor(), Timer::time_point::max());
    timer->async_wait([timer](const auto& /*error*/) {});
    loop.Post([timer] {});
    weak = timer;
  }
  EXPECT_TRUE(weak.expired());
}

TEST(EventLoop, ItsHandleDropsTasksWhenItIsGone) {
  const std::shared_ptr<LoopHandle> handle = EventLoop().handle();
  const auto owned = std::make_shared<int>();
  handle->Post([owned] { ADD_FAILURE(); });
  EXPECT_EQ(owned.use_count(), 1);
}

}  // namespace
}  // namespace kvorum::server
