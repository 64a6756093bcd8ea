// SPDX-License-Identifier: Apache-2.0
//
// A node never silently starts empty beside the data of Redis, because they would seem to be lost.
#pragma once

#include <string>

#include "base/status.h"
#include "disk/files.h"
#include "server/config/config.h"

namespace kvorum::server {

// Sets config.import_path for a single node that has begun beside such data. A new node of a
// cluster is refused instead, unless `import` is given: each machine may have the file of an old
// replica. So is a new node that cannot tell which file Redis would load, and one with a
// configuration file but no `dir`, whose working directory has such data.
Status FindOldData(disk::Files& files, Config& config);

// After FindOldData: a warning about data of Redis that this node does not import, or "".
std::string IgnoredOldData(disk::Files& files, const Config& config);

// Redis replaces its RDB file at SAVE, and backup scripts copy it then. Here the file would stay as
// it was, so it gets another name. Returns that name, or "" if there is no such file.
Result<std::string> SetOldRdbAside(disk::Files& files, const Config& config);

}  // namespace kvorum::server
