// SPDX-License-Identifier: Apache-2.0
#include "server/tool/remote.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/tls/verify_mode.h"

namespace kvorum::server {
namespace {

// Nodes write an IPv6 address without brackets, as Redis does.
std::string WithBrackets(const std::string& address) {
  const size_t port = address.rfind(':');
  if (address.starts_with('[') || address.find(':') == port) return address;
  return "[" + address.substr(0, port) + "]" + address.substr(port);
}

Status StartTls(BlockingClient& client, const TlsSettings& settings, const std::string& verify,
                const std::string& name) {
  const Result<TlsContext> context = TlsContext::ForClient(settings);
  if (!context.ok()) return context.status();
  if (!SetVerifyMode(context.value(), verify))
    return {StatusCode::kInvalid, "--tls-verify takes full, ca or none"};
  return client.StartTls(context.value(), name);
}

Status Enter(BlockingClient& client, const Credentials& credentials, const NodeAddress& node) {
  Status status = client.Connect(node.host, node.port);
  if (status.ok() && credentials.tls) {
    status = StartTls(client, *credentials.tls, credentials.verify,
                      credentials.server_name.empty() ? node.host : credentials.server_name);
  }
  if (!status.ok() || (!credentials.password && !credentials.user)) return status;
  // Redis before 6.0 takes no user name.
  std::vector<std::string> auth{"AUTH", credentials.password.value_or("")};
  if (credentials.user) auth.insert(auth.begin() + 1, *credentials.user);
  status = Demand(client, auth).status();
  const bool needs_none =
      status.message().find("without any password configured") != std::string::npos;
  return needs_none ? Status::Ok() : status;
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

Result<std::unique_ptr<BlockingClient>> Reach(const Credentials& credentials,
                                              const std::string& address,
                                              std::chrono::seconds patience) {
  const std::optional<NodeAddress> node = ParseAddress(NodeId(), WithBrackets(address));
  if (!node) return Status(StatusCode::kInvalid, "'" + address + "' is not of the form host:port");
  auto client = std::make_unique<BlockingClient>(patience);
  const Status status = Enter(*client, credentials, *node);
  if (!status.ok()) return Status(status.code(), address + ": " + status.message());
  return client;
}

bool IsLoopbackElsewhere(const std::string& address, const BlockingClient& client) {
  const std::optional<NodeAddress> node = ParseAddress(NodeId(), WithBrackets(address));
  return node && IsLoopback(node->host) && !IsLoopback(client.there());
}

Status WithAddress(const std::string& address, const Status& error) {
  if (error.message().find(address) != std::string::npos) return error;
  return {error.code(), address + ": " + error.message()};
}

Result<std::vector<std::string>> Demand(BlockingClient& client,
                                        const std::vector<std::string>& argv) {
  return ValuesOrError(client.Call(argv));
}

Result<std::vector<std::string>> DemandAt(const Credentials& credentials,
                                          const std::string& address,
                                          const std::vector<std::string>& argv) {
  const auto client = Reach(credentials, address);
  return client.ok() ? Demand(*client.value(), argv) : client.status();
}

Result<std::vector<std::string>> ValuesOrError(const Result<std::string>& reply) {
  if (!reply.ok()) return reply.status();
  std::vector<std::string> values = resp::ValuesIn(reply.value());
  if (reply.value().starts_with('-')) return Status(StatusCode::kInvalid, values[0]);
  return values;
}

}  // namespace kvorum::server
