// SPDX-License-Identifier: Apache-2.0
#include "server/tool/node_template.h"

#include <iostream>
#include <sstream>

#include "disk/posix_files.h"
#include "resp/format.h"
#include "resp/quoted.h"
#include "server/config/cluster_nodes.h"
#include "server/config/secrets.h"
#include "server/config/uniform_settings.h"
#include "server/net/peer_question.h"
#include "server/tls/issuer.h"
#include "server/tool/node_settings.h"
#include "server/tool/remote.h"

namespace kvorum::server {
namespace {

// The weakest mode of the members that answer.
std::string PeerTlsModeOf(const ShardStatus& shard) {
  bool verifies = false;
  for (const NodeStatus& node : shard.nodes) {
    if (!node.Answers()) continue;
    verifies = node.raft.contains("peer_tls") && node.raft.at("peer_tls") == "verify";
    if (!verifies) break;
  }
  return verifies ? "verify" : "require";
}

// Other values may name files of the node's machine, and cannot be checked here.
std::string FaultInLine(const std::string& line) {
  std::string text;
  std::vector<size_t> ends;
  if (!resp::SplitQuoted(line, text, ends) || ends.empty()) return "unbalanced quotes";
  const std::string name = text.substr(0, ends[0]);
  if (resp::EqualsIgnoreCase(name, "include")) return {};
  const Directive* const directive = FindDirective(name);
  if (directive == nullptr) return "unknown directive '" + name + "'";
  if (directive->list || NamesFileOrPort(*directive) ||
      (!IsUniform(*directive) && !directive->setting))
    return {};
  if (ends.size() != 2) return "'" + name + "' takes one value";
  Config scratch;
  const std::string_view value = std::string_view(text).substr(ends[0]);
  return directive->set(scratch, {&value, 1});
}

// Each run makes another key and certificate.
bool IsOutdated(const std::filesystem::path& folder, const FileSet& wanted) {
  disk::PosixFiles files(folder);
  return std::ranges::any_of(wanted, [&files](const auto& file) {
    const Result<std::string> present = disk::ReadWhole(files, file.first);
    return !present.ok() || (!file.first.starts_with("node.") && present.value() != file.second);
  });
}

}  // namespace

Status NodeTemplate::Load(const ShardStatus& shard) {
  const Result<FileSet> files = ReadClusterFiles(dir_);
  if (!files.ok()) return files.status();
  cluster_files_ = files.value();
  if (Status status = CheckExtraLines(); !status.ok()) return status;
  AdoptSettingsOf(shard);
  const Result<Connection> leader = job_.cluster().Connect(*shard.Leader());
  if (!leader.ok()) return leader.status();
  if (const TlsChannel* const tls = leader.value()->tls()) {
    // Of the members' ports, a new node gets the kind at which this tool reaches them.
    settings_.erase("port");
    settings_["tls-cert-file"] = "node.crt";
    ChooseCa(*tls);
    AdoptBalancersOf(*tls);
  }
  AdoptPassword(*leader.value());
  return CheckSecret(*shard.Leader());
}

Status NodeTemplate::CheckExtraLines() const {
  if (!cluster_files_.contains("extra.conf")) return Status::Ok();
  std::istringstream lines(cluster_files_.at("extra.conf"));
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    const size_t from = line.find_first_not_of(" \t");
    if (from == std::string::npos || line[from] == '#') continue;
    if (const std::string fault = FaultInLine(line); !fault.empty())
      return Refusal((dir_ / "extra.conf").string() + ":" + std::to_string(number) + ": " + fault);
  }
  return Status::Ok();
}

// The tool asks as a joining node does. Behind a firewall or a tunnel, the secret stays untested.
Status NodeTemplate::CheckSecret(const NodeStatus& leader) const {
  const std::string path = dir_ / "cluster-secret";
  const std::string_view word = path;
  Config config;
  if (const std::string fault = SetClusterSecretFile(config, {&word, 1}); !fault.empty())
    return Refusal(path + ": " + fault);
  const std::optional<NodeAddress> peer = ParseAddress(NodeId(), WithBrackets(leader.peer_address));
  if (!peer || job_.cluster().AddressFor(leader) != leader.address) return Status::Ok();
  config.tls = Credentials::From(job_.arguments()).tls.value_or(TlsSettings());
  if (config.tls.cert_file.empty() && settings_.at("peer-tls") == "verify") return Status::Ok();
  Certificates certificates;
  (void)certificates.Use(NodeTlsOf(config), config.peer_tls);
  const Status asked = AskNode({config, certificates}, {NodeId(), peer->host, 0, peer->port},
                               {"RAFT", "INFO"}, kSurveyTimeout)
                           .status();
  if (asked.message().find("another cluster-secret") == std::string::npos) return Status::Ok();
  return Refusal(path + " is not the secret of " + leader.Name() +
                 ": copy that node's file there. Nothing has changed");
}

// A stale file would bring a revoked password back. The connection's user may change.
void NodeTemplate::AdoptPassword(BlockingClient& leader) {
  const auto pair = Demand(leader, {"CONFIG", "GET", "requirepass"});
  const Credentials own = Credentials::From(job_.arguments());
  std::string present = pair.ok() && pair.value().size() == 2 ? pair.value()[1] : "";
  if (present.empty() && !own.user) present = own.password.value_or("");
  std::string& file = cluster_files_["password"];
  if (present.empty() || present == file.substr(0, file.find_first_of("\r\n")) ||
      !Demand(leader, {"AUTH", present}).ok())
    return;
  file = present + "\n";
  std::cerr << "warning: " << (dir_ / "password").string()
            << " differs from the leader's password, which new nodes get instead\n";
}

void NodeTemplate::AdoptSettingsOf(const ShardStatus& shard) {
  const Result<ReplyFields> usual = UsualSettingsOf(job_.cluster(), shard);
  settings_ = usual.ok() ? usual.value() : SettingsInFiles(cluster_files_);
  settings_["peer-tls"] = PeerTlsModeOf(shard);
  if (usual.ok()) return;
  std::cerr << "warning: new nodes do not get the members' settings, because CONFIG GET fails: "
            << usual.status().message() << '\n';
}

// The directory's CA signs only if it has signed the leader's certificate. Otherwise the node gets
// the CAs by which this tool has verified the leader.
void NodeTemplate::ChooseCa(const TlsChannel& leader) {
  if (HasSigned({cluster_files_["ca.crt"], cluster_files_["ca.key"]}, leader.PeerCertificate()))
    return;
  cluster_files_.erase("ca.key");
  cluster_files_.erase("ca.crt");
  disk::PosixFiles files("");
  if (const auto trusted = disk::ReadWhole(files, job_.arguments().Option("--cacert"));
      trusted.ok())
    cluster_files_["ca.crt"] = OnlyCertificates(trusted.value());
}

// Clients may know the cluster by any name of the leader's certificate that is not a member's own.
// The name goes into OpenSSL's list syntax, so it must be plain.
void NodeTemplate::AdoptBalancersOf(const TlsChannel& leader) {
  for (const std::string& host : HostsOf(leader.PeerCertificate())) {
    const auto is_own = [&host](const ClusterJob::Member& member) {
      return HostOf(member.node.peer_address) == host;
    };
    if (HasOnly(host, ".-_:*") && std::ranges::none_of(job_.Members(), is_own))
      cluster_files_["balancer"] += "\n" + host;
  }
}

// Empty: the folder is complete.
std::string NodeTemplate::AskForCertificate(const NodeAddress& node,
                                            const std::filesystem::path& folder) const {
  if (!settings_.contains("tls-cert-file") || settings_.at("tls-cert-file").empty()) return {};
  std::string missing;
  for (const char* const name : {"ca.crt", "node.crt", "node.key"}) {
    if (std::error_code ignored; !std::filesystem::exists(folder / name, ignored))
      missing += "#   " + (folder / name).string() + "\n";
  }
  if (missing.empty()) return {};
  return "# The tool lacks the key of the members' CA. Get a certificate for server and client "
         "use,\n# for " +
         node.host + " and any load balancer, and add these files:\n" + missing;
}

Result<std::string> NodeTemplate::Write(const NodeAddress& node, const std::string& membership,
                                        const std::filesystem::path& folder) const {
  const Result<FileSet> files = MakeNodeFiles(cluster_files_, settings_, node, membership, folder);
  if (!files.ok()) return files.status();
  if (std::error_code ignored; !std::filesystem::exists(folder, ignored)) {
    if (Status status = CreateFolder(folder, files.value()); !status.ok()) return status;
  } else if (IsOutdated(folder, files.value())) {
    std::cerr << "warning: " << folder.string()
              << " exists, and differs from what the tool would write now. For new files, delete "
                 "it and run this again\n";
  }
  const std::string request = AskForCertificate(node, folder);
  return (request.empty() ? "# Its files are ready. Start it:\n" : request + "# Then start it:\n") +
         HowToStart(node, folder);
}

}  // namespace kvorum::server
