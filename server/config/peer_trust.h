// SPDX-License-Identifier: Apache-2.0
//
// Which peers may take part: those that know the cluster's secret. Without a secret, only peers on
// this machine's loopback are believed, and only those of this node's own user, who can read its
// data directory anyway (server/net/peer_credentials.h). cluster-trust names networks whose peers
// need no proof, with or without a secret.
#pragma once

#include <boost/asio/ip/address.hpp>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/config/config.h"

namespace kvorum::server {

// The functions of the directive's row (server/config/directives.h).
std::string SetClusterSecret(Config& config, std::span<const std::string_view> words);
std::string GetClusterSecret(const Config& config);

// For directives that list addresses and CIDR ranges.
std::string ParseNetworks(std::span<const std::string_view> words, std::vector<std::string>& to);
template <auto Field>
std::string SetNetworks(Config& config, std::span<const std::string_view> words) {
  return ParseNetworks(words, config.*Field);
}
bool IsInNetworks(std::span<const std::string> networks, const boost::asio::ip::address& address);

// The secrets that a peer at this address may prove, and that are proved to it; "" if none is
// needed. Empty: no peer can be there.
std::vector<std::string> SecretsFor(const Config& config, const boost::asio::ip::address& peer);

// Why no peer can be at `host`, a name or an address. Empty: one can.
std::string TrustFaultOf(const Config& config, std::string_view host);

// A socket for both families shows an IPv4 peer as an IPv6 address. This undoes that.
boost::asio::ip::address Unmapped(const boost::asio::ip::address& address);

}  // namespace kvorum::server
