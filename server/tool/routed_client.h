// SPDX-License-Identifier: Apache-2.0
//
// Pipelines to whichever nodes have the keys.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/tool/remote.h"

namespace kvorum::server {

using Command = std::vector<std::string>;

class RoutedClient {
 public:
  RoutedClient(Credentials credentials, std::string address)
      : credentials_(std::move(credentials)), given_(std::move(address)), address_(given_) {}

  // The replies as they came, error replies too. A command that gets MOVED is sent again there.
  Result<std::vector<std::string>> Pipeline(uint8_t database, const std::vector<Command>& commands);
  // The values of the last reply. Any error reply is kInvalid.
  Result<std::vector<std::string>> Demand(uint8_t database, const std::vector<Command>& commands);

 private:
  struct Connection {
    std::unique_ptr<BlockingClient> client;
    uint8_t database = 0;
  };

  Result<BlockingClient*> Connect(uint8_t database);

  Credentials credentials_;
  std::string given_;
  std::string address_;  // where the next commands go
  std::map<std::string, Connection> connections_;
};

}  // namespace kvorum::server
