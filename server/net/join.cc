// SPDX-License-Identifier: Apache-2.0
#include "server/net/join.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "disk/files.h"
#include "disk/identity.h"
#include "server/config/boot.h"
#include "server/config/cluster_nodes.h"
#include "server/config/peer_trust.h"
#include "server/net/asker.h"
#include "server/net/peer_handshake.h"

namespace kvorum::server {
namespace {

constexpr int kTries = 150;
constexpr int kKnocks = 10;  // tries at each member
constexpr std::chrono::milliseconds kBetweenTries{200};

std::string FirstLine(const std::string& reply) {
  return reply.substr(0, std::min(reply.find("\r\n"), reply.size()));
}

Status Refused(const std::string& text) {
  return {StatusCode::kInvalid, "this node was not taken in: " + text};
}

// The address at the end of a MOVED reply. An IPv6 address has no brackets there: clients split at
// the last colon.
std::optional<NodeAddress> LeaderIn(std::string_view reply) {
  std::string text(reply.substr(reply.rfind(' ') + 1));
  const size_t colon = text.rfind(':');
  if (text.find(':') != colon && !text.starts_with('[')) {
    text = "[" + text.substr(0, colon) + "]" + text.substr(colon);
  }
  return ParseAddress(NodeId(1), text);
}

// The values that all members have for a field in a reply to RAFT NODES.
std::vector<std::string> FieldsOf(std::string_view reply, std::string_view name) {
  std::vector<std::string> values;
  const std::string key = "\r\n" + std::string(name) + "\r\n$";
  for (size_t at = reply.find(key); at != std::string_view::npos; at = reply.find(key, at)) {
    at = reply.find("\r\n", at + key.size()) + 2;
    const std::string_view value = reply.substr(at, reply.find("\r\n", at) - at);
    if (value.find(':') != std::string_view::npos) values.emplace_back(value);
  }
  return values;
}

// Returns "" if that member and this node believe each other.
std::string KnockAt(const Config& config, const std::string& host, uint16_t port) {
  Asker door;
  if (std::string why = door.Connect(host, port); !why.empty()) return why;
  const std::vector<std::string> secrets = SecretsFor(config, door.There());
  if (secrets.empty()) return TrustFaultOf(config, door.There().to_string());
  DiallerHandshake handshake(secrets, DrawNonce());
  std::string challenge;
  std::string answer;
  std::string why = kNoReply;
  if (!door.ReceiveAll(DiallerHandshake::kChallengeBytes, challenge)) return why;
  const std::string greeting = handshake.Greet(
      challenge,
      {.kind = LinkKind::kKnock, .cluster_id = ClusterIdOf(config), .from = config.node_id}, &why);
  if (greeting.empty()) return why;
  if (!door.Send(greeting) || !door.ReceiveAll(DiallerHandshake::kAnswerBytes, answer)) {
    return kNoReply;
  }
  switch (handshake.Read(answer)) {
    case LinkVerdict::kWelcome:
      return {};
    case LinkVerdict::kStranger:
      return "it has another cluster-secret than this node";
    case LinkVerdict::kYouWereRemoved:
    case LinkVerdict::kRefused:
      break;
  }
  return "it refuses this node; its log says why";
}

}  // namespace

Status Knock(const Config& config) {
  const NodeAddress member = *ParseAddress(NodeId(1), config.join);
  std::string why;
  for (int i = 0; i < kKnocks; ++i) {
    if (i > 0) std::this_thread::sleep_for(kBetweenTries);
    const std::string reply = AskAt(config, member, {"RAFT", "NODES"}, &why);
    for (const std::string& peer : FieldsOf(reply, "peer_address")) {
      const size_t colon = peer.rfind(':');
      uint16_t port = 0;
      std::from_chars(peer.data() + colon + 1, peer.data() + peer.size(), port);
      const std::string fault = KnockAt(config, peer.substr(0, colon), port);
      if (fault.empty()) return Status::Ok();
      why = std::string(peer).append(": ").append(fault);
    }
  }
  return Refused("no member can be spoken to (" + why + ")");
}

Status LearnCluster(disk::Files& files, Config& config, bool* returning) {
  auto identity = disk::ReadIdentity(files, "");
  if (!identity.ok()) return identity.status();
  *returning = identity.value().has_value();
  if (*returning) {
    if (config.cluster_id == 0) config.cluster_id = identity.value()->cluster_id;
    return Status::Ok();
  }
  if (config.cluster_id != 0 || config.join.empty()) return Status::Ok();
  const NodeAddress member = *ParseAddress(NodeId(1), config.join);
  std::string why;
  for (int i = 0; i < kTries; ++i) {
    if (i > 0) std::this_thread::sleep_for(kBetweenTries);
    const std::string reply = AskAt(config, member, {"RAFT", "INFO"}, &why);
    if (reply.starts_with("-")) return Refused(FirstLine(reply).substr(1));
    const std::string id = FieldOf(reply, "cluster_id");
    const auto [end, error] = std::from_chars(id.data(), id.data() + id.size(), config.cluster_id);
    if (!id.empty() && error == std::errc()) return Status::Ok();
  }
  return Refused(config.join + " does not answer: " + why);
}

JoinAnswer AskToJoin(const Config& config, uint64_t incarnation, bool again) {
  const NodeAddress member = *ParseAddress(NodeId(1), config.join);
  const std::vector<std::string> request = {"RAFT",
                                            "ADD",
                                            std::to_string(config.node_id.value()),
                                            AddressText(*config.Find(config.node_id)),
                                            "LEVEL",
                                            std::to_string(config.feature_level_known),
                                            "INCARNATION",
                                            disk::Hex16(incarnation)};
  size_t words = request.size();  // older releases understand fewer of them
  NodeAddress at = member;
  std::string why;
  for (int i = 0; i < kTries; ++i) {
    const std::vector<std::string> argv(request.begin(),
                                        request.begin() + static_cast<ptrdiff_t>(words));
    const std::string reply = FirstLine(AskAt(config, at, argv, &why));
    if (reply.starts_with("+OK")) return {};
    if (reply.starts_with("-MOVED ") || reply.starts_with("-ERR only the leader")) {
      const std::optional<NodeAddress> leader = LeaderIn(reply);
      if (leader) at = *leader;
      if (i % 5 != 4) continue;  // a few tries at once, then with pauses
    } else if (words == 8 && reply.starts_with("-ERR syntax error")) {
      words = 6;  // for a release that does not compare data directories
    } else if (words == 6 && reply.starts_with("-ERR wrong number of arguments")) {
      words = 4;  // for a release without feature levels
    } else if (reply.starts_with("-ERR this id is a member already") && words < 8 && again) {
      return {};
    } else if (reply.starts_with("-ERR") || reply.starts_with("-NO") ||
               reply.starts_with("-WRONG") || reply.starts_with("-DENIED")) {
      return {Refused(reply.substr(1)), true};
    } else {
      again |= reply.starts_with("-INDOUBT") || why == kNoReply;  // this try may have succeeded
      at = member;  // the last leader is gone, or cannot say yes now
    }
    if (!reply.empty()) why = reply.substr(1);
    std::this_thread::sleep_for(kBetweenTries);
  }
  return {Refused(why), false};
}

}  // namespace kvorum::server
