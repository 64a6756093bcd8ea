// SPDX-License-Identifier: Apache-2.0
//
// The conditions of EXEC [IFEQ key value | IFNE key value | NX key | XX key]... In these functions,
// argv[0] is the command's name.
#pragma once

#include <cstdint>
#include <string_view>

#include "store/command/command.h"

namespace kvorum::store {

inline constexpr std::string_view kErrConditionSyntax = "invalid check condition syntax";

[[nodiscard]] bool AreConditions(Argv argv);
// A KeyFinder. Malformed conditions have no keys.
void FindConditionKeys(Argv argv, KeyList& keys);

// False: the transaction must not run, and its reply was written.
[[nodiscard]] bool ConditionsHold(Call& call, Argv argv, uint8_t database);

}  // namespace kvorum::store
