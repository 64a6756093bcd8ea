// SPDX-License-Identifier: Apache-2.0
#include "server/tool/ip_addresses.h"

#include <ifaddrs.h>
#include <netdb.h>

#include <array>
#include <set>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

// Empty: the address is no IP address.
std::string NumericHost(const sockaddr* address) {
  std::array<char, NI_MAXHOST> text{};
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  const int error =
      ::getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return error == 0 ? text.data() : "";
}

}  // namespace

std::vector<std::string> IpAddressesOf(const std::string& host) {
  const addrinfo hints{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return {};
  std::set<std::string> addresses;
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next)
    addresses.insert(NumericHost(entry->ai_addr));
  ::freeaddrinfo(found);
  addresses.erase("");
  return {addresses.begin(), addresses.end()};
}

bool IsThisMachine(const std::string& ip) {
  if (IsLoopback(ip)) return true;
  ifaddrs* interfaces = nullptr;
  if (::getifaddrs(&interfaces) != 0) return false;
  bool found = false;
  for (const ifaddrs* one = interfaces; one != nullptr; one = one->ifa_next)
    found |= one->ifa_addr != nullptr && NumericHost(one->ifa_addr) == ip;
  ::freeifaddrs(interfaces);
  return found;
}

}  // namespace kvorum::server
