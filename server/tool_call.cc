// SPDX-License-Identifier: Apache-2.0
#include "server/tool_call.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "server/config/cluster_nodes.h"
#include "server/net/blocking_client.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::seconds kPatience{30};

struct Call {
  bool tls = false;
  TlsSettings settings;
  std::string server_name;
  NodeAddress node;
  std::span<const std::string> argv;
};

Result<Call> Parse(std::span<const std::string> words) {
  const auto wrong = [](const std::string& why) { return Status(StatusCode::kInvalid, why); };
  Call call;
  const std::map<std::string_view, std::string*> options = {
      {"--cacert", &call.settings.ca_cert_file},
      {"--cert", &call.settings.cert_file},
      {"--key", &call.settings.key_file},
      {"--sni", &call.server_name}};
  for (; !words.empty() && words[0].starts_with('-'); words = words.subspan(1)) {
    call.tls = true;  // every option is about TLS
    if (words[0] == "--tls") continue;
    const auto option = options.find(words[0]);
    if (option == options.end()) return wrong("there is no option " + words[0]);
    if (words.size() < 2) return wrong(words[0] + " needs a value");
    words = words.subspan(1);
    *option->second = words[0];
  }
  if (call.settings.cert_file.empty() != call.settings.key_file.empty())
    return wrong("--cert and --key belong together");
  if (words.size() < 2) return wrong("call needs host:port and a command");
  const std::optional<NodeAddress> node = ParseAddress(NodeId(), words[0]);
  if (!node) return wrong("'" + words[0] + "' is not of the form host:port");
  call.node = *node;
  if (call.server_name.empty()) call.server_name = node->host;
  call.argv = words.subspan(1);
  return call;
}

Result<std::string> ReplyTo(const Call& call, const char* password) {
  BlockingClient client(kPatience);
  if (Status status = client.Connect(call.node.host, call.node.port); !status.ok()) return status;
  if (call.tls) {
    const Result<TlsContext> context = TlsContext::ForClient(call.settings);
    if (!context.ok()) return context.status();
    if (Status status = client.StartTls(context.value(), call.server_name); !status.ok())
      return status;
  }
  if (password != nullptr) {
    Result<std::string> reply = client.Call(std::vector<std::string>{"AUTH", password});
    if (!reply.ok() || reply.value().starts_with('-')) return reply;
  }
  return client.Call(call.argv);
}

// One value a line, as redis-cli prints into a pipe. `reply` is whole.
void Print(std::string_view reply, std::ostream& out) {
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
      out << (size < 0 ? "" : take(static_cast<size_t>(size))) << '\n';
    } else if (!line.starts_with('*')) {
      out << line.substr(1) << '\n';
    }
  }
}

}  // namespace

int RunCall(std::span<const std::string> arguments, const char* password, std::ostream& out,
            std::ostream& errors) {
  const Result<Call> call = Parse(arguments);
  if (!call.ok()) {
    errors << "kvorum-tool: " << call.status().message() << "; try --help\n";
    return 2;
  }
  const Result<std::string> reply = ReplyTo(call.value(), password);
  if (!reply.ok()) {
    errors << "kvorum-tool: " << AddressText(call.value().node) << ": " << reply.status().message()
           << '\n';
    return 1;
  }
  const bool failed = reply.value().starts_with('-');
  Print(reply.value(), failed ? errors : out);
  return failed ? 1 : 0;
}

}  // namespace kvorum::server
