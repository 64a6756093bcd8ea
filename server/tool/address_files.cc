// SPDX-License-Identifier: Apache-2.0
#include "server/tool/address_files.h"

#include <algorithm>
#include <iostream>
#include <sstream>

#include "base/json.h"
#include "disk/posix_files.h"
#include "server/config/cluster_nodes.h"
#include "server/tool/haproxy_file.h"
#include "server/tool/node_files.h"
#include "server/tool/node_settings.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kEnvAssignment = "\nexport KVORUMTOOL_CLUSTER=";

std::string TargetsText(const std::vector<std::string>& targets) {
  const auto quoted = [](const std::string& target) { return '"' + target + '"'; };
  return "[" + JsonObject().Json("targets", JsonList(targets, quoted)).Finish() + "]\n";
}

// A node may announce another address to its clients than the one that env has.
bool IsAt(const NodeStatus& node, const NodeAddress& address) {
  return WithBrackets(node.address) == HostAndPort(address, address.port) ||
         WithBrackets(node.peer_address) == HostAndPort(address, address.peer_port);
}

class AddressFiles {
 public:
  explicit AddressFiles(const std::filesystem::path& dir)
      : dir_(dir), files_(dir), known_(NodesInEnvFile(dir)) {}

  // False: the files are not those of this cluster, or cannot list it.
  bool Load(ClusterClient& cluster, const ClusterStatus& shards, const std::string& retired) {
    bool is_known = false;
    const NodeStatus* without_address = nullptr;
    for (const ShardStatus& shard : shards) {
      for (const NodeStatus& node : shard.nodes) {
        const auto listed = std::ranges::find_if(
            known_, [&node](const NodeAddress& address) { return IsAt(node, address); });
        is_known |= listed != known_.end();
        if (shard.id == retired) continue;
        const Result<NodeAddress> address =
            listed != known_.end() ? *listed : ParseHost(WithBrackets(node.address));
        if (!address.ok()) without_address = &node;
        if (!address.ok()) continue;
        ListedNode& added = nodes_.emplace_back(ListedNode{address.value(), node.Votes()});
        if (!node.Answers()) continue;
        if (const Result<ReplyFields> settings = ReadSettings(cluster, node); settings.ok())
          added.settings = settings.value();
      }
    }
    if (is_known && without_address != nullptr) {
      std::cerr << "warning: " << dir_.string() << " may be out of date, because the address of "
                << without_address->Name() << " is not known\n";
    }
    return is_known && without_address == nullptr;
  }

  void Update() {
    UpdateHaproxy();
    UpdateTargets();
    UpdateEnv();
  }

  void WarnOfBalancer() { std::cerr << HaproxyWarnings(Read("haproxy.cfg"), nodes_); }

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

  void UpdateHaproxy() {
    const std::string text = Read("haproxy.cfg");
    if (text.empty()) return;
    const HaproxyUpdate update = UpdatedHaproxyFile(text, nodes_, known_);
    if (update.head.empty()) {
      PrintLines("haproxy.cfg", update.servers);
    } else {
      Write("haproxy.cfg", update.head + update.servers);
    }
    std::cerr << update.warnings;
  }

  // Each entry of an unedited file is for a present node, or for one that env lists.
  void UpdateTargets() {
    const std::string name = "prometheus-targets.json";
    std::string rest = Read(name);
    if (rest.empty()) return;
    std::vector<std::string> targets;
    for (const ListedNode& node : nodes_) {
      if (node.MetricsPort() != 0) targets.push_back(HostAndPort(node.address, node.MetricsPort()));
    }
    std::vector<std::string> expected = targets;
    for (const NodeAddress& node : known_)
      expected.push_back(HostAndPort(node, MetricsPortOf(node)));
    for (const std::string& target : expected) {
      const std::string entry = '"' + target + '"';
      if (const size_t at = rest.find(entry); at != std::string::npos) rest.erase(at, entry.size());
    }
    std::erase(rest, ',');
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
  std::vector<ListedNode> nodes_;
};

}  // namespace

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
  if (!job.arguments().Has("--files")) return;
  AddressFiles files(job.arguments().Option("--files"));
  if (files.Load(job.cluster(), job.shards(), retired)) files.Update();
}

void WarnOfBalancer(const std::filesystem::path& dir, ClusterClient& cluster,
                    const ClusterStatus& shards) {
  AddressFiles files(dir);
  if (files.Load(cluster, shards, /*retired=*/"")) files.WarnOfBalancer();
}

}  // namespace kvorum::server
