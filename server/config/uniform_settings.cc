// SPDX-License-Identifier: Apache-2.0
#include "server/config/uniform_settings.h"

#include <algorithm>
#include <initializer_list>

#include "base/crc32c.h"
#include "resp/format.h"

namespace kvorum::server {
namespace {

bool IsAmong(const Directive& directive, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, directive.name) > 0;
}

}  // namespace

bool IsUniform(const Directive& directive) {
  return directive.fate == Fate::kTaken && !directive.secret && !directive.setting &&
         !directive.name.starts_with("cluster-announce-") &&
         !IsAmong(directive, {"node-id",
                              "node-address",
                              "cluster-nodes",
                              "cluster-extra-nodes",
                              "cluster-shard",
                              "shard-number",
                              "shard-parent",
                              "cluster-id",
                              "join",
                              "learner",
                              "dir",
                              "service-dir",
                              "bind",
                              "metrics-bind",
                              "peer-port",
                              "availability-zone",
                              "leader-priority",
                              "user",
                              "cluster-enabled",
                              "import",
                              "logfile",
                              "pidfile"});
}

bool NamesFileOrPort(const Directive& directive) {
  const std::string_view name = directive.name;
  return name.ends_with("-file") || name.ends_with("-dir") || name.ends_with("-port") ||
         IsAmong(directive, {"port", "aclfile", "unixsocket"});
}

bool MayBeDerived(const Directive& directive, const std::string& value) {
  if (directive.name == "maxclients") return resp::ParseUnsigned(value) < Config().maxclients;
  return IsAmong(directive, {"maxmemory-clients", "keep-log-size", "snapshot-log-percentage"});
}

std::string ComparableValue(const Directive& directive, const std::string& value) {
  if (!NamesFileOrPort(directive)) return value;
  return value.empty() || value == "0" ? "off" : "on";
}

uint32_t DigestOfUniformSettings(const Config& config) {
  Config defaults;
  defaults.machine_memory = config.machine_memory;
  uint32_t digest = 0;
  for (const Directive& directive : Directives()) {
    if (!IsUniform(directive)) continue;
    const std::string value = ComparableValue(directive, directive.get(config));
    if (value != ComparableValue(directive, directive.get(defaults)))
      digest = Crc32c(digest, std::string(directive.name) + " " + value + "\n");
  }
  return digest;
}

}  // namespace kvorum::server
