// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_handshake.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kMagic = "KVRM";
constexpr size_t kHeadBytes = 4 + 2;     // magic, version
constexpr size_t kMaxHelloBytes = 1024;  // of its body
constexpr size_t kMaxHostBytes = 255;
constexpr size_t kMaxProofs = 3;  // two secrets, and the proof for peers that need none
using Digest = std::array<unsigned char, 32>;
constexpr size_t kProofBytes = sizeof(Digest);
constexpr size_t kShareBytes = sizeof(KeyShare::Bytes);
constexpr char kWelcomeEncrypted = 'E';
constexpr NodeId kLastNodeId{uint64_t{1} << 62};  // as in raft/codec.cc

// The purpose of an HMAC. So no proof can be used for another purpose.
constexpr char kPlainProof = 'D';
constexpr char kEncryptingProof = 'E';
constexpr char kListenersProof = 'L';
constexpr char kPlainFrames = 'F';
constexpr char kFramesForth = 'X';
constexpr char kFramesBack = 'Y';

Digest Hmac(std::string_view secret, char purpose, std::string_view said) {
  std::string all(1, purpose);
  all += said;
  Digest result{};
  unsigned int size = 0;
  KV_CHECK(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
                reinterpret_cast<const unsigned char*>(all.data()), all.size(), result.data(),
                &size) != nullptr);
  KV_CHECK(size == result.size());
  OPENSSL_cleanse(all.data(), all.size());
  return result;
}

std::string_view View(const Digest& proof) {
  return {reinterpret_cast<const char*>(proof.data()), proof.size()};
}

bool Equal(const Digest& mine, std::string_view theirs) {
  return theirs.size() == mine.size() &&
         CRYPTO_memcmp(mine.data(), theirs.data(), mine.size()) == 0;
}

bool IsAmong(const Digest& mine, std::string_view proofs) {
  for (; !proofs.empty(); proofs.remove_prefix(kProofBytes)) {
    if (Equal(mine, proofs.substr(0, kProofBytes))) return true;
  }
  return false;
}

LinkKeys PlainKeys(std::string_view secret, std::string_view said) {
  return {.forth = {Hmac(secret, kPlainFrames, said)}};
}

std::optional<LinkKeys> EncryptingKeys(std::string_view secret, std::string said,
                                       const KeyShare& mine, std::string_view theirs) {
  std::optional<KeyShare::Bytes> shared = mine.SharedWith(theirs);
  if (!shared) return std::nullopt;
  said.append(shared->data(), shared->size());
  const LinkKeys keys{{Hmac(secret, kFramesForth, said), true},
                      {Hmac(secret, kFramesBack, said), true}};
  OPENSSL_cleanse(said.data(), said.size());
  OPENSSL_cleanse(shared->data(), shared->size());
  return keys;
}

void PutHead(std::string& out) {
  out.append(kMagic);
  PutU16(out, kPeerProtocolVersion);
}

// The error in the first bytes. There may be fewer than kHeadBytes.
std::string FaultOfHead(std::string_view stream) {
  const std::string_view magic = stream.substr(0, kMagic.size());
  if (magic != kMagic.substr(0, magic.size())) return "not a Kvorum peer (wrong magic number)";
  if (stream.size() < kHeadBytes) return {};
  const uint16_t version = Reader(stream.substr(kMagic.size())).U16();
  if (version == kPeerProtocolVersion) return {};
  return "peer protocol version " + std::to_string(version) + ", this node speaks " +
         std::to_string(kPeerProtocolVersion);
}

std::string BodyOf(const Hello& hello, const KeyShare& share) {
  std::string body(share.public_key());
  PutU8(body, static_cast<uint8_t>(hello.kind));
  PutU64(body, hello.cluster_id);
  PutU64(body, hello.from.value());
  PutU64(body, hello.to.value());
  PutU64(body, hello.incarnation);
  PutU64(body, hello.knows_addressee_as);
  PutU16(body, hello.port);
  PutU16(body, hello.peer_port);
  PutU16(body, hello.proxy_port);
  PutString(body, hello.host);
  return body;
}

bool GetBody(std::string_view body, Hello* hello) {
  Reader in(body);
  in.Take(kShareBytes);
  const uint8_t kind = in.U8();
  hello->kind = static_cast<LinkKind>(kind);
  hello->cluster_id = in.U64();
  hello->from = NodeId(in.U64());
  hello->to = NodeId(in.U64());
  hello->incarnation = in.U64();
  hello->knows_addressee_as = in.U64();
  hello->port = in.U16();
  hello->peer_port = in.U16();
  hello->proxy_port = in.U16();
  hello->host = std::string(in.String());
  const bool stays = hello->kind != LinkKind::kKnock && hello->kind != LinkKind::kQuestion;
  return in.Done() && kind >= 1 && kind <= 5 && (hello->incarnation != 0) == stays &&
         std::max(hello->from, hello->to) <= kLastNodeId && hello->host.size() <= kMaxHostBytes;
}

}  // namespace

// ---- who dials ----------------------------------------------------------------------------------

std::string DiallerHandshake::Greet(std::string_view challenge, const Hello& hello,
                                    std::string* why) {
  *why = FaultOfHead(challenge);
  if (!why->empty()) return {};
  std::string bytes;
  PutHead(bytes);
  const std::string body = BodyOf(hello, share_);
  PutU16(bytes, static_cast<uint16_t>(body.size()));
  bytes += body;
  said_.assign(challenge);
  said_ += bytes;
  KV_CHECK(!secrets_.empty() && secrets_.size() <= kMaxProofs);
  std::string proofs;
  if (encryption_ == Encryption::kOffered) {
    for (const std::string& secret : secrets_) proofs += View(Hmac(secret, kPlainProof, said_));
  }
  for (const std::string& secret : secrets_) proofs += View(Hmac(secret, kEncryptingProof, said_));
  const size_t count = std::min(proofs.size() / kProofBytes, kMaxProofs);
  PutU8(bytes, static_cast<uint8_t>(count));
  return bytes.append(proofs, 0, count * kProofBytes);
}

LinkVerdict DiallerHandshake::Read(std::string_view answer) {
  const char verdict = answer.front();
  const auto secret = std::ranges::find_if(secrets_, [&](const std::string& one) {
    return Equal(Hmac(one, kListenersProof, said_ + verdict), answer.substr(1));
  });
  if (secret == secrets_.end()) return LinkVerdict::kStranger;
  if (verdict == static_cast<char>(LinkVerdict::kYouWereRemoved))
    return LinkVerdict::kYouWereRemoved;
  std::optional<LinkKeys> keys;
  if (verdict == kWelcomeEncrypted) {
    keys = EncryptingKeys(*secret, said_, share_, said_.substr(kHeadBytes, kShareBytes));
  } else if (verdict == static_cast<char>(LinkVerdict::kWelcome) &&
             encryption_ == Encryption::kOffered) {
    keys = PlainKeys(*secret, said_);
  }
  if (!keys) return LinkVerdict::kRefused;
  keys_ = *keys;
  return LinkVerdict::kWelcome;
}

// ---- who listens --------------------------------------------------------------------------------

ListenerHandshake::ListenerHandshake() {
  PutHead(said_);
  said_ += share_.public_key();
}

FrameState ListenerHandshake::Read(std::string_view stream, std::span<const std::string> secrets,
                                   Hello* hello, size_t* size, std::string* why) {
  *why = FaultOfHead(stream);
  if (!why->empty()) return FrameState::kBroken;
  if (stream.size() < kHeadBytes + 2) return FrameState::kNeedMore;
  const size_t length = Reader(stream.substr(kHeadBytes)).U16();
  const size_t proofs = kHeadBytes + 2 + length;  // the number of proofs stands here
  if (length > kMaxHelloBytes) {
    *why = "a hello of " + std::to_string(length) + " bytes";
    return FrameState::kBroken;
  }
  if (stream.size() <= proofs) return FrameState::kNeedMore;
  const size_t count = static_cast<unsigned char>(stream[proofs]);
  if (count == 0 || count > kMaxProofs || !GetBody(stream.substr(kHeadBytes + 2, length), hello)) {
    *why = "a malformed hello";
    return FrameState::kBroken;
  }
  *size = proofs + 1 + count * kProofBytes;
  if (stream.size() < *size) return FrameState::kNeedMore;
  said_ += stream.substr(0, proofs);
  const std::string_view given = stream.substr(proofs + 1, count * kProofBytes);
  const std::string_view theirs = stream.substr(kHeadBytes + 2, kShareBytes);
  for (const char purpose : {kEncryptingProof, kPlainProof}) {
    for (const std::string& secret : secrets) {
      if (!IsAmong(Hmac(secret, purpose, said_), given)) continue;
      secret_ = secret;
      keys_ = purpose == kPlainProof ? PlainKeys(secret, said_)
                                     : EncryptingKeys(secret, said_, share_, theirs);
      return FrameState::kReady;
    }
  }
  return FrameState::kReady;
}

std::string ListenerHandshake::Answer(LinkVerdict verdict) const {
  if (!proved()) return static_cast<char>(LinkVerdict::kStranger) + std::string(kProofBytes, '\0');
  const bool encrypted = verdict == LinkVerdict::kWelcome && keys_->forth.encrypts;
  std::string answer(1, encrypted ? kWelcomeEncrypted : static_cast<char>(verdict));
  answer += View(Hmac(secret_, kListenersProof, said_ + answer));
  return answer;
}

}  // namespace kvorum::server
