// SPDX-License-Identifier: Apache-2.0
//
// kvorum-tool status: asks every node of a cluster how it is, and prints one table.
#include <algorithm>
#include <array>
#include <cmath>
#include <iostream>
#include <set>
#include <sstream>

#include "base/json.h"
#include "base/time_text.h"
#include "resp/format.h"
#include "server/net/clocks.h"
#include "server/tool/address_files.h"
#include "server/tool/commands.h"
#include "server/tool/node_settings.h"
#include "server/tool/slot_merge.h"
#include "server/tool/survey.h"

namespace kvorum::server {
namespace {

bool IsHealthy(const ShardStatus& shard) {
  return shard.problem.empty() && std::ranges::all_of(shard.nodes, [](const NodeStatus& node) {
           return node.problem.empty();
         });
}

// A node that does not answer the tool has its own row.
void NoteBrokenLinks(std::vector<ShardStatus>& shards) {
  std::set<std::string> answering;
  for (const ShardStatus& shard : shards) {
    for (const NodeStatus& node : shard.nodes) {
      if (node.Answers()) answering.insert(std::to_string(node.id));
    }
  }
  for (ShardStatus& shard : shards) {
    for (NodeStatus& node : shard.nodes) {
      const auto silent = node.raft.find("silent_nodes");
      if (silent == node.raft.end()) continue;
      std::istringstream ids(silent->second);
      for (std::string id; ids >> id;) {
        if (answering.contains(id))
          node.problem += (node.problem.empty() ? "" : ", ") + ("does not hear node " + id);
      }
    }
  }
}

void PrintTable(const std::vector<ShardStatus>& shards) {
  constexpr size_t kColumns = 7;
  std::vector<std::array<std::string, kColumns>> rows{
      {"SHARD", "NODE", "ADDRESS", "ROLE", "LAG", "VERSION", "STATUS"}};
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : text; };
  for (const ShardStatus& shard : shards) {
    for (const NodeStatus& node : shard.nodes) {
      rows.push_back({shard.Label(), std::to_string(node.id), or_dash(node.address), node.role,
                      node.lag ? std::to_string(*node.lag) : "-", or_dash(node.version),
                      node.problem.empty() ? "ok" : node.problem});
    }
  }
  std::array<size_t, kColumns> widths{};
  for (const auto& row : rows) {
    for (size_t i = 0; i < kColumns; ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  for (const auto& row : rows) {
    for (size_t i = 0; i + 1 < kColumns; ++i) {
      std::cout << row[i] << std::string(widths[i] + 2 - row[i].size(), ' ');
    }
    std::cout << row.back() << '\n';
  }
  for (const ShardStatus& shard : shards) {
    if (!shard.problem.empty())
      std::cout << "shard " << shard.Label() << ": " << shard.problem << '\n';
  }
}

SlotSet UnownedSlots(const std::vector<ShardStatus>& shards) {
  SlotSet unowned;
  for (const ShardStatus& shard : shards) {
    if (const Result<SlotSet> slots = SlotsIn(shard.slots); slots.ok())
      unowned = unowned.Minus(slots.value());
  }
  return unowned;
}

std::optional<int64_t> BackupAgeS(const ShardStatus& shard) {
  const auto at = static_cast<UnixMs>(shard.Highest("last_backup_ms"));
  if (at == 0) return std::nullopt;
  return std::max<int64_t>(ReadClocks().wall_ms - at, 0) / 1000;
}

std::string AgeText(int64_t seconds) {
  constexpr int64_t kDayS = 86'400;
  if (seconds < 120) return std::to_string(seconds) + " s";
  if (seconds >= 10 * kDayS) return std::to_string(seconds / kDayS) + " days";
  return seconds < 7'200 ? std::to_string(seconds / 60) + " min"
                         : std::to_string(seconds / 3'600) + " h";
}

// The description of the shard's "slot_migration" or "import". Empty: there is none.
std::string JobOf(const ShardStatus& shard, const std::string& kind) {
  if (shard.Leader() == nullptr) return {};
  const auto field = shard.Leader()->raft.find(kind);
  return field == shard.Leader()->raft.end() || field->second == "none" ? "" : field->second;
}

uint64_t InfoNumber(const NodeStatus& node, const std::string& field) {
  return resp::ParseUnsigned(node.Info(field)).value_or(0);
}

uint64_t KeysAt(const NodeStatus& node) {
  uint64_t keys = 0;
  for (int database = 0; database < store::kDatabases; ++database) {
    const std::string counts = node.Info("db" + std::to_string(database));
    keys += resp::ParseUnsigned(counts.substr(0, counts.find(',')).substr(counts.find('=') + 1))
                .value_or(0);
  }
  return keys;
}

// Each node counts the lookups of its own clients.
std::optional<double> HitRateOf(const ShardStatus& shard) {
  uint64_t hits = 0;
  uint64_t misses = 0;
  for (const NodeStatus& node : shard.nodes) {
    hits += InfoNumber(node, "keyspace_hits");
    misses += InfoNumber(node, "keyspace_misses");
  }
  if (hits + misses == 0) return std::nullopt;
  return static_cast<double>(hits) / static_cast<double>(hits + misses);
}

std::optional<int64_t> CertificateSecondsOf(const NodeStatus& node) {
  if (node.Info("tls_server_cert_serial") == "none") return std::nullopt;
  return resp::ParseInteger(node.Info("tls_server_cert_expires_in_seconds"));
}

void PrintContents(const ShardStatus& shard) {
  const NodeStatus* const leader = shard.Leader();
  if (leader == nullptr) return;
  std::cerr << "  " << KeysAt(*leader) << " keys; memory " << leader->Info("used_memory_human");
  if (InfoNumber(*leader, "maxmemory") != 0) std::cerr << " of " << leader->Info("maxmemory_human");
  if (const std::optional<double> rate = HitRateOf(shard))
    std::cerr << "; hit rate " << std::round(*rate * 1000) / 10 << '%';
  std::cerr << '\n';
}

void PrintFirstExpiry(const ShardStatus& shard) {
  const auto first = std::ranges::min_element(shard.nodes, {}, [](const NodeStatus& node) {
    return CertificateSecondsOf(node).value_or(INT64_MAX);
  });
  const auto left = first == shard.nodes.end() ? std::nullopt : CertificateSecondsOf(*first);
  if (!left) return;
  std::cerr << "  the certificate of " << first->Name()
            << (*left <= 0 ? " has expired"
                           : " expires in " + AgeText(*left) + ", at " +
                                 TimeText((ReadClocks().wall_ms / 1000 + *left) * 1000))
            << '\n';
}

// To standard error, because scripts read every line of standard output as a node or a problem.
void PrintSafety(const ShardStatus& shard, const std::string& name) {
  const int failures = shard.FailuresTolerated();
  const std::optional<int64_t> age = BackupAgeS(shard);
  std::cerr << name << " tolerates " << (failures == 0 ? "NO" : std::to_string(failures))
            << (failures > 1 ? " failures; " : " failure; ")
            << (age ? "last backup " + AgeText(*age) + " ago" : "no backup known") << '\n';
  PrintContents(shard);
  PrintFirstExpiry(shard);
  if (const std::string migration = JobOf(shard, "slot_migration"); !migration.empty())
    std::cerr << "  migration of " << migration << '\n';
  if (const std::string import = JobOf(shard, "import"); !import.empty())
    std::cerr << "  import " << import << '\n';
  if (shard.Highest("upgrade_hold") != 0)
    std::cerr << "  its upgrade is held at feature level " << shard.Highest("feature_level")
              << '\n';
  for (const NodeStatus& node : shard.nodes) {
    if (const uint64_t most = node.Number("feature_level_max"); most != 0)
      std::cerr << "  " << node.Name() << " holds upgrades with feature-level-max " << most << '\n';
    if (node.Number("tls_reload_failed") != 0)
      std::cerr << "  " << node.Name() << " cannot load its new certificate files: see its log\n";
  }
}

void PrintRetiredNodes(const std::vector<ShardStatus>& shards) {
  const auto leader = shards.empty() ? nullptr : shards.front().Leader();
  if (leader == nullptr || !leader->raft.contains("retired_nodes")) return;
  const std::string& nodes = leader->raft.at("retired_nodes");
  if (nodes == "none") return;
  std::cerr << "these nodes of a retired shard still run: " << nodes << "\n  Stop them"
            << (leader->Number("shard_number") == 0
                    ? ".\n"
                    : ", and delete their data, but not that of any other node. On Kubernetes, "
                      "see docs/operate/kubernetes.md, Clean up after a shrink\n");
}

JsonObject& AddOrNull(JsonObject& object, std::string_view name, const std::string& text) {
  return text.empty() ? object.Json(name, "null") : object.Text(name, text);
}

std::string NodeJson(const NodeStatus& node, const SettingDifferences& differences) {
  JsonObject settings;
  for (const auto& [name, by_node] : differences.values) {
    if (by_node.contains(node.id)) settings.Text(name, by_node.at(node.id));
  }
  const std::optional<int64_t> left = CertificateSecondsOf(node);
  JsonObject object;
  object.Number("id", node.id);
  AddOrNull(object, "address", node.address).Text("role", node.role);
  object.Json("lag_entries", node.lag ? std::to_string(*node.lag) : "null");
  AddOrNull(object, "version", node.version);
  return AddOrNull(object, "problem", node.problem)
      .Flag("tls_reload_failed", node.Number("tls_reload_failed") != 0)
      .Json("certificate_expiry_seconds", left ? std::to_string(*left) : "null")
      .Json("differing_settings",
            node.Answers() && differences.error.empty() ? settings.Finish() : "null")
      .Finish();
}

std::string ShardJson(const ShardStatus& shard, const SettingDifferences& differences) {
  const auto json_of = [&differences](const NodeStatus& node) {
    return NodeJson(node, differences);
  };
  const NodeStatus* const leader = shard.Leader();
  const std::optional<double> hit_rate = HitRateOf(shard);
  JsonObject object;
  object.Text("slots", shard.slots).Json("nodes", JsonList(shard.nodes, json_of));
  const std::optional<int64_t> age = BackupAgeS(shard);
  AddOrNull(object, "slot_migration", JobOf(shard, "slot_migration"));
  AddOrNull(object, "import", JobOf(shard, "import"));
  return AddOrNull(object, "problem", shard.problem)
      .Text("id", shard.id)
      .Number("failures_tolerated", shard.FailuresTolerated())
      .Json("backup_age_seconds", age ? std::to_string(*age) : "null")
      .Flag("upgrade_held", shard.IsUpgradeHeld())
      .Json("keys", leader != nullptr ? std::to_string(KeysAt(*leader)) : "null")
      .Json("used_memory",
            leader != nullptr ? std::to_string(InfoNumber(*leader, "used_memory")) : "null")
      .Json("hit_rate", hit_rate ? std::to_string(*hit_rate) : "null")
      .Finish();
}

// `error` says why the node that the user named could not be queried.
void PrintJson(bool healthy, const std::vector<ShardStatus>& shards,
               const SettingDifferences& differences, const std::string& error) {
  const auto json_of = [&differences](const ShardStatus& shard) {
    return ShardJson(shard, differences);
  };
  JsonObject cluster;
  cluster.Flag("healthy", healthy).Json("shards", JsonList(shards, json_of));
  std::cout << AddOrNull(cluster, "error", error).Finish() << '\n';
}

}  // namespace

Status ShowStatus(const ToolArguments& arguments) {
  const bool json = arguments.options.contains("--json");
  ClusterClient cluster(Credentials::From(arguments), arguments.words[0]);
  Result<std::vector<ShardStatus>> shards = SurveyCluster(cluster);
  if (!shards.ok()) {
    Status failure = shards.status();
    if (json) PrintJson(/*healthy=*/false, {}, {}, failure.message());
    return failure;
  }
  NoteBrokenLinks(shards.value());
  const SlotSet unowned = UnownedSlots(shards.value());
  const bool healthy = unowned.empty() && std::ranges::all_of(shards.value(), IsHealthy);
  const auto differences = SettingDifferences::Find(cluster, shards.value());
  if (json) {
    PrintJson(healthy, shards.value(), differences, /*error=*/"");
  } else {
    PrintTable(shards.value());
    if (!unowned.empty()) std::cout << "slots " << unowned.Text() << ": no shard owns them\n";
    for (const ShardStatus& shard : shards.value())
      PrintSafety(shard, shards.value().size() == 1 ? "the cluster" : shard.Name());
    PrintRetiredNodes(shards.value());
    std::cerr << differences.Text();
    if (arguments.Has("--files"))
      WarnOfBalancer(arguments.Option("--files"), cluster, shards.value());
  }
  return healthy ? Status::Ok() : Status(StatusCode::kInvalid, "the cluster is not healthy");
}

}  // namespace kvorum::server
