// SPDX-License-Identifier: Apache-2.0
//
// CLIENT LIST and CLIENT KILL. With `proxy-role standalone`, they cover all nodes on a proxy port.
#pragma once

#include <string>

#include "server/commands/local_call.h"

namespace kvorum::server {

// With the end of its line.
[[nodiscard]] std::string DescribeClient(const Node& node, const Session& session);
void ListClients(LocalCall& call);
void KillClients(LocalCall& call);

}  // namespace kvorum::server
