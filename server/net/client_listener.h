// SPDX-License-Identifier: Apache-2.0
//
// Accepts the clients of one listening socket on the reactor's thread.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <functional>

#include "server/net/event_loop.h"
#include "server/net/listen.h"

namespace kvorum::server {

// The loop's thread only. It must live as long as the loop dispatches.
class ClientListener final : private SocketWatcher {
 public:
  using Accepted = std::function<void(ClientSocket)>;

  ClientListener(EventLoop& loop, const MovingAcceptor& socket, Accepted accepted);

  // False: the kernel has no memory for it.
  [[nodiscard]] bool Start();
  void Close();
  // Accepts the clients that are waiting, without an event.
  void AcceptNow() {
    if (acceptor_.is_open()) OnReady({});
  }

 private:
  void OnReady(Readiness readiness) override;
  void Rearm();
  void Pause();

  EventLoop& loop_;
  ClientAcceptor acceptor_;
  Accepted accepted_;
  boost::asio::steady_timer pause_;
  bool is_paused_ = false;
};

}  // namespace kvorum::server
