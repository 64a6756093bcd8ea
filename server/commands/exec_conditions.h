// SPDX-License-Identifier: Apache-2.0
//
// The checks of the client's node before a transaction with conditions goes into the log. The state
// machine evaluates the conditions (store/entry/exec_conditions.h).
#pragma once

#include <string>

#include "server/commands/local_call.h"

namespace kvorum::server {

// The error reply if this conditional EXEC cannot run, or "".
[[nodiscard]] std::string RefusalOfConditions(const LocalCall& call,
                                              const OpenTransaction& transaction);

}  // namespace kvorum::server
