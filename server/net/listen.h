// SPDX-License-Identifier: Apache-2.0
//
// Opens the doors for clients (ports on all addresses of bind, and a Unix socket) and for peers.
#pragma once

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <optional>
#include <string>
#include <vector>

#include <boost/asio/ip/tcp.hpp>
#include "base/status.h"
#include "server/config/config.h"
#include "server/net/arrival.h"
#include "server/node/session/session.h"

namespace kvorum::server {

// TCP or Unix.
using ClientAcceptor = boost::asio::basic_socket_acceptor<boost::asio::generic::stream_protocol>;
using ClientSocket = boost::asio::generic::stream_protocol::socket;

// Open sockets on their way from one event loop to another.
struct MovingAcceptor {
  boost::asio::generic::stream_protocol protocol;
  int descriptor;
  PortKind kind;
  bool tls;
};
struct MovingSockets {
  std::vector<MovingAcceptor> acceptors;
  std::vector<Arrival> clients;
};

// One socket for each address. An address with '-' before it may be missing on this machine.
Result<std::vector<ClientAcceptor>> ListenForClients(boost::asio::io_context& context,
                                                     const Config& config, uint16_t port);

// At the path of the directive unixsocket. What a dead server has left there is replaced.
Result<ClientAcceptor> ListenOnFile(boost::asio::io_context& context, const Config& config);

// At this node's peer port. `note`: something about the address that people should know.
Status ListenForPeers(const Config& config, boost::asio::ip::tcp::acceptor& acceptor,
                      std::string* note);

// Gives a connected socket to an event loop. The result is closed if the loop has no room for it.
ClientSocket Adopt(boost::asio::io_context& context, int descriptor);

struct ClientPlace {
  std::string remote;  // "127.0.0.1:50000", "[::1]:50000", "/run/kvorum.sock:0"
  std::string local;
  bool on_this_machine = false;
};
// Nothing if the client has gone.
std::optional<ClientPlace> PlaceOf(int socket);
// With the address that a load balancer has claimed. Such a client never counts as local.
std::optional<ClientPlace> PlaceOf(const Arrival& arrival);

// For Session::reached_host.
std::optional<std::string> ReachedHost(const Config& config, int socket);

Preamble PreambleOf(const Config& config, int socket, PortKind kind, bool tls);

}  // namespace kvorum::server
