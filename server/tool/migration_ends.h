// SPDX-License-Identifier: Apache-2.0
//
// The two ends of kvorum-tool migrate. Each is one server or several, which a failover may replace.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/tool/routed_client.h"
#include "server/tool/source_check.h"

namespace kvorum::server {

class MigrationEnd {
 public:
  struct Server {
    std::string address;
    uint32_t name = 0;  // RedisMaster::Name
    friend bool operator==(const Server&, const Server&) = default;
  };

  MigrationEnd(Credentials credentials, const std::string& given)
      : credentials_(std::move(credentials)),
        nodes_{given},
        servers_{{given}},
        any_(credentials_, given) {}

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

 private:
  struct Layout {
    std::vector<Server> servers;
    std::vector<std::string> nodes;
  };
  using Reading = Result<Layout> (*)(const std::string& reply, const std::string& asked);
  Status Find(const Command& question, Reading read);

  Credentials credentials_;
  std::vector<std::string> nodes_;  // the first has answered last
  std::vector<Server> servers_;
  RoutedClient any_;
  std::map<std::string, RoutedClient> clients_;
};

}  // namespace kvorum::server
