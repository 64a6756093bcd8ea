// SPDX-License-Identifier: Apache-2.0
//
// The arguments of XCAPTURE. Nodes need them before the log, for slots and for maxmemory.
#pragma once

#include <cstdint>
#include <optional>

#include "resp/reply.h"
#include "store/command/command.h"
#include "store/keyspace/capture_rules.h"

namespace kvorum::store {

// Nothing: the error was written.
std::optional<CaptureRule> ParseCapture(Argv argv, uint8_t database, bool knows_class_d,
                                        resp::Reply& error);

// Nothing: the command is no XCAPTURE, or is malformed.
std::optional<CaptureRule> RuleIn(const CommandRow& row, Argv argv, uint8_t database);

}  // namespace kvorum::store
