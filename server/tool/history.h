// SPDX-License-Identifier: Apache-2.0
//
// The state in a backup, or in the data directory of a node that does not run.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "store/machine.h"

namespace kvorum::server {

// `before`: for a directory, INDEX or INDEX.COMMAND as `kvorum-tool log` prints it. Empty: the end
// of the log, with entries that may never have been committed.
Result<std::unique_ptr<store::Machine>> LoadState(const std::string& path,
                                                  const std::string& before = "");

}  // namespace kvorum::server
