// SPDX-License-Identifier: Apache-2.0
//
// The state in a backup, an RDB file, an archive, or the data directory of a stopped node.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "disk/snapshot_store.h"
#include "server/tool/arguments.h"
#include "store/machine.h"

namespace kvorum::server {

// The options --index, --before and --history choose the moment. Without them it is the end of the
// log. In a data directory that includes entries that may never have been committed. --skip leaves
// commands out.
Result<std::unique_ptr<store::Machine>> LoadState(const std::string& path,
                                                  const ToolArguments& arguments = {});

// Whether the state of a stopped node may have other shards or an import. It loads no key.
[[nodiscard]] bool MayKnowOutside(const std::string& dir);

}  // namespace kvorum::server
