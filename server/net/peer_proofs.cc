// SPDX-License-Identifier: Apache-2.0
#include "server/net/peer_proofs.h"

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"

namespace kvorum::server {
namespace {

// They differ from all purposes of version 4.
constexpr char kCallPurpose = 'C';
constexpr char kAnswerPurpose = 'A';

}  // namespace

std::string BoundProofs::Greet(const Hello& hello, Secrets secrets) {
  KV_CHECK(!secrets.empty() && secrets.size() <= kMaxProofs);
  std::string bytes = BeginGreeting(kTlsPeerVersion, "", hello);
  transcript_ += bytes;
  PutU8(bytes, static_cast<uint8_t>(secrets.size()));
  for (const std::string& secret : secrets)
    bytes += ProofBytes(PeerHmac(secret, kCallPurpose, transcript_));
  return bytes;
}

LinkVerdict BoundProofs::ReadAnswer(std::string_view answer, Secrets secrets) const {
  const auto is_proved = [&](const std::string& secret) {
    return IsAmongProofs(PeerHmac(secret, kAnswerPurpose, transcript_ + answer[0]),
                         answer.substr(1));
  };
  if (std::ranges::none_of(secrets, is_proved)) return LinkVerdict::kStranger;
  const auto verdict = static_cast<LinkVerdict>(answer[0]);
  const bool is_known = verdict == LinkVerdict::kWelcome || verdict == LinkVerdict::kYouWereRemoved;
  return is_known ? verdict : LinkVerdict::kRefused;
}

std::optional<std::string> BoundProofs::Check(const PeerGreeting& greeting, Secrets secrets) {
  transcript_ += greeting.said;
  for (const std::string& secret : secrets) {
    if (IsAmongProofs(PeerHmac(secret, kCallPurpose, transcript_), greeting.proofs)) return secret;
  }
  return std::nullopt;
}

std::string BoundProofs::Answer(LinkVerdict verdict, std::string_view secret) const {
  std::string answer(1, static_cast<char>(verdict));
  answer += ProofBytes(PeerHmac(secret, kAnswerPurpose, transcript_ + answer));
  return answer;
}

}  // namespace kvorum::server
