// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "store/command/command.h"

namespace kvorum::store::search {

std::span<const CommandRow> DefinitionCommands();  // definition_commands.cc
std::span<const CommandRow> IndexInfoCommands();   // info_commands.cc
std::span<const CommandRow> QueryCommands();       // search_command.cc
std::span<const CommandRow> AggregateCommands();   // aggregate_commands.cc
std::span<const CommandRow> HybridCommands();      // hybrid_command.cc
std::span<const CommandRow> SpellingCommands();    // spelling_command.cc
std::span<const CommandRow> ExplainCommands();     // explain_commands.cc
// The forms of some of these in one of several shards. Clients cannot name them.
std::span<const CommandRow> PartCommands();  // shards.cc
void DeleteDocumentsOfShard(Call& call);     // definition_commands.cc

inline constexpr CommandTable kTables[] = {DefinitionCommands, IndexInfoCommands, QueryCommands,
                                           AggregateCommands,  HybridCommands,    SpellingCommands,
                                           ExplainCommands};

// All FT.* commands have these flags. A script's result must not depend on an index.
inline constexpr uint64_t kReadFlags = kFlagReadonly | kFlagNoScript;
inline constexpr uint64_t kWriteFlags = kFlagWrite | kFlagNoScript | kFlagAudited;

}  // namespace kvorum::store::search
