// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_credentials.h"

#include <unistd.h>

#include <format>

#include "server/net/socket_owner.h"

namespace kvorum::server {

PeerChannel::Options PeerCredentials::For(int socket) const {
  const boost::asio::ip::address peer = OtherEndOf(socket).address();
  std::vector<std::string> secrets = SecretsFor(config, peer);
  const bool is_only_local = config.cluster_secrets.empty() && peer.is_loopback() &&
                             !IsInNetworks(config.cluster_trust, peer);
  if (is_only_local && OwnerOfOtherEnd(socket) != ::geteuid()) secrets.clear();
  return {std::move(secrets), config.peer_tls, certificates.peer_contexts()};
}

Status PeerCredentials::Distrust(int socket) {
  const boost::asio::ip::address peer = OtherEndOf(socket).address();
  if (peer.is_unspecified()) return {StatusCode::kIo, "the connection was reset"};
  return {StatusCode::kInvalid,
          std::format("there is no cluster-secret, and {} is {}: give all nodes the same one "
                      "(openssl rand -hex 32)",
                      peer.to_string(),
                      peer.is_loopback() ? "no process of this node's user" : "another machine")};
}

}  // namespace kvorum::server
