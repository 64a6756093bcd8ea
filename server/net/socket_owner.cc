// SPDX-License-Identifier: Apache-2.0
#include "server/net/socket_owner.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "server/config/peer_trust.h"

namespace kvorum::server {
namespace {

using TcpEndpoint = boost::asio::ip::tcp::endpoint;

TcpEndpoint EndOfSocket(int socket, decltype(::getpeername) ask) {
  TcpEndpoint end;
  auto size = static_cast<socklen_t>(end.capacity());
  if (ask(socket, end.data(), &size) != 0) return {};
  return {Unmapped(end.address()), end.port()};
}

void CopyAddress(const TcpEndpoint& end, void* to) {
  const auto copy = [to](const auto& bytes) { std::memcpy(to, bytes.data(), bytes.size()); };
  if (end.address().is_v4()) return copy(end.address().to_v4().to_bytes());
  copy(end.address().to_v6().to_bytes());
}

// Without such a connection, the kernel describes the listener at `local`. A socket that no process
// has, before accept() or after close(), has no inode, and its user means nothing.
std::optional<uid_t> FindOwner(const TcpEndpoint& local, const TcpEndpoint& remote) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = local.address().is_v4() ? AF_INET : AF_INET6;
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = htons(local.port());
  id.idiag_dport = htons(remote.port());
  CopyAddress(local, id.idiag_src);
  CopyAddress(remote, id.idiag_dst);
  std::ranges::fill(id.idiag_cookie, INET_DIAG_NOCOOKIE);

  const int kernel = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (kernel < 0) return std::nullopt;
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};
  const bool is_found = ::send(kernel, &request, sizeof request, 0) > 0 &&
                        ::recv(kernel, &reply, sizeof reply, MSG_DONTWAIT) > 0 &&
                        reply.header.nlmsg_type == SOCK_DIAG_BY_FAMILY;
  ::close(kernel);
  if (!is_found || reply.body.idiag_inode == 0) return std::nullopt;
  return reply.body.idiag_uid;
}

}  // namespace

TcpEndpoint OtherEndOf(int socket) { return EndOfSocket(socket, ::getpeername); }

// A connection that waits to be accepted will belong to the listener's user.
std::optional<uid_t> OwnerOfOtherEnd(int socket) {
  const TcpEndpoint there = OtherEndOf(socket);
  const TcpEndpoint here = EndOfSocket(socket, ::getsockname);
  return FindOwner(there, here).or_else([&] { return FindOwner(there, {here.address(), 0}); });
}

}  // namespace kvorum::server
