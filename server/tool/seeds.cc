// SPDX-License-Identifier: Apache-2.0
#include "server/tool/seeds.h"

#include <netdb.h>

#include <array>
#include <optional>
#include <set>
#include <utility>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

std::set<std::string> IpAddressesOf(const std::string& host) {
  const addrinfo hints{.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return {};
  std::set<std::string> addresses;
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    const int error = ::getnameinfo(entry->ai_addr, entry->ai_addrlen, text.data(), text.size(),
                                    nullptr, 0, NI_NUMERICHOST);
    if (error == 0) addresses.emplace(text.data());
  }
  ::freeaddrinfo(found);
  return addresses;
}

Result<SeedReply> AskEndpoint(const Endpoint& endpoint, const std::vector<std::string>& argv,
                              std::chrono::seconds timeout) {
  auto client = Reach(endpoint.credentials, endpoint.address, timeout);
  if (!client.ok()) return client.status();
  auto reply = client.value()->Call(argv);
  if (const auto values = ValuesOrError(reply); !values.ok()) return values.status();
  return SeedReply{endpoint, std::move(client).value(), std::move(reply).value()};
}

}  // namespace

Result<SeedReply> AskSeed(const Credentials& credentials, const std::string& address,
                          const std::vector<std::string>& argv, std::chrono::seconds timeout) {
  Endpoint endpoint{address, credentials};
  Result<SeedReply> first = AskEndpoint(endpoint, argv, timeout);
  const std::optional<NodeAddress> seed = ParseAddress(NodeId(), address);
  if (first.ok() || !seed) return first;
  const std::set<std::string> ips = IpAddressesOf(seed->host);
  if (ips.size() < 2) return first;
  if (credentials.server_name.empty()) endpoint.credentials.server_name = seed->host;
  const std::string port = ":" + std::to_string(seed->port);
  for (const std::string& ip : ips) {
    endpoint.address = ip + port;
    if (Result<SeedReply> reply = AskEndpoint(endpoint, argv, timeout); reply.ok()) return reply;
  }
  return first;
}

}  // namespace kvorum::server
