// SPDX-License-Identifier: Apache-2.0
//
// The file `new-node` of a node with `node-id auto` that has no id yet, or needs another one
// (server/startup/auto_id.h). The node syncs the file before it tells anybody what is in it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/status.h"
#include "disk/files.h"

namespace kvorum::disk {

inline constexpr const char* kNewNodeName = "new-node";

struct NewNode {
  uint64_t incarnation = 0;
  bool saw_cluster = false;  // this node never bootstraps
  bool has_entries = false;  // under the id that the directory had before
  // The incarnations of all seeds, if this node has proposed to bootstrap with them.
  std::vector<uint64_t> founders = {};

  friend bool operator==(const NewNode&, const NewNode&) = default;
};

Result<std::optional<NewNode>> ReadNewNode(Files& files);
Status WriteNewNode(Files& files, const NewNode& node);
Status RemoveNewNode(Files& files);

// Deletes the Raft log, the snapshots, the known peers and, last of all, the identity.
Status EraseNodeData(Files& files);

}  // namespace kvorum::disk
