// SPDX-License-Identifier: Apache-2.0
#include "server/tool/haproxy_file.h"

#include <algorithm>
#include <optional>
#include <set>
#include <sstream>

#include "resp/format.h"
#include "server/tool/node_files.h"

namespace kvorum::server {
namespace {

// After a reload, the old process keeps its connections, but no longer checks their nodes. Only the
// servers' keepalives and tcp-ut find a dead machine then. tcp-ut also ends a connection whose node
// does not read, so it must be longer than long-command-limit. HAProxy 2.6 ignores it in
// default-server. With leastconn, a node that turns its clients away would get all new ones.
constexpr std::string_view kHaproxyServerOptions = " tcp-ut 40s";
constexpr std::string_view kHaproxyOptions = R"(  mode tcp
  balance roundrobin
  retries 3
  option redispatch 1
  option httpchk GET /readyz
  timeout connect 1s
  timeout check 5s
  # Subscribers and blocked clients are silent for long, so keepalives find the dead ones.
  timeout client 24d
  timeout server 24d
  option tcpka
  clitcpka-idle 60s
  clitcpka-intvl 10s
  clitcpka-cnt 3
  srvtcpka-idle 10s
  srvtcpka-intvl 10s
  srvtcpka-cnt 3
  # Names are resolved only at the start. Reload HAProxy when a node's IP address changes.
  default-server check inter 500ms rise 1 fall 4 on-marked-down shutdown-sessions init-addr libc
)";

constexpr std::string_view kHaproxyHead = "listen kvorum\n  bind ";
constexpr std::string_view kSendProxy = " send-proxy-v2";

// "server NAME HOST:PORT", and options.
struct ServerLine {
  std::string text;  // with its end
  std::vector<std::string> words{};

  [[nodiscard]] const std::string& name() const { return words[1]; }
  [[nodiscard]] uint64_t port() const {
    return resp::ParseUnsigned(words[2].substr(words[2].rfind(':') + 1)).value_or(0);
  }
};

struct ParsedFile {
  std::string rest;
  std::vector<ServerLine> servers;

  [[nodiscard]] const ServerLine* Find(const NodeAddress& node) const {
    const auto found = std::ranges::find(servers, FolderNameOf(node), &ServerLine::name);
    return found == servers.end() ? nullptr : &*found;
  }
};

ParsedFile ParseHaproxyFile(const std::string& text) {
  ParsedFile file;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    ServerLine server{line + "\n"};
    std::istringstream words(line.substr(0, line.find('#')));
    for (std::string word; words >> word;) server.words.push_back(word);
    if (server.words.size() >= 3 && server.words[0] == "server") {
      file.servers.push_back(std::move(server));
    } else {
      file.rest += server.text;
    }
  }
  return file;
}

std::string UsualLine(const NodeAddress& node, uint16_t proxy_port, uint16_t metrics_port) {
  return "  server " + FolderNameOf(node) + " " + HostAndPort(BoundAddress(node), proxy_port) +
         " port " + std::to_string(metrics_port);
}

// The line with the name, host and ports of another node.
std::string CopyOf(const ServerLine& model, const ListedNode& node, uint16_t proxy_port) {
  std::string text = UsualLine(node.address, proxy_port, node.MetricsPort());
  for (size_t i = 3; i < model.words.size(); ++i) {
    const std::string& word = model.words[i];
    if (word == "port" || word == "addr" || word == "id") {
      ++i;  // its value belongs to the model's node
    } else if (word != "backup" && word != "disabled") {
      text += " " + word;
    }
  }
  return text + "\n";
}

// Whether the lines lead to the TLS proxy ports. Nothing: no member shows it.
std::optional<bool> UsesTls(const ParsedFile& file, std::span<const ListedNode> members) {
  for (const ListedNode& node : members) {
    const ServerLine* const line = file.Find(node.address);
    if (line == nullptr || node.settings.empty()) continue;
    for (const bool tls : {false, true}) {
      if (line->port() == node.ProxyPort(tls)) return tls;
    }
  }
  return std::nullopt;
}

uint16_t PortSetting(const ReplyFields& settings, const std::string& name, uint16_t usual) {
  if (settings.empty()) return usual;
  const auto found = settings.find(name);
  return static_cast<uint16_t>(
      found == settings.end() ? 0 : resp::ParseUnsigned(found->second).value_or(0));
}

}  // namespace

uint16_t ListedNode::ProxyPort(bool tls) const {
  return PortSetting(settings, tls ? "tls-proxy-port" : "proxy-port", ProxyPortOf(address));
}

uint16_t ListedNode::MetricsPort() const {
  return PortSetting(settings, "metrics-port", MetricsPortOf(address));
}

std::string HaproxyFile(const std::string& bind, std::span<const NodeAddress> nodes,
                        bool proxy_protocol) {
  std::string text = std::string(kHaproxyHead) + bind + "\n" + std::string(kHaproxyOptions);
  for (const NodeAddress& node : nodes) {
    text += UsualLine(node, ProxyPortOf(node), MetricsPortOf(node));
    text.append(kHaproxyServerOptions).append(proxy_protocol ? kSendProxy : "").append("\n");
  }
  return text;
}

HaproxyUpdate UpdatedHaproxyFile(const std::string& text, std::span<const ListedNode> members,
                                 std::span<const NodeAddress> former) {
  const ParsedFile file = ParseHaproxyFile(text);
  const ServerLine usual =
      ParseHaproxyFile("server name host:0" + std::string(kHaproxyServerOptions)).servers[0];
  const ServerLine* model = file.servers.empty() ? &usual : file.servers.data();
  std::set<const ServerLine*> known{nullptr};
  for (const NodeAddress& node : former) known.insert(file.Find(node));
  for (const ListedNode& node : members) {
    known.insert(file.Find(node.address));
    if (node.votes && file.Find(node.address) != nullptr) model = file.Find(node.address);
  }
  HaproxyUpdate update{.head = file.rest};
  const std::optional<bool> uses_tls = UsesTls(file, members);
  for (const ListedNode& node : members) {
    if (!node.votes) continue;
    const uint16_t port = node.ProxyPort(uses_tls.value_or(node.ProxyPort(/*tls=*/true) != 0));
    if (const ServerLine* const line = file.Find(node.address)) {
      update.servers += line->text;
    } else if (port != 0 && node.MetricsPort() != 0) {
      update.servers += CopyOf(*model, node, port);
    } else {
      update.warnings += "warning: haproxy.cfg leaves out " + FolderNameOf(node.address) +
                         ", which lacks a metrics port or the others' kind of proxy port\n";
    }
  }
  update.warnings += HaproxyWarnings(file.rest + update.servers, members);
  constexpr std::string_view kReleasedBalance = "leastconn";
  std::string& head = update.head;
  if (const size_t at = head.find(kReleasedBalance); at != std::string::npos)
    head.replace(at, kReleasedBalance.size(), "roundrobin");
  if (known.size() <= file.servers.size() || !head.starts_with(kHaproxyHead) ||
      head.substr(head.find('\n', kHaproxyHead.size()) + 1) != kHaproxyOptions) {
    head.clear();
  }
  return update;
}

std::string HaproxyWarnings(const std::string& text, std::span<const ListedNode> members) {
  const ParsedFile file = ParseHaproxyFile(text);
  const auto warning = [&](const std::string& setting, const std::string& off,
                           const std::string& option, const std::string& advice) {
    std::string names;
    for (const ListedNode& node : members) {
      const ServerLine* const line = file.Find(node.address);
      const auto value = node.settings.find(setting);
      if (line != nullptr && value != node.settings.end() && value->second != off &&
          (file.rest + line->text).find(option) == std::string::npos) {
        names += (names.empty() ? "" : ", ") + line->name();
      }
    }
    return names.empty() ? names
                         : "warning: " + setting + " is set on " + names + ". " + advice + "\n";
  };
  return warning("metrics-tls", "no", "check-ssl",
                 "Add 'check-ssl verify none' to each such line of haproxy.cfg, or HAProxy will "
                 "take the node for dead") +
         warning("proxy-protocol-from", "", "send-proxy",
                 "If it names HAProxy's address, add 'send-proxy-v2' to each such line of "
                 "haproxy.cfg");
}

}  // namespace kvorum::server
