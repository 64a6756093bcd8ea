// SPDX-License-Identifier: Apache-2.0
//
// The file `seeds` of a restored data directory: the nodes of other shards that the backup knew.
// The restored state has forgotten them, so no client is sent there.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "disk/files.h"

namespace kvorum::disk {

struct Seeds {
  uint64_t cluster_id = 0;  // of the backup
  std::map<NodeId, std::string> addresses;
};

// Without addresses, the file is removed.
Status WriteSeeds(Files& files, const std::string& dir, const Seeds& seeds);
// No addresses if there is no file.
Result<Seeds> ReadSeeds(Files& files, const std::string& dir);

}  // namespace kvorum::disk
