// SPDX-License-Identifier: Apache-2.0
//
// The backup of a whole cluster is a directory with one backup file for each shard, and the text
// file `manifest`, which names them (docs/formats/backup-directory.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"

namespace kvorum::server {

inline constexpr const char* kManifestName = "manifest";

struct Manifest {
  struct Shard {
    Branch branch;
    std::string file;  // in the directory
    std::vector<NodeId> nodes;
    std::string line{};  // its cluster-group line, which is only a comment
  };

  std::vector<Shard> shards;

  [[nodiscard]] std::string Text(uint64_t cluster_id) const;
};

// Nothing: `path` is no directory with a manifest.
Result<std::optional<Manifest>> ReadManifest(const std::string& path);
// The paths of the shards' files, or else `path` itself.
Result<std::vector<std::string>> SourcesIn(const std::string& path);

}  // namespace kvorum::server
