// SPDX-License-Identifier: Apache-2.0
#include "server/commands/modules.h"

#include <algorithm>

#include "server/node/topology/shard_map_cache.h"

namespace kvorum::server {

std::vector<store::GroupRow> ModulesOf(const Node& node) {
  std::vector<store::GroupRow> modules;
  for (const store::GroupRow& group : store::kCommandGroups) {
    if (!group.module.empty() && node.machine().settings().has_modules()) modules.push_back(group);
  }
  return modules;
}

void ReplyModules(const Node& node, resp::Reply& reply) {
  const std::vector<store::GroupRow> modules = ModulesOf(node);
  reply.Array(modules.size());
  for (const store::GroupRow& group : modules) {
    reply.Map(4);
    for (const std::string_view word : {std::string_view("name"), group.module}) reply.Bulk(word);
    reply.Bulk("ver");
    reply.Integer(group.module_version);
    for (const std::string_view word : {"path", "", "args"}) reply.Bulk(word);
    reply.Array(0);
  }
}

bool OtherShardsKnowModules(const Node& node) {
  const ShardMapCache& shards = node.groups();
  return std::ranges::all_of(shards.records(), [&shards](const auto& shard) {
    return shard.first == shards.branch() || shard.second.retired ||
           shards.LeadershipOf(shard.first).level >= store::kModulesLevel;
  });
}

}  // namespace kvorum::server
