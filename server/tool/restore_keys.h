// SPDX-License-Identifier: Apache-2.0
//
// Writes keys of a loaded state into a running cluster.
#pragma once

#include "server/tool/arguments.h"
#include "store/machine.h"

namespace kvorum::server {

// `databases` has a bit for each. `arguments` are those of restore --to.
Status RestoreDatabases(store::Machine& state, uint64_t databases, const ToolArguments& arguments);

}  // namespace kvorum::server
