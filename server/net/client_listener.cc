// SPDX-License-Identifier: Apache-2.0
#include "server/net/client_listener.h"

#include <chrono>
#include <utility>

#include "server/config/limits.h"

namespace kvorum::server {

ClientListener::ClientListener(EventLoop& loop, const MovingAcceptor& socket, Accepted accepted)
    : loop_(loop),
      acceptor_(loop.watched_sockets(), socket.protocol, socket.descriptor),
      accepted_(std::move(accepted)),
      pause_(loop.executor()) {}

bool ClientListener::Start() {
  acceptor_.non_blocking(true);
  // Otherwise Asio blocks until the next client comes.
  acceptor_.set_option(ClientAcceptor::enable_connection_aborted(true));
  return loop_.Watch(acceptor_.native_handle(), *this, {.read = true});
}

void ClientListener::Close() {
  boost::system::error_code ignored;
  acceptor_.close(ignored);
  loop_.Forget(*this);
}

void ClientListener::OnReady(Readiness /*readiness*/) {
  constexpr int kAcceptsPerEvent = 128;
  if (is_paused_) return;
  for (int i = 0; i < kAcceptsPerEvent; ++i) {
    boost::system::error_code error;
    ClientSocket socket = acceptor_.accept(error);
    if (error == boost::asio::error::would_block) return;
    if (error == boost::asio::error::connection_aborted) continue;
    if (error) return Pause();
    accepted_(std::move(socket));
  }
  Rearm();
}

void ClientListener::Rearm() { loop_.Rearm(acceptor_.native_handle(), *this, {.read = true}); }

// An error such as a lack of descriptors would recur at once.
void ClientListener::Pause() {
  is_paused_ = true;
  pause_.expires_after(std::chrono::microseconds(kAcceptPauseUs));
  pause_.async_wait([this](const boost::system::error_code& cancelled) {
    if (cancelled || !acceptor_.is_open()) return;
    is_paused_ = false;
    Rearm();
  });
}

}  // namespace kvorum::server
