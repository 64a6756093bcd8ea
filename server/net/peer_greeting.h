// SPDX-License-Identifier: Apache-2.0
//
// The dialler's greeting, and the HMAC that proves the cluster secret (docs/formats/peer.md).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/node/context/hello.h"

namespace kvorum::server {

// The state of the first frame in a stream.
enum class FrameState : uint8_t { kNeedMore, kReady, kBroken };

using PeerProof = std::array<unsigned char, 32>;

inline constexpr uint16_t kPeerVersion = 5;
inline constexpr size_t kPeerHeadBytes = 4 + 2;  // magic, version
inline constexpr size_t kMaxHelloBytes = 1024;
inline constexpr size_t kMaxProofs = 3;  // two secrets, and the proof for peers that need none
inline constexpr size_t kMaxGreetingBytes =
    kPeerHeadBytes + 2 + kMaxHelloBytes + 1 + kMaxProofs * sizeof(PeerProof);
inline constexpr size_t kPeerAnswerBytes = 1 + sizeof(PeerProof);

// Each use has its own `purpose`, so that no proof is valid for another one.
[[nodiscard]] PeerProof PeerHmac(std::string_view secret, char purpose, std::string_view said);
[[nodiscard]] std::string_view ProofBytes(const PeerProof& proof);
// Compares in constant time.
[[nodiscard]] bool IsAmongProofs(const PeerProof& mine, std::string_view proofs);
// The answer to a dialler that has proved no secret.
[[nodiscard]] std::string AnswerToStranger();

[[nodiscard]] std::string PeerHead(uint16_t version);
// The error in the first bytes, or "". There may be fewer than kPeerHeadBytes.
[[nodiscard]] std::string FaultOfPeerHead(std::string_view stream, uint16_t version);

// Its views point into the stream that it was read from.
struct PeerGreeting {
  Hello hello;
  std::string_view said;  // all bytes up to the end of the hello
  std::string_view proofs;

  [[nodiscard]] size_t size() const { return said.size() + 1 + proofs.size(); }
};

// Returns the greeting up to the end of the hello.
[[nodiscard]] std::string BeginGreeting(const Hello& hello);
// Safe on any bytes. `why` says what is wrong with a broken stream.
FrameState ReadGreeting(std::string_view stream, PeerGreeting* greeting, std::string* why);

}  // namespace kvorum::server
