// SPDX-License-Identifier: Apache-2.0
#include "server/tool/migration_ends.h"

#include <algorithm>
#include <chrono>

#include "resp/format.h"
#include "resp/reply_reader.h"
#include "server/import/redis_cluster.h"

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

Status MigrationEnd::FindRedisMasters() {
  Result<RedisCluster> layout = RedisCluster();
  Status status = AskAnyNode([&](const Connection& client) {
    const Result<std::string> reply = client->Call(Command{"CLUSTER", "SLOTS"});
    layout = reply.ok() ? RedisCluster::Parse(reply.value(), host_) : reply.status();
    return layout.status();
  });
  if (!status.ok()) return status;
  nodes_.clear();
  servers_.clear();
  for (const std::string& node : layout.value().nodes) nodes_.push_back({.address = node});
  for (const RedisMaster& master : layout.value().masters)
    servers_.push_back({{.address = master.address}, master.Name(), master.slots});
  return status;
}

// A user who may not ask gets an error later if there are several shards: the key counts differ.
Status MigrationEnd::FindKvorumLeaders() {
  std::vector<ShardRow> shards;
  Status status = AskAnyNode([&shards](const Connection& client) {
    const auto rows = AskForShards(*client);
    if (rows.ok()) shards = rows.value();
    return MayPass(rows.status()) ? rows.status() : Status::Ok();
  });
  if (!status.ok() || shards.size() < 2) return status;
  nodes_.clear();
  servers_.clear();
  for (const ShardRow& shard : shards) {
    servers_.push_back({shard.master});
    nodes_.insert(nodes_.end(), shard.nodes.begin(), shard.nodes.end());
  }
  return status;
}

Status MigrationEnd::AskAnyNode(const ClusterClient::Use& use) {
  constexpr std::chrono::seconds kTimeout{5};
  Status status = cluster_.WithAnyNode(kTimeout, use);
  any_ = RoutedClient(cluster_);
  for (auto node = nodes_.begin(); !status.ok() && node != nodes_.end(); ++node) {
    Result<Connection> client = cluster_.Connect(*node, kTimeout);
    if (!client.ok() || !use(client.value()).ok()) continue;
    any_ = RoutedClient(cluster_, *node);
    status = Status::Ok();
  }
  return status;
}

RoutedClient& MigrationEnd::At(const Server& server) {
  return clients_.try_emplace(server.address, cluster_, server).first->second;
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

Result<uint64_t> MigrationEnd::CountOrphans(uint8_t database) {
  uint64_t orphans = 0;
  for (const Server& server : servers_) {
    std::vector<Command> questions;
    for (uint32_t slot = 0; slot <= kLastHashSlot; ++slot) {
      if (!server.slots.Has(slot))
        questions.push_back({"CLUSTER", "COUNTKEYSINSLOT", std::to_string(slot)});
    }
    if (questions.empty()) continue;
    const auto replies = At(server).Pipeline(database, questions);
    if (!replies.ok()) return replies.status();
    for (const std::string& reply : replies.value()) {
      const resp::ReplyView count(reply);
      if (count.IsError()) return Status(StatusCode::kInvalid, std::string(count.Text()));
      orphans += static_cast<uint64_t>(count.Number());
    }
  }
  return orphans;
}

}  // namespace kvorum::server
