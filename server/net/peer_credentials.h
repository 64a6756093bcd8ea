// SPDX-License-Identifier: Apache-2.0
//
// The secrets, certificates and rules with which this node makes peer links.
#pragma once

#include <algorithm>

#include "server/config/peer_trust.h"
#include "server/net/peer_channel.h"
#include "server/tls/certificates.h"

namespace kvorum::server {

struct PeerCredentials {
  const Config& config;
  const Certificates& certificates;

  // For a connected TCP socket. The result has no secrets if no peer can be at its other end.
  [[nodiscard]] PeerChannel::Options For(int socket) const;
  // Why it has none. kInvalid: trying again is useless.
  [[nodiscard]] static Status Distrust(int socket);
  // Whether such a link satisfies the present secrets, CAs and peer-tls.
  [[nodiscard]] bool Allows(const LinkProtection& link) const {
    if (!link.secret.empty() && std::ranges::count(config.cluster_secrets, link.secret) == 0)
      return false;
    return config.peer_tls != PeerTls::kVerify ||
           certificates.peer_contexts()->cas.contains(link.ca);
  }
};

}  // namespace kvorum::server
