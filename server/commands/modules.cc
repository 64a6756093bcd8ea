// SPDX-License-Identifier: Apache-2.0
#include "server/commands/modules.h"

#include <string_view>

namespace kvorum::server {

std::vector<store::GroupRow> BuiltinModules() {
  std::vector<store::GroupRow> modules;
  for (const store::GroupRow& group : store::kCommandGroups) {
    if (!group.module.empty()) modules.push_back(group);
  }
  return modules;
}

void ReplyModules(resp::Reply& reply) {
  const std::vector<store::GroupRow> modules = BuiltinModules();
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

}  // namespace kvorum::server
