// SPDX-License-Identifier: Apache-2.0
//
// The two ends of kvorum-tool migrate. Each is one server or several, which a failover may replace.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/slots.h"
#include "server/tool/routed_client.h"
#include "server/tool/source_check.h"

namespace kvorum::server {

class MigrationEnd {
 public:
  struct Server : NamedNode {
    uint32_t name = 0;  // RedisMaster::Name
    SlotSet slots{};    // of a Redis master
    friend bool operator==(const Server& a, const Server& b) {
      return a.address == b.address && a.name == b.name;
    }
  };

  MigrationEnd(Credentials credentials, const std::string& given)
      : cluster_(std::move(credentials), given),
        host_(HostOf(given)),
        servers_{{{.address = given}}},
        any_(cluster_) {}
  MigrationEnd(const MigrationEnd&) = delete;
  MigrationEnd& operator=(const MigrationEnd&) = delete;

  // Asks for the present masters. A single shard is reached at the given address, which may be a
  // tunnel or a load balancer.
  Status FindRedisMasters();
  Status FindKvorumLeaders();

  [[nodiscard]] const std::vector<Server>& servers() const { return servers_; }
  [[nodiscard]] RoutedClient& At(const Server& server);
  // For commands with keys, and for those that any node takes.
  [[nodiscard]] RoutedClient& any() { return any_; }
  // By server.
  Result<std::vector<InfoFields>> Infos(const std::string& section = {});
  // Sends it to all, and returns the first error.
  Status Tell(const Command& command);
  // The sums of the keys, and of those with a TTL, by database.
  using KeyCounts = std::map<std::string, std::pair<uint64_t, uint64_t>>;
  Result<KeyCounts> CountKeys();
  // The keys that Redis masters keep outside of their slots. INFO counts them.
  Result<uint64_t> CountOrphans(uint8_t database);

 private:
  // Also directs any() to the node that has answered.
  Status AskAnyNode(const ClusterClient::Use& use);

  ClusterClient cluster_;
  std::string host_;
  std::vector<NamedNode> nodes_;  // to ask if the given address fails
  std::vector<Server> servers_;
  RoutedClient any_;
  std::map<std::string, RoutedClient> clients_;
};

}  // namespace kvorum::server
