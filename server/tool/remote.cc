// SPDX-License-Identifier: Apache-2.0
#include "server/tool/remote.h"

#include <algorithm>
#include <cstdlib>
#include <thread>

#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/config/error_prefixes.h"
#include "server/tls/verify_mode.h"

namespace kvorum::server {
namespace {

Status StartTls(BlockingClient& client, const TlsSettings& settings, const std::string& verify,
                const std::string& name) {
  const Result<TlsContext> context = TlsContext::ForClient(settings);
  if (!context.ok()) return context.status();
  if (!SetVerifyMode(context.value(), verify))
    return {StatusCode::kInvalid, "--tls-verify takes full, ca or none"};
  return client.StartTls(context.value(), name);
}

}  // namespace

Credentials Credentials::From(const ToolArguments& arguments, const std::string& prefix,
                              const char* password_variable) {
  const auto has = [&](const char* name) { return arguments.options.contains(prefix + name); };
  Credentials credentials;
  if (has("tls") || has("cacert") || has("cert") || has("sni") || has("tls-verify")) {
    credentials.tls = TlsSettings{.cert_file = arguments.Option(prefix + "cert"),
                                  .key_file = arguments.Option(prefix + "key"),
                                  .ca_cert_file = arguments.Option(prefix + "cacert")};
  }
  credentials.server_name = arguments.Option(prefix + "sni");
  credentials.verify = arguments.Option(prefix + "tls-verify", "full");
  if (has("user")) credentials.user = arguments.Option(prefix + "user");
  if (const char* const password = std::getenv(password_variable)) credentials.password = password;
  return credentials;
}

Result<Connection> Open(const Credentials& credentials, const std::string& address,
                        std::chrono::seconds timeout) {
  const std::optional<NodeAddress> node = ParseAddress(NodeId(), WithBrackets(address));
  if (!node) return Status(StatusCode::kInvalid, "'" + address + "' is not of the form host:port");
  auto client = std::make_unique<BlockingClient>(timeout);
  Status status = client->Connect(node->host, node->port);
  if (status.ok() && credentials.tls) {
    status = StartTls(*client, *credentials.tls, credentials.verify,
                      credentials.server_name.empty() ? node->host : credentials.server_name);
  }
  if (!status.ok()) return Status(status.code(), address + ": " + status.message());
  return client;
}

Status LogIn(BlockingClient& client, const Credentials& credentials) {
  if (!credentials.password && !credentials.user) return Status::Ok();
  // Redis before 6.0 takes no user name.
  Command auth{"AUTH", credentials.password.value_or("")};
  if (credentials.user) auth.insert(auth.begin() + 1, *credentials.user);
  const Status status = Demand(client, auth).status();
  const bool needs_none =
      status.message().find("without any password configured") != std::string::npos;
  return needs_none ? Status::Ok() : status;
}

std::string WithBrackets(const std::string& address) {
  const size_t port = address.rfind(':');
  if (address.starts_with('[') || address.find(':') == port) return address;
  return "[" + address.substr(0, port) + "]" + address.substr(port);
}

std::string HostOf(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

Status WithAddress(const std::string& address, const Status& error) {
  if (error.message().find(address) != std::string::npos) return error;
  return {error.code(), address + ": " + error.message()};
}

Status ErrorOf(std::string reply) {
  constexpr std::string_view kPassing[] = {"TRYAGAIN",        "MOVED",       "CLUSTERDOWN",
                                           "INDOUBT",         "LOADING",     kErrChangeNotMade,
                                           kErrOnlyTheLeader, kErrNotDivided};
  const bool may_pass = std::ranges::any_of(
      kPassing, [&reply](std::string_view start) { return reply.starts_with(start); });
  return {may_pass ? StatusCode::kBusy : StatusCode::kInvalid, std::move(reply)};
}

void RateLimit::WaitFor(uint64_t bytes) const {
  std::this_thread::sleep_until(began_ +
                                std::chrono::duration<double>(static_cast<double>(bytes) / rate_));
}

Command PermissionProbe(Command command) {
  command.insert(command.end(), {"permission", "check"});
  return command;
}

Status PermissionFrom(const Status& reply_to_probe) {
  if (reply_to_probe.message().find("NOPERM") == std::string::npos) return Status::Ok();
  return {StatusCode::kInvalid, reply_to_probe.message() + ". Nothing has changed"};
}

Result<std::vector<std::string>> Demand(BlockingClient& client, const Command& command) {
  return ValuesOrError(client.Call(command));
}

Result<std::vector<std::string>> ValuesOrError(const Result<std::string>& reply) {
  if (!reply.ok()) return reply.status();
  std::vector<std::string> values = resp::ValuesIn(reply.value());
  if (reply.value().starts_with('-')) return ErrorOf(values[0]);
  return values;
}

}  // namespace kvorum::server
