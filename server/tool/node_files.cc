// SPDX-License-Identifier: Apache-2.0
#include "server/tool/node_files.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <sstream>

#include "disk/posix_files.h"
#include "server/config/cluster_nodes.h"
#include "server/config/config_change.h"
#include "server/config/uniform_settings.h"
#include "server/tls/issuer.h"
#include "server/tool/plain_text.h"

namespace kvorum::server {
namespace {

constexpr uint16_t kDefaultPort = 6379;

constexpr std::string_view kInstallScript = R"sh(#!/bin/sh
# Makes this machine's Kvorum service a node of the cluster. Run it as root.
set -eu
cd "$(dirname "$0")"
etc=${DESTDIR:-}/etc/kvorum
usual=/var/lib/kvorum
files="cluster-secret password ca.crt node.crt node.key kvorum.conf"
differing=
for file in $files; do
  if grep -qx "tls-.* /etc/kvorum/$file" kvorum.conf && [ ! -e "$file" ] && [ ! -e "$etc/$file" ]; then
    echo "Nothing is installed. Put $file into $PWD first." >&2
    exit 1
  fi
  [ ! -e "$file" ] || cmp -s "$file" "$etc/$file" || differing="$differing $file"
done
refuse() {
  systemctl start kvorum
  echo "Nothing is installed. These files differ from those in $etc:$differing" >&2
  exit 1
}
if [ -n "$differing" ]; then
  systemctl stop kvorum
  present=$(kvorum-server --check-config "$etc/kvorum.conf" | sed -n 's/^data directory: //p')
  if [ -z "$present" ] && grep -aisE '^[^a-z#]*(dir|include)' "$etc/kvorum.conf" | grep -vqx "dir $usual"; then
    echo "Correct $etc/kvorum.conf first: it does not tell where the node's data are." >&2
    refuse
  fi
  [ "$present" != $usual ] || present=
  # A reset fails if the node has ever had a client's write or a peer.
  for data in "$present" $usual; do
    [ -z "$data" ] || [ ! -e "${DESTDIR:-}$data" ] || kvorum-tool reset "${DESTDIR:-}$data" --yes || refuse
  done
  for file in $files; do
    [ ! -e "$file" ] || install --backup=numbered -m 640 -g "${GROUP:-kvorum}" "$file" "$etc/"
  done
fi
systemctl enable --now kvorum
echo "The node is started. Delete $PWD, which has copies of its secrets."
)sh";

std::string DirectiveLine(const std::string& name, const std::string& value) {
  return name + " " + (!value.empty() && HasOnly(value, "/.-_") ? value : QuotedValue(value)) +
         "\n";
}

bool IsOn(const NodeSettings& settings, const std::string& name) {
  return settings.contains(name) &&
         ComparableValue(*FindDirective(name), settings.at(name)) == "on";
}

// A default needs no line, which an older release might refuse. Files and ports are left out,
// unless the node can create them.
std::string LinesOf(NodeSettings settings, const NodeAddress& node,
                    const std::filesystem::path& folder, const std::string& extra) {
  if (IsLoopback(node.host) && IsOn(settings, "audit-file") && settings["audit-file"] != "stderr")
    settings["audit-file"] = folder / "audit.jsonl";
  const Config defaults;
  std::string text = "\n";
  for (const auto& [name, value] : settings) {
    const Directive& directive = *FindDirective(name);
    const bool is_copied =
        name == "audit-file" || name == "archive-dir" || !NamesFileOrPort(directive);
    const bool is_in_extra = ("\n" + extra).find("\n" + name + " ") != std::string::npos;
    if (is_copied && !is_in_extra && !MayBeDerived(directive, value) &&
        value != directive.get(defaults))
      text += DirectiveLine(name, value);
  }
  if (!IsOn(settings, "archive-dir"))
    text +=
        "\n# For point-in-time recovery, name a volume that all nodes share.\n# archive-dir "
        "/archive\n";
  return text + "\n" + extra;
}

std::string ConfigurationOf(const NodeAddress& node, const NodeSettings& settings,
                            const std::filesystem::path& folder) {
  const bool tls = IsOn(settings, "tls-cert-file") && !IsOn(settings, "port");
  const bool is_local = IsLoopback(node.host);
  const std::filesystem::path etc = is_local ? folder : "/etc/kvorum";
  std::string text;
  const auto add = [&text](const std::string& name, const std::string& value) {
    text += name + " " + value + "\n";
  };
  const auto add_path = [&text](const std::string& name, const std::string& path) {
    text += DirectiveLine(name, path);
  };
  add_path("cluster-secret-file", etc / "cluster-secret");
  add_path("dir", is_local ? folder / "data" : "/var/lib/kvorum");
  const std::string bind = is_local ? BoundAddress(node).host : "* -::*";
  const std::string kind = tls ? "tls-" : "";
  add("\nbind", bind);
  if (tls) add("port", "0");
  add(kind + "port", std::to_string(node.port));
  // The load balancer reaches all nodes in the same way.
  const bool has_plain_proxy = IsOn(settings, "proxy-port") && !IsOn(settings, "tls-proxy-port");
  add(has_plain_proxy ? "proxy-port" : kind + "proxy-port", std::to_string(ProxyPortOf(node)));
  add_path("requirepass-file", etc / "password");
  if (IsOn(settings, "tls-cert-file")) {
    add_path("tls-cert-file", etc / "node.crt");
    add_path("tls-key-file", etc / "node.key");
    add_path("tls-ca-cert-file", etc / "ca.crt");
  }
  add("\nmetrics-bind", bind);
  add("metrics-port", std::to_string(MetricsPortOf(node)));
  return text;
}

Status WriteFileSet(const std::filesystem::path& root, const FileSet& set) {
  disk::PosixFiles files(root);
  for (const auto& [name, content] : set) {
    const std::filesystem::path path = name;
    Status status = files.MakeDir(path.parent_path());
    if (status.ok())
      status = disk::ReplaceFile(files, path.parent_path(), path.filename(), content);
    if (!status.ok()) return status;
  }
  return Status::Ok();
}

}  // namespace

Result<NodeAddress> ParseHost(const std::string& text) {
  std::optional<NodeAddress> node = ParseAddress(NodeId(), text);
  if (!node) node = ParseAddress(NodeId(), text + ":" + std::to_string(kDefaultPort));
  // The name goes into paths, certificates and other programs' files. A number would be a node id.
  const bool is_plain = node && HasOnly(node->host, ".-_:") &&
                        node->host.find_first_of(".-") != 0 &&
                        node->host.find_first_not_of("0123456789") != std::string::npos &&
                        node->host != "0.0.0.0" && node->host != "::";
  if (!is_plain || node->port > UINT16_MAX - 4)
    return Status(StatusCode::kInvalid, "'" + text + "' is not of the form HOST or HOST:PORT");
  if (node->peer_port == 0)
    node->peer_port = static_cast<uint16_t>(node->port == kDefaultPort ? 16379 : node->port + 2);
  return *node;
}

uint16_t ProxyPortOf(const NodeAddress& node) {
  return static_cast<uint16_t>(node.port == kDefaultPort ? 6479 : node.port + 1);
}

uint16_t MetricsPortOf(const NodeAddress& node) {
  return static_cast<uint16_t>(node.port == kDefaultPort ? 9101 : node.port + 3);
}

NodeAddress BoundAddress(NodeAddress node) {
  if (node.host == "localhost") node.host = "127.0.0.1";
  return node;
}

std::string HostAndPort(const NodeAddress& node, uint16_t port) {
  return AddressText({node.id, node.host, port});
}

std::string FolderNameOf(const NodeAddress& node) {
  std::string name = node.host + (node.port == kDefaultPort ? "" : "_" + std::to_string(node.port));
  std::ranges::replace(name, ':', '_');
  return name;
}

std::string MemberEntry(const NodeAddress& node) {
  return std::to_string(node.id.value()) + "=" + AddressText(node);
}

Result<FileSet> ReadClusterFiles(const std::filesystem::path& dir) {
  disk::PosixFiles files("");
  FileSet set;
  for (const std::string_view name : {"cluster-secret", "password", "ca.crt", "ca.key", "balancer",
                                      "audit-level", "first-settings", "extra.conf"}) {
    const Result<std::string> content = disk::ReadWhole(files, dir / name);
    const bool is_needed = name == "cluster-secret" || name == "password";
    if (content.ok()) {
      set.emplace(name, content.value());
    } else if (is_needed || content.status().code() != StatusCode::kNotFound) {
      return content.status();
    }
  }
  if (set.contains("ca.crt")) set.at("ca.crt") = OnlyCertificates(set.at("ca.crt"));
  for (const char* const name : {"balancer", "audit-level", "first-settings", "extra.conf"}) {
    if (!set.contains(name)) continue;
    Result<std::string> text = PlainText(set.at(name), dir / name);
    if (!text.ok()) return text.status();
    set.at(name) = std::move(text).value();
  }
  return set;
}

NodeSettings SettingsInFiles(const FileSet& cluster) {
  NodeSettings settings{{"proxy-role", "standalone"}};
  if (cluster.contains("ca.crt"))
    settings.insert({{"tls-cert-file", "node.crt"}, {"tls-cluster", "yes"}});
  if (const auto level = cluster.find("audit-level"); level != cluster.end())
    settings.insert({{"audit-file", "/var/log/kvorum/audit.jsonl"},
                     {"audit-level", level->second.substr(0, level->second.find('\n'))}});
  std::istringstream lines(cluster.contains("first-settings") ? cluster.at("first-settings") : "");
  for (std::string name, value; lines >> name && std::getline(lines >> std::ws, value);) {
    if (FindDirective(name) != nullptr) settings[name] = value;
  }
  return settings;
}

Result<FileSet> MakeNodeFiles(const FileSet& cluster, const NodeSettings& settings,
                              const NodeAddress& node, const std::string& membership,
                              const std::filesystem::path& folder) {
  const auto optional = [&cluster](const char* name) {
    return cluster.contains(name) ? cluster.at(name) : "";
  };
  const std::filesystem::path place = std::filesystem::absolute(folder);
  FileSet files{{"kvorum.conf", membership + ConfigurationOf(node, settings, place) +
                                    LinesOf(settings, node, place, optional("extra.conf"))},
                {"cluster-secret", cluster.at("cluster-secret")},
                {"password", cluster.at("password")}};
  if (!IsLoopback(node.host)) files["install.sh"] = kInstallScript;
  if (!IsOn(settings, "tls-cert-file") || !cluster.contains("ca.crt")) return files;
  files["ca.crt"] = cluster.at("ca.crt");
  if (!cluster.contains("ca.key")) return files;
  std::vector<std::string> hosts{node.host};
  std::istringstream balancers(optional("balancer"));
  for (std::string host; balancers >> host;) {
    if (std::ranges::count(hosts, host) == 0) hosts.push_back(host);
  }
  const Result<PemPair> pair =
      IssueCertificate({cluster.at("ca.crt"), cluster.at("ca.key")}, node.host, hosts);
  if (!pair.ok()) return pair.status();
  files.insert({{"node.crt", pair.value().certificate}, {"node.key", pair.value().key}});
  return files;
}

std::string HowToCopy(const NodeAddress& node, const std::filesystem::path& path) {
  const std::string address = HostAndPort(node, node.port);
  return "  scp -rp " + ShellQuoted(path) + " " +
         ShellQuoted(address.substr(0, address.rfind(':') + 1)) + "\n";
}

std::string HowToStart(const NodeAddress& node, const std::filesystem::path& folder) {
  if (IsLoopback(node.host)) return "  kvorum-server " + ShellQuoted(folder / "kvorum.conf") + "\n";
  return HowToCopy(node, folder) + "  ssh -t " + node.host + " sudo sh " +
         (folder.filename() / "install.sh").string() + "\n";
}

Status CreateFolder(const std::filesystem::path& folder, const FileSet& files) {
  std::error_code error;
  if (std::filesystem::exists(folder, error) && !std::filesystem::is_empty(folder, error))
    return {StatusCode::kInvalid, folder.string() + " is not empty, and nothing is overwritten"};
  std::string draft = folder.string() + ".partial-XXXXXX";
  if (::mkdtemp(draft.data()) == nullptr)
    return {StatusCode::kIo,
            "cannot create " + folder.string() + ": " + std::generic_category().message(errno)};
  Status status = WriteFileSet(draft, files);
  disk::PosixFiles parent("");
  if (status.ok()) status = parent.Rename(draft, folder);
  if (status.ok()) return parent.SyncDir(std::filesystem::absolute(folder).parent_path());
  std::filesystem::remove_all(draft, error);
  return status;
}

bool HasOnly(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [punctuation](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           punctuation.find(c) != std::string_view::npos;
  });
}

std::string ShellQuoted(const std::string& text) {
  if (HasOnly(text, "/.-_:,")) return text;
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
  return quoted + "'";
}

}  // namespace kvorum::server
