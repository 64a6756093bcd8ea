// SPDX-License-Identifier: Apache-2.0
#include "server/net/socket_owner.h"

#include <sys/socket.h>

#include <array>
#include <bit>
#include <charconv>
#include <fstream>
#include <set>
#include <spanstream>
#include <string>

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

// "0100007F:1F90": one or four words of memory, and the port.
TcpEndpoint ParseProcEndpoint(std::string_view text) {
  constexpr size_t kWordDigits = 8;
  const auto hex = [](std::string_view digits) {
    uint32_t value = 0;
    std::from_chars(digits.begin(), digits.end(), value, 16);
    return value;
  };
  const size_t colon = text.find(':');
  std::array<uint32_t, 4> words{};
  for (size_t i = 0; i < words.size() && (i + 1) * kWordDigits <= std::min(colon, text.size()); ++i)
    words[i] = hex(text.substr(i * kWordDigits, kWordDigits));
  const auto port = static_cast<uint16_t>(hex(text.substr(colon + 1)));
  namespace ip = boost::asio::ip;
  if (colon == kWordDigits)
    return {ip::address_v4(std::bit_cast<ip::address_v4::bytes_type>(words[0])), port};
  return {Unmapped(ip::address_v6(std::bit_cast<ip::address_v6::bytes_type>(words))), port};
}

// A socket has no inode before its process has accepted it, and after it has closed it. In the
// first case, it will belong to the listener's user.
std::optional<uid_t> FindOwner(const TcpEndpoint& there, const TcpEndpoint& here) {
  std::set<uid_t> listeners;
  for (const char* const path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line);) {
      std::ispanstream row(line);
      std::string local;
      std::string remote;
      std::string state;
      std::string skipped;
      uid_t user = 0;
      uint64_t inode = 0;
      row >> skipped >> local;
      const TcpEndpoint own = ParseProcEndpoint(local);
      if (own.port() != there.port()) continue;
      row >> remote >> state >> skipped >> skipped >> skipped >> user >> skipped >> inode;
      if (inode == 0) continue;
      if (own == there && ParseProcEndpoint(remote) == here) return user;
      if (state == "0A" && (own == there || own.address().is_unspecified())) listeners.insert(user);
    }
  }
  return listeners.size() == 1 ? std::optional(*listeners.begin()) : std::nullopt;
}

}  // namespace

TcpEndpoint OtherEndOf(int socket) { return EndOfSocket(socket, ::getpeername); }

// The table is no snapshot, so a reading can miss a row while other sockets close.
std::optional<uid_t> OwnerOfOtherEnd(int socket) {
  const TcpEndpoint there = OtherEndOf(socket);
  const TcpEndpoint here = EndOfSocket(socket, ::getsockname);
  return FindOwner(there, here).or_else([&] { return FindOwner(there, here); });
}

}  // namespace kvorum::server
