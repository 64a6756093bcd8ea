// SPDX-License-Identifier: Apache-2.0
#include "server/tool/address_files.h"

#include <algorithm>
#include <iostream>
#include <sstream>

#include "base/json.h"
#include "disk/posix_files.h"
#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/node_files.h"
#include "server/tool/node_settings.h"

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
constexpr std::string_view kEnvAssignment = "\nexport KVORUMTOOL_CLUSTER=";

struct ListedNode {
  NodeAddress address;
  bool proxy_protocol = false;
  uint16_t proxy_port = ProxyPortOf(address);  // 0: the load balancer does not use it
  uint16_t metrics_port = MetricsPortOf(address);

  [[nodiscard]] std::string ServerLine() const {
    if (proxy_port == 0 || metrics_port == 0) return {};
    return "  server " + FolderNameOf(address) + " " +
           HostAndPort(BoundAddress(address), proxy_port) + " port " +
           std::to_string(metrics_port) + std::string(kHaproxyServerOptions) +
           std::string(proxy_protocol ? kSendProxy : "") + "\n";
  }
};
using ListedNodes = std::vector<ListedNode>;

std::string TargetsText(const std::vector<std::string>& targets) {
  const auto quoted = [](const std::string& target) { return '"' + target + '"'; };
  return "[" + JsonObject().Json("targets", JsonList(targets, quoted)).Finish() + "]\n";
}

// The ports of a running node may not be the usual ones.
void AskForPorts(ClusterJob& job, const NodeStatus& node, ListedNode& listed) {
  Result<ReplyFields> settings = ReadSettings(job.cluster(), node);
  if (!settings.ok()) return;
  const auto port = [&settings](const char* name) {
    return static_cast<uint16_t>(resp::ParseUnsigned(settings.value()[name]).value_or(0));
  };
  const bool tls = Credentials::From(job.arguments()).tls.has_value();
  listed.proxy_port = port(tls ? "tls-proxy-port" : "proxy-port");
  listed.metrics_port = port("metrics-port");
  listed.proxy_protocol = !settings.value()["proxy-protocol-from"].empty();
}

class AddressFiles {
 public:
  explicit AddressFiles(const std::filesystem::path& dir)
      : dir_(dir), files_(dir), known_(NodesInEnvFile(dir)) {}

  void Update(ClusterJob& job, const std::string& retired) {
    // The directory may be that of another cluster.
    if (std::ranges::none_of(known_, [&job](const NodeAddress& node) {
          return job.Find(HostAndPort(node, node.port)).has_value();
        }))
      return;
    const bool sends_proxy = Read("haproxy.cfg").find(kSendProxy) != std::string::npos;
    for (const auto& [shard, node] : job.Members()) {
      if (shard.id == retired) continue;
      const Result<NodeAddress> address = ParseHost(WithBrackets(node.address));
      if (!address.ok()) {
        std::cerr << "warning: " << dir_.string() << " is not updated, because the address of "
                  << node.Name() << " is not known\n";
        return;
      }
      ListedNode& listed = nodes_.emplace_back(ListedNode{address.value(), sends_proxy});
      if (node.Answers()) AskForPorts(job, node, listed);
      if (!node.Votes()) listed.proxy_port = 0;
    }
    UpdateHaproxy();
    UpdateTargets();
    UpdateEnv();
  }

 private:
  std::string Read(const std::string& name) {
    const Result<std::string> text = disk::ReadWhole(files_, name);
    return text.ok() ? text.value() : "";
  }

  void Write(const std::string& name, const std::string& text) {
    if (text == Read(name)) return;
    const Status status = disk::ReplaceFile(files_, "", name, text);
    std::cerr << (status.ok() ? "Updated " + (dir_ / name).string() + "."
                              : "warning: " + status.message())
              << '\n';
  }

  void PrintLines(const std::string& name, const std::string& lines) const {
    std::cerr << (dir_ / name).string() << " was edited, so it stays as it is. It should list:\n"
              << lines;
  }

  // Each entry of an unedited file is for a present node, or for one that env lists.
  [[nodiscard]] ListedNodes Expected() const {
    ListedNodes all = nodes_;
    for (const NodeAddress& node : known_) all.insert(all.end(), {{node, false}, {node, true}});
    return all;
  }

  void UpdateHaproxy() {
    std::string head = Read("haproxy.cfg");
    if (head.empty()) return;
    for (const ListedNode& node : Expected()) {
      const std::string line = node.ServerLine();
      if (const size_t at = head.find(line); at != std::string::npos) head.erase(at, line.size());
    }
    std::string servers;
    for (const ListedNode& node : nodes_) servers += node.ServerLine();
    constexpr std::string_view kReleasedBalance = "leastconn";
    if (const size_t at = head.find(kReleasedBalance); at != std::string::npos)
      head.replace(at, kReleasedBalance.size(), "roundrobin");
    const std::string options = head.substr(head.find('\n', kHaproxyHead.size()) + 1);
    if (!head.starts_with(kHaproxyHead) || options != kHaproxyOptions)
      return PrintLines("haproxy.cfg", servers);
    Write("haproxy.cfg", head + servers);
  }

  void UpdateTargets() {
    const std::string name = "prometheus-targets.json";
    std::string rest = Read(name);
    if (rest.empty()) return;
    for (const ListedNode& node : Expected()) {
      const std::string entry = '"' + HostAndPort(node.address, node.metrics_port) + '"';
      if (const size_t at = rest.find(entry); at != std::string::npos) rest.erase(at, entry.size());
    }
    std::erase(rest, ',');
    std::vector<std::string> targets;
    for (const ListedNode& node : nodes_) {
      if (node.metrics_port != 0) targets.push_back(HostAndPort(node.address, node.metrics_port));
    }
    if (rest != TargetsText({})) return PrintLines(name, "  " + TargetsText(targets));
    Write(name, TargetsText(targets));
  }

  void UpdateEnv() {
    std::string addresses;
    for (const ListedNode& node : nodes_)
      addresses += (addresses.empty() ? "" : ",") + HostAndPort(node.address, node.address.port);
    std::string env = Read("env");
    const size_t line = env.find(kEnvAssignment);
    if (line == std::string::npos) return;
    const size_t at = line + kEnvAssignment.size();
    Write("env", env.replace(at, env.find('\n', at) - at, ShellQuoted(addresses)));
  }

  std::filesystem::path dir_;
  disk::PosixFiles files_;
  std::vector<NodeAddress> known_;
  ListedNodes nodes_;
};

}  // namespace

std::string HaproxyFile(const std::string& bind, std::span<const NodeAddress> nodes,
                        bool proxy_protocol) {
  std::string text = std::string(kHaproxyHead) + bind + "\n" + std::string(kHaproxyOptions);
  for (const NodeAddress& node : nodes) text += ListedNode{node, proxy_protocol}.ServerLine();
  return text;
}

std::string PrometheusTargetsFile(std::span<const NodeAddress> nodes) {
  std::vector<std::string> targets;
  for (const NodeAddress& node : nodes) targets.push_back(HostAndPort(node, MetricsPortOf(node)));
  return TargetsText(targets);
}

std::vector<NodeAddress> NodesInEnvFile(const std::filesystem::path& dir) {
  disk::PosixFiles files(dir);
  const Result<std::string> env = disk::ReadWhole(files, "env");
  const size_t line = env.ok() ? env.value().find(kEnvAssignment) : std::string::npos;
  if (line == std::string::npos) return {};
  std::string list = env.value().substr(line + kEnvAssignment.size());
  std::erase_if(list, [](char c) { return c == '\'' || c == '"' || c == '\r'; });
  std::istringstream addresses(list.substr(0, list.find('\n')));
  std::vector<NodeAddress> nodes;
  for (std::string text; std::getline(addresses, text, ',');) {
    if (const Result<NodeAddress> node = ParseHost(WithBrackets(text)); node.ok())
      nodes.push_back(node.value());
  }
  return nodes;
}

void UpdateAddressFiles(ClusterJob& job, const std::string& retired) {
  if (job.arguments().Has("--files"))
    AddressFiles(job.arguments().Option("--files")).Update(job, retired);
}

}  // namespace kvorum::server
