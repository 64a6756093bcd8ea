// SPDX-License-Identifier: Apache-2.0
//
// Protocol version 4, for releases without TLS (bytes: docs/formats/peer.md). Only PeerChannel uses
// it. Two nodes prove to each other that they belong together before they believe anything else.
//
//   listener  ->  challenge   a new public key (server/net/key_share.h)
//   dialler   ->  hello       who it is, whom it means, a new public key; a proof
//   listener  ->  answer      its verdict; a proof
//   dialler   ->  frames      encrypted with a key that only the two can know
//
// A proof is an HMAC-SHA-256, with the cluster's secret, over everything that was said so far: both
// public keys, both ids, the kind of link. Its first byte is the direction, so neither end can
// send back what it has received. The secret itself never travels. The dialler proves first. So a
// stranger that only asks learns nothing that it could try passwords against.
//
// A node may have two secrets while they are being changed. A dialler sends a proof for each, and
// the listener answers with the first that it knows.
//
// Release 0.2.0 cannot encrypt, and takes the public keys for random numbers. A dialler that may
// meet it sends proofs of two kinds, and the listener's verdict says which kind it has understood.
//
// These are values only, without socket or clock.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <optional>
#include "base/ids.h"
#include "server/net/key_share.h"
#include "server/net/peer_greeting.h"
#include "server/net/peer_seal.h"
#include "server/node/context/hello.h"

namespace kvorum::server {

inline constexpr uint16_t kPeerProtocolVersion = 4;

enum class Encryption : uint8_t { kOffered, kDemanded };

// The keys of a link's two directions. Only replies travel back.
struct LinkKeys {
  LinkKey forth;
  LinkKey back;
};

class DiallerHandshake {
 public:
  static constexpr size_t kChallengeBytes = 4 + 2 + sizeof(KeyShare::Bytes);

  // `secrets` has at least one.
  DiallerHandshake(std::span<const std::string> secrets, Encryption encryption)
      : secrets_(secrets.begin(), secrets.end()), encryption_(encryption) {}

  // `challenge` has kChallengeBytes. Returns the bytes to send, or "" and why not.
  std::string Greet(std::string_view challenge, const Hello& hello, std::string* why);
  // `answer` has kPeerAnswerBytes. Without a valid proof the verdict is kStranger.
  LinkVerdict Read(std::string_view answer);
  // Valid after kWelcome.
  [[nodiscard]] const LinkKeys& keys() const { return keys_; }

 private:
  std::vector<std::string> secrets_;
  Encryption encryption_;
  KeyShare share_;
  std::string said_;  // by both sides, so far
  LinkKeys keys_;
};

class ListenerHandshake {
 public:
  // In the challenge's last byte, it offers TLS. X25519 ignores this bit of a key (RFC 7748), but
  // the proofs cover it. So clearing it on the way makes the handshake fail.
  static constexpr char kTlsMark = '\x80';

  explicit ListenerHandshake(bool offers_tls = true);

  [[nodiscard]] const std::string& challenge() const { return said_; }
  // `size`: the bytes used when ready. `why` says what is wrong with a broken stream. Believe
  // `hello` only if proved().
  FrameState Read(std::string_view stream, std::span<const std::string> secrets, Hello* hello,
                  size_t* size, std::string* why);
  [[nodiscard]] bool proved() const { return keys_.has_value(); }
  [[nodiscard]] const std::string& proved_secret() const { return secret_; }
  [[nodiscard]] std::string Answer(LinkVerdict verdict) const;
  // Valid when proved.
  [[nodiscard]] const LinkKeys& keys() const { return *keys_; }

 private:
  std::string said_;  // by both sides, so far
  std::string secret_;
  KeyShare share_;
  std::optional<LinkKeys> keys_;
};

}  // namespace kvorum::server
