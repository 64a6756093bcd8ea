// SPDX-License-Identifier: Apache-2.0
//
// Client libraries look for JSON and Bloom filters under the names of Redis's modules.
#pragma once

#include <vector>

#include "resp/reply.h"
#include "store/command/command_group.h"

namespace kvorum::server {

[[nodiscard]] std::vector<store::GroupRow> BuiltinModules();
// For MODULE LIST and HELLO.
void ReplyModules(resp::Reply& reply);

}  // namespace kvorum::server
