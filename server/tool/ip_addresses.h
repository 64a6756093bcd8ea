// SPDX-License-Identifier: Apache-2.0
//
// Questions about IP addresses, for server/tool/cluster_client.h.
#pragma once

#include <string>
#include <vector>

namespace kvorum::server {

// Sorted. None if the name cannot be resolved.
std::vector<std::string> IpAddressesOf(const std::string& host);
// Whether an interface of this machine has that address.
[[nodiscard]] bool IsThisMachine(const std::string& ip);

}  // namespace kvorum::server
