// SPDX-License-Identifier: Apache-2.0
//
// An event loop's side of the greeter: new sockets go there, and come back as clients.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <functional>
#include <utility>

#include "server/config/limits.h"
#include "server/net/listen.h"
#include "server/net/tls_greeter.h"

namespace kvorum::server {

// The loop's thread only. Handshakes that are under way when a desk ends arrive at the next one.
class TlsDesk {
 public:
  // The greeter must have been started.
  TlsDesk(const boost::asio::any_io_executor& loop, TlsGreeter& greeter,
          std::function<void(Arrival)> arrived)
      : greeter_(greeter), bell_(loop, greeter.bell()), arrived_(std::move(arrived)) {
    Listen();
  }
  ~TlsDesk() { Stop(); }
  TlsDesk(const TlsDesk&) = delete;
  TlsDesk& operator=(const TlsDesk&) = delete;

  // False: the greeter holds `room` sockets already, so this one or a stalled one is closed.
  bool Greet(ClientSocket socket, PortKind kind, Preamble preamble, size_t room) {
    const size_t held = greeter_.held();
    if (held < room + kUndecidedHandshakes)
      greeter_.Greet(socket.release(), kind, preamble, held >= room);
    return held < room;
  }
  void Stop() { (void)bell_.release(); }

 private:
  void Listen() {
    bell_.async_wait(boost::asio::posix::descriptor_base::wait_read,
                     [this](const boost::system::error_code& error) {
                       if (error || !bell_.is_open()) return;
                       for (Arrival& arrival : greeter_.TakeGreeted()) arrived_(std::move(arrival));
                       Listen();
                     });
  }

  TlsGreeter& greeter_;
  boost::asio::posix::stream_descriptor bell_;  // borrowed
  std::function<void(Arrival)> arrived_;
};

}  // namespace kvorum::server
