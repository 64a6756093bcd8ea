// SPDX-License-Identifier: Apache-2.0
//
// Finds a node that answers among the addresses that the user has given.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "server/tool/remote.h"

namespace kvorum::server {

struct Endpoint {
  std::string address;
  Credentials credentials;  // with the TLS server name, if `address` was resolved from one
};

struct SeedReply {
  Endpoint endpoint;
  std::unique_ptr<BlockingClient> client;
  std::string reply;  // in RESP2, and no error
};

// Sends the command to `address`. If that fails and its host has several IP addresses, tries each:
// a headless Kubernetes Service also lists pods that accept connections but are not members yet.
// If all fail, returns the first error.
Result<SeedReply> AskSeed(const Credentials& credentials, const std::string& address,
                          const std::vector<std::string>& argv, std::chrono::seconds timeout);

}  // namespace kvorum::server
