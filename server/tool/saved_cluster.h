// SPDX-License-Identifier: Apache-2.0
//
// The shards in a backup, or in an archive at a recovery point.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "server/tool/arguments.h"

namespace kvorum::server {

struct SavedShard {
  std::string path;
  raft::Configuration members;  // with the shard's slots
  std::string history{};        // in an archive
};

struct SavedCluster {
  std::vector<SavedShard> shards;  // by their first slot
  std::string fingerprint;         // differs between any two states

  // Those of `slots` that no shard had.
  [[nodiscard]] SlotSet Lacking(SlotSet slots) const;
};

// The first word of `arguments` is the source. Nothing: it is a data directory.
Result<std::optional<SavedCluster>> ReadSavedCluster(const ToolArguments& arguments);

}  // namespace kvorum::server
