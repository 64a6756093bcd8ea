// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/command.h"

namespace kvorum::store {

std::span<const CommandRow> ScriptCommands();    // scripts.cc
std::span<const CommandRow> FunctionCommands();  // functions.cc

inline constexpr CommandTable kLuaTables[] = {ScriptCommands, FunctionCommands};

}  // namespace kvorum::store
