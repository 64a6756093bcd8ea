// SPDX-License-Identifier: Apache-2.0
//
// The handshake inside TLS (docs/formats/peer.md). A certificate does not prove
// membership, because clients have certificates from the same CA. So both ends prove the cluster
// secret, the dialler first.
//
// Each proof covers the channel binding of the TLS connection. A man in the middle has two
// connections with different bindings, so relayed proofs fail.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "server/net/peer_greeting.h"

namespace kvorum::server {

// `proved` gets the first of the secrets that the other end has proved.
class BoundProofs {
 public:
  using Secrets = std::span<const std::string>;

  explicit BoundProofs(std::string binding) : transcript_(std::move(binding)) {}

  // ---- The dialler.
  std::string Greet(const Hello& hello, Secrets secrets);
  // `answer` has kPeerAnswerBytes. Without a valid proof, the verdict is kStranger.
  [[nodiscard]] LinkVerdict ReadAnswer(std::string_view answer, Secrets secrets,
                                       std::string* proved) const;

  // ---- The listener.
  [[nodiscard]] bool Check(const PeerGreeting& greeting, Secrets secrets, std::string* proved);
  [[nodiscard]] std::string Answer(LinkVerdict verdict, std::string_view secret) const;

 private:
  std::string transcript_;  // the binding, and then the greeting without its proofs
};

}  // namespace kvorum::server
