// SPDX-License-Identifier: Apache-2.0
#include "server/tool/source_check.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <sstream>

#include "resp/format.h"
#include "server/import/redis_cluster.h"
#include "store/entry/import.h"
#include "store/keyspace/limits.h"

namespace kvorum::server {
namespace {

Status SourceRefusal(const std::string& why) { return {StatusCode::kInvalid, "the source " + why}; }

// The pause would also hold Sentinel's messages. It would then promote a replica that takes writes.
Status CheckForSentinel(RoutedClient& source, bool is_forced) {
  const auto listeners = source.Demand(0, {{"PUBSUB", "NUMSUB", "__sentinel__:hello"}});
  if (!listeners.ok() || listeners.value().size() != 2) {
    if (is_forced) return Status::Ok();
    return SourceRefusal(
        "may be watched by Sentinel, because PUBSUB NUMSUB fails: " + listeners.status().message() +
        ". Allow that command, or add --force if it has no Sentinel");
  }
  if (listeners.value()[1] == "0") return Status::Ok();
  return SourceRefusal(
      "is watched by Sentinel, which would fail over during the cutover and lose writes: send "
      "SENTINEL REMOVE to every Sentinel first (docs/migration.md)");
}

// A master that is cut off only suspects the others, and may have been replaced.
Status CheckRedisCluster(RoutedClient& master) {
  const auto nodes = master.Demand(0, {{"CLUSTER", "NODES"}});
  if (!nodes.ok() || nodes.value().empty()) return nodes.status();
  if (nodes.value()[0].find("master,fail?") != std::string::npos)
    return SourceRefusal("has masters that do not reach each other");
  if (!HasOpenSlot(nodes.value()[0])) return Status::Ok();
  return SourceRefusal("is moving slots between its masters: finish that resharding first");
}

}  // namespace

Result<InfoFields> InfoOf(RoutedClient& server, const std::string& section) {
  const auto text =
      server.Demand(0, {section.empty() ? Command{"INFO"} : Command{"INFO", section}});
  if (!text.ok()) return text.status();
  InfoFields fields;
  std::istringstream lines(text.value().empty() ? "" : text.value()[0]);
  for (std::string line; std::getline(lines, line);) {
    if (line.ends_with('\r')) line.pop_back();
    const size_t colon = line.find(':');
    if (colon != std::string::npos) fields[line.substr(0, colon)] = line.substr(colon + 1);
  }
  return fields;
}

void FunctionComparison::Add(RoutedClient& server) {
  const auto words = server.Demand(0, {{"FUNCTION", "LIST", "WITHCODE"}});
  if (words.ok()) variants_.emplace(words.value().begin(), words.value().end());
}

Status CheckSource(RoutedClient& source, bool is_forced) {
  auto info = InfoOf(source);
  if (!info.ok()) return info.status();
  InfoFields& fields = info.value();
  if (fields.contains("kvorum_version"))
    return SourceRefusal("is a Kvorum node: restore a backup of it instead");
  if (fields["role"] != "master") return SourceRefusal("is not a master");
  for (const auto& [name, value] : fields) {
    if (name.starts_with("db") &&
        resp::ParseUnsigned(name.substr(2)).value_or(0) >= store::kDatabases)
      return SourceRefusal("has keys in " + name + ", and Kvorum has the databases 0 to 15");
  }
  return fields["cluster_enabled"] == "1" ? CheckRedisCluster(source)
                                          : CheckForSentinel(source, is_forced);
}

void WarnOfMissingFeatures(RoutedClient& source, RoutedClient& target) {
  const auto used = InfoOf(source, "commandstats");
  if (!used.ok()) return;
  constexpr std::string_view kPrefix = "cmdstat_";
  // The commands of a module share the part before the dot.
  std::map<std::string, std::string> families;
  for (const auto& [field, counts] : used.value()) {
    if (!field.starts_with(kPrefix) || field.starts_with("cmdstat_cluster|")) continue;
    const std::string name = field.substr(kPrefix.size());
    const auto known = target.Demand(0, {{"COMMAND", "INFO", name}});
    if (!known.ok() || known.value().size() > 1) continue;
    const size_t dot = name.find('.');
    std::string& family = families[dot == std::string::npos ? "" : name.substr(0, dot)];
    family += (family.empty() ? "" : ", ") + store::PlainLine(name) + " (" +
              store::PlainLine(counts.substr(0, counts.find(','))) + ")";
  }
  for (const auto& [prefix, commands] : families) {
    std::cerr << "warning: Kvorum lacks the command"
              << (commands.find(", ") == std::string::npos ? " " : "s ") << commands
              << ", which clients of the source have used\n";
  }
}

}  // namespace kvorum::server
