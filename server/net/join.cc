// SPDX-License-Identifier: Apache-2.0
#include "server/net/join.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <functional>
#include "disk/files.h"
#include "disk/identity.h"
#include "server/config/cluster_nodes.h"
#include "server/net/peer_question.h"
#include "server/startup/boot.h"
#include "server/startup/founding.h"

namespace kvorum::server {
namespace {

constexpr int kJoinTries = 150;
constexpr std::chrono::seconds kPatience{10};
constexpr std::chrono::milliseconds kBetweenTries{200};
constexpr std::chrono::seconds kMemberPatience{1};

Status Refused(const std::string& text) {
  return {StatusCode::kInvalid, "this node was not taken in: " + text};
}

// In replies an IPv6 address has no brackets: clients split at the last colon.
uint16_t PortOf(std::string_view address) {
  const std::string_view digits = address.substr(address.rfind(':') + 1);
  uint16_t port = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), port);
  return port;
}

// Asks the member that `join` names where the leader is.
Result<NodeAddress> FindLeader(const Config& config) {
  Result<NodeAddress> member = SortPort(*ParseAddress(NodeId(1), config.join), kPatience);
  if (!member.ok()) return member;
  const Result<std::string> asked = AskNode(config, member.value(), {"RAFT", "NODES"}, kPatience);
  if (!asked.ok()) return asked.status();
  const std::string& reply = asked.value();
  if (reply.starts_with("-LOADING")) return Status(StatusCode::kBusy, FirstLine(reply).substr(1));
  if (reply.starts_with('-')) {
    return Status(StatusCode::kInvalid, FirstLine(reply).substr(1) +
                                            " (join needs no password if it names the peer port)");
  }
  constexpr std::string_view kId = "$2\r\nid\r\n";
  for (size_t at = reply.find(kId); at != std::string::npos; at = reply.find(kId, at + 1)) {
    const std::string_view row = std::string_view(reply).substr(at);
    if (FieldOf(row, "role") != "leader") continue;
    const std::string peer = FieldOf(row, "peer_address");
    if (peer.empty()) {
      return Status(StatusCode::kInvalid,
                    "it listens for no peers: give it a peer port with cluster-nodes or raft-port");
    }
    return NodeAddress{NodeId(), peer.substr(0, peer.rfind(':')), PortOf(FieldOf(row, "address")),
                       PortOf(peer)};
  }
  return Status(StatusCode::kBusy, "it knows no leader");
}

bool LeaderHasChanged(std::string_view reply) {
  return reply.starts_with("-ERR the change was not made") ||
         reply.starts_with("-ERR only the leader");
}

// Repeats a step, each time with the present leader, until it works or fails for good (kInvalid).
Status WithLeader(const Config& config, const std::function<Status(const NodeAddress&)>& step) {
  Status status;
  for (int i = 0; i < kJoinTries && status.code() != StatusCode::kInvalid; ++i) {
    if (i > 0) std::this_thread::sleep_for(kBetweenTries);
    const Result<NodeAddress> leader = FindLeader(config);
    status = leader.ok() ? step(leader.value()) : leader.status();
    if (status.ok()) return status;
  }
  return Refused(status.message() + " (asked at " + config.join + ")");
}

std::optional<uint64_t> NumberOf(std::string_view reply, const std::string& name) {
  const std::string digits = FieldOf(reply, name);
  uint64_t number = 0;
  const std::errc error = std::from_chars(digits.data(), digits.data() + digits.size(), number).ec;
  return error == std::errc() ? std::optional(number) : std::nullopt;
}

std::optional<Index> UsersIndexAt(const Config& config, const NodeAddress& node,
                                  std::chrono::seconds patience) {
  const Result<std::string> reply = AskNode(config, node, {"RAFT", "INFO"}, patience);
  if (!reply.ok() || NumberOf(reply.value(), "cluster_id") != ClusterIdOf(config))
    return std::nullopt;
  // An older release does not say whether it has users. Its feature level says whether it can.
  const bool possible = NumberOf(reply.value(), "feature_level").value_or(0) >= store::kUsersLevel;
  const bool has_users = NumberOf(reply.value(), "has_users").value_or(possible ? 1 : 0) != 0;
  return Index(has_users ? NumberOf(reply.value(), "commit_index").value_or(0) : 0);
}

}  // namespace

std::optional<Index> AskForUsersIndex(const Config& config,
                                      const std::vector<NodeAddress>& members) {
  if (!config.join.empty()) {
    const Result<NodeAddress> leader = FindLeader(config);
    const std::optional<Index> index =
        leader.ok() ? UsersIndexAt(config, leader.value(), kPatience) : std::nullopt;
    if (index) return index;
  }
  std::optional<Index> highest;
  for (const NodeAddress& member : members) {
    if (member.id != config.node_id)
      highest = std::max(highest, UsersIndexAt(config, member, kMemberPatience));
  }
  return highest;
}

Status Knock(const Config& config) {
  return WithLeader(config,
                    [&](const NodeAddress& leader) { return KnockAt(config, leader, kPatience); });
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
  return WithLeader(config, [&](const NodeAddress& leader) {
    const Result<std::string> reply = AskNode(config, leader, {"RAFT", "INFO"}, kPatience);
    if (!reply.ok()) return reply.status();
    const std::string id = FieldOf(reply.value(), "cluster_id");
    std::from_chars(id.data(), id.data() + id.size(), config.cluster_id);
    return config.cluster_id != 0 ? Status::Ok()
                                  : Status(StatusCode::kBusy, FirstLine(reply.value()));
  });
}

JoinAnswer AskToJoin(const Config& config, uint64_t incarnation, bool again) {
  std::vector<std::string> request = {"RAFT",
                                      "ADD",
                                      std::to_string(config.node_id.value()),
                                      AddressText(config.Self()),
                                      "LEVEL",
                                      std::to_string(config.feature_level_known),
                                      "INCARNATION",
                                      disk::Hex16(incarnation)};
  if (config.learner) request.emplace_back("LEARNER");
  JoinAnswer answer;
  answer.status = WithLeader(config, [&](const NodeAddress& leader) {
    const Result<std::string> asked = AskNode(config, leader, request, kPatience);
    if (!asked.ok()) {
      again |= asked.status().code() != StatusCode::kIo;  // this try may have succeeded
      return asked.status();
    }
    const std::string reply = FirstLine(asked.value());
    const size_t words = request.size();  // older releases understand fewer of them
    if (reply.starts_with("+OK")) return Status::Ok();
    if (words == 8 && reply.starts_with("-ERR syntax error")) {
      request.resize(6);  // for a release that does not compare data directories
    } else if (words == 6 && reply.starts_with("-ERR wrong number of arguments")) {
      request.resize(4);  // for a release without feature levels
    } else if (reply.starts_with("-ERR this id is a member already") && words < 8 && again) {
      return Status::Ok();
    } else if (!LeaderHasChanged(reply)) {
      answer.refused = reply.starts_with("-ERR") || reply.starts_with("-NO") ||
                       reply.starts_with("-WRONG") || reply.starts_with("-DENIED");
    }
    again |= reply.starts_with("-INDOUBT");
    return Status(answer.refused ? StatusCode::kInvalid : StatusCode::kBusy,
                  reply.substr(reply.empty() ? 0 : 1));
  });
  return answer;
}

}  // namespace kvorum::server
