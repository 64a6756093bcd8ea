// SPDX-License-Identifier: Apache-2.0
//
// The tool's only way into a cluster (docs/decisions/0039-tool-connections.md). It trusts the
// addresses that the user has given. An address that a node has named may lead to another server
// from here, so each such connection is checked, before it gets the password.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/tool/remote.h"

namespace kvorum::server {

// A node, as another one has named it.
struct NamedNode {
  uint64_t id = 0;  // 0: not known
  std::string address{};
  std::string peer_address{};  // empty: not known
};

// A row of RAFT SHARDS.
struct ShardRow {
  std::string id;
  std::string slots;
  bool is_own = false;  // of the node that has answered
  std::string differs_in;
  uint64_t leader = 0;           // 0: none is known
  NamedNode master;              // the leader, or a node that will know the next one
  std::vector<NamedNode> nodes;  // the master first
};
Result<std::vector<ShardRow>> AskForShards(BlockingClient& client);

class ClusterClient {
 public:
  using Use = std::function<Status(Connection&)>;

  // `addresses` are separated by commas.
  ClusterClient(Credentials credentials, const std::string& addresses);

  // For a caller that connects to no named node.
  void AskForNoIdentity() { kind_ = Kind::kUnchecked; }

  // Calls `use` with one node after the other, until it succeeds: first the `preferred` ones, then
  // the given addresses. Returns the first error of a given address. The first success decides
  // which cluster is meant, and its node becomes the seed.
  Status WithAnyNode(std::chrono::seconds timeout, const Use& use,
                     std::span<const NamedNode> preferred = {});
  Result<std::vector<ShardRow>> ListShards(std::chrono::seconds timeout,
                                           std::span<const NamedNode> preferred = {});

  // The node at the address of the last success of WithAnyNode. Behind a load balancer, that may
  // be another node each time.
  [[nodiscard]] NamedNode seed() const { return {.address = seed_.address}; }
  [[nodiscard]] const std::vector<std::string>& given() const { return given_; }
  // Where the last connection to that node has led, or else its address.
  [[nodiscard]] std::string AddressFor(const NamedNode& node) const;

  // Before the first success of WithAnyNode, no node is named, and `node` stands for the seed.
  Result<Connection> Connect(const NamedNode& node, std::chrono::seconds timeout = kReplyTimeout);
  // Any node at a given address.
  Result<Connection> ConnectToAny(std::chrono::seconds timeout = kReplyTimeout);
  // Sends the command once, on a new connection.
  Result<std::vector<std::string>> Ask(const NamedNode& node, const Command& command);

 private:
  struct Endpoint {
    std::string address;
    std::string server_name{};  // for TLS, if `address` stands for that host
  };
  enum class Kind : uint8_t {
    kUnknown,
    kUnchecked,  // the seed is no node of Kvorum
    kIdentified,
  };
  struct Checked {
    Connection client;
    uint64_t node_id = 0;  // 0: not known
  };

  [[nodiscard]] Result<Connection> Dial(const Endpoint& endpoint,
                                        std::chrono::seconds timeout) const;
  Status TryGiven(const Endpoint& endpoint, std::chrono::seconds timeout, const Use& use);
  Status LearnIdentity(BlockingClient& client);
  Result<Checked> Enter(const Endpoint& endpoint, std::chrono::seconds timeout);
  uint64_t IdAt(const std::string& address, std::chrono::seconds timeout);
  [[nodiscard]] std::vector<Endpoint> RoutesTo(const NamedNode& node) const;
  Result<Connection> FindBehindBalancer(uint64_t id, std::chrono::seconds timeout);

  Credentials credentials_;
  std::vector<std::string> given_;
  Kind kind_ = Kind::kUnknown;
  Endpoint seed_;
  std::string seed_ip_;
  std::vector<std::string> identities_;  // of nodes of this cluster, the newest last
  std::map<uint64_t, Endpoint> routes_;  // by node id: what has worked
};

}  // namespace kvorum::server
