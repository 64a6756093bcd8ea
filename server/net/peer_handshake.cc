// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_handshake.h"

#include <openssl/crypto.h>

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"

namespace kvorum::server {
namespace {

constexpr size_t kProofBytes = sizeof(PeerProof);
constexpr size_t kShareBytes = sizeof(KeyShare::Bytes);
constexpr char kWelcomeEncrypted = 'E';

// The purpose of an HMAC. So no proof can be used for another purpose.
constexpr char kPlainProof = 'D';
constexpr char kEncryptingProof = 'E';
constexpr char kListenersProof = 'L';
constexpr char kPlainFrames = 'F';
constexpr char kFramesForth = 'X';
constexpr char kFramesBack = 'Y';

LinkKeys PlainKeys(std::string_view secret, std::string_view said) {
  return {.forth = {PeerHmac(secret, kPlainFrames, said)}};
}

std::optional<LinkKeys> EncryptingKeys(std::string_view secret, std::string said,
                                       const KeyShare& mine, std::string_view theirs) {
  std::optional<KeyShare::Bytes> shared = mine.SharedWith(theirs);
  if (!shared) return std::nullopt;
  said.append(shared->data(), shared->size());
  const LinkKeys keys{{PeerHmac(secret, kFramesForth, said), true},
                      {PeerHmac(secret, kFramesBack, said), true}};
  OPENSSL_cleanse(said.data(), said.size());
  OPENSSL_cleanse(shared->data(), shared->size());
  return keys;
}

}  // namespace

// ---- who dials ----------------------------------------------------------------------------------

std::string DiallerHandshake::Greet(std::string_view challenge, const Hello& hello,
                                    std::string* why) {
  *why = FaultOfPeerHead(challenge, kPeerProtocolVersion);
  if (!why->empty()) return {};
  std::string bytes = BeginGreeting(kPeerProtocolVersion, share_.public_key(), hello);
  said_.assign(challenge);
  said_ += bytes;
  KV_CHECK(!secrets_.empty() && secrets_.size() <= kMaxProofs);
  std::string proofs;
  if (encryption_ == Encryption::kOffered) {
    for (const std::string& secret : secrets_)
      proofs += ProofBytes(PeerHmac(secret, kPlainProof, said_));
  }
  for (const std::string& secret : secrets_)
    proofs += ProofBytes(PeerHmac(secret, kEncryptingProof, said_));
  const size_t count = std::min(proofs.size() / kProofBytes, kMaxProofs);
  PutU8(bytes, static_cast<uint8_t>(count));
  return bytes.append(proofs, 0, count * kProofBytes);
}

LinkVerdict DiallerHandshake::Read(std::string_view answer) {
  const char verdict = answer.front();
  const auto secret = std::ranges::find_if(secrets_, [&](const std::string& one) {
    return IsAmongProofs(PeerHmac(one, kListenersProof, said_ + verdict), answer.substr(1));
  });
  if (secret == secrets_.end()) return LinkVerdict::kStranger;
  if (verdict == static_cast<char>(LinkVerdict::kYouWereRemoved))
    return LinkVerdict::kYouWereRemoved;
  std::optional<LinkKeys> keys;
  if (verdict == kWelcomeEncrypted) {
    keys = EncryptingKeys(*secret, said_, share_, said_.substr(kPeerHeadBytes, kShareBytes));
  } else if (verdict == static_cast<char>(LinkVerdict::kWelcome) &&
             encryption_ == Encryption::kOffered) {
    keys = PlainKeys(*secret, said_);
  }
  if (!keys) return LinkVerdict::kRefused;
  keys_ = *keys;
  return LinkVerdict::kWelcome;
}

// ---- who listens --------------------------------------------------------------------------------

ListenerHandshake::ListenerHandshake(bool offers_tls) : said_(PeerHead(kPeerProtocolVersion)) {
  said_ += share_.public_key();
  if (offers_tls) said_.back() |= kTlsMark;
}

FrameState ListenerHandshake::Read(std::string_view stream, std::span<const std::string> secrets,
                                   Hello* hello, size_t* size, std::string* why) {
  PeerGreeting greeting;
  const FrameState state = ReadGreeting(stream, kPeerProtocolVersion, kShareBytes, &greeting, why);
  if (state != FrameState::kReady) return state;
  *hello = greeting.hello;
  *size = greeting.size();
  said_ += greeting.said;
  for (const char purpose : {kEncryptingProof, kPlainProof}) {
    for (const std::string& secret : secrets) {
      if (!IsAmongProofs(PeerHmac(secret, purpose, said_), greeting.proofs)) continue;
      secret_ = secret;
      keys_ = purpose == kPlainProof ? PlainKeys(secret, said_)
                                     : EncryptingKeys(secret, said_, share_, greeting.public_key);
      return FrameState::kReady;
    }
  }
  return FrameState::kReady;
}

std::string ListenerHandshake::Answer(LinkVerdict verdict) const {
  if (!proved()) return AnswerToStranger();
  const bool encrypted = verdict == LinkVerdict::kWelcome && keys_->forth.encrypts;
  std::string answer(1, encrypted ? kWelcomeEncrypted : static_cast<char>(verdict));
  answer += ProofBytes(PeerHmac(secret_, kListenersProof, said_ + answer));
  return answer;
}

}  // namespace kvorum::server
