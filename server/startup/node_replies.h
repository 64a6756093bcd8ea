// SPDX-License-Identifier: Apache-2.0
//
// Reads another node's replies to RAFT INFO and RAFT NODES, as any release writes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "server/config/config.h"

namespace kvorum::server {

struct MemberRow {
  NodeAddress address;       // only the id if the replying node knows no peer address
  uint64_t incarnation = 0;  // 0: the replying node has not met this member
  bool leads = false;
  bool is_connected = false;  // to the replying node, or that node itself
  bool is_self = false;       // the replying node
};

// The rows of RAFT NODES. Empty for any other reply.
[[nodiscard]] std::vector<MemberRow> ReadMembers(std::string_view reply);

// A field of RAFT INFO or RAFT JOIN.
[[nodiscard]] std::optional<uint64_t> NumberField(std::string_view reply, std::string_view name);

// Whether RAFT INFO says that the node serves clients.
[[nodiscard]] bool SaysReady(std::string_view info);

}  // namespace kvorum::server
