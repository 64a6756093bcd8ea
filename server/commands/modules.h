// SPDX-License-Identifier: Apache-2.0
//
// Client libraries look for JSON and Bloom filters under the names of Redis's modules.
#pragma once

#include <string_view>
#include <vector>

#include "resp/reply.h"
#include "server/node/node.h"

namespace kvorum::server {

// None while builtin-modules is off.
[[nodiscard]] std::vector<store::GroupRow> ModulesOf(const Node& node);
// For MODULE LIST and HELLO.
void ReplyModules(const Node& node, resp::Reply& reply);
// An older shard would ignore the setting, and refuse users with the new ACL categories.
[[nodiscard]] bool OtherShardsKnowModules(const Node& node);

}  // namespace kvorum::server
