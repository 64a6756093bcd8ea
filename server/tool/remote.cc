// SPDX-License-Identifier: Apache-2.0
#include "server/tool/remote.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <iostream>

#include "server/config/cluster_nodes.h"
#include "server/tool/commands.h"

namespace kvorum::server {
namespace {

Status Enter(BlockingClient& client, const ToolArguments& arguments, const NodeAddress& node) {
  if (Status status = client.Connect(node.host, node.port); !status.ok()) return status;
  const auto& options = arguments.options;
  if (options.contains("--tls") || options.contains("--cacert") || options.contains("--cert") ||
      options.contains("--sni")) {
    const Result<TlsContext> context =
        TlsContext::ForClient({.cert_file = arguments.Option("--cert"),
                               .key_file = arguments.Option("--key"),
                               .ca_cert_file = arguments.Option("--cacert")});
    if (!context.ok()) return context.status();
    if (Status status = client.StartTls(context.value(), arguments.Option("--sni", node.host));
        !status.ok())
      return status;
  }
  const char* const password = std::getenv("REDISCLI_AUTH");
  if (password == nullptr && !options.contains("--user")) return Status::Ok();
  return Demand(client, {"AUTH", arguments.Option("--user", "default"),
                         password == nullptr ? "" : password})
      .status();
}

}  // namespace

Result<std::unique_ptr<BlockingClient>> Reach(const ToolArguments& arguments,
                                              const std::string& address,
                                              std::chrono::seconds patience) {
  const std::optional<NodeAddress> node = ParseAddress(NodeId(), address);
  if (!node) return Status(StatusCode::kInvalid, "'" + address + "' is not of the form host:port");
  auto client = std::make_unique<BlockingClient>(patience);
  const Status status = Enter(*client, arguments, *node);
  if (!status.ok()) return Status(status.code(), address + ": " + status.message());
  return client;
}

Result<std::vector<std::string>> Demand(BlockingClient& client,
                                        const std::vector<std::string>& argv) {
  const Result<std::string> reply = client.Call(argv);
  if (!reply.ok()) return reply.status();
  std::vector<std::string> values = ValuesIn(reply.value());
  if (reply.value().starts_with('-')) return Status(StatusCode::kInvalid, values[0]);
  return values;
}

std::vector<std::string> ValuesIn(std::string_view reply) {
  std::vector<std::string> values;
  const auto take = [&reply](size_t size) {
    const std::string_view text = reply.substr(0, size);
    reply.remove_prefix(std::min(text.size() + 2, reply.size()));
    return text;
  };
  while (!reply.empty()) {
    const std::string_view line = take(reply.find("\r\n"));
    if (line.starts_with('$')) {
      int64_t size = 0;
      std::from_chars(line.data() + 1, line.data() + line.size(), size);
      values.emplace_back(size < 0 ? "" : take(static_cast<size_t>(size)));
    } else if (!line.starts_with('*')) {
      values.emplace_back(line.substr(1));
    }
  }
  return values;
}

// One value a line, as redis-cli prints into a pipe.
Status CallNode(const ToolArguments& arguments) {
  const auto client = Reach(arguments, arguments.words[0]);
  if (!client.ok()) return client.status();
  const auto values = Demand(*client.value(), {arguments.words.begin() + 1, arguments.words.end()});
  if (!values.ok()) return values.status();
  for (const std::string& value : values.value()) std::cout << value << '\n';
  return Status::Ok();
}

}  // namespace kvorum::server
