// SPDX-License-Identifier: Apache-2.0
//
// Pipelines to whichever nodes have the keys.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/tool/cluster_client.h"

namespace kvorum::server {

class RoutedClient {
 public:
  // Begins at `first`, or else at a given address. `cluster` must outlive this object.
  explicit RoutedClient(ClusterClient& cluster, std::optional<NamedNode> first = std::nullopt)
      : cluster_(&cluster), first_(std::move(first)) {}

  // The replies as they came, error replies too. A command that gets MOVED is sent again there.
  Result<std::vector<std::string>> Pipeline(uint8_t database, const std::vector<Command>& commands);
  // The values of the last reply, or the first error reply.
  Result<std::vector<std::string>> Demand(uint8_t database, const std::vector<Command>& commands);

 private:
  struct Route {
    Connection client;
    uint8_t database = 0;
  };

  Result<BlockingClient*> Connect(uint8_t database);
  [[nodiscard]] std::string PresentAddress() const;

  ClusterClient* cluster_;
  std::optional<NamedNode> first_;
  std::string moved_to_;  // where the next commands go; empty: to the first node
  std::map<std::string, Route> routes_;
};

}  // namespace kvorum::server
