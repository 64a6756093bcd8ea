// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool init: writes all files of a new cluster.
#include <unistd.h>
#include <algorithm>
#include <array>
#include <iostream>

#include "disk/files.h"
#include "raft/limits.h"
#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/config/peer_trust.h"
#include "server/tls/issuer.h"
#include "server/tool/address_files.h"
#include "server/tool/cluster_job.h"
#include "server/tool/commands.h"
#include "server/tool/haproxy_file.h"
#include "server/tool/node_files.h"
#include "store/keyspace/group_state.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

bool IsIpv6(const NodeAddress& node) { return node.host.find(':') != std::string::npos; }

std::string NewSecret() {
  std::array<uint64_t, 4> numbers{};
  KV_CHECK(::getentropy(numbers.data(), sizeof(numbers)) == 0);
  std::string text;
  for (const uint64_t number : numbers) text += disk::Hex16(number);
  return text + "\n";
}

class NewCluster {
 public:
  explicit NewCluster(const ToolArguments& arguments)
      : arguments_(arguments),
        dir_((std::filesystem::path(arguments.words[0]) / "").parent_path()),
        tls_(arguments.Has("--tls")) {}

  Status Write() {
    if (dir_.empty() || dir_.filename() == ".") return Refusal("name a new directory");
    Status status = ReadHosts();
    if (status.ok()) status = ChooseShards();
    if (status.ok()) status = ChooseAuditLevel();
    if (status.ok()) status = ChooseProxySources();
    if (status.ok()) status = AddSecrets();
    for (const NodeAddress& node : nodes_) {
      if (status.ok()) status = AddNode(node);
    }
    if (!status.ok()) return status;
    AddClientFiles();
    status = CreateFolder(dir_, files_);
    if (status.ok()) PrintNextSteps();
    return status;
  }

 private:
  Status ReadHosts() {
    std::vector<NodeAddress> ports;
    for (const std::string& word : std::span(arguments_.words).subspan(1)) {
      const Result<NodeAddress> parsed = ParseHost(word);
      if (!parsed.ok()) return parsed.status();
      NodeAddress& node = nodes_.emplace_back(parsed.value());
      node.id = NodeId(nodes_.size());
      if (IsLoopback(node.host) != IsLoopback(nodes_[0].host))
        return Refusal("other machines cannot reach a loopback address");
      for (const uint16_t port :
           {node.port, node.peer_port, ProxyPortOf(node), MetricsPortOf(node)}) {
        const NodeAddress one{node.id, node.host, port, port};
        if (HasPeer(ports, one))
          return Refusal(HostAndPort(node, port) + " is used twice: each node needs four ports");
        ports.push_back(one);
      }
    }
    if (!arguments_.Has("--balancer")) return Status::Ok();
    const Result<NodeAddress> balancer = ParseHost(arguments_.Option("--balancer"));
    if (!balancer.ok()) return balancer.status();
    if (HasPeer(ports, {NodeId(), balancer.value().host, 0, balancer.value().port}))
      return Refusal("a node has the port of --balancer: give it as HOST:PORT");
    balancer_ = balancer.value();
    files_["balancer"] = balancer_->host + "\n";
    return Status::Ok();
  }

  Status ChooseShards() {
    const uint64_t shards = resp::ParseUnsigned(arguments_.Option("--shards", "1")).value_or(0);
    if (shards == 0 || shards > store::kMaxGroups || nodes_.size() % shards != 0)
      return Refusal("--shards takes a number from 1 to " + std::to_string(store::kMaxGroups) +
                     " that divides the number of hosts");
    const size_t size = nodes_.size() / shards;
    if (size > raft::kMaxMembers)
      return Refusal("a shard has at most " + std::to_string(raft::kMaxMembers) + " nodes");
    if (size < 3)
      std::cerr << "warning: with fewer than three nodes, a shard tolerates no failure\n";
    const auto first_slot = [shards](size_t shard) { return shard * (kLastHashSlot + 1) / shards; };
    for (size_t i = 0; i < shards; ++i) {
      members_ += shards == 1 ? "cluster-nodes"
                              : "cluster-shard " + std::to_string(first_slot(i)) + "-" +
                                    std::to_string(first_slot(i + 1) - 1);
      for (const NodeAddress& node : std::span(nodes_).subspan(i * size, size))
        members_ += " " + MemberEntry(node);
      members_ += "\n";
    }
    return Status::Ok();
  }

  // The level is kept in a file, for a later user who may not read the members' settings.
  Status ChooseAuditLevel() {
    if (!arguments_.Has("--audit")) return Status::Ok();
    const std::string level = arguments_.Option("--audit");
    if (std::ranges::count(kAuditLevelNames, level) == 0)
      return Refusal("--audit takes admin, write or all");
    files_["audit-level"] = level + "\n";
    return Status::Ok();
  }

  Status ChooseProxySources() {
    if (!arguments_.Has("--proxy-protocol-from")) return Status::Ok();
    proxy_sources_ = arguments_.Option("--proxy-protocol-from");
    std::ranges::replace(proxy_sources_, ',', ' ');
    files_["first-settings"] += "proxy-protocol-from " + proxy_sources_ + "\n";
    std::vector<std::string> networks;
    const std::string fault = ParseNetworks(store::WordsOf(proxy_sources_), networks);
    return networks.empty()
               ? Refusal("--proxy-protocol-from takes the load balancers' IP addresses" +
                         (fault.empty() ? "" : ": " + fault))
               : Status::Ok();
  }

  Status AddSecrets() {
    files_.insert({{"cluster-secret", NewSecret()}, {"password", NewSecret()}});
    if (!tls_) return Status::Ok();
    const Result<PemPair> ca = CreateCa();
    const Result<PemPair> client = ca.ok() ? IssueCertificate(ca.value(), "client", {}) : ca;
    if (!client.ok()) return client.status();
    files_.insert({{"ca.crt", ca.value().certificate},
                   {"ca.key", ca.value().key},
                   {"client.crt", client.value().certificate},
                   {"client.key", client.value().key}});
    return Status::Ok();
  }

  Status AddNode(const NodeAddress& node) {
    const std::filesystem::path folder = FolderNameOf(node);
    NodeSettings settings = SettingsInFiles(files_);
    settings["peer-tls"] = "require";
    const Result<FileSet> own = MakeNodeFiles(
        files_, settings, node, "node-id " + std::to_string(node.id.value()) + "\n" + members_,
        dir_ / folder);
    if (!own.ok()) return own.status();
    for (const auto& [name, content] : own.value()) files_[folder / name] = content;
    return Status::Ok();
  }

  [[nodiscard]] std::string HaproxyBind() const {
    const NodeAddress& reached = balancer_ ? *balancer_ : nodes_[0];
    const std::string port = balancer_ ? std::to_string(balancer_->port) : "6379";
    if (IsLoopback(nodes_[0].host)) return (IsIpv6(reached) ? "[::1]:" : "127.0.0.1:") + port;
    return IsIpv6(reached) ? "[::]:" + port + " v4v6" : ":" + port;
  }

  void AddClientFiles() {
    files_["haproxy.cfg"] = HaproxyFile(HaproxyBind(), nodes_, !proxy_sources_.empty());
    files_["prometheus-targets.json"] = PrometheusTargetsFile(nodes_);
    std::string addresses;
    for (const NodeAddress& node : nodes_)
      addresses += (addresses.empty() ? "" : ",") + HostAndPort(node, node.port);
    std::string& env = files_["env"];
    // bash and zsh tell a file where it is, so that a copy of the directory works too.
    constexpr const char* kFindsItself = R"sh(
case "${BASH_SOURCE:-$0}" in
  env | */env) [ ! -e "$(dirname -- "${BASH_SOURCE:-$0}")/password" ] ||
    KVORUMTOOL_FILES="$(CDPATH= cd -- "$(dirname -- "${BASH_SOURCE:-$0}")" >/dev/null && pwd)" ;;
esac)sh";
    env = "export KVORUMTOOL_FILES=" + ShellQuoted(std::filesystem::absolute(dir_)) + kFindsItself +
          "\nexport KVORUMTOOL_CLUSTER=" + ShellQuoted(addresses) +
          "\nexport REDISCLI_AUTH=\"$(tr -d '\\r' <\"$KVORUMTOOL_FILES/password\")\"\n";
    env += tls_ ? "export KVORUMTOOL_CACERT=\"$KVORUMTOOL_FILES/ca.crt\"\n"
                  "export KVORUMTOOL_CERT=\"$KVORUMTOOL_FILES/client.crt\"\n"
                  "export KVORUMTOOL_KEY=\"$KVORUMTOOL_FILES/client.key\"\n"
                : "unset KVORUMTOOL_CACERT KVORUMTOOL_CERT KVORUMTOOL_KEY\n";
  }

  void PrintNextSteps() const {
    const auto path = [this](const char* name) { return ShellQuoted(dir_ / name); };
    std::cout << "Wrote " << dir_.string()
              << ". Keep it safe: it has the secrets, and new nodes need it.\n\nStart the nodes:\n";
    for (const NodeAddress& node : nodes_) std::cout << HowToStart(node, dir_ / FolderNameOf(node));
    std::cout << "\nCheck the cluster:\n  . " << path("env") << " && kvorum-tool status\n\n"
              << "For the load balancer: " << path("haproxy.cfg") << '\n'
              << "For file_sd_configs of Prometheus: " << path("prometheus-targets.json") << '\n'
              << "For clients: " << (tls_ ? "rediss" : "redis") << "://default:$(cat "
              << path("password") << ")@"
              << (balancer_ ? HostAndPort(*balancer_, balancer_->port)
                            : HostAndPort(nodes_[0], ProxyPortOf(nodes_[0])))
              << '\n';
    if (tls_)
      std::cout << "  with " << path("ca.crt") << ", " << path("client.crt") << " and "
                << path("client.key") << '\n';
    if (!IsLoopback(nodes_[0].host))
      std::cout << "The status page has no login, so it is off. 'metrics-page yes' turns it on.\n";
  }

  const ToolArguments& arguments_;
  std::filesystem::path dir_;
  bool tls_;
  std::vector<NodeAddress> nodes_;
  std::optional<NodeAddress> balancer_;
  std::string members_;  // the lines of cluster-nodes or cluster-shard
  std::string proxy_sources_;
  FileSet files_;
};

}  // namespace

Status InitCluster(const ToolArguments& arguments) { return NewCluster(arguments).Write(); }

}  // namespace kvorum::server
