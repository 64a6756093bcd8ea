// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/command.h"

namespace kvorum::store {

std::span<const CommandRow> KeyCommands();         // keys.cc
std::span<const CommandRow> ExpiryCommands();      // expiry.cc
std::span<const CommandRow> IterationCommands();   // iteration.cc
std::span<const CommandRow> DatabaseCommands();    // database_commands.cc
std::span<const CommandRow> ObjectCommands();      // object.cc
std::span<const CommandRow> WaitingPopCommands();  // waiting_pops.cc
std::span<const CommandRow> SortCommands();        // sort.cc
std::span<const CommandRow> DumpCommands();        // dump.cc

inline constexpr CommandTable kKeyTables[] = {KeyCommands,      ExpiryCommands, IterationCommands,
                                              DatabaseCommands, ObjectCommands, WaitingPopCommands,
                                              SortCommands,     DumpCommands};

}  // namespace kvorum::store
