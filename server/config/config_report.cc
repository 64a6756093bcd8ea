// SPDX-License-Identifier: Apache-2.0
//
// What people read about directives: the help, the warning at a start, and --check-config.
#include <algorithm>
#include <format>
#include <set>
#include <sstream>
#include <utility>

#include "server/config/config_load.h"
#include "server/config/peer_trust.h"
#include "server/config/service_dir.h"
#include "server/config/user_files.h"

namespace kvorum::server {

namespace {

// Breaks the text into indented lines that fit a terminal.
std::string Wrapped(std::string_view text, std::string_view indent) {
  constexpr size_t kColumns = 80;
  const size_t width = kColumns - indent.size();
  std::string lines;
  while (!text.empty()) {
    const size_t end =
        std::min(text.size() > width ? text.rfind(' ', width) : SIZE_MAX, text.size());
    lines.append(indent).append(text.substr(0, end)).append("\n");
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return lines;
}

}  // namespace

std::string ShortUsage() {
  return R"(Usage: kvorum-server [FILE | -] [--directive value ...]
       kvorum-server --check-config [FILE | -] [--directive value ...]
       kvorum-server --help [all] | --version

A replicated cache server that speaks the Redis protocol.

Start a single node on port 6379:
    kvorum-server --dir ./data

Write the files of a cluster, and see how to start its nodes:
    kvorum-tool init prod kv1.example kv2.example kv3.example --tls

See what each line of a redis.conf would do here, without starting:
    kvorum-server --check-config /etc/redis/redis.conf

The command line overrides the environment (KVORUM_PROXY_PORT for proxy-port),
which overrides the file. Sizes accept kb, mb and gb.
'kvorum-server --help all' lists the directives with their defaults.
)";
}

std::string Usage() {
  std::ostringstream out;
  out << ShortUsage() << "CONFIG SET can change those marked (*).\n";
  Config defaults;
  defaults.settings[static_cast<size_t>(store::Setting::kBuiltinModules)] = 1;  // as in any shard
  std::string_view topic;
  for (const Directive& directive : Directives()) {
    if (directive.fate != Fate::kTaken) continue;
    if (std::exchange(topic, directive.topic) != directive.topic) out << "\n" << topic << "\n";
    std::string head = "  --" + std::string(directive.name) + " " + directive.get(defaults);
    if (head.ends_with(' ')) head += "\"\"";
    if (directive.runtime) head += " (*)";
    out << head << "\n" << Wrapped(directive.doc, "      ");
  }
  return out.str();
}

std::string WhatDiffers(const CommandLine& line) {
  std::string text;
  std::set<const Directive*> told;
  for (const Finding& finding : line.findings) {
    if (!finding.differs || !told.insert(finding.directive).second) continue;
    text += (text.empty() ? "not as in Redis: " : "; ") + finding.given + " (" +
            std::string(finding.directive->why) + ")";
  }
  return text;
}

namespace {

std::string Lines(const std::vector<std::string_view>& names) {
  return Wrapped(Joined(names), "  ");
}

// The conditions that a start depends on, and that this check cannot see.
std::string Conditions(const Config& config) {
  std::string text;
  if (config.cluster_secrets.empty() && !config.IsAlone() &&
      !IsInNetworks(config.cluster_trust, boost::asio::ip::address_v4::loopback()))
    text += "warning: without cluster-secret, a node on this machine must run as the same user\n";
  if (config.min_replicas > 0 && config.min_replicas_lag_s > 0) {
    text += std::format("warning: with min-replicas-to-write {}, writes need {} running nodes\n",
                        config.min_replicas, config.min_replicas + 1);
  }
  if (!config.unixsocket.empty() && !config.unixsocketgroup.empty()) {
    text +=
        std::format("warning: with unixsocketgroup, the server's user must be in the group {}\n",
                    config.unixsocketgroup);
  }
  return text;
}

}  // namespace

std::string Report(const CommandLine& line, const Config& config, const Status& status) {
  std::vector<std::string_view> taken;
  std::vector<std::string_view> ignored;
  std::string differs;
  std::set<const Directive*> told;
  for (const Finding& finding : line.findings) {
    const Directive& directive = *finding.directive;
    if (finding.differs && directive.fate != Fate::kRefused) {
      differs +=
          "  " + finding.where + ": " + finding.given + ": " + std::string(directive.why) + "\n";
    } else if (!finding.differs && told.insert(&directive).second) {
      (directive.fate == Fate::kIgnored ? ignored : taken).push_back(directive.name);
    }
  }
  std::string text;
  if (!taken.empty()) text += "taken:\n" + Lines(taken);
  if (!ignored.empty()) text += "without effect here:\n" + Lines(ignored);
  if (!differs.empty()) text += "not as in Redis:\n" + differs;
  if (status.ok()) {
    if (const std::string warning = IgnoredDirWarning(config); !warning.empty())
      text += "warning: " + warning + "\n";
    if (const Result<std::string> other = OtherDirOfService(config); !other.ok()) {
      text += "warning: the systemd service does not start: " + other.status().message() + "\n";
    } else if (!other.value().empty()) {
      text += "warning: the systemd service has its data in " + other.value() + "\n";
    }
    text += Conditions(config);
    // The image's entry point reads this line.
    if (IsAdministrator(config, "default", std::nullopt)) text += "password: none\n";
    if (config.dir_given) text += "data directory: " + config.dir + "\n";
    return text + "The server starts with this configuration.\n";
  }
  return text + "wrong:\n" + status.message() +
         "\nThe server does not start with this configuration.\n";
}

}  // namespace kvorum::server
