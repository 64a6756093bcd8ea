// SPDX-License-Identifier: Apache-2.0
//
// The other end of a TCP connection. Its user comes from sock_diag(7): reading /proc/net/tcp would
// stall the node on a machine with many sockets.
#pragma once

#include <sys/types.h>

#include <boost/asio/ip/tcp.hpp>
#include <optional>

namespace kvorum::server {

// Never an IPv4 address in the form of IPv6. Without a connection, the address is unspecified.
[[nodiscard]] boost::asio::ip::tcp::endpoint OtherEndOf(int socket);

// Nothing: no process of this machine has that end.
[[nodiscard]] std::optional<uid_t> OwnerOfOtherEnd(int socket);

}  // namespace kvorum::server
