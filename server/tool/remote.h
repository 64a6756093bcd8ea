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

using Command = std::vector<std::string>;
using Connection = std::unique_ptr<BlockingClient>;

inline constexpr std::chrono::seconds kReplyTimeout{30};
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

// Connects, with TLS if it is wanted. Commands use server/tool/cluster_client.h instead.
Result<Connection> Open(const Credentials& credentials, const std::string& address,
                        std::chrono::seconds timeout);
Status LogIn(BlockingClient& client, const Credentials& credentials);

// Nodes write an IPv6 address without brackets, as Redis does.
std::string WithBrackets(const std::string& address);
// Of "host:port", without brackets.
std::string HostOf(const std::string& address);
// Prefixes the error with `address`, unless it names that already.
Status WithAddress(const std::string& address, const Status& error);
// An error reply as a Status: kBusy if the same command may succeed later, or else kInvalid.
Status ErrorOf(std::string reply);
// Whether that is an error, and another attempt may succeed.
[[nodiscard]] inline bool MayPass(const Status& status) {
  return !status.ok() && status.code() != StatusCode::kInvalid;
}
// The command with invalid arguments. A server checks the user's permissions before those, so its
// reply tells whether the real command is allowed.
Command PermissionProbe(Command command);
Status PermissionFrom(const Status& reply_to_probe);
// The values of the reply, or its error.
Result<std::vector<std::string>> Demand(BlockingClient& client, const Command& command);
// The same for a reply that has been read.
Result<std::vector<std::string>> ValuesOrError(const Result<std::string>& reply);

// Keeps a download at a number of bytes per second.
class RateLimit {
 public:
  explicit RateLimit(double bytes_per_second) : rate_(bytes_per_second) {}
  // Sleeps until so many bytes since the construction are due.
  void WaitFor(uint64_t bytes) const;

 private:
  double rate_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace kvorum::server
