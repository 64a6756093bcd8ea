// SPDX-License-Identifier: Apache-2.0
#include "server/config/peer_trust.h"

#include <algorithm>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/asio/ip/network_v6.hpp>

#include "server/config/cluster_nodes.h"

namespace kvorum::server {
namespace {

namespace ip = boost::asio::ip;

constexpr size_t kMostSecrets = 2;  // two while the secret is being changed
// An attacker who reads a proof can try guesses against it. Secrets that people can remember are
// too short for that.
constexpr size_t kLeastSecretBytes = 16;
constexpr size_t kMostSecretBytes = 256;

// A single address counts as a network.
bool IsInNetwork(const std::string& network, const ip::address& address, bool* valid) {
  const bool whole = network.find('/') != std::string::npos;
  boost::system::error_code error;
  const auto v4 = ip::make_network_v4(whole ? network : network + "/32", error);
  *valid = !error;
  if (!error) {
    return address.is_v4() &&
           ip::network_v4(address.to_v4(), v4.prefix_length()).canonical() == v4.canonical();
  }
  const auto v6 = ip::make_network_v6(whole ? network : network + "/128", error);
  *valid = !error;
  return !error && address.is_v6() &&
         ip::network_v6(address.to_v6(), v6.prefix_length()).canonical() == v6.canonical();
}

}  // namespace

ip::address Unmapped(const ip::address& address) {
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address;
  return ip::make_address_v4(ip::v4_mapped, address.to_v6());
}

std::string SetClusterSecret(Config& config, std::span<const std::string_view> words) {
  std::vector<std::string> secrets(words.begin(), words.end());
  std::erase(secrets, "");
  if (secrets.size() > kMostSecrets) return "at most two secrets are known at a time";
  for (const std::string& secret : secrets) {
    if (secret.size() < kLeastSecretBytes || secret.size() > kMostSecretBytes) {
      return "a secret has " + std::to_string(kLeastSecretBytes) + " to " +
             std::to_string(kMostSecretBytes) + " bytes: openssl rand -hex 32";
    }
  }
  config.cluster_secrets = std::move(secrets);
  return {};
}

// The secret is hidden even from clients that know the password.
std::string GetClusterSecret(const Config& config) {
  return config.cluster_secrets.empty() ? "" : "(hidden)";
}

std::string ParseNetworks(std::span<const std::string_view> words, std::vector<std::string>& to) {
  std::vector<std::string> networks(words.begin(), words.end());
  std::erase(networks, "");
  for (const std::string& network : networks) {
    bool valid = false;
    (void)IsInNetwork(network, {}, &valid);
    if (!valid)
      return "'" + network + "' is neither an IP address nor a CIDR range such as 10.1.0.0/16";
  }
  to = std::move(networks);
  return {};
}

bool IsInNetworks(std::span<const std::string> networks, const ip::address& address) {
  bool ignored = false;
  return std::ranges::any_of(networks, [&](const std::string& network) {
    return IsInNetwork(network, Unmapped(address), &ignored);
  });
}

std::vector<std::string> SecretsFor(const Config& config, const ip::address& peer) {
  const ip::address address = Unmapped(peer);
  const bool trusted = IsInNetworks(config.cluster_trust, address);
  std::vector<std::string> secrets = config.cluster_secrets;
  if (trusted || (secrets.empty() && address.is_loopback())) secrets.emplace_back();
  return secrets;
}

std::string TrustFaultOf(const Config& config, std::string_view host) {
  if (!config.cluster_secrets.empty() || IsLoopback(host)) return {};
  boost::system::error_code error;
  const ip::address address = ip::make_address(std::string(host), error);
  // A name is resolved only when it is dialled.
  const bool possible =
      error ? !config.cluster_trust.empty() : !SecretsFor(config, address).empty();
  if (possible) return {};
  return std::string(host) +
         " is another machine, and without a cluster-secret peers cannot be authenticated: give "
         "all nodes the same one (openssl rand -hex 32), or list trusted networks in cluster-trust";
}

}  // namespace kvorum::server
