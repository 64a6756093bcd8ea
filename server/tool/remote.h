// SPDX-License-Identifier: Apache-2.0
//
// Speaking to a running node.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/net/blocking_client.h"
#include "server/tool/arguments.h"

namespace kvorum::server {

inline constexpr std::string_view kRemoteOptions =
    "--tls --cacert= --cert= --key= --sni= --tls-verify= --user= ";

// How to connect and to log in.
struct Credentials {
  // From kRemoteOptions, with `prefix` in place of "--", and from an environment variable.
  static Credentials From(const ToolArguments& arguments, const std::string& prefix = "--",
                          const char* password_variable = "REDISCLI_AUTH");

  std::optional<TlsSettings> tls;
  std::string server_name;  // empty: the host
  std::string verify;
  std::optional<std::string> user;
  std::optional<std::string> password;
};

Result<std::unique_ptr<BlockingClient>> Reach(
    const Credentials& credentials, const std::string& address,
    std::chrono::seconds patience = std::chrono::seconds(30));
// Whether `address`, which the node behind `client` has named, is a loopback address of another
// machine. From here it would lead to a different server.
[[nodiscard]] bool IsLoopbackElsewhere(const std::string& address, const BlockingClient& client);
// Prefixes the error with `address`, unless it names that already.
Status WithAddress(const std::string& address, const Status& error);
// The values of the reply. An error reply is kInvalid.
Result<std::vector<std::string>> Demand(BlockingClient& client,
                                        const std::vector<std::string>& argv);
// The same on a new connection.
Result<std::vector<std::string>> DemandAt(const Credentials& credentials,
                                          const std::string& address,
                                          const std::vector<std::string>& argv);
// The same for a reply that has been read.
Result<std::vector<std::string>> ValuesOrError(const Result<std::string>& reply);

}  // namespace kvorum::server
