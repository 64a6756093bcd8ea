// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool certs renew and client. Neither connects to a node, so they also work after an
// expiry.
#include <algorithm>
#include <iostream>

#include "disk/posix_files.h"
#include "resp/format.h"
#include "server/config/cluster_nodes.h"
#include "server/tls/issuer.h"
#include "server/tool/address_files.h"
#include "server/tool/commands.h"
#include "server/tool/node_files.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kClientFolderSuffix = ".client";

Result<PemPair> ReadCa(const std::filesystem::path& dir) {
  disk::PosixFiles files("");
  const Result<std::string> certificate = disk::ReadWhole(files, dir / "ca.crt");
  const Result<std::string> key =
      certificate.ok() ? disk::ReadWhole(files, dir / "ca.key") : certificate.status();
  if (!key.ok()) return Refusal("this needs the CA of init --tls: " + key.status().message());
  return PemPair{OnlyCertificates(certificate.value()), key.value()};
}

// A later node at the same address has the folder with the highest id. Without a certificate, it
// has not started.
std::filesystem::path NewestFolderOf(const std::filesystem::path& dir, const NodeAddress& node) {
  const std::string prefix = FolderNameOf(node) + ".node";
  uint64_t newest = 0;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(dir, ignored)) {
    const std::string name = entry.path().filename();
    if (name.starts_with(prefix) && std::filesystem::exists(entry.path() / "node.crt", ignored))
      newest = std::max(newest, resp::ParseUnsigned(name.substr(prefix.size())).value_or(0));
  }
  return dir / (newest == 0 ? FolderNameOf(node) : prefix + std::to_string(newest));
}

// Signs all of them before it replaces the first.
Status RenewFiles(const PemPair& ca, const std::vector<std::filesystem::path>& paths,
                  const std::string& balancer) {
  disk::PosixFiles files("");
  std::map<std::filesystem::path, std::string> renewed;
  for (const std::filesystem::path& path : paths) {
    const Result<std::string> old = disk::ReadWhole(files, path);
    if (!old.ok())
      return Refusal("nothing is renewed. Copy each node's certificate into its folder: " +
                     old.status().message());
    const Result<std::string> made =
        RenewCertificate(ca, old.value(), path.filename() == "node.crt" ? balancer : "");
    if (!made.ok())
      return Refusal("nothing is renewed. " + path.string() + ": " + made.status().message());
    renewed[path] = made.value();
  }
  for (const auto& [path, content] : renewed) {
    if (Status status = disk::ReplaceFile(files, path.parent_path(), path.filename(), content);
        !status.ok())
      return status;
    std::cout << "Renewed " << path.string() << ".\n";
  }
  return Status::Ok();
}

}  // namespace

Status RenewCertificates(const ToolArguments& arguments) {
  const std::filesystem::path dir = arguments.words[0];
  const Result<PemPair> ca = ReadCa(dir);
  if (!ca.ok()) return ca.status();
  const std::vector<NodeAddress> nodes = NodesInEnvFile(dir);
  if (nodes.empty()) return Refusal((dir / "env").string() + " lists no nodes");
  std::string balancer;
  if (arguments.Has("--balancer")) {
    const Result<NodeAddress> address = ParseHost(arguments.Option("--balancer"));
    if (!address.ok()) return address.status();
    balancer = address.value().host;
  }
  std::vector<std::filesystem::path> paths;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(dir, ignored)) {
    if (entry.path().filename() == "client.crt") paths.push_back(entry.path());
    if (std::filesystem::exists(entry.path() / "client.crt", ignored) &&
        entry.path().extension() == kClientFolderSuffix)
      paths.push_back(entry.path() / "client.crt");
  }
  std::string commands;
  for (const NodeAddress& node : nodes) {
    paths.push_back(NewestFolderOf(dir, node) / "node.crt");
    if (IsLoopback(node.host)) continue;
    commands += HowToCopy(node, paths.back()) + "  ssh -t " + node.host +
                " sudo install -m 640 -g kvorum node.crt /etc/kvorum/\n";
  }
  if (Status status = RenewFiles(ca.value(), paths, balancer); !status.ok()) return status;
  // A new node needs the name even if the leader has not loaded its certificate yet.
  if (!balancer.empty()) {
    disk::PosixFiles files("");
    const Result<std::string> names = disk::ReadWhole(files, dir / "balancer");
    const std::string more = (names.ok() ? names.value() + "\n" : "") + balancer + "\n";
    if (Status status = disk::ReplaceFile(files, dir, "balancer", more); !status.ok())
      return status;
  }
  for (const auto& entry : std::filesystem::directory_iterator(dir, ignored)) {
    const std::filesystem::path path = entry.path() / "node.crt";
    if (std::filesystem::exists(path, ignored) && std::ranges::count(paths, path) == 0)
      std::cerr << "warning: " << path.string()
                << " is not renewed. If that node is a member, add its address to env\n";
  }
  if (!commands.empty()) std::cout << "\nInstall the nodes' certificates:\n" << commands;
  std::cout << "\nThe keys are unchanged. A node loads its new certificate within a minute, or at "
               "SIGHUP.\nGive each client its new client.crt.\n";
  return Status::Ok();
}

Status IssueClientCertificate(const ToolArguments& arguments) {
  constexpr size_t kMaxCommonNameBytes = 64;
  const std::filesystem::path dir = arguments.words[0];
  const std::string& name = arguments.words[1];
  if (name.empty() || name.size() > kMaxCommonNameBytes || !HasOnly(name, ".-_@"))
    return Refusal("a client's name has 1 to 64 letters, digits, dots, dashes, underscores or @");
  const Result<PemPair> ca = ReadCa(dir);
  const Result<PemPair> pair = ca.ok() ? IssueCertificate(ca.value(), name, {}) : ca;
  if (!pair.ok()) return pair.status();
  const std::filesystem::path folder = dir / (name + std::string(kClientFolderSuffix));
  Status status = CreateFolder(folder, {{"ca.crt", ca.value().certificate},
                                        {"client.crt", pair.value().certificate},
                                        {"client.key", pair.value().key}});
  if (status.ok())
    std::cout << "Wrote ca.crt, client.crt and client.key into " << folder.string() << ".\n";
  return status;
}

}  // namespace kvorum::server
