// SPDX-License-Identifier: Apache-2.0
#include "server/net/local_networks.h"

#include <arpa/inet.h>

#include <algorithm>
#include <sstream>

namespace kvorum::server {

LocalNetworks::LocalNetworks(std::istream& routes, bool is_container)
    : is_container_(is_container) {
  for (std::string line; std::getline(routes, line);) {
    std::istringstream fields(line);
    std::string unused;
    Row row;
    fields >> unused >> std::hex >> row.destination >> row.gateway >> unused >> unused >> unused >>
        unused >> row.mask;
    if (fields) rows_.push_back(row);
  }
}

// Docker's proxy connects from the gateway, Docker Desktop's from behind it, and that of a rootless
// container from the container's own address. Port mappings are rare with IPv6.
bool LocalNetworks::IsDirect(const std::string& remote, const std::string& local) const {
  in_addr address{};
  if (::inet_pton(AF_INET, remote.c_str(), &address) != 1) return true;
  if (std::ranges::count(rows_, address.s_addr, &Row::gateway) > 0) return false;
  if (!is_container_) return true;
  return remote != local && std::ranges::any_of(rows_, [&address](const Row& row) {
           return row.gateway == 0 && row.mask != 0 &&
                  (address.s_addr & row.mask) == row.destination;
         });
}

}  // namespace kvorum::server
