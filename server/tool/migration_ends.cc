// SPDX-License-Identifier: Apache-2.0
#include "server/tool/migration_ends.h"

#include <algorithm>
#include <chrono>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/config/cluster_nodes.h"
#include "server/import/redis_cluster.h"
#include "store/users/user.h"

namespace kvorum::server {
namespace {

// In "keys=2,expires=1,avg_ttl=0".
uint64_t NumberAfter(std::string_view name, std::string_view text) {
  const size_t at = text.find(name);
  if (at == std::string_view::npos) return 0;
  text.remove_prefix(at + name.size());
  return resp::ParseUnsigned(text.substr(0, text.find(','))).value_or(0);
}

}  // namespace

Status MigrationEnd::Find(const Command& question, Reading read) {
  Status first;
  for (const std::string& asked : std::vector(nodes_)) {
    const auto client = Reach(credentials_, asked, std::chrono::seconds(5));
    const Result<std::string> reply =
        client.ok() ? client.value()->Call(question) : client.status();
    Result<Layout> layout = reply.ok() ? read(reply.value(), asked) : reply.status();
    if (first.ok()) first = layout.status();
    if (!layout.ok()) continue;
    for (const std::string& node : layout.value().nodes) {
      // The wrong server would get the password.
      if (IsLoopbackElsewhere(node, *client.value()))
        return {StatusCode::kInvalid, node + " is on another machine: run this there"};
    }
    servers_ = std::move(layout.value().servers);
    nodes_ = std::move(layout.value().nodes);
    nodes_.insert(nodes_.begin(), asked);
    any_ = RoutedClient(credentials_, asked);
    return Status::Ok();
  }
  return first;
}

Status MigrationEnd::FindRedisMasters() {
  return Find({"CLUSTER", "SLOTS"},
              [](const std::string& reply, const std::string& asked) -> Result<Layout> {
                const auto cluster = RedisCluster::Parse(
                    reply, ParseAddress(NodeId(), asked).value_or(NodeAddress()).host);
                if (!cluster.ok()) return cluster.status();
                Layout layout{.nodes = cluster.value().nodes};
                for (const RedisMaster& master : cluster.value().masters)
                  layout.servers.push_back({master.address, master.Name()});
                return layout;
              });
}

// A user who may not ask gets an error later if there are several shards: the key counts differ.
Status MigrationEnd::FindKvorumLeaders() {
  return Find({"RAFT", "GROUPS"},
              [](const std::string& reply, const std::string& asked) -> Result<Layout> {
                const std::vector<resp::ReplyView> shards = resp::ReplyView(reply).Elements();
                if (shards.size() < 2) return Layout{{{asked}}, {}};
                Layout layout;
                for (const resp::ReplyView shard : shards) {
                  layout.servers.push_back({std::string(shard.Field("address"))});
                  for (const std::string_view node : store::WordsOf(shard.Field("addresses")))
                    layout.nodes.emplace_back(node);
                }
                return layout;
              });
}

RoutedClient& MigrationEnd::At(const Server& server) {
  return clients_.try_emplace(server.address, credentials_, server.address).first->second;
}

Result<std::vector<InfoFields>> MigrationEnd::Infos(const std::string& section) {
  std::vector<InfoFields> infos;
  for (const Server& server : servers_) {
    Result<InfoFields> info = InfoOf(At(server), section);
    if (!info.ok()) return info.status();
    infos.push_back(std::move(info).value());
  }
  return infos;
}

Status MigrationEnd::Tell(const Command& command) {
  Status first;
  for (const Server& server : servers_) {
    const auto reply = At(server).Demand(0, {command});
    if (first.ok() && !reply.ok())
      first = servers_.size() > 1 ? WithAddress(server.address, reply.status()) : reply.status();
  }
  return first;
}

Result<MigrationEnd::KeyCounts> MigrationEnd::CountKeys() {
  const auto infos = Infos("keyspace");
  if (!infos.ok()) return infos.status();
  KeyCounts counts;
  for (const InfoFields& info : infos.value()) {
    for (const auto& [name, text] : info) {
      if (!name.starts_with("db") || !text.starts_with("keys=")) continue;
      counts[name].first += NumberAfter("keys=", text);
      counts[name].second += NumberAfter("expires=", text);
    }
  }
  return counts;
}

}  // namespace kvorum::server
