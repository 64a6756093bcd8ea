// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_greeting.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kMagic = "KVRM";
constexpr size_t kMaxHostBytes = 255;
constexpr NodeId kLastNodeId{uint64_t{1} << 62};  // as in raft/codec.cc

std::string BodyOf(const Hello& hello) {
  std::string body;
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

PeerProof PeerHmac(std::string_view secret, char purpose, std::string_view said) {
  std::string all(1, purpose);
  all += said;
  PeerProof result{};
  unsigned int size = 0;
  KV_CHECK(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
                reinterpret_cast<const unsigned char*>(all.data()), all.size(), result.data(),
                &size) != nullptr);
  KV_CHECK(size == result.size());
  OPENSSL_cleanse(all.data(), all.size());
  return result;
}

std::string_view ProofBytes(const PeerProof& proof) {
  return {reinterpret_cast<const char*>(proof.data()), proof.size()};
}

bool IsAmongProofs(const PeerProof& mine, std::string_view proofs) {
  for (; proofs.size() >= mine.size(); proofs.remove_prefix(mine.size())) {
    if (CRYPTO_memcmp(mine.data(), proofs.data(), mine.size()) == 0) return true;
  }
  return false;
}

std::string AnswerToStranger() {
  return static_cast<char>(LinkVerdict::kStranger) + std::string(sizeof(PeerProof), '\0');
}

std::string PeerHead(uint16_t version) {
  std::string head(kMagic);
  PutU16(head, version);
  return head;
}

std::string FaultOfPeerHead(std::string_view stream, uint16_t version) {
  const std::string_view magic = stream.substr(0, kMagic.size());
  if (magic != kMagic.substr(0, magic.size())) return "not a Kvorum peer (wrong magic number)";
  if (stream.size() < kPeerHeadBytes) return {};
  const uint16_t theirs = Reader(stream.substr(kMagic.size())).U16();
  if (theirs == version) return {};
  return "peer protocol version " + std::to_string(theirs) + ", this node speaks " +
         std::to_string(version);
}

std::string BeginGreeting(const Hello& hello) {
  std::string bytes = PeerHead(kPeerVersion);
  const std::string body = BodyOf(hello);
  PutU16(bytes, static_cast<uint16_t>(body.size()));
  return bytes + body;
}

FrameState ReadGreeting(std::string_view stream, PeerGreeting* greeting, std::string* why) {
  constexpr size_t kHelloAt = kPeerHeadBytes + 2;
  *why = FaultOfPeerHead(stream, kPeerVersion);
  if (!why->empty()) return FrameState::kBroken;
  if (stream.size() < kHelloAt) return FrameState::kNeedMore;
  const size_t length = Reader(stream.substr(kPeerHeadBytes)).U16();
  if (length > kMaxHelloBytes) {
    *why = "a hello of " + std::to_string(length) + " bytes";
    return FrameState::kBroken;
  }
  const size_t count_at = kHelloAt + length;
  if (stream.size() <= count_at) return FrameState::kNeedMore;
  const size_t count = static_cast<unsigned char>(stream[count_at]);
  if (count == 0 || count > kMaxProofs ||
      !GetBody(stream.substr(kHelloAt, length), &greeting->hello)) {
    *why = "a malformed hello";
    return FrameState::kBroken;
  }
  const size_t proof_bytes = count * sizeof(PeerProof);
  greeting->said = stream.substr(0, count_at);
  greeting->proofs = stream.substr(count_at + 1, proof_bytes);
  return greeting->proofs.size() == proof_bytes ? FrameState::kReady : FrameState::kNeedMore;
}

}  // namespace kvorum::server
