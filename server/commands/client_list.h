// SPDX-License-Identifier: Apache-2.0
//
// CLIENT LIST. On a proxy port, it lists the clients of all nodes that answer.
#pragma once

#include <string>

#include "server/commands/local_call.h"

namespace kvorum::server {

// With the end of its line.
[[nodiscard]] std::string DescribeClient(const Node& node, const Session& session);
void ListClients(LocalCall& call);

}  // namespace kvorum::server
