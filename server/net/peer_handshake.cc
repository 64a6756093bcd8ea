// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_handshake.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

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
constexpr size_t kProofBytes = sizeof(LinkKey);
constexpr NodeId kLastNodeId{uint64_t{1} << 62};  // as in raft/codec.cc

// The purpose of an HMAC. So no proof can be used for another purpose.
constexpr char kDiallersProof = 'D';
constexpr char kListenersProof = 'L';
constexpr char kFrames = 'F';

LinkKey Hmac(std::string_view secret, char purpose, std::string_view said) {
  std::string all(1, purpose);
  all += said;
  LinkKey result{};
  unsigned int size = 0;
  KV_CHECK(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
                reinterpret_cast<const unsigned char*>(all.data()), all.size(), result.data(),
                &size) != nullptr);
  KV_CHECK(size == result.size());
  return result;
}

std::string_view View(const LinkKey& proof) {
  return {reinterpret_cast<const char*>(proof.data()), proof.size()};
}

bool Equal(const LinkKey& mine, std::string_view theirs) {
  return theirs.size() == mine.size() &&
         CRYPTO_memcmp(mine.data(), theirs.data(), mine.size()) == 0;
}

LinkKey ListenersProof(std::string_view secret, LinkVerdict verdict, std::string said) {
  said.push_back(static_cast<char>(verdict));
  return Hmac(secret, kListenersProof, said);
}

void PutHead(std::string& out) {
  out.append(kMagic);
  PutU16(out, kPeerProtocolVersion);
}

// The error in the first bytes. There may be fewer than kHeadBytes.
std::string FaultOfHead(std::string_view stream) {
  const std::string_view magic = stream.substr(0, kMagic.size());
  if (magic != kMagic.substr(0, magic.size())) return "no peer of this kind (magic)";
  if (stream.size() < kHeadBytes) return {};
  const uint16_t version = Reader(stream.substr(kMagic.size())).U16();
  if (version == kPeerProtocolVersion) return {};
  return "peer protocol version " + std::to_string(version) + ", this node speaks " +
         std::to_string(kPeerProtocolVersion);
}

std::string BodyOf(const Hello& hello, const Nonce& nonce) {
  std::string body;
  body.append(nonce.data(), nonce.size());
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
  in.Take(sizeof(Nonce));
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
  return in.Done() && kind >= 1 && kind <= 4 &&
         (hello->incarnation == 0) == (hello->kind == LinkKind::kKnock) &&
         std::max(hello->from, hello->to) <= kLastNodeId && hello->host.size() <= kMaxHostBytes;
}

}  // namespace

Nonce DrawNonce() {
  Nonce nonce{};
  KV_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(nonce.data()), nonce.size()) == 1);
  return nonce;
}

// ---- who dials ----------------------------------------------------------------------------------

std::string DiallerHandshake::Greet(std::string_view challenge, const Hello& hello,
                                    std::string* why) {
  *why = FaultOfHead(challenge);
  if (!why->empty()) return {};
  std::string bytes;
  PutHead(bytes);
  const std::string body = BodyOf(hello, nonce_);
  PutU16(bytes, static_cast<uint16_t>(body.size()));
  bytes += body;
  said_.assign(challenge);
  said_ += bytes;
  KV_CHECK(!secrets_.empty() && secrets_.size() <= kMaxProofs);
  PutU8(bytes, static_cast<uint8_t>(secrets_.size()));
  for (const std::string& secret : secrets_) bytes += View(Hmac(secret, kDiallersProof, said_));
  return bytes;
}

LinkVerdict DiallerHandshake::Read(std::string_view answer) {
  const auto verdict = static_cast<LinkVerdict>(answer.front());
  for (const std::string& secret : secrets_) {
    if (!Equal(ListenersProof(secret, verdict, said_), answer.substr(1))) continue;
    key_ = Hmac(secret, kFrames, said_);
    return verdict;
  }
  return LinkVerdict::kStranger;
}

// ---- who listens --------------------------------------------------------------------------------

ListenerHandshake::ListenerHandshake(const Nonce& nonce) {
  PutHead(said_);
  said_.append(nonce.data(), nonce.size());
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
  for (const std::string& secret : secrets) {
    const LinkKey proof = Hmac(secret, kDiallersProof, said_);
    for (size_t i = 0; i < count && !proved_; ++i) {
      proved_ = Equal(proof, stream.substr(proofs + 1 + i * kProofBytes, kProofBytes));
      if (proved_) secret_ = secret;
    }
  }
  return FrameState::kReady;
}

std::string ListenerHandshake::Answer(LinkVerdict verdict) const {
  std::string answer(1, static_cast<char>(verdict));
  if (proved_) {
    answer += View(ListenersProof(secret_, verdict, said_));
  } else {
    answer.append(kProofBytes, '\0');
  }
  return answer;
}

LinkKey ListenerHandshake::key() const {
  KV_CHECK(proved_);
  return Hmac(secret_, kFrames, said_);
}

}  // namespace kvorum::server
