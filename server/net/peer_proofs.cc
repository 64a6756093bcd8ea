// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_proofs.h"

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"

namespace kvorum::server {
namespace {

constexpr char kCallPurpose = 'C';
constexpr char kAnswerPurpose = 'A';

bool FindProved(BoundProofs::Secrets secrets, char purpose, std::string_view said,
                std::string_view proofs, std::string* proved) {
  const auto found = std::ranges::find_if(secrets, [&](const std::string& secret) {
    return IsAmongProofs(PeerHmac(secret, purpose, said), proofs);
  });
  if (found != secrets.end()) *proved = *found;
  return found != secrets.end();
}

}  // namespace

std::string BoundProofs::Greet(const Hello& hello, Secrets secrets) {
  KV_CHECK(!secrets.empty() && secrets.size() <= kMaxProofs);
  std::string bytes = BeginGreeting(hello);
  transcript_ += bytes;
  PutU8(bytes, static_cast<uint8_t>(secrets.size()));
  for (const std::string& secret : secrets)
    bytes += ProofBytes(PeerHmac(secret, kCallPurpose, transcript_));
  return bytes;
}

LinkVerdict BoundProofs::ReadAnswer(std::string_view answer, Secrets secrets,
                                    std::string* proved) const {
  if (!FindProved(secrets, kAnswerPurpose, transcript_ + answer[0], answer.substr(1), proved))
    return LinkVerdict::kStranger;
  const auto verdict = static_cast<LinkVerdict>(answer[0]);
  const bool is_known = verdict == LinkVerdict::kWelcome || verdict == LinkVerdict::kYouWereRemoved;
  return is_known ? verdict : LinkVerdict::kRefused;
}

bool BoundProofs::Check(const PeerGreeting& greeting, Secrets secrets, std::string* proved) {
  transcript_ += greeting.said;
  return FindProved(secrets, kCallPurpose, transcript_, greeting.proofs, proved);
}

std::string BoundProofs::Answer(LinkVerdict verdict, std::string_view secret) const {
  std::string answer(1, static_cast<char>(verdict));
  answer += ProofBytes(PeerHmac(secret, kAnswerPurpose, transcript_ + answer));
  return answer;
}

}  // namespace kvorum::server
