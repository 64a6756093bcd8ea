// SPDX-License-Identifier: Apache-2.0
#include "server/tool/node_settings.h"

#include <algorithm>
#include <set>

#include "server/config/config_change.h"
#include "server/config/uniform_settings.h"

namespace kvorum::server {

Result<ReplyFields> ReadSettings(ClusterClient& cluster, const NamedNode& node) {
  const auto client = cluster.Connect(node, kSurveyTimeout);
  const auto words =
      client.ok() ? Demand(*client.value(), {"CONFIG", "GET", "*"}) : client.status();
  if (!words.ok()) return words.status();
  ReplyFields settings;
  for (size_t i = 0; i + 1 < words.value().size(); i += 2) {
    const Directive* const directive = FindDirective(words.value()[i]);
    if (directive != nullptr && IsUniform(*directive))
      settings[std::string(directive->name)] = words.value()[i + 1];
  }
  return settings;
}

Result<ReplyFields> UsualSettingsOf(ClusterClient& cluster, const ShardStatus& shard) {
  std::map<std::string, std::vector<std::string>> all;
  Status failure;
  for (const NodeStatus& node : shard.nodes) {
    if (!node.Answers()) continue;
    const Result<ReplyFields> settings = ReadSettings(cluster, node);
    if (!settings.ok()) {
      failure = settings.status();
      continue;
    }
    for (const auto& [name, value] : settings.value()) all[name].push_back(value);
  }
  if (all.empty() && !failure.ok()) return failure;
  ReplyFields usual;
  for (const auto& entry : all) {
    const Directive& directive = *FindDirective(entry.first);
    const auto comparable = [&directive](const std::string& value) {
      return ComparableValue(directive, value);
    };
    usual[entry.first] = *std::ranges::max_element(entry.second, {}, [&](const std::string& value) {
      return std::ranges::count(entry.second, comparable(value), comparable);
    });
  }
  return usual;
}

// CONFIG GET needs a permission and is audited, so the digests are compared first.
SettingDifferences SettingDifferences::Find(ClusterClient& cluster, const ClusterStatus& shards) {
  std::vector<const NodeStatus*> nodes;
  std::set<uint64_t> digests;
  for (const ShardStatus& shard : shards) {
    for (const NodeStatus& node : shard.nodes) {
      if (!node.Answers()) continue;
      nodes.push_back(&node);
      digests.insert(node.Number("settings_digest"));
    }
  }
  SettingDifferences found;
  if (digests.size() < 2) return found;
  for (const NodeStatus* const node : nodes) {
    const Result<ReplyFields> settings = ReadSettings(cluster, *node);
    if (!settings.ok())
      return {.error = "the nodes' settings differ, but CONFIG GET fails: " +
                       settings.status().message()};
    for (const auto& [name, value] : settings.value())
      found.values[name][node->id] = ComparableValue(*FindDirective(name), value);
  }
  std::erase_if(found.values, [](const auto& entry) {
    return std::ranges::all_of(entry.second, [&entry](const auto& of_node) {
      return of_node.second == entry.second.begin()->second;
    });
  });
  return found;
}

std::string SettingDifferences::Text() const {
  if (!error.empty()) return "warning: " + error + "\n";
  std::string text = values.empty() ? "" : "warning: these settings differ between the nodes:\n";
  for (const auto& [name, by_node] : values) {
    std::map<std::string, std::string> nodes_with;
    for (const auto& [id, value] : by_node) {
      std::string& list = nodes_with[value];
      list += (list.empty() ? "" : ", ") + std::to_string(id);
    }
    text += "  " + name + " is";
    for (const auto& [value, list] : nodes_with)
      text += " " + QuotedValue(value) +
              (list.find(',') == std::string::npos ? " on node " : " on nodes ") + list + ";";
    text.back() = '\n';
  }
  return text;
}

}  // namespace kvorum::server
